# Test cases for the alerts. tests/ops/test_alerts.py runs them with `promtool test rules`.
#
# Each case starts from the series of the healthy installation below, which cover two hours with one sample per minute
# in promtool's notation: `7x120` is constant, `0+5x120` increases. `S` stands for job="recadero". The same
# series of a second installation, which stays healthy, are always beside them.
#
#   set      series to change or add
#   without  prefixes of series to remove
#   at       the time at which the alerts are checked
#   fires    exactly the alerts that must fire then, as NAME or NAME QUEUE
#
# Every alert has a case in which it fires. Most have another one in which it almost fires.
healthy:
  # Three processes with all roles, and four queues.
  up{S,instance="a"}: 1x120
  up{S,instance="b"}: 1x120
  up{S,instance="c"}: 1x120
  recadero_build_info{S,instance="a",version="1"}: 1x120
  recadero_build_info{S,instance="b",version="1"}: 1x120
  recadero_build_info{S,instance="c",version="1"}: 1x120
  process_start_time_seconds{S,instance="a"}: -3600x120
  recadero_role_processes{S,instance="a",role="router",state="working"}: 2x120
  recadero_role_processes{S,instance="a",role="router",state="unknown"}: 0x120
  recadero_role_processes{S,instance="a",role="deliverer",state="working"}: 2x120
  recadero_role_processes{S,instance="a",role="deliverer",state="unknown"}: 0x120
  recadero_role_processes{S,instance="a",role="api",state="working"}: 2x120
  recadero_role_processes{S,instance="a",role="api",state="unknown"}: 0x120
  recadero_role_processes{S,instance="a",role="notifier",state="working"}: 2x120
  recadero_role_processes{S,instance="a",role="notifier",state="unknown"}: 0x120
  recadero_store_data_lost{S,instance="a"}: 0x120
  recadero_store_connected{S,instance="a"}: 1x120
  recadero_store_connected{S,instance="b"}: 1x120
  recadero_store_connected{S,instance="c"}: 1x120
  recadero_broker_connected{S,instance="a"}: 1x120
  # A process without the roles router and notifier.
  recadero_broker_connected{S,instance="b"}: 0x120
  recadero_store_memory_bytes{S,instance="a",kind="used"}: 400x120
  recadero_store_memory_bytes{S,instance="a",kind="max"}: 1000x120
  # The routers a and c see all queues. a consumes them, and c stands by.
  recadero_intake_queue_messages{S,instance="a",queue="recadero.events.0"}: 12x120
  recadero_intake_queue_messages{S,instance="a",queue="recadero.events.1"}: 0x120
  recadero_intake_queue_messages{S,instance="a",queue="recadero.events.2"}: 5x120
  recadero_intake_queue_messages{S,instance="a",queue="recadero.events.3"}: 7x120
  recadero_intake_queue_messages{S,instance="c",queue="recadero.events.2"}: 5x120
  recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.0"}: 1x120
  recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.1"}: 0x120
  recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.2"}: 1x120
  recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.3"}: 2x120
  recadero_intake_queue_lag_seconds{S,instance="c",queue="recadero.events.2"}: 0x120
  recadero_events_rejected_total{S,instance="a",reason="not_json"}: 5x120
  recadero_archive_lag_seconds{S,instance="a"}: 95x120
  recadero_archive_waiting_bytes{S,instance="a"}: 600x120
  recadero_archive_waiting_max_bytes{S,instance="a"}: 1000x120
  recadero_refill_stall_seconds{S,instance="a"}: 4x120
  # A process without an archive.
  recadero_archive_waiting_max_bytes{S,instance="b"}: 0x120
  recadero_rejected_queue_messages{S,instance="a"}: 0x120
  recadero_events_expired_total{S,instance="a"}: 3x120
  recadero_events_with_priority_total{S,instance="a"}: 3x120
  recadero_topology_restored_total{S,instance="a"}: 1x120
  recadero_topology_missing{S,instance="a"}: 0x120
  recadero_durability_degraded{S,instance="a",reason="replica_missing"}: 0x120
  recadero_durability_degraded{S,instance="a",reason="wait_refused"}: 0x120
  recadero_deliveries_postponed_total{S,instance="a",reason="proxy"}: 7x120
  recadero_deliveries_postponed_total{S,instance="a",reason="name_servers"}: 0x120
  recadero_backlog_oldest_age_seconds{S,instance="a"}: 40x120
  recadero_backlog_oldest_enabled_age_seconds{S,instance="a"}: 40x120
  recadero_intake_stopped{S,instance="a",reason="store_full"}: 0x120
  recadero_intake_stopped{S,instance="a",reason="durability"}: 0x120
  recadero_endpoints{S,instance="a",status="enabled"}: 100x120
  recadero_endpoints{S,instance="b",status="enabled"}: 100x120
  recadero_endpoints{S,instance="a",status="disabled"}: 0x120
  recadero_endpoints{S,instance="a",status="paused"}: 0x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="false",le="0.1"}: 0+590x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="false",le="5"}: 0+598x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="false",le="180"}: 0+600x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="false",le="+Inf"}: 0+600x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="true",le="0.1"}: 0+1x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="true",le="180"}: 0+50x120
  recadero_delivery_latency_seconds_bucket{S,instance="a",queued="true",le="+Inf"}: 0+60x120
  recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="platform",le="2"}: 0+598x120
  recadero_first_attempt_delay_seconds_count{S,instance="a",share="platform"}: 0+600x120
  recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="total",le="2"}: 0+540x120
  recadero_first_attempt_delay_seconds_count{S,instance="a",share="total"}: 0+600x120
  recadero_deliveries_paused{S,instance="a"}: 0x120
  recadero_deliveries_paused{S,instance="b"}: 0x120
  recadero_delivery_attempts_total{S,instance="a",outcome="delivered",reason=""}: 0+600x120
  recadero_delivery_attempts_total{S,instance="a",outcome="failed",reason="timeout"}: 0+6x120
  recadero_delivery_attempts_total{S,instance="a",outcome="failed",reason="status"}: 0+6x120
  recadero_events_dropped_total{S,instance="a",reason="retries"}: 0+2x120
  recadero_events_dropped_total{S,instance="a",reason="backlog_age"}: 9x120
  recadero_endpoints_disabled_total{S,instance="a",reason="quota"}: 4x120
  recadero_deliveries_inflight{S,instance="a",pool="healthy"}: 40x120
  recadero_deliveries_inflight{S,instance="b",pool="healthy"}: 35x120
  recadero_deliveries_inflight{S,instance="c",pool="healthy"}: 0x120
  recadero_deliveries_inflight_max{S,instance="a",pool="healthy"}: 768x120
  recadero_deliveries_inflight_max{S,instance="b",pool="healthy"}: 768x120
  # A process without the role deliverer.
  recadero_deliveries_inflight_max{S,instance="c",pool="healthy"}: 0x120
  recadero_notices_total{S,instance="a",channel="mail",outcome="sent"}: 0+1x120
  recadero_notices_total{S,instance="a",channel="mail",outcome="failed"}: 2x120
  recadero_notices_total{S,instance="a",channel="mail",outcome="given_up"}: 1x120
  recadero_api_request_duration_seconds_count{S,instance="a",method="GET",route="/v1/workspaces",status="200"}: 0+60x120
  recadero_api_request_duration_seconds_count{S,instance="a",method="GET",route="/v1/workspaces",status="503"}: 0+1x120

