# /etc/fivenines/fivenines.yaml for `fivenines up` under systemd (docs/guide/operating.md) or in a container
# (docs/guide/containers.md).
state_dir: /var/lib/fivenines

services:
  shop: https://shop.example/health                  # change: what to watch (docs/guide/services.md)
notify:
  - webhook: https://hooks.example/pages             # change: where pages go (docs/guide/delivery.md)
