"""Find where each entry of ``canary.checks`` was written, in ``services`` or in full."""

from collections.abc import Iterator

from fivenines.config.short_checks import CHECK_KEYS
from fivenines_core.io.yaml_tree import KeyPath, Node


def check_locations(tree: Node) -> list[KeyPath]:
    """Return the keys that lead to each check, in the order of ``canary.checks``."""
    explicit = _child(_child(tree, "canary"), "checks")
    locations: list[KeyPath] = [("canary", "checks", index) for index in range(len(_entries(explicit)))]
    services = _child(tree, "services")
    for name, service in services.value.items() if services and isinstance(services.value, dict) else ():
        locations += [("services", name, *keys) for keys in _within_service(service)]
    return locations


def _within_service(service: Node) -> Iterator[KeyPath]:
    if not isinstance(service.value, dict):
        yield from ((index,) for index in range(len(service.as_list())))
    elif checks := service.get("checks"):
        yield from [("url",)] if service.get("url") else []
        yield from (("checks", index) for index in range(len(checks.as_list())))
    elif any(map(service.get, CHECK_KEYS)):
        yield ()


def _child(node: Node | None, key: str) -> Node | None:
    return node.get(key) if node and isinstance(node.value, dict) else None


def _entries(node: Node | None) -> list[Node]:
    return node.value if node and isinstance(node.value, list) else []
