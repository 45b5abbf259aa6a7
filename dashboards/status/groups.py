"""Arrange the services of the main status page in their groups, and decide which groups are folded (pure)."""

from collections.abc import Sequence
from typing import NamedTuple

from dashboards.status.wording import shown_state
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.public_status import STATES_WORST_FIRST, Service, worst_state

MAX_SERVICES_OF_A_SHORT_PAGE = 6
WITHOUT_GROUP = "Other services"


class ShownGroup(NamedTuple):
    """A heading with its services. ``state`` is that of the worst, or ``notice``."""

    title: str
    services: Sequence[Service]
    state: str
    is_folded: bool


def shown_groups(services: Sequence[Service]) -> list[ShownGroup]:
    """Return the groups in the order of their services, and then the services that have none.

    The list is empty if no service has a group.
    """
    members = group_by(services, lambda service: service.group or "")
    others = members.pop("", [])
    is_long = len(services) > MAX_SERVICES_OF_A_SHORT_PAGE
    groups = [_shown_group(title, each, is_long=is_long) for title, each in members.items()]
    if groups and others:
        groups.append(_shown_group(WITHOUT_GROUP, others, is_long=is_long))
    return groups


def _shown_group(title: str, services: Sequence[Service], *, is_long: bool) -> ShownGroup:
    """On a long page, a healthy group is folded, and any other begins with its worst service."""
    state = shown_state(worst_state(services), has_notice=any(service.has_notice for service in services))
    if is_long:
        services = sorted(services, key=lambda service: STATES_WORST_FIRST.index(service.state))
    return ShownGroup(title, services, state, is_folded=is_long and state == "operational")
