"""Assemble the status page's summary of the published services at one moment (pure)."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime
from fnmatch import fnmatchcase
from zoneinfo import ZoneInfo

from cfa.api.public.days import CountsByDay, calendar_until, service_days
from cfa.api.public.entries import incident_entry, maintenance_entry, moment, notice_entry
from cfa.api.public.impact import Impact, affects_customers, followed_spans, impact_of
from cfa.config.policy import BLIND_SECONDS
from cfa.engine.evaluator import Evaluator
from cfa.incidents.followers import needs_under
from cfa.incidents.incident import Incident
from cfa.incidents.maintenance import MaintenanceLog, Window
from cfa.incidents.silence import Mute, matches
from cfa.services.board import ServiceBoard
from cfa.services.book import UptimeBook
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.open_incidents import recovered_at
from cfa.statistics.spans import Span
from fivenines_core.wire import public_status as public
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.notice import Notice
from fivenines_core.wire.service_points import MAX_SERVICES

MAX_INCIDENTS = 50
MAX_PAST_WINDOWS = 20
AVAILABILITY_DAYS = 30
ENDED_NOTICE_SECONDS = 7 * 86_400.0
"""An ended notice stays in the summary for so long, so that the readers of the feed learn of its end."""
Followers = dict[tuple[int, float], set[str]]
"""The services that failed because they need one under a window, by the window's number and start."""
_STATES: Mapping[str, public.State] = {
    "ok": "operational",
    "maintenance": "maintenance",
    "unknown": "no_data",
    "degraded": "degraded",
    "failing": "disrupted",
}


def may_be_listed(incident: Incident) -> bool:
    """Return whether the status page needs to know about an incident."""
    is_published = any(entry.event == "published" for entry in incident.timeline)
    return affects_customers(incident) or is_published


