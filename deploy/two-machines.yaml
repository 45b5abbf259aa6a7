# Two machines, each with every part: either can fail, and the other pages. docs/reference/components.md has the commands.
# Change the lines marked `change`. The commands fill in the words between @ signs, for each machine.
state_dir: /var/lib/fivenines

services:
  shop: https://shop.example/health                  # change: what to watch (docs/guide/services.md)
notify:
  - webhook: https://hooks.example/pages             # change: where pages go (docs/guide/delivery.md)

canary:
  zones: [a, b]
  peers: {a: "@A@", b: "@B@"}
  collectors: ["http://@A@:8081", "http://@B@:8081"]
  collector_token_file: /etc/fivenines/secrets/write_token
  admin_host: 0.0.0.0
  admin_ports: {a: 8091, b: 8091}
  admin_token_file: /etc/fivenines/secrets/admin_token
  read_token_file: /etc/fivenines/secrets/read_token
  spool: {dir: /var/lib/fivenines/canary}

collector:
  host: 0.0.0.0
  data_dir: /var/lib/fivenines/collector
  token_file: /etc/fivenines/secrets/write_token
  read_token_file: /etc/fivenines/secrets/read_token

# Used only if you enable fivenines-gateway, for joined canaries (docs/guide/locations.md).
gateway: {listen: "0.0.0.0:8443", url: "https://@HERE@:8443", peer: "https://@OTHER@:8443"}

cfa:
  host: 0.0.0.0
  data_dir: /var/lib/fivenines/cfa
  collector: http://@A@:8081
  more_ledgers: ["http://@B@:8081"]
  collector_token_file: /etc/fivenines/secrets/read_token
  read_token_file: /etc/fivenines/secrets/read_token
  operator_token_file: /etc/fivenines/secrets/operator_token
  pair: {name: "@ZONE@", peer: "http://@OTHER@:8082", token_file: /etc/fivenines/secrets/pair_token}
  console_url: http://@HERE@:8080

console:
  host: 0.0.0.0
  cfa_token_file: /etc/fivenines/secrets/read_token
  read_token_file: /etc/fivenines/secrets/read_token
