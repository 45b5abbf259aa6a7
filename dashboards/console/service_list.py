"""Lay out the list of services: as cards or as a table, and under which headings (pure)."""

from collections.abc import Sequence
from dataclasses import dataclass

from dashboards.status.groups import WITHOUT_GROUP
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_services import TROUBLED_STATES, Service, ServiceGroup, Services

DETAILED_CARDS_MAX = 3
"""With at most this many services, the home page shows each in detail."""
CARDS_MAX = 5
"""More services than this are shown as a table."""
IN_TROUBLE = "Needs attention"


@dataclass(frozen=True, slots=True)
class Section:
    """The services under one heading. A set-up without groups has one section, with an empty ``title``.

    ``group`` is set if the heading is that of a group. With ``names_groups``, each row says which group it is from.
    """

    title: str
    services: Sequence[Service]
    group: ServiceGroup | None = None
    names_groups: bool = False


def is_table(response: Services) -> bool:
    """Return whether there are too many services for cards. A search does not count, so typing keeps the layout."""
    return sum(response.counts.values()) > CARDS_MAX


def sections(response: Services, *, with_every_group: bool) -> list[Section]:
    """Divide a page of services, which the alarm engine has put in the order of their groups.

    ``with_every_group`` gives a table the headings of those groups too that have no row on this page.
    """
    if not response.groups:
        return [Section("", response.services)]
    groups = {group.title: group for group in response.groups}
    is_one_group = response.groups[0].counts == response.counts
    if is_one_group or not is_table(response):
        # The services in trouble are listed first, and so their groups come first.
        return [_section(groups.get(title), members) for title, members in _by_group(response.services).items()]

    # In its own group, a failing service could be below the first screen, behind the healthy members of other groups.
    troubled = [service for service in response.services if service.state in TROUBLED_STATES]
    others = _by_group([service for service in response.services if service.state not in TROUBLED_STATES])
    found = [
        Section(IN_TROUBLE, troubled, names_groups=True),
        *(_section(group, others.get(title, [])) for title, group in groups.items()),
        _section(None, others.get("", [])),
    ]
    return [section for section in found if section.services or (section.group and with_every_group)]


def _section(group: ServiceGroup | None, services: Sequence[Service]) -> Section:
    return Section(group.title if group else WITHOUT_GROUP, services, group)


def _by_group(services: Sequence[Service]) -> dict[str, list[Service]]:
    return group_by(services, lambda service: service.group or "")
