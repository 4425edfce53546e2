# Recording and alerting rules for one installation of Recadero. docs/runbook.md has a section for each alert.
#
# Severity: `critical` pages someone, because events have stopped or are about to be lost. `warning` can wait until the
# morning.
#
# Every selector has job="recadero", the job in deploy/prometheus/prometheus.yml. The chart replaces it with the namespace
# and job of its release, so that each release is watched on its own. If one Prometheus scrapes several installations
# without the chart, give each its own job, and its own copy of this file:
#
#   sed 's/job="recadero"/job="recadero-eu"/g' alerts.yml >alerts-eu.yml
#
# The chart also replaces the age limit in RecaderoEventsExpireSoon and the address of the runbook.
groups:
  - name: recadero-presence
    rules:
      - alert: RecaderoMetricsMissing
        # Without this rule, an installation that is not scraped would look healthy.
        expr: absent(recadero_build_info{job="recadero"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Prometheus receives no metrics from Recadero.
          description: >-
            No process of {{ $labels.job }} {{ with $labels.namespace }}in {{ . }} {{ end }}is scraped: either none is
            running, or Prometheus cannot reach port 9464. No other alert of this installation can fire.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderometricsmissing
      - alert: RecaderoProcessNotScraped
        expr: up{job="recadero"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A Recadero process does not respond to Prometheus.
          description: >-
            {{ $labels.instance }} ({{ $labels.job }}) has not responded for 5 minutes. If no other process has its
            roles, another alert says so.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoprocessnotscraped
      - record: recadero:role_performers:max
        # Every process reports all that are registered in Redis.
        expr: max by (namespace, job, role) (recadero_role_processes{job="recadero",state="working"})
      - alert: RecaderoNoRouter
        expr: recadero:role_performers:max{job="recadero",role="router"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No process takes events from RabbitMQ.
          description: >-
            No router of {{ $labels.job }} works: there is none, or it hangs, or it cannot use RabbitMQ or Redis. New
            events wait in RabbitMQ, in order.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderonorouter
      - alert: RecaderoNoDeliverer
        expr: recadero:role_performers:max{job="recadero",role="deliverer"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No process delivers events.
          description: >-
            No deliverer of {{ $labels.job }} works: there is none, or it hangs, or it cannot use Redis. Events wait in
            Redis, in order. Only deliverers measure its memory and the backlogs, so the alerts about those cannot fire.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderonodeliverer
      - alert: RecaderoNoApi
        expr: recadero:role_performers:max{job="recadero",role="api"} == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No process serves the API and the console.
          description: >-
            No process of {{ $labels.job }} with the role api works: there is none, or it hangs, or it cannot use Redis.
            Events cannot be published over HTTP.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderonoapi
      - alert: RecaderoNoNotifier
        expr: recadero:role_performers:max{job="recadero",role="notifier"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No process sends notices.
          description: >-
            No notifier of {{ $labels.job }} works: there is none, or it hangs, or it cannot use RabbitMQ or Redis.
            E-mails and outcomes wait, so customers are not told that their endpoint was disabled.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderononotifier
      - alert: RecaderoStoreLost
        expr: max by (namespace, job) (recadero_store_data_lost{job="recadero"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Redis has lost its data.
          description: >-
            The Redis of {{ $labels.job }} is empty, or has other or older data than before. Nothing is delivered, and
            new events wait in RabbitMQ, in order. Bring the data back, or follow the runbook to adopt other data.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostorelost
      - alert: RecaderoStoreUnreachable
        expr: max by (namespace, job) (recadero_store_connected{job="recadero"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Recadero cannot reach Redis.
          description: >-
            No process of {{ $labels.job }} can reach Redis. Events are neither accepted nor delivered. They stay in
            RabbitMQ, in order; none are lost.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostoreunreachable
      - alert: RecaderoStoreUnreachableFromProcess
        expr: |
          recadero_store_connected{job="recadero"} == 0
          and on (namespace, job)
          max by (namespace, job) (recadero_store_connected{job="recadero"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A Recadero process cannot reach Redis.
          description: >-
            {{ $labels.instance }} cannot reach Redis, and other processes of {{ $labels.job }} can. If none of them
            has its roles, another alert says so.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostoreunreachablefromprocess
      - alert: RecaderoStoreDamaged
        # An idle endpoint is only read by the sweep of maintenance, which takes half an hour for 60,000.
        expr: sum by (namespace, job) (increase(recadero_store_passed_over_total{job="recadero",reason="damaged"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Data in Redis is damaged.
          description: >-
            {{ $labels.job }} skips an endpoint, a workspace or a partition that it cannot read. Its events may
            be neither delivered nor expired. The log names it.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostoredamaged
      - alert: RecaderoStorePartlyUnreachable
        # A failover ends before the alert fires.
        expr: sum by (namespace, job) (increase(recadero_store_passed_over_total{job="recadero",reason="unreachable"}[3m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A part of Redis cannot be reached.
          description: >-
            {{ $labels.job }} skips the partitions of a node of the Cluster. Their workspaces get no deliveries,
            and gauges and searches leave them out.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostorepartlyunreachable
      - alert: RecaderoStoreSetBack
        expr: sum by (namespace, job) (increase(recadero_store_setbacks_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Redis has lost its last writes.
          description: >-
            A failover or a crash has undone the last writes to the Redis of {{ $labels.job }}. Deliveries continue,
            but recent revocations and erasures may be lost.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostoresetback
      - alert: RecaderoStoreClockStepped
        # Expiry is suspended for an hour after a jump ahead.
        expr: sum by (namespace, job, direction) (increase(recadero_store_clock_steps_total{job="recadero"}[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: The clock of Redis has stepped.
          description: >-
            The clock of the Redis of {{ $labels.job }} has stepped {{ $labels.direction }} by more than a minute. If it
            is ahead, correct it within an hour, or events expire too early.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostoreclockstepped
      - alert: RecaderoDurabilityDegraded
        expr: max by (namespace, job, reason) (recadero_durability_degraded{job="recadero"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Writes to Redis do not wait for a replica.
          description: >-
            {{ $labels.job }} acknowledges events and changes that a replica may lack (reason: {{ $labels.reason }}). A
            failover to that replica can lose them.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderodurabilitydegraded
      - alert: RecaderoBrokerUnreachable
        # Processes without the roles router and notifier never connect and report 0, so one connected process is
        # enough.
        expr: max by (namespace, job) (recadero_broker_connected{job="recadero"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Recadero cannot reach RabbitMQ.
          description: >-
            No process of {{ $labels.job }} is connected to RabbitMQ. No new events arrive. Events that are already in
            Redis are still delivered.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderobrokerunreachable

  - name: recadero-intake
    rules:
      - alert: RecaderoIntakeStopped
        # A router reports 1 while it holds events that Redis does not accept. It retries every few seconds. The average
        # bridges the moments in which it reconnects to RabbitMQ and holds none. RecaderoStoreLost has the other reason.
        expr: |
          max by (namespace, job, reason) (recadero_intake_stopped{job="recadero",reason!="store_lost"}) > 0
          or max by (namespace, job, reason) (avg_over_time(recadero_intake_stopped{job="recadero",reason!="store_lost"}[3m])) > 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Redis does not accept new events.
          description: >-
            Routers of {{ $labels.job }} cannot store events (reason: {{ $labels.reason }}). New events stay in
            RabbitMQ, in order. Stored events are still delivered if Redis responds.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderointakestopped
      - alert: RecaderoStoreWithoutWorkspaces
        expr: max by (namespace, job) (recadero_store_without_workspaces{job="recadero"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Events wait, because Redis never had a workspace.
          description: >-
            {{ $labels.job }} leaves all events in RabbitMQ. The installation is new, the address or the prefix of Redis is
            wrong, or Redis has lost its data while no process ran.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostorewithoutworkspaces
      - alert: RecaderoTopologyMissing
        expr: max by (namespace, job) (recadero_topology_missing{job="recadero"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: An exchange, queue or binding is missing in RabbitMQ.
          description: >-
            {{ $labels.job }} cannot declare it, or is not allowed to. RabbitMQ confirms and discards the events that it
            cannot route.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderotopologymissing
      - alert: RecaderoTopologyRestored
        expr: sum by (namespace, job) (increase(recadero_topology_restored_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: An exchange, queue or binding was lost and has been restored.
          description: >-
            {{ $labels.job }} has declared it again. Events that were published in between, or waited in a deleted
            queue, may be lost.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderotopologyrestored
      - alert: RecaderoQueueStalled
        # Messages are ready for 5 minutes without a break, and no router makes progress. If one does, the oldest
        # message changes, so its age grows by less than a second per second. Routers that stand by report an age of 0.
        expr: |
          max by (namespace, job, queue) (min_over_time(recadero_intake_queue_messages{job="recadero"}[5m])) > 0
          unless
          max by (namespace, job, queue) (
            delta(recadero_intake_queue_lag_seconds{job="recadero"}[5m]) < 0.9 * 300
            and recadero_intake_queue_lag_seconds{job="recadero"} > 0
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Events are waiting in a queue, but none are consumed.
          description: >-
            {{ $value }} events have been waiting in {{ $labels.queue }} for at least 5 minutes, and none was stored in
            that time. The workspaces in this queue receive no webhooks. If RecaderoIntakeStopped fires as well, start
            there.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoqueuestalled
      - alert: RecaderoQueueGrowing
        expr: |
          max by (namespace, job, queue) (recadero_intake_queue_lag_seconds{job="recadero"}) > 60
          and
          max by (namespace, job, queue) (deriv(recadero_intake_queue_messages{job="recadero"}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Events arrive in a queue faster than they are stored.
          description: >-
            {{ $labels.queue }} has grown for 15 minutes, and its oldest event has been waiting for {{ $value |
            humanizeDuration }}. The workspaces in this queue receive their webhooks late.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoqueuegrowing
      - alert: RecaderoStoreFull
        expr: |
          max by (namespace, job) (
            recadero_store_memory_bytes{job="recadero",kind="used"}
            / ignoring (kind) (recadero_store_memory_bytes{job="recadero",kind="max"} > 0)
          ) > 0.98
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Redis is full, and intake has stopped.
          description: >-
            Redis uses {{ $value | humanizePercentage }} of maxmemory. Deliveries continue and free memory, unless they
            are paused. New events wait in RabbitMQ, in order.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostorefull
      - alert: RecaderoStoreFullSoon
        # More than half full, and full within four hours at the growth rate of the last hour. History that grows does not count.
        expr: |
          max by (namespace, job) (predict_linear(recadero_store_memory_bytes{job="recadero",kind="used"}[1h], 4 * 3600))
          > max by (namespace, job) (recadero_store_memory_bytes{job="recadero",kind="max"} > 0)
          and
          max by (namespace, job) (recadero_store_memory_bytes{job="recadero",kind="used"})
          > 0.5 * max by (namespace, job) (recadero_store_memory_bytes{job="recadero",kind="max"})
          unless
          min by (namespace, job) (recadero_store_memory_full_in_seconds{job="recadero"}) > 24 * 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Redis will be full within four hours at its current growth rate.
          description: >-
            The forecast is {{ $value | humanize1024 }}B, more than maxmemory ({{ $labels.job }}). Intake stops when
            Redis is full.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderostorefullsoon
      - alert: RecaderoHistoryCut
        expr: sum by (namespace, job) (increase(recadero_store_evicted_total{job="recadero",kind=~"rows|payloads"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Logs are shortened to free memory in Redis.
          description: >-
            About {{ $value | printf "%.0f" }} rows and payloads of finished events were deleted early in 15 minutes.
            No undelivered event is affected.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderohistorycut
      - alert: RecaderoArchiveBehind
        expr: |
          max by (namespace, job) (recadero_archive_lag_seconds{job="recadero"}) > 120
          or max by (namespace, job) (
            recadero_archive_waiting_bytes{job="recadero"} / recadero_archive_waiting_max_bytes{job="recadero"}
          ) > 0.75
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Records wait for the archive.
          description: >-
            The archive's storage is slow or unavailable. When too many records wait in Redis, the intake waits or
            the archive gets a gap.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoarchivebehind
      - alert: RecaderoRefillStalled
        expr: max by (namespace, job) (recadero_refill_stall_seconds{job="recadero"}) > 120
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Events that wait in the archive do not return.
          description: >-
            An endpoint has got none of its archived backlog for {{ $value | humanizeDuration }}. Its events are late,
            but not lost.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderorefillstalled
      - alert: RecaderoArchiveGap
        expr: sum by (namespace, job) (increase(recadero_archive_lost_records_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Records were lost before they reached the archive.
          description: >-
            {{ $value | humanize }} events, attempts and drops of the last 15 minutes cannot be looked up or replayed.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoarchivegap
      - alert: RecaderoArchiveRefused
        expr: max by (namespace, job) (recadero_archive_refused{job="recadero"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The archive is missing, or belongs to another installation.
          description: >-
            {{ $labels.job }} reads, writes and deletes nothing in the archive. Deliveries continue,
            and records wait in Redis.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoarchiverefused
      - alert: RecaderoArchiveDamaged
        expr: max by (namespace, job) (recadero_archive_damaged_files{job="recadero"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Files of the archive cannot be decoded.
          description: >-
            At least {{ $value }} files are damaged, or need a missing key. Some customers see incomplete history.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoarchivedamaged
      - alert: RecaderoArchiveFailing
        expr: sum by (namespace, job, work) (increase(recadero_archive_errors_total{job="recadero",work!="write"}[15m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The archive cannot be read or cleaned.
          description: >-
            The work "{{ $labels.work }}" keeps failing. Customers may not see older events, or erased data may stay in
            the files.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoarchivefailing
      - alert: RecaderoEventsRejected
        expr: sum by (namespace, job, reason) (increase(recadero_events_rejected_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Messages that cannot be delivered were rejected.
          description: >-
            {{ $value | humanize }} messages were rejected in 15 minutes (reason: {{ $labels.reason }}). They are
            unchanged in the queue recadero.rejected and can be replayed after a fix.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoeventsrejected
      - alert: RecaderoEventIdConflicts
        expr: sum by (namespace, job) (increase(recadero_events_id_conflicts_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Different events have the same id.
          description: >-
            {{ $value | humanize }} events were not delivered in 15 minutes, because an earlier event had their id and
            other content.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoeventidconflicts
      - alert: RecaderoRejectedEventsWaiting
        # RecaderoEventsRejected ends after 15 minutes, whether or not anybody has looked at the messages.
        expr: max by (namespace, job) (recadero_rejected_queue_messages{job="recadero"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Rejected messages have been waiting for an hour.
          description: >-
            {{ $value | humanize }} messages are in the queue recadero.rejected. They are not delivered until they are
            replayed.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderorejectedeventswaiting
      - alert: RecaderoEventsExpiredInQueue
        # Each router counts the same messages.
        expr: max by (namespace, job) (increase(recadero_events_expired_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Events have expired in RabbitMQ.
          description: >-
            {{ $value | humanize }} events expired in 15 minutes before they were stored. They are in the queue
            recadero.rejected and can be replayed.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoeventsexpiredinqueue
      - alert: RecaderoEventsWithPriority
        expr: sum by (namespace, job) (increase(recadero_events_with_priority_total{job="recadero"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A publisher sets a priority, which breaks the order of events.
          description: >-
            {{ $value | humanize }} events had a priority in 15 minutes. RabbitMQ 4 lets such events overtake others.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoeventswithpriority
      - alert: RecaderoApiFailing
        expr: |
          sum by (namespace, job) (rate(recadero_api_request_duration_seconds_count{job="recadero",status=~"5.."}[5m]))
          > 0.05 * sum by (namespace, job) (rate(recadero_api_request_duration_seconds_count{job="recadero"}[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The API answers many requests with an error.
          description: >-
            {{ $value | humanize }} requests per second to the API and console of {{ $labels.job }} fail with a status
            of 500 or above, more than 5 % of all.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoapifailing

  - name: recadero-delivery
    rules:
      - alert: RecaderoDeliveriesPaused
        # The window bridges a restart of the only process. A longer absence has its own alert.
        expr: max by (namespace, job) (max_over_time(recadero_deliveries_paused{job="recadero"}[5m])) > 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: All deliveries have been paused for half an hour.
          description: >-
            An operator has paused the deliveries of {{ $labels.job }}. Events wait in order until somebody runs
            `recadero deliveries resume`. This alert ends five minutes after that.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderodeliveriespaused
      - alert: RecaderoOldestEventTooOld
        # Enabled endpoints only: events of disabled and paused endpoints wait by design, as all do in a pause of deliveries.
        expr: |
          max by (namespace, job) (recadero_backlog_oldest_enabled_age_seconds{job="recadero"}) > 3600
          unless max by (namespace, job) (recadero_deliveries_paused{job="recadero"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: An event of an enabled endpoint has been waiting for more than an hour.
          description: >-
            The oldest event has been waiting for {{ $value | humanizeDuration }}. Its lane is too slow for its events,
            or has stopped.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderooldesteventtooold
      - alert: RecaderoEventsExpireSoon
        # 2592000 s are 30 days, the default of RECADERO_BACKLOG_MAX_AGE with an archive.
        expr: max by (namespace, job) (recadero_backlog_oldest_age_seconds{job="recadero"}) > 0.8 * 2592000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Waiting events will soon reach the age limit and be dropped.
          description: >-
            The oldest event has been waiting for {{ $value | humanizeDuration }}, more than 80 % of
            RECADERO_BACKLOG_MAX_AGE. Usually its endpoint is disabled and the owner has not noticed.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoeventsexpiresoon
      - alert: RecaderoDeliveriesLate
        expr: |
          histogram_quantile(
            0.5, sum by (namespace, job, le) (rate(recadero_delivery_latency_seconds_bucket{job="recadero"}[10m]))
          ) > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Half of all deliveries take longer than a minute.
          description: >-
            The median time from receipt to delivery is {{ $value | humanizeDuration }}. Many endpoints are slow,
            deliverers have too few permits, or a backlog is draining.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderodeliverieslate
      - alert: RecaderoBacklogDropped
        expr: |
          sum by (namespace, job, reason) (
            increase(recadero_events_dropped_total{job="recadero",reason=~"backlog_events|backlog_bytes|backlog_age"}[15m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: A backlog limit has dropped waiting events.
          description: >-
            {{ $value | humanize }} events were dropped in 15 minutes (reason: {{ $labels.reason }}). Events dropped by
            backlog_events or backlog_age can be resent; those dropped by backlog_bytes can only be replayed
            from an archive.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderobacklogdropped
      - alert: RecaderoManyEndpointsDisabled
        # Endpoints of different customers fail independently. If many fail at once, the cause may be on our side.
        expr: |
          sum by (namespace, job) (increase(recadero_endpoints_disabled_total{job="recadero",reason=~"quota|exhausted|gone"}[15m])) > 5
          and
          sum by (namespace, job) (increase(recadero_endpoints_disabled_total{job="recadero",reason=~"quota|exhausted|gone"}[15m]))
          > 0.02 * sum by (namespace, job) (recadero_endpoints{job="recadero",status="enabled"})
        labels: {severity: critical}
        annotations:
          summary: Many endpoints were disabled automatically at once.
          description: >-
            {{ $value | humanize }} endpoints were disabled in 15 minutes, more than 2 % of all enabled ones. The cause
            may be on our side: DNS, egress, certificates or a proxy.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderomanyendpointsdisabled
      - alert: RecaderoAttemptsFailEverywhere
        # Failures before a status line arrived. Errors of the receivers (status, protocol) are not counted.
        expr: |
          sum by (namespace, job) (
            rate(recadero_delivery_attempts_total{job="recadero",outcome="failed",reason=~"dns|connect|tls|timeout"}[5m])
          )
          > 0.5 * sum by (namespace, job) (rate(recadero_delivery_attempts_total{job="recadero"}[5m])) > 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Most delivery attempts fail before a response arrives.
          description: >-
            {{ $value | humanize }} attempts per second fail with dns, connect, tls or timeout. If most endpoints are
            affected, the cause is on our side of the network.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoattemptsfaileverywhere
      - alert: RecaderoEgressUnavailable
        # The short windows let a single lost packet pass. Postponed attempts stand in for the gauge where a process makes no
        # probes.
        expr: |
          max by (namespace, job, reason, stage, cause) (max_over_time(recadero_egress_outage{job="recadero"}[2m])) > 0
          or on (namespace, job, reason)
          sum by (namespace, job, reason) (
            rate(recadero_deliveries_postponed_total{job="recadero",reason=~"proxy|name_servers|connect|tls"}[2m])
          ) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: A deliverer cannot reach receivers because of an outage on our side.
          description: >-
            {{ $labels.job }} postpones attempts (reason: {{ $labels.reason }}{{ with $labels.stage }}, stage: {{ . }},
            cause: {{ $labels.cause }}{{ end }}). Events wait in order, and no endpoint is disabled. The limits on
            backlogs still apply.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderoegressunavailable
      - alert: RecaderoDelivererIdle
        # Only deliverers have permits. One has almost no attempts in flight, another has hundreds.
        expr: |
          (
            avg_over_time(recadero_deliveries_inflight{job="recadero",pool="healthy"}[10m]) < 1
            and
            recadero_deliveries_inflight_max{job="recadero",pool="healthy"} > 0
          )
          and on (namespace, job)
          max by (namespace, job) (avg_over_time(recadero_deliveries_inflight{job="recadero",pool="healthy"}[10m])) > 200
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One deliverer is idle while another is overloaded.
          description: >-
            {{ $labels.instance }} has almost no attempts in flight, and another deliverer has more than 200. The idle
            one may not receive wake-ups from Redis, or may not be polling.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderodelivereridle
      - alert: RecaderoNoticesFailing
        expr: |
          sum by (namespace, job, channel) (increase(recadero_notices_total{job="recadero",channel=~"amqp|mail",outcome="failed"}[15m])) > 5
          or
          sum by (namespace, job, channel) (increase(recadero_notices_total{job="recadero",channel=~"amqp|mail",outcome="given_up"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Notices about endpoints cannot be sent.
          description: >-
            {{ $value | humanize }} notices failed in 15 minutes (channel: {{ $labels.channel }}). Customers are not
            told that their endpoint was disabled. E-mails are retried for a day.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderonoticesfailing

  # Service level objectives over 30 days:
  #
  #   delivery   99 % of first attempts begin within 2 s, without the time spent waiting for the receiver (share="platform")
  #   intake     99.5 % of the time, no event waits longer than 30 s in RabbitMQ
  #
  # An alert compares the share of errors with the budget (1 % and 0.5 %) over a long window, and over a short one, which
  # ends the alert soon after the errors. At 14.4 times the budget, the budget of a month lasts for two days; at 6 times,
  # for five days.
  - name: recadero-objectives
    rules:
      - record: recadero:first_attempts:increase5m
        # `increase` ignores what a new process has counted before its first scrape. After an outage of the deliverers, those
        # are the late events. So a process that is younger than the window contributes its whole count.
        expr: |
          sum by (namespace, job) (
            recadero_first_attempt_delay_seconds_count{job="recadero",share="platform"}
            and on (instance) time() - process_start_time_seconds{job="recadero"} < 300
            or increase(recadero_first_attempt_delay_seconds_count{job="recadero",share="platform"}[5m])
          )
      - record: recadero:timely_first_attempts:increase5m
        # Prometheus 3 writes the label as 2.0.
        expr: |
          sum by (namespace, job) (
            recadero_first_attempt_delay_seconds_bucket{job="recadero",share="platform",le=~"2(\\.0)?"}
            and on (instance) time() - process_start_time_seconds{job="recadero"} < 300
            or increase(recadero_first_attempt_delay_seconds_bucket{job="recadero",share="platform",le=~"2(\\.0)?"}[5m])
          )
      - record: recadero:late_deliveries:ratio_rate5m
        expr: |
          1 - recadero:timely_first_attempts:increase5m{job="recadero"} / recadero:first_attempts:increase5m{job="recadero"}
      - record: recadero:late_deliveries:ratio_rate30m
        expr: |
          1 - sum_over_time(recadero:timely_first_attempts:increase5m{job="recadero"}[30m])
          / sum_over_time(recadero:first_attempts:increase5m{job="recadero"}[30m])
      - record: recadero:late_deliveries:ratio_rate1h
        expr: |
          1 - sum_over_time(recadero:timely_first_attempts:increase5m{job="recadero"}[1h])
          / sum_over_time(recadero:first_attempts:increase5m{job="recadero"}[1h])
      - record: recadero:late_deliveries:ratio_rate6h
        expr: |
          1 - sum_over_time(recadero:timely_first_attempts:increase5m{job="recadero"}[6h])
          / sum_over_time(recadero:first_attempts:increase5m{job="recadero"}[6h])
      - record: recadero:late_deliveries:ratio_rate3d
        expr: |
          1 - sum_over_time(recadero:timely_first_attempts:increase5m{job="recadero"}[3d])
          / sum_over_time(recadero:first_attempts:increase5m{job="recadero"}[3d])
      - record: recadero:intake_late:bool
        expr: |
          max by (namespace, job) (recadero_intake_queue_lag_seconds{job="recadero"} > bool 30)
      - alert: RecaderoDeliveryObjectiveFastBurn
        # With fewer than 100 events in an hour, a single late one would be a large share.
        expr: |
          (
            recadero:late_deliveries:ratio_rate1h{job="recadero"} > 14.4 * 0.01
            and recadero:late_deliveries:ratio_rate5m{job="recadero"} > 14.4 * 0.01
            or
            recadero:late_deliveries:ratio_rate6h{job="recadero"} > 6 * 0.01
            and recadero:late_deliveries:ratio_rate30m{job="recadero"} > 6 * 0.01
          )
          and
          12 * avg_over_time(recadero:first_attempts:increase5m{job="recadero"}[1h]) > 100
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Many events are more than 2 seconds late, for a cause on our side.
          description: >-
            {{ $value | humanizePercentage }} of the events of {{ $labels.job }} waited longer than 2 seconds for their
            first attempt, without the time spent waiting for their receiver. A pause counts too. The objective is 1 %.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderodeliveryobjectivefastburn
      - alert: RecaderoDeliveryObjectiveSlowBurn
        expr: |
          recadero:late_deliveries:ratio_rate3d{job="recadero"} > 0.01
          and recadero:late_deliveries:ratio_rate6h{job="recadero"} > 0.01
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: More events arrive late than the objective for deliveries allows.
          description: >-
            {{ $value | humanizePercentage }} of the events of {{ $labels.job }} in the last three days waited longer
            than 2 seconds for their first attempt, without the time spent waiting for their receiver. The objective is 1 %.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderodeliveryobjectiveslowburn
      - alert: RecaderoIntakeObjectiveFastBurn
        expr: |
          avg_over_time(recadero:intake_late:bool{job="recadero"}[1h]) > 14.4 * 0.005
          and avg_over_time(recadero:intake_late:bool{job="recadero"}[5m]) > 14.4 * 0.005
          or
          avg_over_time(recadero:intake_late:bool{job="recadero"}[6h]) > 6 * 0.005
          and avg_over_time(recadero:intake_late:bool{job="recadero"}[30m]) > 6 * 0.005
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Events wait in RabbitMQ before they are stored.
          description: >-
            In {{ $value | humanizePercentage }} of the time, events of {{ $labels.job }} waited longer than 30 seconds
            in RabbitMQ. The objective is 0.5 %.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderointakeobjectivefastburn
      - alert: RecaderoIntakeObjectiveSlowBurn
        expr: |
          avg_over_time(recadero:intake_late:bool{job="recadero"}[3d]) > 0.005
          and avg_over_time(recadero:intake_late:bool{job="recadero"}[6h]) > 0.005
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Events wait in RabbitMQ for longer than the objective for intake allows.
          description: >-
            In {{ $value | humanizePercentage }} of the last three days, events of {{ $labels.job }} waited longer than
            30 seconds in RabbitMQ. The objective is 0.5 %.
          runbook_url: https://docs.rs/crate/recadero/latest/source/docs/runbook.md#recaderointakeobjectiveslowburn
