"""Detect failing tables from the request counts that clients and servers report (pure).

Canaries (our own probes) cover only one table, but clients and servers count requests to all of
them. Those counts arrive on the collector's main feed, and the evaluator passes each entry to
:class:`RequestFailureDetector`.

Two kinds of counts are ignored. The first is the counts of tables that canaries probe. Servers count those probes too,
so such tables are left to the canary detector. The second is the counts from storage nodes, because the routers in
front of them have already counted the same requests.

A *subject* is a table as one vantage counts it. It has a *row* in the count arrays for each side: reads and writes.

The tracker (:mod:`cfa.dynamodb.tables.tracker`) follows the alerts and opens their incidents. It calls back to ask
who reports an alert (``_alert_context``), and whether another incident, a *cause*, explains it. For example, a zone
outage that has paged explains why many tables fail, so they open no incident of their own.
"""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field, replace
from math import ceil
from typing import Any, ClassVar, TypedDict

import msgspec

from cfa.config.policy import CLIENT_VOTES, EPISODE_GAP_SECONDS
from cfa.dynamodb.tables.alert import MAX_ROWS_SAMPLED, CounterAlert
from cfa.dynamodb.tables.causes import causes_of
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.describe import AlertContext, details_of
from cfa.dynamodb.tables.incidents import TableIncidents
from cfa.dynamodb.tables.layout import row_of, side_of
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.dynamodb.tables.tracker import StoredAlerts
from cfa.dynamodb.tables.views import slow_to_detect_tables
from cfa.incidents.counter_inputs import PossibleCause
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import with_details
from cfa.incidents.triage import Triage
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import Objective, jeffreys_interval
from cfa.statistics.windows import BAD, EXCLUDED, GOOD, sum_by_kind
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import counted_name, service_of
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.series import FeedEntry, Reading, Series

MAX_SUBJECTS = 4_000
"""The limit on (table, vantage) pairs. Larger installations use the bulk counter feed (``docs/dynamodb/tables.md``)."""
MASKED_RATIO = 0.05
"""The limit for concluding that retries hide a failure from customers.

An SDK call fails only if all its retries fail. Retries hide the failure if calls fail at most this fraction as often as
single requests do. The comparison uses the upper confidence bound of the calls' failure ratio.
"""
ONE_CUSTOMER_ALONE = "one_customer_alone"


@dataclass(slots=True, kw_only=True)
class FailureReports:
    """The hosts that report failures of one table's reads or writes.

    ``customers`` (the clients) and ``trusted`` map each host to its number of failures. ``calls`` and ``calls_failed``
    count clients' SDK calls; a call includes all its retries.
    """

    customers: dict[str, int] = field(default_factory=dict)
    trusted: dict[str, int] = field(default_factory=dict)
    """Failures reported by servers or canaries, any one of which is trusted on its own."""
    calls: int = 0
    calls_failed: int = 0
    at: Timestamp = NEVER
    """The time of the last failure."""

    @property
    def is_one_client(self) -> bool:
        """True if the failures may be one client's own fault: no trusted host and no second client confirms them."""
        if self.trusted:
            return False
        clients_with_enough_failures = sum(failures >= CLIENT_VOTES for failures in self.customers.values())
        return clients_with_enough_failures < 2


class _StoredTables(TypedDict):
    tables: list[ServiceName]


class StoredCounters(TypedDict):
    """The stored fields that hold times or names, which must change when the clock is set back or a service is renamed.

    ``fleet`` is the counter set, whose times ``set_back`` moves separately. ``failing`` holds the failure reports, and
    ``tell_attempts`` the clients that report single attempts.
    """

    fleet: _StoredTables
    incidents: StoredAlerts
    failing: list[tuple[ServiceName, int, FailureReports]]
    tell_attempts: list[tuple[str, ServiceName]]


