"""Tell a demo that is only for practice from one that also monitors something of the user's own (shell)."""

from cluster.config.topology import build
from fivenines.config import Config
from fivenines.practice.demo.shop.config import has_shop
from fivenines.practice.demo.shop.names import SERVICES


def has_real_service(resolved: Config) -> bool:
    """Return whether anything but the bundled store and the sample shop is monitored."""
    samples = set(SERVICES) if has_shop(resolved) else set()
    if resolved.cfa.inventory.services.keys() - samples:  # it lists checks, jobs, counters and clients alike
        return True
    if not all(endpoint.host.endswith(f".{resolved.cluster.domain}") for endpoint in resolved.canary.endpoints):
        return True
    return bool({target.url for target in resolved.collector.scrape} - _metrics_urls_of_store(resolved))


def _metrics_urls_of_store(config: Config) -> set[str]:
    urls: set[str] = set()
    for single in (False, True):  # a machine may have many loopback addresses, or only one
        topology = build(config.cluster, single=single)
        urls.update(router.metrics_url for router in topology.routers)
        urls.update(node.metrics_url for node in topology.nodes)
    return urls
