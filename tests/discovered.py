"""Settings as they run after discovery, made without a cluster."""

from tests.cfa.world import START

DISCOVER = {"kubernetes": {"domains": ["example.org"]}}
DELETED_AT = START + 5


def ingress(name, deleted_at=None):
    return {"kind": "Ingress", "namespace": "shop", "name": name, "deleted_at": deleted_at}


def discovered(routes_by_service):
    """Return the sections by which these services count as discovered."""
    services = {name: {"discovered_from": routes} for name, routes in routes_by_service.items()}
    return {"discover": DISCOVER, "cfa": {"alerts": {"services": services}}}
