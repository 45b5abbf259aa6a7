# A centre, three joined canaries and Prometheus on one machine. Enter your services in config/fivenines.yaml, then:
#     docker compose up --build --detach --wait
# docs/guide/compose.md has secrets, canaries on other machines, backup, restore and upgrade.
name: fivenines-locations

x-fivenines: &fivenines
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, fivenines, health]
    interval: 10s
    start_period: 5m

x-canary: &canary
  <<: *fivenines
  image: fivenines-canary
  command: [join]
  env_file: [checks.env]
  depends_on: {centre: {condition: service_healthy}}

services:
  centre:
    <<: *fivenines
    image: fivenines
    build: {context: ../../.., dockerfile: deploy/Dockerfile}
    hostname: centre
    env_file: [checks.env, centre.env]
    working_dir: /etc/fivenines
    # The first start creates the locations. Each canary gets a copy of its token in a volume of its own.
    entrypoint: [tini, -s, --, sh, -ec]
    command:
      - |
        for location in az1 az2 az3; do
          fivenines locations add $$location --replace --token-file /var/lib/fivenines-tokens/$$location --token-only > /dev/null
          cp /var/lib/fivenines-tokens/$$location /var/lib/fivenines-canaries/$$location/
        done
        exec fivenines up --auto-reload --listen 0.0.0.0:8443
    volumes:
      - ./config:/etc/fivenines:ro   # a folder, because a mounted file keeps its old content when an editor replaces it
      - centre:/var/lib/fivenines
      - backups:/var/backups/fivenines
      - tokens:/var/lib/fivenines-tokens
      - token-az1:/var/lib/fivenines-canaries/az1
      - token-az2:/var/lib/fivenines-canaries/az2
      - token-az3:/var/lib/fivenines-canaries/az3
    ports: ["127.0.0.1:8080:8080", "8443:8443"]   # the console; the port for canaries on other machines
  az1:
    <<: *canary
    build: {context: ../../.., dockerfile: deploy/Dockerfile, target: canary}   # for all three
    hostname: az1
    environment: {FIVENINES_URL: "https://centre:8443", FIVENINES_TOKEN_FILE: /var/lib/fivenines-tokens/az1}
    volumes: [az1:/var/lib/fivenines, token-az1:/var/lib/fivenines-tokens:ro]
  az2:
    <<: *canary
    hostname: az2
    environment: {FIVENINES_URL: "https://centre:8443", FIVENINES_TOKEN_FILE: /var/lib/fivenines-tokens/az2}
    volumes: [az2:/var/lib/fivenines, token-az2:/var/lib/fivenines-tokens:ro]
  az3:
    <<: *canary
    hostname: az3
    environment: {FIVENINES_URL: "https://centre:8443", FIVENINES_TOKEN_FILE: /var/lib/fivenines-tokens/az3}
    volumes: [az3:/var/lib/fivenines, token-az3:/var/lib/fivenines-tokens:ro]
  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --web.enable-remote-write-receiver
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=45d   # the rules read 30 days
    volumes:
      - ../../prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../../../dashboards/generated/rules:/etc/prometheus/rules:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]

volumes:
  centre: {}
  backups: {}
  tokens: {}
  token-az1: {}
  token-az2: {}
  token-az3: {}
  az1: {}
  az2: {}
  az3: {}
  prometheus: {}
