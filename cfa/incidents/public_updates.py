"""Decide who may read an incident's public updates (pure).

All tenants of a service share its incident, and an update may be meant for only one of them. So its readers are decided
when it is published, and stored with it.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from cfa.incidents.incident import Incident
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.public_updates import pages_of, update_changes
from fivenines_core.model.status_page import MAIN_PAGE, StatusPage, is_concerned
from fivenines_core.wire.incident import AffectedService, TimelineEntry
from fivenines_core.wire.part import ServiceOrPart, WholeService, parse_name, parse_part


@dataclass(frozen=True, slots=True)
class Readers:
    """The services and parts to which an update is addressed, and the pages that show it."""

    services: tuple[str, ...]
    pages: tuple[StatusPage, ...]


def is_about_parts(incident: Incident) -> bool:
    """Return whether an incident may concern only some tenants or routes, so that not every customer should hear of it."""
    affected = [service for episode in incident.episodes for service in episode.affected]
    if affected:
        return any(map(_may_spare_some_parts, affected))
    # An incident about slow requests has no affected services, but names its parts as resources.
    return any(map(parse_part, (incident.scope.resource, *incident.blast_radius.resources)))


def _may_spare_some_parts(service: AffectedService) -> bool:
    if service.traffic is None or not service.traffic.part_label:
        return False
    # Only failed checks are an outage for every part.
    return service.traffic.is_limited_to_parts or not service.checks


def readers_of(
    addressed: Sequence[str], services: Collection[str], pages: Sequence[StatusPage], inventory: Inventory
) -> Readers:
    """Return the readers of an update that is ``addressed`` to services, parts or the main page.

    ``services`` are those of its incident. A page that shows none of them has no place for the update.
    """
    names = tuple(name for name in dict.fromkeys(addressed) if parse_name(name).service in services)
    chosen = []
    for page in pages:
        # An update that is addressed to the main page appears there for all of the incident's services.
        is_addressed_itself = page.name == MAIN_PAGE and MAIN_PAGE in addressed
        if page.concerned_by(services if is_addressed_itself else names, inventory):
            chosen.append(page)
    return Readers(names, tuple(chosen))


def is_on_page(update: TimelineEntry, page: str) -> bool:
    """Return whether a page shows an update."""
    return page in pages_of(update)


def is_in_report(update: TimelineEntry, name: ServiceOrPart) -> bool:
    """Return whether the public report of a service or part may quote an update."""
    if is_concerned(name, update.services):
        return True
    return isinstance(name, WholeService) and is_on_page(update, MAIN_PAGE)


def update_times(incident: Incident, page: str) -> list[float]:
    """Return the times at which a page has gained or lost one of an incident's updates."""
    return [change.entry.at for change in update_changes(incident.timeline) if is_on_page(change.update, page)]