class RequestFailureDetector:
    """The counter detector for the main feed: :meth:`ingest` counts entries and :meth:`evaluate` runs every 10 s."""

    stored_type: ClassVar[Any] = StoredCounters

    def __init__(
        self,
        settings: tuple[str, Objective, float, str | None],
        triage: Triage,
        inventory: Inventory,
        probed_tables: Collection[str] = (),
    ) -> None:
        """Set up the detector from ``settings``: region, objective, false pages per year and table group pattern.

        ``triage`` knows which incidents have paged. ``probed_tables`` is the growing set of tables that canaries probe.
        """
        region, objective, false_pages_per_year, groups = settings
        self.counter_set = CounterSet(objective, false_pages_per_year, groups)
        self.alerts = TableIncidents(region, self._alert_context, self._is_already_reported, self._has_ended_with_cause)
        self._triage, self._probed_tables = triage, probed_tables
        self._inventory = inventory
        self._failure_reports: dict[tuple[str, int], FailureReports] = {}
        """The reports by the table's name and the side's index. Both vantages share one entry."""
        self._attempt_reporters: set[tuple[str, str]] = set()
        """The (client, table) pairs for which the client reports every single attempt.

        Their counts of whole SDK calls are not added, because that would count the same requests twice.
        """

    def ingest(self, entry: FeedEntry) -> None:
        """Count a feed entry from a client or server."""
        if entry.source is Source.CANARY:
            return
        # ``past`` has the hourly sums of older requests, read from a log or from the history in Prometheus.
        past = entry.traffic_times.past if entry.traffic_times else ()
        for parts in past:
            if not self._inventory.has_traffic_alert(parts.series.resource):
                for reading in parts.readings():
                    self._add(reading, entry.received_at, sum_by_kind(reading.counts))
        for reading in entry.readings:
            series = reading.series
            is_of_service = self._inventory.has_traffic_alert(service_of(series.resource, series.operation))
            if is_of_service or series.node is not None or series.resource in self._probed_tables:
                continue
            good, bad, excluded = sum_by_kind(reading.counts)
            if self._should_count(series):
                self._count(reading, entry.received_at, (good, bad, excluded))
            if series.level is Level.CALL:
                reports = self._failure_reports.get((counted_name(series), SIDES.index(series.operation.side)))
                if reports is not None:
                    reports.calls += good + bad
                    reports.calls_failed += bad

    def _should_count(self, series: Series) -> bool:
        """Return whether to count a series: attempts always, calls only from hosts that report no attempts.

        A client that reports attempts is remembered here, so that its calls are left out from then on.
        """
        reporter = (series.host, series.resource)
        if series.level is Level.ATTEMPT and series.source is Source.CUSTOMER:
            self._attempt_reporters.add(reporter)
        return series.level is Level.ATTEMPT or (series.level is Level.CALL and reporter not in self._attempt_reporters)

    def _count(self, reading: Reading, at: float, counts: tuple[int, int, int]) -> None:
        """Add a reading's (good, bad, excluded) ``counts`` to its table, and record which host reported failures."""
        if self._add(reading, at, counts) and counts[BAD]:
            self._record_failures(reading.series, counted_name(reading.series), counts[BAD], at)

    def _add(self, reading: Reading, at: float, counts: tuple[int, int, int]) -> bool:
        """Add a reading's ``counts`` to its table, and return whether the limit left room for that table."""
        series = reading.series
        subject = self._admit(
            Source.SERVER if series.source is Source.SERVER else Source.CUSTOMER, counted_name(series)
        )
        if subject is None:
            return False
        self.counter_set.reserve()
        row = row_of(subject, SIDES.index(series.operation.side))
        for kind, count in zip((GOOD, BAD, EXCLUDED), counts, strict=True):
            if count:
                self.counter_set.add(at, reading.at, row, kind, count)
        return True

    def _admit(self, vantage: Source, table: str) -> int | None:
        """Return the subject number of a table, or None if it is new and there is no room for it."""
        table_index = self.counter_set.table_index
        if (subject := table_index.find_subject(vantage, table)) is not None:
            return subject
        if len(table_index.tables) >= MAX_SUBJECTS:
            return None
        return table_index.register(VANTAGES.index(vantage), table)

    def _record_failures(self, series: Series, table: str, count: int, at: float) -> None:
        key = (table, SIDES.index(series.operation.side))
        reports = self._failure_reports.get(key)
        if reports is None or at - reports.at > EPISODE_GAP_SECONDS:
            reports = self._failure_reports[key] = FailureReports()
        reports.at = at
        by_host = reports.customers if series.source is Source.CUSTOMER else reports.trusted
        by_host[series.host] = by_host.get(series.host, 0) + count

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """Evaluate the counts if ten seconds have passed since the last time, and return the incident events."""
        if not self.counter_set.is_tick_due(at):
            return []
        tick = self.counter_set.tick(at)
        events = self.alerts.evaluate(tick, self.counter_set)
        watched = set(tick.tables.rows.tolist())
        watched.update(row for alert in self.alerts.open for row in alert.rows.tolist())
        self._refresh_muted_incidents()
        # Failure reports are kept only for the rows that were tested in this tick, or that belong to an open alert.
        keep = set(map(self._report_key, watched))
        self._failure_reports = {key: reports for key, reports in self._failure_reports.items() if key in keep}
        return events

    def _report_key(self, row: int) -> tuple[str, int]:
        return self.counter_set.table_index.name_of(row), side_of(row)

    def _refresh_muted_incidents(self) -> None:
        """Update the figures of muted incidents at every tick, instead of once a minute.

        An incident that a cause explains pages as soon as it gets worse, and that page should show the new figures.
        """
        for alert in self.alerts.open:
            if alert.incident is not None and self._triage.view(alert.incident).muted_by:
                details = details_of(alert, self.counter_set, self._alert_context(alert))
                alert.incident = with_details(alert.incident, details)

    def _alert_context(self, alert: CounterAlert) -> AlertContext:
        """Return which hosts report the alert, and whether retries or a single reporter limit it to a ticket."""
        reports = self._combined_reports(alert)
        hosts = reports.trusted if VANTAGES[alert.vantage] is Source.SERVER else reports.customers
        # "not_covered" says that real requests show a failure that no probe has seen.
        context = AlertContext(hosts=tuple(sorted(hosts)), finding="not_covered")
        _, call_ratio_high = jeffreys_interval(reports.calls_failed, reports.calls)
        if reports.calls and call_ratio_high <= MASKED_RATIO * alert.failure_ratio:
            succeeded = reports.calls - reports.calls_failed
            text = f"customers' calls succeed, {succeeded} of {reports.calls}: retries mask it"
            return replace(context, finding="masked_by_retries", text=text, ticket="masked_by_retries")
        if reports.is_one_client:
            return replace(context, text="nobody else reports it", ticket=ONE_CUSTOMER_ALONE)
        return context

    def _combined_reports(self, alert: CounterAlert) -> FailureReports:
        """Return the failure reports of an alert's rows, added together."""
        total = FailureReports()
        for row in alert.rows[:MAX_ROWS_SAMPLED].tolist():
            reports = self._failure_reports.get(self._report_key(row), FailureReports())
            total.customers = dict(Counter(total.customers) + Counter(reports.customers))
            total.trusted = dict(Counter(total.trusted) + Counter(reports.trusted))
            total.calls, total.calls_failed = total.calls + reports.calls, total.calls_failed + reports.calls_failed
        return total

    def _is_already_reported(self, alert: CounterAlert, incident: Incident, at: float) -> bool:
        """Return whether an incident that has paged explains ``incident``, or another with the same scope is open."""
        if self._cause_ids(alert, incident, at):
            return True
        # The other vantage may have an incident with the same scope. That one does not count while a cause explains
        # it, because it then pages nobody, and the cause does not explain this alert.
        same_scope = [
            other for other in self.alerts.all_incidents if other.state == "open" and other.scope == incident.scope
        ]
        return any(not self._triage.is_explained(other) for other in same_scope)

    def _has_ended_with_cause(self, alert: CounterAlert, at: int) -> bool:
        """Return whether an incident that explains the alert has closed, and the tables have failed less since then.

        The alert is then closed early. Suppose that a zone's outage has failed a table with few requests, which would
        take minutes to prove its recovery. If a second, mild fault came in that time, it would be added to the old
        alert. It would have the outage's start, operations and failure ratio, and so would not match its real cause.
        """
        incident = self.alerts.draft_incident(alert, at, self.counter_set)
        # Take every cause since the first failure, because that may be long before the alert had enough evidence.
        for cause in self._causes(alert, incident, alert.since):
            closed_at = self._triage.incidents[cause.id].incident.closed_at
            if closed_at is not None and alert.has_improved_since(closed_at, self.counter_set):
                return True
        return False

    def explaining_ids(self, incident: Incident, at: float) -> list[str]:
        """Return the ids of the paged incidents that explain ``incident``, if it belongs to this detector."""
        alert = self.alerts.alert_of(incident)
        return self._cause_ids(alert, incident, at) if alert else []

    def is_quiet(self, incident: Incident) -> bool:
        """Return whether an incident is this detector's, and its latest tick looked like a recovery."""
        return self.alerts.is_quiet(incident)

    def _cause_ids(self, alert: CounterAlert, incident: Incident, at: float) -> list[str]:
        """Return the ids of the alert's causes, and note that its failures so far are explained if it has any."""
        causes = self._causes(alert, incident, at)
        if causes:
            alert.run_began_at = alert.failed_at  # a later cause need only explain later failures
        return [cause.id for cause in causes]

    def _causes(self, alert: CounterAlert, incident: Incident, at: float) -> list[PossibleCause]:
        """Return the paged incidents that explain the alert's current run of failures, and were not over by ``at``.

        Failures from before a pause are not considered, because they may have had another cause.
        """
        incident = alert.with_recent_ratio(incident, self.counter_set)
        incident = replace(incident, first_failure_at=max(incident.first_failure_at, alert.run_began_at))
        # No incident from the same vantage's counts can be a cause.
        own_ids = self.alerts.ids_of(alert.vantage)
        others = (
            triaged.view(triaged.incident)
            for triaged in self._triage.incidents.values()
            if triaged.incident.id not in own_ids
        )
        return [cause for cause in causes_of(others, at) if cause.explains(incident)]

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:  # noqa: ARG002
        """Close an incident on request, as of the last tick."""
        return self.alerts.resolve(incident_id, self.counter_set, reason)

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed incidents."""
        return self.alerts.all_incidents

    def slow_to_detect(self) -> list[dict[str, object]]:
        """List the tables whose outage would take long to detect."""
        return slow_to_detect_tables(self.counter_set)

    def set_back(self, seconds: int) -> None:
        """Shift the counts back by ``seconds``, rounded up to whole ticks, after the clock was set back."""
        self.counter_set.set_back(ceil(seconds / TICK_SECONDS) * TICK_SECONDS)

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "fleet": self.counter_set.state(),
            "incidents": self.alerts.state(),
            "failing": [[*key, reports] for key, reports in self._failure_reports.items()],
            "tell_attempts": sorted(self._attempt_reporters),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.counter_set.load(state["fleet"])
        self.alerts.load(state["incidents"])
        failing = msgspec.convert(state["failing"], list[tuple[str, int, FailureReports]])
        self._failure_reports = {(table, side): reports for table, side, reports in failing}
        self._attempt_reporters = {(host, table) for host, table in state["tell_attempts"]}
