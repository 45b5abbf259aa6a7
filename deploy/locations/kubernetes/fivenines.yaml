# The centre's configuration.
state_dir: /var/lib/fivenines
console: {host: 0.0.0.0, private: true}              # every pod can reach it, so reading needs a sign-in
gateway: {url: "https://centre.fivenines.svc:8443"}  # the address that `locations add` prints
backup: {to: /var/lib/fivenines/backups, keep: 3}    # change: s3://BUCKET/PREFIX also survives the loss of the volume

services:
  shop: https://shop.example/health                  # change: what to watch (docs/guide/services.md)
notify:
  - webhook: https://hooks.example/pages             # change: where pages go (docs/guide/delivery.md)