cases:
  - name: a healthy installation raises no alert
    at: 2h
    fires: []

  - name: an installation vanishes, and another one does not
    without: [recadero_, up]
    at: 6m
    fires: [RecaderoMetricsMissing]
  - name: no process is scraped for a minute
    without: [recadero_, up]
    at: 1m
    fires: []

  - name: one process does not respond
    set: {'up{S,instance="b"}': 1x20 0x60}
    at: 30m
    fires: [RecaderoProcessNotScraped]
  - name: one process restarts, and a target of another job is down
    set: {'up{S,instance="b"}': 1x20 0x2 1x60, 'up{job="other",instance="x"}': 0x120}
    at: 30m
    fires: []

  - name: the routers fail, although they report the queues
    set:
      'recadero_role_processes{S,instance="a",role="router",state="working"}': 2x20 0x60
      'recadero_role_processes{S,instance="a",role="router",state="failing"}': 0x20 2x60
    at: 28m
    fires: [RecaderoNoRouter]
  - name: only routers are left
    set:
      'recadero_role_processes{S,instance="a",role="deliverer",state="working"}': 2x20 0x60
      'recadero_role_processes{S,instance="a",role="api",state="working"}': 2x20 0x60
      'recadero_role_processes{S,instance="a",role="notifier",state="working"}': 2x20 0x60
    at: 28m
    fires: [RecaderoNoDeliverer, RecaderoNoApi, RecaderoNoNotifier]
  - name: Redis fills up while no deliverer measures it
    without: [recadero_store_memory_, recadero_backlog_, recadero_endpoints, recadero_archive_, recadero_refill_, recadero_deliveries_]
    set:
      'recadero_role_processes{S,instance="a",role="deliverer",state="working"}': 0x120
      'recadero_intake_stopped{S,instance="a",reason="store_full"}': 0x20 1x60
    at: 28m
    fires: [RecaderoNoDeliverer, RecaderoIntakeStopped]
  - name: the only deliverer restarts
    set:
      'recadero_role_processes{S,instance="a",role="deliverer",state="working"}': 1x20 0x3 1x60
    at: 24m
    fires: []
  - name: the routers work, but are not scraped
    without: [recadero_intake_]
    at: 10m
    fires: []
  - name: the store has lost its data
    set:
      'recadero_store_data_lost{S,instance="a"}': 0x20 1x60
      'recadero_intake_stopped{S,instance="a",reason="store_lost"}': 0x20 1x60
    at: 24m
    fires: [RecaderoStoreLost]

  - name: one process of three cannot reach the store
    set: {'recadero_store_connected{S,instance="b"}': 1x20 0x60}
    at: 25m
    fires: [RecaderoStoreUnreachableFromProcess]
  - name: no process can reach the store
    set:
      'recadero_store_connected{S,instance="a"}': 1x20 0x60
      'recadero_store_connected{S,instance="b"}': 1x20 0x60
      'recadero_store_connected{S,instance="c"}': 1x20 0x60
    at: 25m
    fires: [RecaderoStoreUnreachable]
  - name: the store is unavailable for less than a minute
    set:
      'recadero_store_connected{S,instance="a"}': 1x20 0 1x60
      'recadero_store_connected{S,instance="b"}': 1x20 0 1x60
      'recadero_store_connected{S,instance="c"}': 1x20 0 1x60
    at: 21m
    fires: []

  - name: no process can reach the broker
    set: {'recadero_broker_connected{S,instance="a"}': 1x20 0x60}
    at: 25m
    fires: [RecaderoBrokerUnreachable]

  - name: a router reports that the store refuses events
    set: {'recadero_intake_stopped{S,instance="a",reason="durability"}': 0x20 1x60}
    at: 25m
    fires: [RecaderoIntakeStopped]
  - name: a router holds no events for a moment while the store refuses them
    set: {'recadero_intake_stopped{S,instance="a",reason="durability"}': 0x20 1x3 0 1x60}
    at: 25m
    fires: [RecaderoIntakeStopped]
  - name: the store fails over
    set: {'recadero_intake_stopped{S,instance="a",reason="durability"}': 0x20 1 0x60}
    at: 22m
    fires: []

  - name: one queue of four has a consumer that takes no events
    set: {'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.2"}': 1x60 60+60x60}
    at: 1h9m
    fires: [RecaderoQueueStalled recadero.events.2, RecaderoIntakeObjectiveFastBurn]
  - name: the consumer of one queue hangs and is not scraped, and another router stands by
    set:
      'recadero_intake_queue_messages{S,instance="a",queue="recadero.events.2"}': 5x60
      'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.2"}': 1x60
    at: 1h20m
    fires: [RecaderoQueueStalled recadero.events.2]
  - name: a queue that is never empty keeps flowing
    set:
      'recadero_intake_queue_messages{S,instance="a",queue="recadero.events.2"}': 90000x120
      'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.2"}': 25x120
    at: 2h
    fires: []
  - name: one queue grows because its events are stored too slowly
    set:
      'recadero_intake_queue_messages{S,instance="a",queue="recadero.events.3"}': 0x20 0+600x100
      'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.3"}': 0x20 1+6x100
    at: 1h
    fires: [RecaderoQueueGrowing recadero.events.3, RecaderoIntakeObjectiveFastBurn]
  - name: a long queue shrinks
    set:
      'recadero_intake_queue_messages{S,instance="a",queue="recadero.events.3"}': 72000-600x119
      'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.3"}': 0x108 72x12
    at: 1h50m
    fires: []

  - name: the store is full
    set: {'recadero_store_memory_bytes{S,instance="a",kind="used"}': 990x120}
    at: 30m
    fires: [RecaderoStoreFull]
  - name: the store has no memory limit
    set:
      'recadero_store_memory_bytes{S,instance="a",kind="used"}': 0+990x120
      'recadero_store_memory_bytes{S,instance="a",kind="max"}': 0x120
    at: 30m
    fires: []
  - name: the store will be full within hours
    set: {'recadero_store_memory_bytes{S,instance="a",kind="used"}': 400+2x120}
    at: 1h50m
    fires: [RecaderoStoreFullSoon]
  - name: only history grows, which is evicted
    set:
      'recadero_store_memory_bytes{S,instance="a",kind="used"}': 400+2x120
      'recadero_store_memory_full_in_seconds{S,instance="a"}': 2592000x120
    at: 1h50m
    fires: []
  - name: history is cut
    set: {'recadero_store_evicted_total{S,instance="a",kind="payloads"}': 0x20 50x60}
    at: 25m
    fires: [RecaderoHistoryCut]
  - name: history was cut some time ago
    set: {'recadero_store_evicted_total{S,instance="a",kind="payloads"}': 0x20 50x60}
    at: 40m
    fires: []
  - name: the store grows, but is far from full
    set: {'recadero_store_memory_bytes{S,instance="a",kind="used"}': 10+3x120}
    at: 1h50m
    fires: []
  - name: the store is at 90 % and does not grow
    set: {'recadero_store_memory_bytes{S,instance="a",kind="used"}': 900x120}
    at: 1h50m
    fires: []

  - name: messages are dead-lettered
    set: {'recadero_events_rejected_total{S,instance="a",reason="not_json"}': 5x20 6x60}
    at: 25m
    fires: [RecaderoEventsRejected]

  - name: the archive's storage is away
    set: {'recadero_archive_lag_seconds{S,instance="a"}': 30x20 60+60x60}
    at: 26m
    fires: [RecaderoArchiveBehind]
  - name: the archive's storage is slower than the records arrive
    set: {'recadero_archive_waiting_bytes{S,instance="a"}': 100x20 800x60}
    at: 26m
    fires: [RecaderoArchiveBehind]
  - name: a backlog does not return from the archive
    set: {'recadero_refill_stall_seconds{S,instance="a"}': 0x20 60+60x60}
    at: 26m
    fires: [RecaderoRefillStalled]
  - name: records for the archive are given up
    set: {'recadero_archive_lost_records_total{S,instance="a"}': 0x20 500x60}
    at: 25m
    fires: [RecaderoArchiveGap]
  - name: a replica that is behind takes over
    set: {'recadero_store_setbacks_total{S,instance="a"}': 0x20 1x60}
    at: 25m
    fires: [RecaderoStoreSetBack]
  - name: the archive is another installation's
    set: {'recadero_archive_refused{S,instance="a"}': 0x20 1x60}
    at: 25m
    fires: [RecaderoArchiveRefused]
  - name: a file of the archive is damaged
    set: {'recadero_archive_damaged_files{S,instance="a"}': 0x20 1x60}
    at: 25m
    fires: [RecaderoArchiveDamaged]
  - name: each round of cleaning the archive fails
    set: {'recadero_archive_errors_total{S,instance="a",work="clean"}': 0x9 1x9 2x9 3x9 4x9 5x9}
    at: 50m
    fires: [RecaderoArchiveFailing]
  - name: one read of the archive fails
    set: {'recadero_archive_errors_total{S,instance="a",work="read"}': 0x9 1x60}
    at: 50m
    fires: []
  - name: an id is repeated with other content
    set: {'recadero_events_id_conflicts_total{S,instance="a"}': 0x20 1x60}
    at: 25m
    fires: [RecaderoEventIdConflicts]

  - name: a pause is forgotten, and events grow old in it
    set:
      'recadero_deliveries_paused{S,instance="a"}': 0x9 1x110
      'recadero_deliveries_paused{S,instance="b"}': 0x9 1x110
      'recadero_backlog_oldest_age_seconds{S,instance="a"}': 0x9 0+60x110
      'recadero_backlog_oldest_enabled_age_seconds{S,instance="a"}': 0x9 0+60x110
    at: 1h40m
    fires: [RecaderoDeliveriesPaused]
  - name: the only process is replaced during a pause
    without: [recadero_deliveries_paused]
    set:
      'recadero_deliveries_paused{S,instance="a"}': 0x9 1x19 stale
      'recadero_deliveries_paused{S,instance="d"}': _x33 0 1x60
    at: 42m
    fires: [RecaderoDeliveriesPaused]
  - name: a pause has lasted for less than half an hour
    set: {'recadero_deliveries_paused{S,instance="a"}': 0x9 1x110}
    at: 38m
    fires: []
  - name: a long pause has ended
    set: {'recadero_deliveries_paused{S,instance="a"}': 0x9 1x39 0x60}
    at: 56m
    fires: []

  - name: an old event waits for an enabled endpoint, and older ones for a disabled endpoint
    set:
      'recadero_backlog_oldest_age_seconds{S,instance="a"}': 90000+60x120
      'recadero_backlog_oldest_enabled_age_seconds{S,instance="a"}': 3000+60x120
      'recadero_endpoints{S,instance="b",status="disabled"}': 1x120
    at: 1h
    fires: [RecaderoOldestEventTooOld]
  - name: an old event waits for a disabled endpoint
    set:
      'recadero_backlog_oldest_age_seconds{S,instance="a"}': 3000+60x120
      'recadero_endpoints{S,instance="b",status="disabled"}': 1x120
    at: 1h
    fires: []
  - name: an event has almost reached the age limit
    set:
      'recadero_backlog_oldest_age_seconds{S,instance="a"}': 2073200+60x120
      'recadero_endpoints{S,instance="b",status="disabled"}': 1x120
    at: 1h
    fires: [RecaderoEventsExpireSoon]

  - name: most deliveries are late, because their receivers are slow
    set: {'recadero_delivery_latency_seconds_bucket{S,instance="a",queued="true",le="+Inf"}': 0+900x120}
    at: 30m
    fires: [RecaderoDeliveriesLate]

  - name: a limit drops events
    set: {'recadero_events_dropped_total{S,instance="a",reason="backlog_age"}': 9x20 30x60}
    at: 25m
    fires: [RecaderoBacklogDropped]

  - name: many endpoints are disabled at once
    set: {'recadero_endpoints_disabled_total{S,instance="a",reason="quota"}': 4x20 5 9 12 14x60}
    at: 25m
    fires: [RecaderoManyEndpointsDisabled]
  - name: with the preset, many endpoints are disabled by their last attempts
    set: {'recadero_endpoints_disabled_total{S,instance="a",reason="exhausted"}': 0x20 5 9 12x60}
    at: 25m
    fires: [RecaderoManyEndpointsDisabled]
  - name: the same number of endpoints is disabled among very many
    set:
      'recadero_endpoints_disabled_total{S,instance="a",reason="quota"}': 4x20 5 9 12 14x60
      'recadero_endpoints{S,instance="c",status="enabled"}': 20000x120
    at: 25m
    fires: []
  - name: many endpoints are disabled manually
    set: {'recadero_endpoints_disabled_total{S,instance="a",reason="manual"}': 0x20 50x60}
    at: 25m
    fires: []

  - name: most attempts time out
    set: {'recadero_delivery_attempts_total{S,instance="a",outcome="failed",reason="timeout"}': 0+900x120}
    at: 30m
    fires: [RecaderoAttemptsFailEverywhere]
  - name: a third of the attempts time out
    set: {'recadero_delivery_attempts_total{S,instance="a",outcome="failed",reason="timeout"}': 0+300x120}
    at: 30m
    fires: []
  - name: most receivers answer 500
    set: {'recadero_delivery_attempts_total{S,instance="a",outcome="failed",reason="status"}': 0+9000x120}
    at: 30m
    fires: []
  - name: the only attempt of the hour times out
    set:
      'recadero_delivery_attempts_total{S,instance="a",outcome="delivered",reason=""}': 7x120
      'recadero_delivery_attempts_total{S,instance="a",outcome="failed",reason="timeout"}': 0x28 1x60
    at: 30m
    fires: []

  - name: one deliverer has no work and another is overloaded
    set:
      'recadero_deliveries_inflight{S,instance="a",pool="healthy"}': 700x120
      'recadero_deliveries_inflight{S,instance="b",pool="healthy"}': 0x120
    at: 30m
    fires: [RecaderoDelivererIdle]
  - name: a router has no deliveries
    set:
      'recadero_deliveries_inflight{S,instance="a",pool="healthy"}': 700x120
      'recadero_deliveries_inflight{S,instance="c",pool="healthy"}': 0x120
    at: 30m
    fires: []
  - name: there are few deliveries
    set:
      'recadero_deliveries_inflight{S,instance="a",pool="healthy"}': 3x120
      'recadero_deliveries_inflight{S,instance="b",pool="healthy"}': 0x120
    at: 30m
    fires: []

  - name: e-mails cannot be sent
    set: {'recadero_notices_total{S,instance="a",channel="mail",outcome="failed"}': 2x20 4 6 9 12x60}
    at: 25m
    fires: [RecaderoNoticesFailing]
  - name: Recadero gives up on a notice
    set: {'recadero_notices_total{S,instance="a",channel="mail",outcome="given_up"}': 1x20 2x60}
    at: 25m
    fires: [RecaderoNoticesFailing]
  - name: an e-mail fails once
    set: {'recadero_notices_total{S,instance="a",channel="mail",outcome="failed"}': 2x20 3x60}
    at: 25m
    fires: []

  - name: a tenth of the API's requests fail
    set: {'recadero_api_request_duration_seconds_count{S,instance="a",method="GET",route="/v1/workspaces",status="503"}': 0+7x120}
    at: 30m
    fires: [RecaderoApiFailing]
  - name: many requests are refused
    set: {'recadero_api_request_duration_seconds_count{S,instance="a",method="GET",route="/v1/workspaces",status="429"}': 0+90x120}
    at: 30m
    fires: []

  - name: a third of the events arrive late
    set: {'recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="platform",le="2"}': 0+598x40 23920+420x80}
    at: 2h
    fires: [RecaderoDeliveryObjectiveFastBurn, RecaderoDeliveryObjectiveSlowBurn]
  - name: a third of the events arrived late for fifteen minutes, an hour ago
    set: {'recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="platform",le="2"}': 0+598x30 17940+420x15 24240+600x75}
    at: 2h
    fires: [RecaderoDeliveryObjectiveSlowBurn]
  - name: 2 % of the events arrive late
    set: {'recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="platform",le="2"}': 0+588x120}
    at: 2h
    fires: [RecaderoDeliveryObjectiveSlowBurn]
  - name: half of the events wait for their receivers
    set: {'recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="total",le="2"}': 0+300x120}
    at: 2h
    fires: []
  - name: after an outage, a new deliverer sends all late events before its first scrape
    set:
      'process_start_time_seconds{S,instance="d"}': _x40 2380x60
      'recadero_first_attempt_delay_seconds_bucket{S,instance="d",share="platform",le="2"}': _x40 0x60
      'recadero_first_attempt_delay_seconds_count{S,instance="d",share="platform"}': _x40 12000x60
    at: 42m
    fires: [RecaderoDeliveryObjectiveFastBurn]
  - name: an old deliverer, which once had late events, is scraped again
    set:
      'process_start_time_seconds{S,instance="d"}': _x40 -3600x60
      'recadero_first_attempt_delay_seconds_bucket{S,instance="d",share="platform",le="2"}': _x40 0x60
      'recadero_first_attempt_delay_seconds_count{S,instance="d",share="platform"}': _x40 12000x60
    at: 42m
    fires: []
  - name: the only event of the hour arrives late
    set:
      'recadero_first_attempt_delay_seconds_bucket{S,instance="a",share="platform",le="2"}': 0x120
      'recadero_first_attempt_delay_seconds_count{S,instance="a",share="platform"}': 0x20 1x60
    at: 24m
    fires: []

  - name: events wait in RabbitMQ for five minutes
    set: {'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.0"}': 1x60 45x5 1x60}
    at: 1h6m
    fires: [RecaderoIntakeObjectiveFastBurn]
  - name: events wait in RabbitMQ for two minutes
    set: {'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.0"}': 1x80 45x1 1x60}
    at: 1h26m
    fires: []
  - name: events wait in RabbitMQ for two minutes, which is more than the objective allows for two hours
    set: {'recadero_intake_queue_lag_seconds{S,instance="a",queue="recadero.events.0"}': 1x40 45x1 1x99}
    at: 2h
    fires: [RecaderoIntakeObjectiveSlowBurn]

  - name: a replica of Redis is gone
    set: {'recadero_durability_degraded{S,instance="a",reason="replica_missing"}': 0x20 1x60}
    at: 30m
    fires: [RecaderoDurabilityDegraded]
  - name: Redis refuses WAIT
    set: {'recadero_durability_degraded{S,instance="a",reason="wait_refused"}': 1x120}
    at: 10m
    fires: [RecaderoDurabilityDegraded]
  - name: a replica of Redis restarts
    set: {'recadero_durability_degraded{S,instance="a",reason="replica_missing"}': 0x20 1x2 0x60}
    at: 24m
    fires: []

  - name: a binding is missing
    set: {'recadero_topology_missing{S,instance="a"}': 0x20 1x60}
    at: 26m
    fires: [RecaderoTopologyMissing]
  - name: a binding is missing for a moment
    set: {'recadero_topology_missing{S,instance="a"}': 0x21 1 0x60}
    at: 22m
    fires: []
  - name: a binding was restored
    set: {'recadero_topology_restored_total{S,instance="a"}': 1x20 2x60}
    at: 24m
    fires: [RecaderoTopologyRestored]
  - name: a binding was restored long ago
    set: {'recadero_topology_restored_total{S,instance="a"}': 1x20 2x60}
    at: 40m
    fires: []

  - name: maintenance skips a damaged endpoint
    set: {'recadero_store_passed_over_total{S,instance="a",reason="damaged"}': 0x20 1x60}
    at: 40m
    fires: [RecaderoStoreDamaged]
  - name: a node of a Cluster stays down
    set: {'recadero_store_passed_over_total{S,instance="a",reason="unreachable"}': 0x20 100+100x60}
    at: 30m
    fires: [RecaderoStorePartlyUnreachable]
  - name: a node of a Cluster fails over
    set: {'recadero_store_passed_over_total{S,instance="a",reason="unreachable"}': 0x20 100x60}
    at: 26m
    fires: []

  - name: the clock of Redis jumps ahead
    set: {'recadero_store_clock_steps_total{S,instance="a",direction="ahead"}': 0x20 64x80}
    at: 24m
    fires: [RecaderoStoreClockStepped]
  - name: the clock of Redis jumped more than an hour ago
    set: {'recadero_store_clock_steps_total{S,instance="a",direction="ahead"}': 0x20 64x80}
    at: 1h24m
    fires: []

  - name: events arrive at an empty store
    set: {'recadero_store_without_workspaces{S,instance="a"}': 0x20 1x60}
    at: 26m
    fires: [RecaderoStoreWithoutWorkspaces]
  - name: the first workspace is created just after the first event
    set: {'recadero_store_without_workspaces{S,instance="a"}': 0x21 1 0x60}
    at: 22m
    fires: []

  - name: nobody looks at rejected messages
    set: {'recadero_rejected_queue_messages{S,instance="a"}': 0x10 4x110}
    at: 1h20m
    fires: [RecaderoRejectedEventsWaiting]
  - name: rejected messages are replayed within the hour
    set: {'recadero_rejected_queue_messages{S,instance="a"}': 0x10 4x50 0x60}
    at: 1h
    fires: []
  - name: events expire in a queue
    set: {'recadero_events_expired_total{S,instance="a"}': 3x20 9x60}
    at: 24m
    fires: [RecaderoEventsExpiredInQueue]
  - name: a publisher sets a priority
    set: {'recadero_events_with_priority_total{S,instance="a"}': 3x20 4x60}
    at: 24m
    fires: [RecaderoEventsWithPriority]

  - name: the egress proxy is down
    set: {'recadero_deliveries_postponed_total{S,instance="a",reason="proxy"}': 7x20 37+30x60}
    at: 28m
    fires: [RecaderoEgressUnavailable]
  - name: the name servers are down
    set: {'recadero_deliveries_postponed_total{S,instance="a",reason="name_servers"}': 0x20 15+15x60}
    at: 28m
    fires: [RecaderoEgressUnavailable]
  - name: every connection is refused
    set: {'recadero_deliveries_postponed_total{S,instance="a",reason="connect"}': 0x20 15+15x60}
    at: 28m
    fires: [RecaderoEgressUnavailable]
  - name: one deliverer is cut off, and has left its lanes to the others
    set: {'recadero_egress_outage{S,instance="a",reason="connect",stage="connect",cause="no_answer"}': 0x20 1x60}
    at: 28m
    fires: [RecaderoEgressUnavailable]
  - name: a deliverer is cut off for a moment
    set: {'recadero_egress_outage{S,instance="a",reason="connect",stage="connect",cause="no_answer"}': 0x21 1 0x60}
    at: 26m
    fires: []
  - name: the egress proxy restarts
    set: {'recadero_deliveries_postponed_total{S,instance="a",reason="proxy"}': 7x20 90x60}
    at: 26m
    fires: []
  - name: a workspace uses up its share of lookups
    set: {'recadero_deliveries_postponed_total{S,instance="a",reason="lookups"}': 0+30x120}
    at: 28m
    fires: []
