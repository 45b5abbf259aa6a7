# One file for every part, as the examples of this folder use it: /etc/fivenines/fivenines.yaml.
# Change every line that is marked `change`. `fivenines config check --config deploy/fivenines.yaml --files-of none` names mistakes.
# docs/reference/components.md says how to make the files in /etc/fivenines/secrets.
state_dir: /var/lib/fivenines

canary:
  zones: [az1, az2, az3]                             # change: the zones that you run canaries in
  hosts_per_zone: 1
  endpoints:                                         # change: every public name that customers use
    - {name: standard, host: dynamodb.eu-west-1.amazonaws.com, port: 443}
    - {name: dualstack, host: dynamodb.eu-west-1.api.aws, port: 443}
  table: canary                                      # change: a table for the canaries alone
  signing_region: eu-west-1                          # change
  access_key_id: AKIAEXAMPLE                         # change; or leave both out: docs/dynamodb/watch-dynamodb.md#keys
  secret_access_key_file: /etc/fivenines/secrets/store_key
  collectors: ["http://collector:8081"]              # change: where the collector is; https:// with a certificate
  collector_token_file: /etc/fivenines/secrets/write_token
  admin_host: 0.0.0.0
  admin_ports: {az1: 8091, az2: 8091, az3: 8091}     # each zone's canary is on a machine of its own
  peers: {az1: canary-az1, az2: canary-az2, az3: canary-az3}   # change: the names or addresses of these machines
  admin_token_file: /etc/fivenines/secrets/admin_token
  read_token_file: /etc/fivenines/secrets/read_token
  spool: {dir: /var/lib/fivenines/canary}

collector:
  host: 0.0.0.0
  port: 8081
  data_dir: /var/lib/fivenines/collector
  token_file: /etc/fivenines/secrets/write_token
  read_token_file: /etc/fivenines/secrets/read_token
  # tls_certificate_file: /etc/fivenines/tls/collector.crt
  # tls_key_file: /etc/fivenines/tls/collector.key
  # client_ca_file: /etc/fivenines/tls/ca.crt
  remote_write:
    - name: prometheus
      url: http://prometheus:9090/api/v1/write       # change, or remove: remote_write: []
      labels: {region: eu-west-1, job: fivenines}    # change: the region

cfa:
  region: eu-west-1                                  # change
  host: 0.0.0.0
  port: 8082
  collector: http://collector:8081                   # change: where the collector is
  collector_token_file: /etc/fivenines/secrets/read_token
  read_token_file: /etc/fivenines/secrets/read_token
  operator_token_file: /etc/fivenines/secrets/operator_token
  data_dir: /var/lib/fivenines/cfa
  console_url: http://console.example.org:8080       # change: what links in pages begin with
  destinations:                                      # change: add where pages go (docs/guide/delivery.md); log wakes nobody
    - {kind: log}
    # - {kind: alertmanager, url: "http://alertmanager:9093"}

console:
  host: 0.0.0.0
  port: 8080
  cfa: http://cfa:8082                               # change: where the alarm engine is
  cfa_token_file: /etc/fivenines/secrets/read_token
  read_token_file: /etc/fivenines/secrets/read_token
