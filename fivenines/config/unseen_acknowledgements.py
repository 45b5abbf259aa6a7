"""Warn of pages that escalate although somebody has acknowledged them in PagerDuty (pure)."""

from collections.abc import Iterator

from cfa.config import CfaConfig
from cfa.config.destinations import Escalation, destinations_by_name
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import Node


def unseen_acknowledgements(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    """Yield a warning for each PagerDuty destination that has no API key, and gets pages that can escalate."""
    addresses_with_key = {each.address for each in cfa.destinations if each.has_api_key}
    for name, destination in destinations_by_name(cfa.destinations).items():
        lacks_key = destination.kind == "pagerduty" and destination.address not in addresses_with_key
        if not lacks_key or not destination.pages_someone:
            continue
        if not any(_is_paged_before(name, step, cfa) for step in cfa.escalations):
            continue
        place = tree.file
        if destination.team:
            _, node, line = locate(("teams", destination.team, "notify"), tree)
            place = f"{node.file}:{line}: teams.{destination.team}.notify"
        yield (
            f"{place}: a page that is acknowledged in PagerDuty will escalate regardless; "
            f"give {cfa.inventory.destination_title(name)} an api_key or api_key_file"
        )


def _is_paged_before(name: str, step: Escalation, cfa: CfaConfig) -> bool:
    """Return whether the routes may page a destination for one of the services that ``step`` escalates."""
    if not cfa.routes:
        return True
    for route in cfa.routes:
        is_for_outages = route.categories != ("monitoring",) and route.severities != ("ticket",)
        # An empty list stands for all services.
        shares_service = not route.tables or not step.services or not set(route.tables).isdisjoint(step.services)
        if name in route.to and is_for_outages and shares_service:
            return True
    return False