class SummaryBuilder:
    """The public view of the services in ``names``, or of the worst :data:`MAX_SERVICES` if none are named."""

    def __init__(
        self,
        evaluator: Evaluator,
        catalogue: ServiceCatalogue,
        incidents: Collection[Incident],
        names: Sequence[str],
        book: UptimeBook,
    ) -> None:
        at, self._published = book.at, set(names)
        self._evaluator, self._catalogue, self._incidents, self._at = evaluator, catalogue, incidents, at
        self._inventory = evaluator.config.inventory
        self._region, self._book = evaluator.config.region, book
        harmful = [incident for incident in incidents if incident.state == "open" and affects_customers(incident)]
        board = ServiceBoard(evaluator, catalogue, harmful, at, book)
        numbers = board.find(names=self._published) if names else list(filter(board.is_configured, board.order))
        self.rows = {row.name: row for row in map(board.row, numbers[:MAX_SERVICES])}
        """The published services that the alarm engine knows, by name."""
        self._timelines = {name: book.timeline(name) for name in self.rows}
        self.calendar = calendar_until(at, self._inventory.time_zone)
        self._names = list(dict.fromkeys(names)) or sorted(
            self.rows, key=lambda name: self._inventory.title_of(name).casefold()
        )
        self._total = len(self._names) if names else len(numbers)
        self._services_by_mute: dict[tuple[int, int], list[str] | None] = {}

    def build(self, maintenance: MaintenanceLog, counts: Mapping[str, CountsByDay]) -> public.Summary:
        """Return the summary. ``counts`` holds the days of each service whose history could be read."""
        windows = maintenance.windows(self.calendar.midnights[0], self._at)
        parts = [part for window in windows for part in window.parts()]
        followers: Followers = defaultdict(set)
        started = self._started_by_service(parts)
        impacts: dict[str, list[Impact]] = defaultdict(list)
        entries = []
        for incident in self._incidents:
            own = [
                self._impact(incident, name, started[name], parts, followers)
                for name in self._catalogue.services_of(incident)
                if name in self.rows
            ]
            for impact in own:
                impacts[impact.service].append(impact)
            if own and (entry := incident_entry(incident, own, self._region)):
                entries.append(entry)
        entries.sort(key=lambda entry: (entry.state == "ongoing", entry.started_at, entry.id), reverse=True)
        notices = tuple(self._notices(reversed(maintenance.notices.values())))
        named = {name for notice in notices if notice.ended_at is None for name in notice.services}
        services = tuple(
            self._service(name, impacts[name], started[name], counts.get(name), has_notice=name in named)
            for name in self._names
        )
        states = {service.state for service in services}
        return public.Summary(
            at=moment(self._at),
            time_zone=self._inventory.time_zone,
            state=next((state for state in public.STATES_WORST_FIRST if state in states), "no_data"),
            services=services,
            services_total=self._total,
            incidents=tuple(entries[:MAX_INCIDENTS]),
            incidents_total=len(entries),
            maintenance=self._maintenance(self._announced(windows, followers)),
            notices=notices,
        )

    def _impact(
        self, incident: Incident, name: str, own: Sequence[Window], windows: Sequence[Window], followers: Followers
    ) -> Impact:
        """Return an incident's effect on a service, and add that to the ``followers`` of the windows that explain it."""
        followed: list[Span] = []
        start, end = incident.episodes[0].first_failure_at, incident.closed_at or self._at
        for window in (each for each in windows if each.has_started(end) and start < each.end):
            needs = needs_under(window.mute, name, self._inventory, self._region)
            down = self._book.down_spans(needs, window.start, window.end)
            if needs and (spans := followed_spans(incident, name, window, down)):
                followers[window.number, window.start].add(name)
                followed += spans
        expand, up_at = self._evaluator.triage.expand_scope, recovered_at(incident, self._evaluator.jobs.jobs)
        return impact_of(incident, self._timelines[name], own, expand, self._at, recovered_at=up_at, followed=followed)

    def _notices(self, notices: Iterable[Notice]) -> Iterator[public.Notice]:
        """Yield the current and recent notices, except those that are only about unpublished services."""
        for notice in notices:
            names = [name for name in notice.services if name in self._published or not self._published]
            if (names or not notice.services) and self._at - (notice.ended_at or self._at) < ENDED_NOTICE_SECONDS:
                yield notice_entry(notice, names, self._region)

    def _started_by_service(self, parts: Iterable[Window]) -> defaultdict[str, list[Window]]:
        """Return the parts of windows that have started, for each service that they may concern."""
        started = defaultdict(list)
        for part in parts:
            names = self._services_in(part)
            if names is None or not part.has_started(self._at):
                continue
            for name in names or self.rows:
                started[name].append(part)
        return started

    def _announced(self, windows: Sequence[Window], followers: Followers) -> list[tuple[Window, list[str]]]:
        """Pair each public window with its services, and then its followers."""
        announced = []
        for window in windows:
            # A team's window names the present services while it lasts, and afterwards all that it has covered.
            parts = window.parts() if window.is_over(self._at) else window.parts()[-1:]
            names: list[str] = []
            for part in parts:
                names += self._services_in(part) or []
                names += sorted(followers.get((part.number, part.start), ()))
            is_for_infrastructure = self._services_in(window) == []
            if names or is_for_infrastructure:
                announced.append((window, list(dict.fromkeys(names))))
        return announced

    def _services_in(self, window: Window) -> list[str] | None:
        """Return :meth:`_services_under` the window's mute, computed only once for all its repetitions."""
        key = (window.number, window.mute.revision)
        if key not in self._services_by_mute:
            self._services_by_mute[key] = self._services_under(window.mute)
        return self._services_by_mute[key]

    def _services_under(self, mute: Mute) -> list[str] | None:
        """Return the published services that a window names: none if it is for a zone, and None if it is not public."""
        scope = self._evaluator.triage.expand_scope(mute.scope)
        if not fnmatchcase(self._region, scope["region"]):
            return None
        if "service" not in scope:
            return []
        names = (name for name in self._names if name != self._catalogue.store)
        return [name for name in names if matches("service", scope["service"], name)] or None

    def _maintenance(self, announced: Sequence[tuple[Window, list[str]]]) -> tuple[public.Maintenance, ...]:
        """Return the current and future windows, and then recent ones: only the latest of each repeating series."""
        current = [(window, names) for window, names in announced if not window.is_over(self._at)]
        past = {window.number: (window, names) for window, names in announced if window.is_over(self._at)}
        recent = sorted(past.values(), key=lambda pair: -pair[0].end)[:MAX_PAST_WINDOWS]
        return tuple(maintenance_entry(window, names, self._at, self._region) for window, names in (*current, *recent))

    def _service(
        self,
        name: str,
        impacts: Sequence[Impact],
        windows: Sequence[Window],
        counts: CountsByDay | None,
        *,
        has_notice: bool,
    ) -> public.Service:
        if (row := self.rows.get(name)) is None:
            return public.Service(name=name, title=self._inventory.title_of(name), has_notice=has_notice)
        spans = ((window.start, min(window.end, self._at)) for window in windows)
        job = self._evaluator.jobs.jobs.get(name) if row.job_only else None
        healthy = job.healthy_spans(self._at) if job else ()
        timeline = self._timelines[name] if row.has_uptime else None
        days = service_days(
            self.calendar, counts or {}, row.objective, impacts, spans, timeline=timeline, healthy=healthy
        )
        return public.Service(
            name=name,
            title=self._inventory.title_of(name),
            state=self._state(row, impacts),
            has_notice=has_notice,
            has_uptime=row.has_uptime,
            uptime=row.uptime,
            uptime_estimated=row.uptime_estimated,
            uptime_meets_objective=None if row.uptime is None else row.uptime >= row.objective,
            downtime_seconds=row.downtime_seconds,
            planned_downtime_seconds=row.planned_downtime_seconds,
            availability=row.availability,
            meets_objective=None if row.availability is None else row.availability >= row.objective,
            watched_since=self._watched_since(row, days),
            days=days,
        )

    def _state(self, row: Service, impacts: Sequence[Impact]) -> public.State:
        """Return a service's state on the board, unless that rests on old data or on failures that were planned."""
        state = _STATES[row.state]
        if state not in ("disrupted", "degraded"):
            return state
        rests_on_probes = row.source == "canaries" and not any(each.is_open and each.is_of_traffic for each in impacts)
        if rests_on_probes and self._at - (self._evaluator.canary_at or 0.0) > BLIND_SECONDS:
            return "no_data"
        if any(impact.is_ongoing for impact in impacts):
            return state if any(impact.is_ongoing and impact.is_outage for impact in impacts) else "degraded"
        return "maintenance" if any(impact.is_planned for impact in impacts) else state

    def _watched_since(self, row: Service, days: Sequence[public.Day]) -> date | None:
        """Return the first day with data if it is recent. For a service with only counters, the ledger knows it."""
        if row.watched_since is not None:
            return datetime.fromtimestamp(row.watched_since, ZoneInfo(self._inventory.time_zone)).date()
        first = next((day.date for day in days if day.availability is not None), None)
        return first if first and first >= days[-AVAILABILITY_DAYS].date else None
