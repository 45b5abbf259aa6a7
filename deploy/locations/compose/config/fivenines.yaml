# The centre's configuration. A change is applied within seconds; a rejected one opens a ticket.
state_dir: /var/lib/fivenines

services:
  shop: https://shop.example/health                  # change: what to watch (docs/guide/services.md)
notify:
  - webhook: https://hooks.example/pages             # change: where pages go (docs/guide/delivery.md)

backup: /var/backups/fivenines                       # daily, into the volume `backups`
# gateway: {url: "https://mon.example.org:8443"}     # this machine's address, for canaries on other machines

console:
  host: 0.0.0.0                                      # compose.yaml publishes it on 127.0.0.1 only
collector:
  remote_write:
    - {name: prometheus, url: "http://prometheus:9090/api/v1/write", labels: {region: local, job: fivenines}}
