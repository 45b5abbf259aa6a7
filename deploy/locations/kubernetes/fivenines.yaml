# The centre's configuration. The console listens on loopback, for `kubectl port-forward`.
# Before you open it to the cluster with console.host, set a token: docs/reference/security.md.
state_dir: /var/lib/fivenines

services:
  shop: https://shop.example/health                  # change: what to watch (docs/guide/services.md)
notify:
  - webhook: https://hooks.example/pages             # change: where pages go (docs/guide/delivery.md)
