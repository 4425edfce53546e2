# Runs Recadero with everything around it on one machine: docker compose up --build
#
#   http://127.0.0.1:8080     API and console; the admin token is below
#   http://127.0.0.1:3000     Grafana with two dashboards
#   http://127.0.0.1:9090     Prometheus with the alerts
#   http://127.0.0.1:8025     all e-mails that were sent
#   http://127.0.0.1:15672    RabbitMQ; user and password are recadero
#
# Show the deliveries:    docker compose logs -f receiver
# Publish events:         docker compose exec recadero recadero publish --workspace demo --count 100 --rate 10
# Run three processes:    docker compose up --scale recadero=3
#
# There are three profiles, and all start by default. To select some, set COMPOSE_PROFILES or use --profile:
#
#   core             Recadero, its servers and a mailbox, which the other profiles include
#   demo             a receiver, and a workspace with an endpoint for it
#   observability    Prometheus and Grafana
#
# For development only: the passwords are in this file. All ports listen on 127.0.0.1.

# These services have no profile, so they always start. The empty profile of the others is the one that Compose 2 and later
# selects if no other is named, for example with an .env of your own.
x-core: &core
  restart: unless-stopped

services:
  rabbitmq:
    <<: *core
    image: rabbitmq:3.13-management
    # RabbitMQ stores its data under its host name, which must not change.
    hostname: rabbitmq
    volumes:
      - ./deploy/rabbitmq/rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf:ro
      - ./deploy/rabbitmq/enabled_plugins:/etc/rabbitmq/enabled_plugins:ro
      - ./deploy/compose/rabbitmq/trial.conf:/etc/rabbitmq/conf.d/20-trial.conf:ro
      - ./deploy/compose/rabbitmq/timestamps.conf:/etc/rabbitmq/conf.d/30-timestamps.conf:ro
      - ./deploy/compose/rabbitmq/definitions:/etc/rabbitmq/definitions:ro
      - rabbitmq:/var/lib/rabbitmq
    ports: ["127.0.0.1:5672:5672", "127.0.0.1:15672:15672"]
    healthcheck:
      test: [CMD, rabbitmq-diagnostics, -q, check_port_connectivity]
      interval: 5s
      timeout: 10s
      retries: 24

  redis:
    <<: *core
    image: redis:7.4
    # Only the containers of this file can connect, so Redis does not need a password.
    command: [redis-server, /etc/redis.conf, --protected-mode, "no"]
    volumes:
      - ./deploy/redis/redis.conf:/etc/redis.conf:ro
      - redis:/data
    healthcheck:
      test: [CMD, redis-cli, ping]
      interval: 2s
      timeout: 3s
      retries: 30

  recadero:
    <<: *core
    build: {context: ., dockerfile: deploy/Dockerfile}
    image: recadero:local
    environment: &recadero
      RECADERO_AMQP_URL: amqp://recadero:recadero@rabbitmq:5672/%2f
      RECADERO_REDIS_URL: redis://redis:6379
      RECADERO_ADMIN_TOKENS: compose-admin-token-for-trying-only
      RECADERO_TOKEN_KEYS: compose-token-key-for-trying-only-000
      RECADERO_ENCRYPTION_KEYS: for-trying-only:Y29tcG9zZS1rZXktZm9yLXRyeWluZy1vbmx5LTAwMDA=
      # Allow deliveries to the receiver in this private network. Never do this if customers can choose the URLs.
      RECADERO_ALLOW_HTTP: "true"
      RECADERO_ALLOW_NETS: 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
      RECADERO_SMTP_URL: smtp://mail:1025
      RECADERO_MAIL_FROM: Webhooks <webhooks@example.com>
      RECADERO_PUBLIC_URL: http://127.0.0.1:8080
      # The service `gateway` is in one of Docker's networks.
      RECADERO_TRUSTED_PROXIES: 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
      RECADERO_SHUTDOWN_GRACE: 20s
      RECADERO_ARCHIVE_URL: file:///var/lib/recadero/archive
      RECADERO_ARCHIVE_EVENTS: all
    volumes: ["archive:/var/lib/recadero/archive"]
    depends_on:
      rabbitmq: {condition: service_healthy}
      redis: {condition: service_healthy}
    # Readiness, because other services wait for it. The image's own health check is for liveness.
    healthcheck:
      test: [CMD, recadero, health]
      interval: 5s
      timeout: 3s
      retries: 12
    # At least 10 seconds longer than RECADERO_SHUTDOWN_GRACE.
    stop_grace_period: 35s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: 65536

  # The API and the console of all Recadero processes, on one port.
  gateway:
    <<: *core
    image: haproxy:3.0
    volumes: ["./deploy/haproxy/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      recadero: {condition: service_started}

  # Shows e-mails instead of sending them.
  mail:
    <<: *core
    image: axllent/mailpit:v1.21
    ports: ["127.0.0.1:8025:8025"]

  # Receives the deliveries and prints them.
  receiver:
    profiles: [demo, ""]
    restart: unless-stopped
    image: recadero:local
    command: [listen, --addr, "0.0.0.0:3000"]
    healthcheck: {disable: true}
    depends_on:
      recadero: {condition: service_healthy}

  # Creates a workspace and an endpoint for the receiver, and exits.
  demo:
    profiles: [demo, ""]
    image: curlimages/curl:8.10.1
    entrypoint: [/bin/sh, /setup.sh]
    environment:
      DEMO_API: http://recadero:8080
      DEMO_TOKEN: compose-admin-token-for-trying-only
      DEMO_TO: http://receiver:3000/
    volumes: ["./deploy/demo/setup.sh:/setup.sh:ro"]
    depends_on:
      recadero: {condition: service_healthy}
      receiver: {condition: service_started}

  # `docker compose up --wait` fails if a service exits, unless another one waits for exactly that.
  demo-ready:
    profiles: [demo, ""]
    restart: unless-stopped
    image: curlimages/curl:8.10.1
    entrypoint: [tail, -f, /dev/null]
    init: true
    depends_on:
      demo: {condition: service_completed_successfully}

  prometheus:
    profiles: [observability, ""]
    restart: unless-stopped
    image: prom/prometheus:v2.55.1
    volumes:
      - ./deploy/prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./helm/recadero/files/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]
    depends_on:
      recadero: {condition: service_started}
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:9090/-/ready"]
      interval: 5s
      timeout: 3s
      retries: 12

  grafana:
    profiles: [observability, ""]
    restart: unless-stopped
    image: grafana/grafana:11.3.1
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/oncall.json
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./helm/recadero/files/dashboards:/var/lib/grafana/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]
    depends_on:
      prometheus: {condition: service_healthy}

volumes:
  archive: {}
  rabbitmq: {}
  redis: {}
  prometheus: {}
