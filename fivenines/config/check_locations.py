"""Find where each entry of ``canary.checks`` and ``canary.endpoints`` was written, in ``services`` or in full.

A "location" here is a path of keys in the file, such as ``("services", "shop", "checks", 0)``. It is not a place from
which canaries probe.
"""

from collections.abc import Iterator

from canary.kinds.short_checks import CHECK_KEYS
from fivenines_core.io.yaml_node import KeyPath, Node


def check_locations(tree: Node) -> list[KeyPath]:
    """Return the keys that lead to each check, in the order of ``canary.checks``."""
    explicit = child(child(tree, "canary"), "checks")
    locations: list[KeyPath] = [("canary", "checks", index) for index in range(len(_entries(explicit)))]
    for name, service in _services(tree).items():
        locations += [("services", name, *keys) for keys in _within_service(service)]
    return locations


def endpoint_locations(tree: Node) -> list[KeyPath]:
    """Return the keys that lead to each endpoint or its service, in the order of ``canary.endpoints``."""
    explicit = child(child(tree, "canary"), "endpoints")
    locations: list[KeyPath] = [("canary", "endpoints", index) for index in range(len(_entries(explicit)))]
    return locations + [("services", name) for name, service in _services(tree).items() if child(service, "dynamodb")]


def written_in(tree: Node, location: KeyPath) -> list[dict[str, Node]]:
    """Return the mappings whose settings apply at ``location``, nearest first: check, service and ``defaults``."""
    paths = [location, location[:2], ("defaults",)] if location[0] == "services" else [location]
    nodes = (node_at(tree, path) for path in paths)
    return [node.value for node in nodes if node and isinstance(node.value, dict)]


def node_at(tree: Node, location: KeyPath) -> Node | None:
    """Return the node at ``location``, where a single entry stands for a list of one."""
    node: Node | None = tree
    for key in location:
        node = node.as_list()[key] if node and isinstance(key, int) else child(node, str(key))
    return node


def _services(tree: Node) -> dict[str, Node]:
    services = child(tree, "services")
    return services.value if services and isinstance(services.value, dict) else {}


def _within_service(service: Node) -> Iterator[KeyPath]:
    """Yield the keys from a service to each of its checks. They are empty if the service is itself the check."""
    if not isinstance(service.value, dict):
        yield from ((index,) for index in range(len(service.as_list())))
    elif checks := service.get("checks"):
        if service.get("url"):
            yield ("url",)
        yield from (("checks", index) for index in range(len(checks.as_list())))
    elif any(map(service.get, CHECK_KEYS)):
        yield ()


def child(node: Node | None, key: str) -> Node | None:
    """Return the value of ``key`` if the node is a mapping that has one."""
    return node.get(key) if node and isinstance(node.value, dict) else None


def _entries(node: Node | None) -> list[Node]:
    return node.value if node and isinstance(node.value, list) else []
