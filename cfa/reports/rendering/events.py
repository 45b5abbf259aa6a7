"""Tell each event once, however many services it hit: when, what, whom, and how it showed (pure)."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from cfa.reports.figures.events import events_of
from cfa.reports.model.report import Report, ReportedDowntime
from cfa.reports.rendering import wording
from cfa.reports.rendering.accounts import Account, is_partial, public_notes
from cfa.reports.rendering.part_lines import some_parts
from fivenines_core.model import uptime_wording
from fivenines_core.model.deployment_wording import relative_time
from fivenines_core.model.formatting import join_names, list_first, plural
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.resources import owner_of
from fivenines_core.model.spans import length, union
from fivenines_core.wire.part import parse_name

SUMMARY_EVENTS = 3
MAX_NAMES = 10
"""An event names so many groups, and so many services of each."""
SIMILAR_FRACTION = 0.8
"""Each service of an event is listed with its own downtime only if the shortest is below this fraction of the longest."""
WEIGHT_OF_PARTS = 0.1
"""In the ranking of events, an hour of some tenants equals six minutes of a whole service, however small they are."""
_WITHOUT_RECORD = {"estimated": "estimated from our failed tests", "counted": "requests failed"}
_NO_CAUSE = "no cause is on record"
_Rows = Sequence[ReportedDowntime]


class EventText(NamedTuple):
    """One event as people read it. ``notes`` are what operators have written about it."""

    when: str
    what: str
    lines: Sequence[str]
    notes: Sequence[str]


class Events(NamedTuple):
    """The ``largest`` events, which stand in the summary, and the ``smaller`` ones. Both are in order of time.

    ``left_out`` has the rows of each further event.
    """

    largest: Sequence[EventText]
    smaller: Sequence[EventText]
    left_out: Sequence[_Rows]

    @property
    def more(self) -> str:
        """The sentence with which the summary points to the smaller events."""
        count = plural(len(self.smaller) + len(self.left_out), "other outage")
        if self.left_out:
            return f"Also {count}; the largest {len(self.smaller):,} are below."
        return f"Also {count}; see below."


def build_events(report: Report, accounts: Sequence[Account], most: int) -> Events:
    """Word the ``most`` largest events."""
    seconds = {row: whole for account in accounts for row, whole in account.outages.items()}
    # Downtime that was recorded for a single part is in no service's account.
    with_account = {account.line.service for account in accounts}
    of_parts = [row for row in report.downtime if row.service not in with_account and row.downtime_seconds]
    of_parts += [row for row in seconds if row.parts]
    of_services = [row for row in seconds if not row.parts]
    writer = _EventWriter(report, seconds)
    # The two kinds are never one event. A tenant's six hours would vanish in the 25 minutes of everybody's outage.
    by_size = sorted((*events_of(of_services), *events_of(of_parts)), key=writer.size, reverse=True)

    def in_words(events: Sequence[_Rows]) -> list[EventText]:
        return [writer.event(rows) for rows in sorted(events, key=lambda rows: rows[0].began_at)]

    shown = by_size[:most]
    return Events(in_words(shown[:SUMMARY_EVENTS]), in_words(shown[SUMMARY_EVENTS:]), by_size[most:])


class _EventWriter:
    """Describes events, given the whole seconds for which each row counts in the table of services.

    The rows of an event are either all of whole services, or all of some tenants or routes.
    """

    def __init__(self, report: Report, seconds: Mapping[ReportedDowntime, int]) -> None:
        self._report = report
        self._seconds = seconds
        self._incidents = {incident.id: incident for incident in report.incidents}
        self._group_of = {name: group.title for group in report.groups for name in group.services}

    def size(self, rows: _Rows) -> float:
        """Return the key by which events are ranked."""
        if self._parts(rows[0]):
            return WEIGHT_OF_PARTS * sum(row.ended_at - row.began_at for row in rows)
        return sum(row.downtime_seconds for row in rows)

    def event(self, rows: _Rows) -> EventText:
        down = Counter[str]()
        for row in rows:
            if row in self._seconds:
                down[row.service] += self._seconds[row]
        lines = [*self._services(rows, down), *self._who(rows, down), *self._still_failing(rows), self._details(rows)]
        lines += self._deployments(rows)
        notes = dict.fromkeys(note for row in rows for note in self._notes(row))
        has_breaks = len(union((row.began_at, row.ended_at) for row in rows)) > 1  # as in an incident that reopened
        when = f"{self._when(rows)}, with breaks" if has_breaks else self._when(rows)
        return EventText(when, self._what(rows, down), lines, list(notes))

    def _when(self, rows: _Rows) -> str:
        began = self._report.span.local(rows[0].began_at)
        ended = self._report.span.local(max(row.ended_at for row in rows))
        start = f"{began:%a} {began.day} {began:%b %H:%M}"
        if any(row.is_ongoing for row in rows):
            return f"Since {start}, and still failing"
        if ended.date() != began.date():
            return f"{start} to {ended:%a} {ended.day} {ended:%b %H:%M}"
        return start if f"{ended:%H:%M}" == f"{began:%H:%M}" else f"{start} to {ended:%H:%M}"

    def _name(self, row: ReportedDowntime) -> str:
        """Return the row's service, or its part if the report lists that like a service."""
        return row.service if row in self._seconds else row.about.service

    def _parts(self, row: ReportedDowntime) -> tuple[str, ...]:
        """Return the tenants or routes that a row hit, or nothing if it hit its whole service."""
        return row.parts if row in self._seconds else (row.about.name,)

    def _what(self, rows: _Rows, down: Mapping[str, int]) -> str:
        names = list(dict.fromkeys(map(self._name, rows)))
        who = self._with_group(names[0]) if len(names) == 1 else f"{len(names):,} services"
        if self._parts(rows[0]):
            # A row does not say which share of a part's own requests failed, so the part is not said to have been down.
            what = f"{who} had failures {self._how_long(rows)}, which hit {self._named_parts(rows)}"
            return wording.with_full_stop(what)
        if is_partial(max(rows, key=lambda row: row.downtime_seconds)):
            counted = wording.seconds_between(down.values())
            return f"{who} partly failed {self._how_long(rows)}, which counts as {counted} of downtime."
        return f"{who} {'was' if len(names) == 1 else 'were'} down for {wording.seconds_between(down.values())}."

    def _how_long(self, rows: _Rows) -> str:
        """Say for how long each service or part failed, as a range if that differs."""
        spans = defaultdict(list)
        for row in rows:
            spans[row.service, row.parts].append((row.began_at, row.ended_at))
        lengths = [length(union(own)) for own in spans.values()]
        lasted = " to ".join(dict.fromkeys(map(wording.duration, (min(lengths), max(lengths)))))
        # Such a row may begin and end with other failures.
        return f"for up to {lasted}" if any(row.kind == "counted" for row in rows) else f"for {lasted}"

    def _with_group(self, name: str) -> str:
        title = self._report.title_of(name)
        return f"{title} (in {self._group_of[name]})" if name in self._group_of else title

    def _named_parts(self, rows: _Rows) -> str:
        by_service: dict[str, list[str]] = defaultdict(list)
        for row in rows:
            by_service[row.about.service] += self._parts(row)
        phrases = (some_parts(name, list(dict.fromkeys(parts)), self._report) for name, parts in by_service.items())
        return wording.some(dict.fromkeys(phrases))

    def _services(self, rows: _Rows, down: Mapping[str, int]) -> Iterator[str]:
        """Yield a line for each group that was hit, if there were several services."""
        names = dict.fromkeys(map(self._name, rows))
        if len(names) == 1:
            return
        differ = min(down.values(), default=0) < SIMILAR_FRACTION * max(down.values(), default=0)

        def listed(hit: Sequence[str]) -> str:
            titles = [self._report.title_of(name) for name in hit]
            if differ:
                titles = [f"{title} ({wording.exact(down[name])})" for title, name in zip(titles, hit, strict=True)]
            return list_first(titles, MAX_NAMES)

        by_group = {group.title: [name for name in group.services if name in names] for group in self._report.groups}
        groups = [title for title, hit in by_group.items() if hit]
        for title in groups[:MAX_NAMES]:
            yield f"In {title}: {listed(by_group[title])}"
        if more := groups[MAX_NAMES:]:
            yield f"Also in {wording.some(more)}"
        if others := [name for name in names if name not in self._group_of]:
            yield f"{'Other services' if groups else 'Services'}: {listed(others)}"

    def _who(self, rows: _Rows, down: Mapping[str, int]) -> Iterator[str]:
        """Yield lines on whom it hit, as far as the report knows of customers or parts."""
        if not down:
            yield "It was recorded only for them, and adds no downtime to the service as a whole."
            return
        if self._parts(rows[0]):
            counted = wording.seconds_between(down.values())
            yield f"It hit few other users, if any. For the service as a whole, it counts as {counted} of downtime."
            return
        services = {row.service for row in rows}
        used = ({parse_name(name).service for name in customer.services} for customer in self._report.customers)
        if count := sum(not services.isdisjoint(each) for each in used):
            customers = f"{plural(count, 'customer')} with a contract"
            is_total = all(row.is_recorded and not is_partial(row) for row in rows)
            yield f"It hit all users, including {customers}." if is_total else f"It may have hit {customers}."

    def _still_failing(self, rows: _Rows) -> Iterator[str]:
        """Yield a line on the services for which the event goes on, if the others work again."""
        failing = dict.fromkeys(self._name(row) for row in rows if row.is_ongoing)
        if failing and any(self._name(row) not in failing for row in rows):
            yield f"Still failing: only {list_first([self._report.title_of(name) for name in failing], MAX_NAMES)}"

    def _deployments(self, rows: _Rows) -> Iterator[str]:
        """Yield a line on the deployments that the event followed, each with the first outage after it."""
        phrases = {}
        for row in rows:
            if row.deployment and row.deployment not in phrases:
                when = relative_time(row.deployment, row.began_at, "outage")
                phrases[row.deployment] = f"{self._report.title_of(row.service)} {row.deployment.version} ({when})"
        if phrases:
            yield f"Deployed: {wording.some(phrases.values())}"

    def _details(self, rows: _Rows) -> str:
        by_cause: dict[str, dict[str, None]] = defaultdict(dict)
        for row in rows:
            by_cause[self._cause(row)][self._report.title_of(self._name(row))] = None
        causes = list(by_cause)
        if len({title for titles in by_cause.values() for title in titles}) > 1 and len(causes) > 1:
            causes = [f"for {wording.some(titles)}, {cause}" for cause, titles in by_cause.items()]
        text = "; ".join(causes[: wording.MAX_PHRASES])
        if causes[wording.MAX_PHRASES :]:
            text += "; and others"
        failed = sum(row.failed_requests or 0 for row in rows)
        estimated = sum(row.estimated_downtime_seconds for row in rows)
        remarks = uptime_wording.basis(failed, estimated, sum(row.downtime_seconds for row in rows))
        if excluded := round(max(row.excluded_downtime_seconds for row in rows)):
            remarks.append(f"another {wording.exact(excluded)} excluded")
        if remarks and len(causes) > 1:  # in brackets, they would seem to belong to the last cause
            text += f". In all: {'; '.join(remarks)}"
        elif remarks:
            text += f" ({'; '.join(remarks)})"
        # The text of recorded downtime begins with "recorded by".
        is_one_record = len(causes) == 1 and rows[0].kind == "recorded"
        return f"Cause {text}" if is_one_record else f"Details: {text}"

    def _cause(self, row: ReportedDowntime) -> str:
        if row.caused_by and row.kind != "recorded":  # the operator has given the cause
            needed = join_names(map(self._report.title_of, row.caused_by))
            return f"{needed} {'were' if len(row.caused_by) > 1 else 'was'} down"
        if row.summary and row.seen_by == ("checks",):  # "HTTP 503 on GET /health" alone tells a manager nothing
            return f"our tests of the service failed (for engineers: {one_line(row.summary)})"
        if row.parts:  # its summary is a share of all users' requests, which would mislead; any notes follow
            return "their requests failed" if self._notes(row) else _NO_CAUSE
        return one_line(row.summary) or _WITHOUT_RECORD.get(row.kind, _NO_CAUSE)

    def _notes(self, row: ReportedDowntime) -> tuple[str, ...]:
        incident = self._incidents.get(row.incident or "")
        return (incident.notes_for(owner_of(row.service)) if incident else ()) or public_notes(row)
