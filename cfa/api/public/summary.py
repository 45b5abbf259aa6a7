"""Assemble the content of one status page at one moment (pure).

The ``situation`` holds what all pages have in common. A page has a *line* for each service or part. An *impact* is
the effect of one incident on one line.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec import UNSET
from msgspec.structs import replace

from cfa.api.public.days import CountsByDay
from cfa.api.public.entries import awaited, entry_id, incident_entry, moment, notice_entry
from cfa.api.public.impact import Impact, has_open_alert, impact_without_outage
from cfa.api.public.part_line import PartLineBuilder
from cfa.api.public.service_line import Line, service_line
from cfa.api.public.situation import StatusSituation
from cfa.api.public.windows import PageWindows
from cfa.incidents.incident import Incident
from cfa.incidents.public_updates import is_on_page
from fivenines_core.model.status_page import StatusPage, is_concerned
from fivenines_core.wire import public_status as public
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService
from fivenines_core.wire.service_points import MAX_SERVICES

MAX_INCIDENTS = 50
ENDED_NOTICE_SECONDS = 7 * 86_400.0
"""An ended notice stays in the summary for so long, so that the readers of the feed learn of its end."""


class PageContent(NamedTuple):
    """The summary of a page, and the public ids of the incidents whose alert has not ended.

    The page calls an incident resolved as soon as its services work. The alert ends once that has lasted.
    """

    summary: public.Summary
    open_alerts: frozenset[str]


def names_on(page: StatusPage, situation: StatusSituation) -> list[ServiceOrPart]:
    """Return the services and parts of a page, or the worst :data:`MAX_SERVICES` services if it names none.

    Of those, the members of groups come first, in the order of the file. The others follow by their titles.
    """
    if len(page.services) > MAX_SERVICES:
        return _without_healthiest_members(page, situation)
    if page.services:
        return page.shown
    inventory = situation.config.inventory
    worst = situation.configured_services()[:MAX_SERVICES]
    shown = set(worst)
    grouped = [name for members in inventory.groups().values() for name in members if name in shown]
    others = [name for name in worst if not inventory.group_of(name)]
    others.sort(key=lambda name: inventory.title_of(name).casefold())
    return [WholeService(name) for name in (*grouped, *others)]


def _without_healthiest_members(page: StatusPage, situation: StatusSituation) -> list[ServiceOrPart]:
    """Cut a page whose groups have outgrown the limit. What it lists by name stays, and so do the worst members."""
    by_name = [name for group in page.groups if not group.heading for name in group.services]
    on_page = set(page.services)
    worst_first = [name for name in situation.numbers if name in on_page and name not in by_name]
    kept = {*by_name, *worst_first[: MAX_SERVICES - len(by_name)]}
    return [name for name in page.shown if str(name) in kept]


def page_content(page: StatusPage, situation: StatusSituation, counts: Mapping[str, CountsByDay]) -> PageContent:
    """Return a page's content. ``counts`` holds the days of each service whose history could be read."""
    names = names_on(page, situation)
    windows = PageWindows(situation, page.name, names)
    lines = {name: _line(situation, windows, name, counts.get(str(name), {}), page.target) for name in names}

    entries = []
    open_alerts = set()
    for incident_id, impacts in _impacts_by_incident(page, situation, lines).items():
        incident = situation.incidents[incident_id]
        entry = incident_entry(incident, impacts, page.name, situation.config.region)
        if entry:
            entries.append(entry)
        # Excluding an outage's downtime takes its entry off the page, but does not end its alert.
        was_listed = entry is not None or any(impact.has_exclusion for impact in impacts)
        if was_listed and any(impact.has_open_alert for impact in awaited(impacts)):
            open_alerts.add(entry_id(incident, situation.config.region))
    entries.sort(key=lambda entry: (entry.state == "ongoing", entry.started_at, entry.id), reverse=True)

    notices = tuple(_notices(page, situation))
    maintenance = tuple(window for window in windows.entries() if not page.has_ended_by(window.starts_at.timestamp()))
    services = tuple(_services(lines, notices))
    if not page.services:  # a page with a list must not reveal the groups of the services that it names
        inventory = situation.config.inventory
        services = tuple(replace(each, group=inventory.group_of(each.name) or UNSET) for each in services)
    summary = public.Summary(
        at=moment(situation.at),
        time_zone=situation.config.inventory.time_zone,
        target=page.target,
        state=public.worst_state(services),
        services=services,
        services_total=len(page.services or situation.configured_services()),
        incidents=tuple(entries[:MAX_INCIDENTS]),
        incidents_total=len(entries),
        maintenance=maintenance,
        notices=notices,
    )
    return PageContent(summary, frozenset(open_alerts))


def _line(
    situation: StatusSituation, windows: PageWindows, name: ServiceOrPart, counts: CountsByDay, target: float | None
) -> Line:
    """Return the line of a known service, or of a part of one. Any other name gets a line without data."""
    inventory = situation.config.inventory
    if name.service in situation.numbers:
        if isinstance(name, WholeService):
            return service_line(situation, windows, name.service, counts, target)
        if inventory.has_traffic_alert(name.service):
            return PartLineBuilder(situation, windows, name).build(target)
    return Line(public.Service(name=str(name), title=inventory.title_of(name.service)), impacts={})


def _services(lines: Mapping[ServiceOrPart, Line], notices: Sequence[public.Notice]) -> Iterator[public.Service]:
    """Yield each line's service, marked if it has a notice.

    A part has its service's title. Its own name is added only if that service has several lines on the page.
    """
    with_notice = {name for notice in notices if notice.ended_at is None for name in notice.services}
    lines_by_service = Counter(name.service for name in lines)
    for name, line in lines.items():
        title = line.service.title
        if isinstance(name, Part) and lines_by_service[name.service] > 1:
            title = f"{title} ({name.name})"
        yield replace(line.service, title=title, has_notice=str(name) in with_notice)


def _impacts_by_incident(
    page: StatusPage, situation: StatusSituation, lines: Mapping[ServiceOrPart, Line]
) -> dict[str, list[Impact]]:
    by_incident: dict[str, list[Impact]] = {}
    for name, line in lines.items():
        for incident in situation.incidents_of[name.service]:
            impact = line.impacts.get(incident.id)
            if impact is None and _has_update_for(incident, page, name):
                impact = impact_without_outage(incident, name, is_open=has_open_alert(incident, name.service))
            if impact is not None:
                by_incident.setdefault(incident.id, []).append(impact)
    return by_incident


def _has_update_for(incident: Incident, page: StatusPage, name: ServiceOrPart) -> bool:
    """Return whether an operator has told a part about an incident. An update without services is for the whole page."""
    updates = [update for update in incident.public_updates if is_on_page(update, page.name)]
    return any(not update.services or is_concerned(name, update.services) for update in updates)


def _notices(page: StatusPage, situation: StatusSituation) -> Iterator[public.Notice]:
    """Yield the current and recent notices, the newest first, except those that are only about others."""
    for notice in reversed(situation.notices):
        names = page.concerned_by(notice.services, situation.config.inventory)
        is_for_page = bool(names) or not notice.services
        is_recent = notice.ended_at is None or situation.at - notice.ended_at < ENDED_NOTICE_SECONDS
        if is_for_page and is_recent:
            yield notice_entry(notice, names, situation.config.region)
