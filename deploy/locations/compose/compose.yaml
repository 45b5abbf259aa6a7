# A centre, three joined canaries and Prometheus on one machine. Enter your services in config/fivenines.yaml, then:
#     docker compose up --build --detach
# docs/guide/locations.md shows how to run a canary on another machine.
name: fivenines-locations

x-fivenines: &fivenines
  image: fivenines
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  tmpfs: [/tmp]
  stop_grace_period: 30s

x-canary: &canary
  <<: *fivenines
  command: [join, --health-port, "127.0.0.1:8091"]
  healthcheck:
    test: [CMD, python, -c, "import urllib.request as u; u.build_opener(u.ProxyHandler({})).open('http://127.0.0.1:8091/healthz', timeout=5)"]
    interval: 5s
    start_period: 2m
  depends_on: {centre: {condition: service_healthy}}

services:
  centre:
    <<: *fivenines
    build: {context: ../../.., dockerfile: deploy/Dockerfile}
    working_dir: /etc/fivenines
    # The first start creates the locations, and leaves their tokens in a volume for the canaries.
    entrypoint: [tini, -s, --, sh, -ec]
    command:
      - |
        for location in az1 az2 az3; do
          fivenines locations add $$location --replace --token-file /var/lib/fivenines-tokens/$$location
        done
        exec fivenines up --auto-reload --listen 0.0.0.0:8443
    # A folder, because a mounted file keeps its old content when an editor replaces it.
    volumes: [./config:/etc/fivenines:ro, centre:/var/lib/fivenines, tokens:/var/lib/fivenines-tokens]
    ports: ["127.0.0.1:8080:8080", "8443:8443"]   # the console; the port for canaries on other machines
    healthcheck:
      test: [CMD, python, -c, "import urllib.request as u; u.build_opener(u.ProxyHandler({})).open('http://127.0.0.1:8080/healthz', timeout=5)"]
      interval: 5s
      start_period: 2m
  az1:
    <<: *canary
    hostname: az1
    environment: {FIVENINES_URL: "https://centre:8443", FIVENINES_TOKEN_FILE: /var/lib/fivenines-tokens/az1}
    volumes: [az1:/var/lib/fivenines, tokens:/var/lib/fivenines-tokens:ro]
  az2:
    <<: *canary
    hostname: az2
    environment: {FIVENINES_URL: "https://centre:8443", FIVENINES_TOKEN_FILE: /var/lib/fivenines-tokens/az2}
    volumes: [az2:/var/lib/fivenines, tokens:/var/lib/fivenines-tokens:ro]
  az3:
    <<: *canary
    hostname: az3
    environment: {FIVENINES_URL: "https://centre:8443", FIVENINES_TOKEN_FILE: /var/lib/fivenines-tokens/az3}
    volumes: [az3:/var/lib/fivenines, tokens:/var/lib/fivenines-tokens:ro]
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

volumes: {centre: {}, tokens: {}, az1: {}, az2: {}, az3: {}, prometheus: {}}
