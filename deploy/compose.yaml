# Every part in a container of its own, on one machine: to try a deployment. In production a zone's canary runs in that zone.
# docker compose --file deploy/compose.yaml up --build        (first make deploy/secrets: docs/reference/components.md)
name: fivenines

x-part: &part
  build: {context: .., dockerfile: deploy/Dockerfile}
  image: fivenines
  env_file: [compose.env]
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

services:
  collector:
    <<: *part
    command: [collector, run, --config, /etc/fivenines/fivenines.yaml]
    volumes: [./fivenines.yaml:/etc/fivenines/fivenines.yaml:ro, ./secrets:/etc/fivenines/secrets:ro, collector:/var/lib/fivenines, backups:/var/backups/fivenines]
    ports: ["127.0.0.1:8081:8081"]
  cfa:
    <<: *part
    command: [cfa, run, --config, /etc/fivenines/fivenines.yaml]
    volumes: [./fivenines.yaml:/etc/fivenines/fivenines.yaml:ro, ./secrets:/etc/fivenines/secrets:ro, cfa:/var/lib/fivenines, backups:/var/backups/fivenines]
    depends_on: {collector: {condition: service_healthy}}
  console:
    <<: *part
    command: [console, run, --config, /etc/fivenines/fivenines.yaml]
    volumes: [./fivenines.yaml:/etc/fivenines/fivenines.yaml:ro, ./secrets:/etc/fivenines/secrets:ro]
    ports: ["127.0.0.1:8080:8080"]
    depends_on: [cfa]
  canary-az1: &canary
    <<: *part
    hostname: canary-az1
    command: [canary, run, --zone, az1, --config, /etc/fivenines/fivenines.yaml]
    volumes: [./fivenines.yaml:/etc/fivenines/fivenines.yaml:ro, ./secrets:/etc/fivenines/secrets:ro, canary-az1:/var/lib/fivenines]
    depends_on: {collector: {condition: service_healthy}}
  canary-az2:
    <<: *canary
    hostname: canary-az2
    command: [canary, run, --zone, az2, --config, /etc/fivenines/fivenines.yaml]
    volumes: [./fivenines.yaml:/etc/fivenines/fivenines.yaml:ro, ./secrets:/etc/fivenines/secrets:ro, canary-az2:/var/lib/fivenines]
  canary-az3:
    <<: *canary
    hostname: canary-az3
    command: [canary, run, --zone, az3, --config, /etc/fivenines/fivenines.yaml]
    volumes: [./fivenines.yaml:/etc/fivenines/fivenines.yaml:ro, ./secrets:/etc/fivenines/secrets:ro, canary-az3:/var/lib/fivenines]
  prometheus:
    image: prom/prometheus
    restart: unless-stopped
    command: [--config.file=/etc/prometheus/prometheus.yml, --web.enable-remote-write-receiver, --storage.tsdb.path=/prometheus, --storage.tsdb.retention.time=45d]
    volumes: [./prometheus.yml:/etc/prometheus/prometheus.yml:ro, ../dashboards/generated/rules:/etc/prometheus/rules:ro, prometheus:/prometheus]
    ports: ["127.0.0.1:9090:9090"]

volumes: {collector: {}, cfa: {}, backups: {}, canary-az1: {}, canary-az2: {}, canary-az3: {}, prometheus: {}}
