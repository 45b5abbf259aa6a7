"""Follow alerts from tick to tick, and open, escalate and close their incidents (pure).

A failure is first tracked as an *alert*, and gets an incident once it has lasted long enough. Subclasses decide which
rows share an alert. The terms are explained in :mod:`cfa.dynamodb.tables`.

At each tick, :meth:`AlertTracker.evaluate`

1. adds the tick's counts to the open alerts,
2. starts or widens alerts for the rows that fail (``_cover_failing_rows``), and
3. closes each alert, or else opens, escalates or refreshes its incident (``_evaluate_alert``).

An alert is *quiet* while its latest ticks look like a recovery. It closes once that has lasted long enough.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import replace
from typing import Any, ClassVar, TypedDict

import numpy as np
from msgspec import structs

from cfa.config.policy import MIN_ATTEMPTS_FOR_RATIO, PAGE_BUDGET_FRACTION, PAGE_FAILURE_RATIO
from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.statistics.quiet_time import close_reason, is_quiet_tick
from cfa.dynamodb.tables.alert import CounterAlert, deserialize_alert, serialize_alert
from cfa.dynamodb.tables.counter_set import CounterSet, TickResult
from cfa.dynamodb.tables.describe import AlertContext, default_context, details_of
from cfa.dynamodb.tables.layout import BOTH_SIDES, service_wide_rollup
from cfa.dynamodb.tables.policy import (
    MAX_CLOSED_KEPT,
    REFRESH_SECONDS,
    RETURN_SECONDS,
    SERVICE_PAGE_RATIO,
    SUSTAINED_SECONDS,
)
from cfa.dynamodb.tables.rowsets import within
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, AlarmState, Detection, append_event, apply_detection, with_details
from cfa.statistics.count_policy import PAUSES_VANISHED, TICK_SECONDS, TICKET_SECONDS, VANISHED_SECONDS
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.set_back import shift_timestamps
from fivenines_core.wire.incident import Severity


class StoredAlerts(TypedDict):
    """The state of :class:`AlertTracker`."""

    open: list[CounterAlert]
    closed: list[CounterAlert]


class AlertTracker(ABC):
    """A set of open and recently closed alerts. Call :meth:`evaluate` after each tick."""

    stored_type: ClassVar[Any] = StoredAlerts

    def __init__(
        self,
        context_of: Callable[[CounterAlert], AlertContext] = default_context,
        is_already_reported: Callable[[CounterAlert, Incident, float], bool] = lambda *_: False,
        has_ended_with_cause: Callable[[CounterAlert, int], bool] = lambda *_: False,
    ) -> None:
        """Start with no alerts.

        ``context_of`` supplies details about an alert beyond its counts. ``is_already_reported`` returns whether
        another incident already covers a new one, which is then not opened. ``has_ended_with_cause`` returns whether
        the failure of an alert without an incident was part of another incident, and is over now.
        """
        self._context_of = context_of
        self._is_already_reported = is_already_reported
        self._has_ended_with_cause = has_ended_with_cause
        self.open: list[CounterAlert] = []
        self.closed: list[CounterAlert] = []

    @property
    def all_incidents(self) -> list[Incident]:
        """The open and recently closed incidents."""
        return [alert.incident for alert in (*self.open, *self.closed) if alert.incident is not None]

    def alert_of(self, incident: Incident) -> CounterAlert | None:
        """Return the open alert of an incident, or None if it is closed or belongs to another detector."""
        return next((alert for alert in self.open if alert.incident and alert.incident.id == incident.id), None)

    def ids_of(self, vantage: int) -> set[str]:
        """Return the ids of the open and recently closed incidents that one vantage's counts opened."""
        return {
            alert.incident.id for alert in (*self.open, *self.closed) if alert.incident and alert.vantage == vantage
        }

    def is_quiet(self, incident: Incident) -> bool:
        """Return whether an open incident's latest tick looked like a recovery, which may take long to confirm."""
        alert = self.alert_of(incident)
        return alert is not None and alert.quiet_since is not None

    def evaluate(self, tick: TickResult, counter_set: CounterSet) -> list[IncidentEvent]:
        """Update the alerts from a tick's result, and return the incident events in order."""
        # The (good, bad) counts of this tick are keyed by ``id``, because an alert is not hashable.
        tick_counts = {id(alert): alert.count_tick(tick) for alert in self.open}
        events = self._cover_failing_rows(tick, counter_set)
        for alert in list(self.open):
            events += self._evaluate_alert(alert, tick_counts.get(id(alert)), tick, counter_set)
        return events

    # --- Starting ---

    @abstractmethod
    def _cover_failing_rows(self, tick: TickResult, counter_set: CounterSet) -> list[IncidentEvent]:
        """Start or widen alerts for the rows that the tick shows to be failing."""

    def _previous_alert(self, alert: CounterAlert) -> CounterAlert | None:
        """Return the latest closed alert about the same thing, or None."""
        same = [closed for closed in self.closed if closed.scope == alert.scope and closed.vantage == alert.vantage]
        return same[-1] if same else None

    def _start_alert(self, alert: CounterAlert, tick: TickResult, counter_set: CounterSet) -> None:
        """Start tracking an alert, and note whether the same scope was failing shortly before."""
        previous = self._previous_alert(alert)
        since = None
        if previous is not None and tick.at - previous.closed_at <= RETURN_SECONDS:
            alert.returns = previous.returns + 1
            # Short failures in quick succession count as one, unless the earlier one was already reported.
            if not previous.was_reported:
                since = previous.since
        alert.recount(counter_set, after=previous.closed_at if previous else 0.0, since=since)
        alert.requested_at = float(tick.at)
        self.open.append(alert)

    # --- Escalating and closing ---

    def _evaluate_alert(
        self, alert: CounterAlert, tick_counts: tuple[int, int] | None, tick: TickResult, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Close the alert, or open, escalate or refresh its incident, as this tick's counts require."""
        self._update_evidence(alert, tick)
        if alert.incident is None and self._has_ended_with_cause(alert, tick.at):
            self._close_alert(alert, "recovered", tick.at, counter_set)
            alert.was_reported = True  # its cause has reported it, however long ago
            return []
        # An alert that began in this tick has no ``tick_counts``, and cannot have recovered yet.
        end_reason = self._check_recovery(alert, tick_counts, tick, counter_set) if tick_counts else None
        if end_reason is not None:
            return self._close_alert(alert, end_reason, tick.at, counter_set)
        # Report nothing until the failure has lasted, and open no incident while it seems to be recovering.
        if alert.failing_seconds < SUSTAINED_SECONDS or (alert.incident is None and alert.quiet_since is not None):
            return []
        severity, reason = self._severity(alert, counter_set)
        if alert.incident is None:
            is_due = severity == "page" or alert.failing_seconds >= TICKET_SECONDS
            return self._apply(alert, AlarmSignal(severity), reason, tick.at, counter_set) if is_due else []
        if severity == "page" and alert.incident.paged_at is None:
            return self._apply(alert, AlarmSignal.PAGE, reason, tick.at, counter_set)
        if tick.at - alert.last_event_at >= REFRESH_SECONDS:
            return self._refresh(alert, alert.incident, tick.at, counter_set)
        return []

    def _update_evidence(self, alert: CounterAlert, tick: TickResult) -> None:
        """Record on the alert the strongest evidence that any of its rows has had so far.

        ``log_e`` is the logarithm of the evidence divided by its threshold, so a row is significant alone from 0 up.
        """
        for evidence, rows in ((tick.tables, alert.rows), (tick.rollups, _service_rows(alert))):
            inside = within(evidence.rows, rows)
            if inside.any():
                best = int(np.argmax(np.where(inside, evidence.log_e, -np.inf)))
                log_e = float(evidence.log_e[best])
                # A new alert has only zeros, which the first real evidence replaces even if its ``log_e`` is negative.
                is_first_evidence = alert.incident is None and not alert.log_threshold
                if is_first_evidence or log_e > alert.log_e:
                    alert.log_e = log_e
                    alert.log_evidence = float(evidence.log_evidence[best])
                    alert.log_threshold = float(evidence.log_thresholds[best])

    def _severity(self, alert: CounterAlert, counter_set: CounterSet) -> tuple[Severity, str]:
        """Return the severity and its reason. A page becomes a ticket if the context gives a reason in ``ticket``."""
        severity, reason = severity_of(alert, counter_set)
        ticket_reason = self._context_of(alert).ticket
        if severity == "page" and ticket_reason:
            return "ticket", ticket_reason
        return severity, reason

    def _check_recovery(
        self, alert: CounterAlert, tick_counts: tuple[int, int], tick: TickResult, counter_set: CounterSet
    ) -> str | None:
        """Update the alert's quiet period with a tick's counts, and return the reason to close it or None."""
        at = tick.at
        good, bad = tick_counts
        # Once requests stop, no recovery can show. So the alert closes after a pause much longer than their usual one.
        usual_pause = (alert.requested_at - alert.since) / max(1, alert.good + alert.bad)
        present_pause = at - alert.requested_at
        if present_pause >= max(VANISHED_SECONDS, PAUSES_VANISHED * usual_pause):
            return "attempts_vanished"
        if not is_quiet_tick(bad, good + bad, alert.failure_ratio):
            alert.quiet_good = alert.quiet_bad = 0
            alert.quiet_since = None
            return None
        if alert.quiet_since is None:
            # The quiet period includes this tick's ten seconds.
            alert.quiet_since = float(at - TICK_SECONDS)
        alert.quiet_good, alert.quiet_bad = alert.quiet_good + good, alert.quiet_bad + bad
        return close_reason(
            seconds=at - alert.quiet_since,
            needed=alert.quiet_seconds_needed(counter_set),
            failures=alert.quiet_bad,
            attempts=alert.quiet_good + alert.quiet_bad,
            failure_ratio=alert.failure_ratio,
        )

    def resolve(self, incident_id: str, counter_set: CounterSet, reason: str = RESOLVED) -> list[IncidentEvent]:
        """Close an incident on request and clear its evidence, so that only later failures can open another."""
        for alert in self.open:
            if alert.incident is not None and alert.incident.id == incident_id and counter_set.at is not None:
                return self._close_alert(alert, reason, counter_set.at, counter_set)
        return []

    def _close_alert(
        self, alert: CounterAlert, reason: str, at: int, counter_set: CounterSet, into: str = ""
    ) -> list[IncidentEvent]:
        """Close an alert and its incident. ``into`` is the id of the incident that it is merged into, if any."""
        self.open.remove(alert)
        if not into:
            counter_set.reset_evidence(alert.rows)
        alert.closed_at = float(at)
        alert.was_reported = alert.incident is not None or self._is_reported_elsewhere(alert, reason, at, counter_set)
        self.closed = [*self.closed, alert][-MAX_CLOSED_KEPT:]
        if alert.incident is None:
            return []
        if into:
            alert.incident = replace(alert.incident, folded_into=into)
        return self._apply(alert, AlarmSignal.FOLD if into else AlarmSignal.CLEAR, reason, at, counter_set)

    def _is_reported_elsewhere(self, alert: CounterAlert, reason: str, at: int, counter_set: CounterSet) -> bool:
        """Return whether another incident reports the failure of an alert that has no incident of its own."""
        # Try to open a ticket for a copy, so that the alert stays as it is. ``_apply`` refuses if it is reported.
        copy = structs.replace(alert)
        return not self._apply(copy, AlarmSignal.TICKET, reason, at, counter_set)

    def _apply(
        self, alert: CounterAlert, signal: AlarmSignal, reason: str, at: int, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Open, update or close the alert's incident according to ``signal``, and return the events.

        No incident is opened if another one already reports the same failure.
        """
        events = self._events_of(alert, signal, reason, at, counter_set)
        if alert.incident is None and self._is_already_reported(alert, events[-1].incident, float(at)):
            return []
        alert.incident, alert.last_event_at = events[-1].incident, at
        return events

    def draft_incident(self, alert: CounterAlert, at: int, counter_set: CounterSet) -> Incident:
        """Return the ticket that an alert without an incident would open now, to compare it with other incidents."""
        return self._events_of(alert, AlarmSignal.TICKET, "evidence_not_sustained", at, counter_set)[-1].incident

    def _events_of(
        self, alert: CounterAlert, signal: AlarmSignal, reason: str, at: int, counter_set: CounterSet
    ) -> list[IncidentEvent]:
        """Return the events that ``signal`` would cause, without changing the alert."""
        detection = Detection(
            signal,
            reason,
            float(at),
            details_of(alert, counter_set, self._context_of(alert)),
            key=str(VANTAGES[alert.vantage]),
        )
        _, events = apply_detection(
            alert.incident, AlarmState.OK if alert.incident is None else AlarmState.ALARM, detection
        )
        return events

    def _refresh(self, alert: CounterAlert, old: Incident, at: int, counter_set: CounterSet) -> list[IncidentEvent]:
        """Record the incident's current statistics in an event that notifies nobody."""
        event = append_event(
            with_details(old, details_of(alert, counter_set, self._context_of(alert))), "updated", float(at), FIGURES
        )
        alert.incident, alert.last_event_at = event.incident, at
        return [event]

    def state(self) -> dict[str, Any]:
        """Return the state to store in a checkpoint."""
        return {
            "open": [serialize_alert(alert) for alert in self.open],
            "closed": [serialize_alert(alert) for alert in self.closed],
        }

    def set_back(self, seconds: int) -> None:
        """Shift all stored times ``seconds`` earlier after the clock was set back."""
        self.load(shift_timestamps(self.state(), self.stored_type, seconds))

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.open, self.closed = ([deserialize_alert(saved) for saved in state[name]] for name in ("open", "closed"))


def severity_of(alert: CounterAlert, counter_set: CounterSet) -> tuple[Severity, str]:
    """Return the severity and its reason: a page if the failure is severe or endangers the budget, else a ticket."""
    if alert.quiet_since is not None:
        return "ticket", "evidence_not_sustained"
    if alert.attempts and alert.attempts < MIN_ATTEMPTS_FOR_RATIO:
        # A few requests may overstate the ratio by chance, so its lower confidence bound is used for them.
        failure_ratio, _ = jeffreys_interval(alert.bad, alert.attempts)
    else:
        failure_ratio = alert.failure_ratio
    if failure_ratio >= (SERVICE_PAGE_RATIO if alert.kind == "service" else PAGE_FAILURE_RATIO):
        return "page", "evidence_and_sustained_failure"
    if alert.projected_burn(counter_set) >= PAGE_BUDGET_FRACTION:
        return "page", "evidence_and_budget_at_risk"
    return "ticket", "evidence_without_materiality"


def _service_rows(alert: CounterAlert) -> Rows:
    """Return the two service-wide roll-up rows of a service-wide alert, and no rows for any other alert."""
    sides = BOTH_SIDES if alert.kind == "service" else ()
    return np.array([service_wide_rollup(alert.vantage, side) for side in sides], np.int64)
