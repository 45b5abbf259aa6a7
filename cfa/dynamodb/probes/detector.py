"""Open, update and close incidents for failing canary probes (pure).

Before each evaluation, the scan blames the recent failures on a few scopes, and returns an *explanation* for each. Its
``node`` is the scope's index, and its *gain* scores how well the scope fits the failures. This module tracks each
explanation as an alert, and opens an incident once the alert deserves a page or a ticket.

Five rules keep one fault from opening many incidents:

* An explanation that overlaps an open incident belongs to it, and may change that incident's scope.
* A broader scope that begins to fail together with a paged one waits, because it will probably take that one's place.
* Brief storage failures during or just after a larger incident open no incident of their own.
* A narrow incident is folded into a broader one that explains its failures.
* A failure that returns soon after closing reopens its incident, which then needs more evidence to close.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import (
    AFTERMATH_SECONDS,
    AFTERMATH_SUSTAINED_SECONDS,
    KEEP_CLOSED_SECONDS,
    KINDS,
    NORMAL_THRESHOLDS,
    RETENTION_SECONDS,
    RETURN_SECONDS,
    SCAN_WINDOW_SECONDS,
    SCOPE_SAMPLES,
    STABLE_TICKET_SECONDS,
    PageThresholds,
)
from cfa.dynamodb.probes.affected_tables import TABLES_AFFECTED, explains_any, has_got_worse, recent_share
from cfa.dynamodb.probes.alert import ProbeAlert, explained_by
from cfa.dynamodb.probes.candidates import (
    CandidateScope,
    find_folds,
    match_alerts,
    preceding_explanations,
    update_candidates,
    widens_a_page,
)
from cfa.dynamodb.probes.context import EvaluationContext
from cfa.dynamodb.probes.describe import (
    budget_burned_by,
    details_of,
    projected_burn_of,
    recovery_of,
    strictest_allowed,
)
from cfa.dynamodb.probes.recovery import clear_reason, quiet_seconds_needed, successes_needed
from cfa.dynamodb.probes.scan import Explanation, ScopeScan, affected_mask, scope_mask
from cfa.dynamodb.statistics.impact import SeverityDecision, SeverityInputs, decide_severity, time_failing
from cfa.incidents.incident import FIGURES, RESULTS_RESUMED, RESULTS_STOPPED, Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, Detection, apply_detection, reopen_incident, with_details
from cfa.statistics.attempts import Rows
from cfa.statistics.cube import SIDES, scope_of
from fivenines_core.model.resources import service_of

RESCOPE_NATS = 5.0
RESCOPE_NATS_LATER = 15.0
RESCOPE_STABLE_SECONDS = 2.0
"""The conditions under which an open incident changes its scope.

Another explanation's gain must be higher by ``RESCOPE_NATS``, and the scan must have blamed that scope for
``RESCOPE_STABLE_SECONDS``. Gains are in nats (natural-log units).

An incident older than the scan window needs the larger margin, ``RESCOPE_NATS_LATER``. Its scope has been compared with
others many times, so one of them is more likely to win by chance.
"""

WIDENING_SECONDS = 15.0
"""How long the scan must blame a broader scope beside a paged one inside it before they count as two faults.

In a fault's first seconds, the part that was probed first fails at a higher ratio than the rest, and is blamed apart.
"""

REFRESH_SECONDS = 1.0
"""The interval at which an open incident's statistics are recomputed."""

STATISTICS_EVENT_SECONDS = 5.0
"""The interval at which an open incident's statistics are recorded in an event that notifies nobody."""


LATEST_SECONDS = 10
"""The results of this time show whether canaries are reporting, and whether the region is healthy."""
STILL_PROBED_SECONDS = 30
"""A scope that has had an attempt within this time is still being probed."""
REOPEN_SIGNALS = {"page": AlarmSignal.PAGE_AGAIN, "ticket": AlarmSignal.TICKET_AGAIN}


class CanaryDetector:
    """The open alerts, recently closed alerts and candidate scopes for canary failures.

    A candidate is a scope that the latest scan blamed, whether or not it has an incident. ``thresholds_for`` returns
    the impact that a failure in a given scope needs before it pages.
    """

    def __init__(
        self, thresholds_for: Callable[[Mapping[str, str]], PageThresholds] = lambda _: NORMAL_THRESHOLDS
    ) -> None:
        self._thresholds_for = thresholds_for
        self.open: list[ProbeAlert] = []
        self.closed: list[ProbeAlert] = []
        self.candidates: dict[int, CandidateScope] = {}

    @property
    def favoured(self) -> list[int]:
        """The scopes blamed by the last scan or by an open alert, which the next scan prefers."""
        return sorted({*self.candidates, *(alert.node for alert in self.open)})

    def closed_alert_mask(self, context: EvaluationContext) -> NDArray[np.bool_]:
        """Return a mask of the failed rows that a closed alert already accounts for."""
        mask = np.zeros(len(context.rows), np.bool_)
        failed = context.rows["bad"] > 0
        for alert in self.closed:
            if alert.closed_at is not None and alert.closed_at >= context.at - RETENTION_SECONDS:
                old = failed & (context.rows["at"] <= alert.covers_until)
                if old.any():
                    mask |= old & affected_mask(
                        context.cube, context.rows["place"], alert.node, alert.connection, alert.side
                    )
        return mask

    def track_candidates(self, explanations: tuple[Explanation, ...], context: EvaluationContext) -> None:
        """Update the candidates from a scan's result, tracking how long each has been blamed."""
        self.candidates = update_candidates(self.candidates, explanations, self._unexplained_rows(context), context)

    def _unexplained_rows(self, context: EvaluationContext) -> Rows:
        """Return the rows of attempts that no open or closed alert accounts for; only these count for a new alert."""
        rows = context.rows.compress(~self.closed_alert_mask(context))
        for alert in self.open:
            rows = rows.compress(~affected_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side))
        return rows

    def is_stable(self, node: int, at: float, seconds: float) -> bool:
        """Return whether the scan has blamed scope ``node`` for at least ``seconds`` and twice or more in a row."""
        candidate = self.candidates.get(node)
        return candidate is not None and candidate.evaluations > 1 and at - candidate.since >= seconds

    def forget_candidates(self) -> None:
        """Discard all candidates, for example after the set of trusted hosts has changed."""
        self.candidates = {}

    def recount(self, context: EvaluationContext) -> None:
        """Recount every open alert from the rows that are trusted now."""
        for alert in self.open:
            _recount(alert, context)

    def evaluate(
        self, explanations: tuple[Explanation, ...], scan: ScopeScan | None, context: EvaluationContext
    ) -> list[IncidentEvent]:
        """Apply a scan's result to the alerts, and return the resulting incident events in order."""
        events: list[IncidentEvent] = []
        matches = match_alerts(explanations, self.open, context)
        unexplained = self._unexplained_rows(context)
        for alert in self.open:
            alert.count_new_rows(
                context.cube, context.rows, context.failures, preceding_explanations(alert, explanations, matches)
            )
        # An explanation that matches an open alert may change that alert's scope. Any other may open a new alert,
        # judged by the rows that no higher-ranked explanation covers.
        for rank, e in enumerate(explanations):
            if e.node in matches:
                events += self._rescope(matches[e.node], e, scan, context)
                continue
            rows = unexplained[~explained_by(explanations[:rank], unexplained, context.cube)]
            if not self._is_aftermath(e, rows, context):
                events += self._maybe_open(e, rows, context)
        events += self._fold(explanations, context)
        for alert in list(self.open):
            events += self._evaluate_open(alert, preceding_explanations(alert, explanations, matches), context)
        if not (self.open or events):
            events += self._open_slow_burn(context, has_explanations=bool(explanations))
        self._prune_closed(context.at)
        return events

    def page_for_tables(self, waiting: Sequence[Incident], context: EvaluationContext) -> list[IncidentEvent]:
        """Raise the first ticket that explains one of the ``waiting`` incidents to a page.

        Those incidents come from the request counts of tables, and hold back their pages while probes locate the fault.
        This page ends their wait, so a second ticket pages only if other tables still wait at the next evaluation.
        """
        for alert in self.open:
            if not alert.paged and explains_any(alert, waiting, context.at):
                alert.share_paged_for_tables = recent_share(alert, context)
                return self._apply(alert, AlarmSignal.PAGE, TABLES_AFFECTED, context)
        return []

    def set_blind(self, context: EvaluationContext, *, is_blind: bool) -> list[IncidentEvent]:
        """Move the open alerts into INSUFFICIENT_DATA when all canaries go silent, or out of it when they return."""
        signal = AlarmSignal.BLIND if is_blind else AlarmSignal.SIGHTED
        reason = RESULTS_STOPPED if is_blind else RESULTS_RESUMED
        return [event for alert in self.open for event in self._apply(alert, signal, reason, context)]

    def _rescope(
        self, alert: ProbeAlert, e: Explanation, scan: ScopeScan | None, context: EvaluationContext
    ) -> list[IncidentEvent]:
        """Change an open alert's scope to ``e`` if that has been a clearly better explanation for long enough."""
        if (alert.node, alert.connection, alert.side) == (e.node, e.connection, e.side) or scan is None:
            return []
        if any(other.node == e.node for other in self.open if other is not alert):
            return []
        # A page must not move to a scope that blames the canaries themselves.
        if alert.paged and not KINDS[e.kind].pages:
            return []
        improvement = scan.gain_of(e.node, e.connection, e.side) - scan.gain_of(
            alert.node, alert.connection, alert.side
        )
        is_old = context.at - alert.tally.first_failure_at > SCAN_WINDOW_SECONDS
        # Successes on a storage node's other partitions do not raise the failing partition's gain, but they do show
        # that the storage node is not at fault.
        node_ruled_out = (alert.kind, e.kind) == ("node", "partition")
        enough = node_ruled_out or improvement >= (RESCOPE_NATS_LATER if is_old else RESCOPE_NATS)
        if not enough or not self.is_stable(e.node, context.at, RESCOPE_STABLE_SECONDS):
            return []
        alert.node, alert.kind, alert.connection, alert.side = e.node, e.kind, e.connection, e.side
        alert.scoped_at = context.at
        _recount(alert, context)
        return self._apply(alert, AlarmSignal.NEWS, "rescoped", context)

    def _is_aftermath(self, e: Explanation, rows: Rows, context: EvaluationContext) -> bool:
        """Return whether ``e`` is a brief storage failure caused by a larger incident, judging by its ``rows``."""
        if not KINDS[e.kind].storage:
            return False
        counts = self.candidates[e.node].alert.tally
        inside = scope_mask(context.cube, rows["place"], e.node, e.connection, e.side)
        if time_failing(rows["at"][inside & (rows["bad"] > 0)]) >= AFTERMATH_SUSTAINED_SECONDS:
            return False
        for alert in (*self.open, *self.closed):
            # A mere ticket about storage does not count as a larger incident.
            if KINDS[alert.kind].storage and not alert.paged:
                continue
            ended_at = context.at if alert.is_open else alert.closed_at or 0.0
            # The storage failure may show a moment before the larger incident's first failure.
            first = alert.tally.first_failure_at - AFTERMATH_SUSTAINED_SECONDS / 10
            if first <= counts.first_failure_at <= ended_at + AFTERMATH_SECONDS:
                return True
        return False

    def _maybe_open(self, e: Explanation, rows: Rows, context: EvaluationContext) -> list[IncidentEvent]:
        """Open an alert for a candidate that deserves a page or a ticket and whose scope is stable."""
        alert = self.candidates[e.node].alert
        decision = self._decide(alert, context, rows)
        is_page = decision.severity == "page"
        needed = self._thresholds_of(alert, context).stable_seconds if is_page else STABLE_TICKET_SECONDS
        if decision.severity not in ("page", "ticket") or not self.is_stable(e.node, context.at, needed):
            return []
        if alert.tally.scheduled_failures < SCOPE_SAMPLES[decision.severity] and not alert.tally.wrong:
            return []  # too few failures to locate the scope
        if self.open and e.gain < context.alone_log_threshold:
            return []  # the scope's evidence includes the open incident's failures, so the gain alone must suffice
        if not self.is_stable(e.node, context.at, WIDENING_SECONDS) and widens_a_page(alert, self.open, context):
            return []
        if e.kind == "observer" and decision.severity == "ticket" and len(alert.tally.bad_hosts) < 2:
            return []  # a single failing host is marked untrusted or has no peer in its zone; it opens no incident
        # A failure that is already over opens no incident.
        if self._close_reason(alert, context) is not None:
            return []
        alert.scoped_at = context.at
        return self._open(alert, decision, context)

    def _open(self, alert: ProbeAlert, decision: SeverityDecision, context: EvaluationContext) -> list[IncidentEvent]:
        """Open a new incident, or reopen a recently closed one of the same scope under its old id."""
        if decision.severity is None:
            return []
        signal = AlarmSignal(decision.severity)
        earlier = self._find_recently_closed(alert, context)
        if earlier is not None:
            alert.returns = earlier.returns + 1
            if earlier.incident is not None:
                signal = REOPEN_SIGNALS[decision.severity]
                alert.incident = reopen_incident(earlier.incident, context.at, alert.tally.first_failure_at)
                earlier.incident = None  # it must not be listed as closed too
        self.open.append(alert)
        return self._apply(alert, signal, decision.reason, context)

    def _open_slow_burn(self, context: EvaluationContext, *, has_explanations: bool) -> list[IncidentEvent]:
        """Open an alert for a failure ratio that exceeds the objective but is too low to show within one minute.

        Its start time and counts come from the sequential test's estimate of when the failures began. If the scan of
        the last minute has explanations, the failures must have begun before that minute.
        """
        burning = context.strongest_slow_burn() or context.worst_burn_rule_match()
        if burning is None:
            return []
        node, side = burning
        began_at, bad, good = context.change_point(node, SIDES.index(side))
        if has_explanations and context.at - began_at <= SCAN_WINDOW_SECONDS:
            return []
        alert = ProbeAlert(
            node=node, kind=context.cube.nodes[node][0], connection=None, side=side, scoped_at=context.at
        )
        rows = context.rows.compress(~self.closed_alert_mask(context))
        alert.recount(context.cube, rows, context.failures, since=began_at)
        counts = alert.tally
        if bad:
            counts.extend_back(began_at, bad, good)
        if not counts.last_failure_received or self._close_reason(alert, context) is not None:
            return []
        decision = self._decide(alert, context)
        return self._open(alert, decision, context) if decision.severity in ("page", "ticket") else []

    def _find_recently_closed(self, alert: ProbeAlert, context: EvaluationContext) -> ProbeAlert | None:
        """Return the alert with the same scope that closed within ``RETURN_SECONDS``, if any."""
        recent = (
            old
            for old in reversed(self.closed)
            if old.node == alert.node and old.closed_at is not None and context.at - old.closed_at <= RETURN_SECONDS
        )
        return next(recent, None)

    def _thresholds_of(self, alert: ProbeAlert, context: EvaluationContext) -> PageThresholds:
        return self._thresholds_for(scope_of(context.cube.nodes[alert.node]))

    def _decide(self, alert: ProbeAlert, context: EvaluationContext, rows: Rows | None = None) -> SeverityDecision:
        """Decide whether an alert deserves a page or a ticket, from its counts and from ``rows`` (default: all)."""
        counts = alert.tally
        return decide_severity(
            SeverityInputs(
                kind=alert.kind,
                gates=self._thresholds_of(alert, context),
                log_evidence=context.evidence_of(alert.node, alert.side),
                log_threshold=context.log_threshold,
                run=alert.latest_run(context.cube, context.rows if rows is None else rows, context.at),
                span=counts.last_failure_at - counts.first_failure_at,
                burned=budget_burned_by(alert, context),
                projected_burn=projected_burn_of(alert, context, context.rows if rows is None else rows),
                allowed=strictest_allowed(alert, context),
                burn_rule=context.burn_rule(alert.node, alert.side),
                wrong=counts.wrong,
                wrong_hosts=len(counts.wrong_hosts),
                by_storage_nodes=all(context.cube.paths[path_index].node for path_index in counts.failed_places),
            )
        )

    def _evaluate_open(
        self, alert: ProbeAlert, others: tuple[Explanation, ...], context: EvaluationContext
    ) -> list[IncidentEvent]:
        """Close, escalate or refresh an open alert. Failures explained by ``others`` cannot escalate it."""
        # An alert has no failures left if the hosts that saw them are no longer trusted.
        if not alert.tally.failures:
            if not self._is_disproved(alert, context):
                return []
            return self._apply(alert, AlarmSignal.CLEAR, "witnesses_recused", context)
        close_reason = self._close_reason(alert, context)
        if close_reason is not None:
            return self._apply(alert, AlarmSignal.CLEAR, close_reason, context)
        if alert.worse_at is None and has_got_worse(alert, context):
            alert.worse_at = context.at
        events = []
        if not alert.paged:
            decision = self._decide(
                alert, context, context.rows.compress(~explained_by(others, context.rows, context.cube))
            )
            stable = context.at - alert.scoped_at >= self._thresholds_of(alert, context).stable_seconds
            if decision.severity == "page" and stable:
                events = self._apply(alert, AlarmSignal.PAGE, decision.reason, context)
        return events or self._refresh(alert, context)

    def _is_disproved(self, alert: ProbeAlert, context: EvaluationContext) -> bool:
        """Return whether trusted hosts have reported for long enough to show that the scope is healthy.

        This is for an alert whose failures all came from hosts that are no longer trusted. Such an alert must not close
        merely because no data arrives.
        """
        rows = context.rows
        if not len(context.received_since(context.at - LATEST_SECONDS)):  # no trusted host is reporting
            return False
        reported_seconds = context.at - float(rows["received"][0])
        if reported_seconds < quiet_seconds_needed(alert.returns):
            return False
        inside = rows.compress(scope_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side))
        failure_ratio = alert.incident.evidence.share if alert.incident else 1.0
        return not len(inside) or int(inside["good"].sum()) >= successes_needed(failure_ratio, alert.returns)

    def _close_reason(self, alert: ProbeAlert, context: EvaluationContext) -> str | None:
        """Return why an alert can close now, or None."""
        rows = context.received_since(context.at - STILL_PROBED_SECONDS)
        mask = scope_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side)
        latest_of_region = context.received_since(context.at - LATEST_SECONDS)
        return clear_reason(
            quiet=context.at - alert.tally.last_failure_received,
            successes=alert.tally.tail,
            failure_ratio=alert.tally.failure_ratio,
            returns=alert.returns,
            rate_multiplier=alert.tally.rate_multiplier,
            recent_attempts=int((rows["good"] + rows["bad"])[mask].sum()),
            region_healthy=not latest_of_region["bad"].any() and len(latest_of_region) > 0,
        )

    def resolve(self, incident_id: str, context: EvaluationContext, reason: str) -> list[IncidentEvent]:
        """Close an incident on request; only failures of attempts made after now can reopen it."""
        for alert in self.open:
            if alert.incident is not None and alert.incident.id == incident_id:
                alert.resolved_at = context.at
                self.forget_candidates()
                return self._apply(alert, AlarmSignal.CLEAR, reason, context)
        return []

    def _fold(self, explanations: tuple[Explanation, ...], context: EvaluationContext) -> list[IncidentEvent]:
        """Fold open incidents into a broader open incident that explains them, as its children."""
        events: list[IncidentEvent] = []
        for broad, narrow in find_folds(self.open, explanations, context):
            if broad.incident is None or narrow.incident is None:
                continue
            child, paged = narrow.incident.id, narrow.paged
            narrow.incident = replace(narrow.incident, folded_into=broad.incident.id)
            broad.incident = replace(broad.incident, children=(*broad.incident.children, child))
            events += self._apply(narrow, AlarmSignal.FOLD, "folded", context)
            # If the narrower incident had paged, the broader one must page too.
            signal = AlarmSignal.PAGE if paged and not broad.paged else AlarmSignal.NEWS
            events += self._apply(broad, signal, "took_over", context)
        return events

    def _refresh(self, alert: ProbeAlert, context: EvaluationContext) -> list[IncidentEvent]:
        """Recompute an incident's details; emit an event if its classification changed, and also periodically."""
        old = alert.incident
        if old is None or context.at - alert.refreshed_at < REFRESH_SECONDS:
            return []
        alert.refreshed_at = context.at
        new = with_details(old, details_of(alert, context))
        for field in ("side", "finding", "operations"):
            if getattr(new, field) != getattr(old, field):
                return self._apply(alert, AlarmSignal.NEWS, field, context)
        if _services_in(new) - _services_in(old):
            return self._apply(alert, AlarmSignal.NEWS, "joined", context)
        alert.incident = new
        if context.at - alert.last_event_at < STATISTICS_EVENT_SECONDS:
            return []
        alert.last_event_at = context.at
        return [IncidentEvent(incident=new, event="updated", at=context.at, reason=FIGURES)]

    def _apply(
        self, alert: ProbeAlert, signal: AlarmSignal, reason: str, context: EvaluationContext
    ) -> list[IncidentEvent]:
        """Apply a lifecycle signal to an alert, and return the resulting events."""
        details = details_of(alert, context)
        if signal is AlarmSignal.CLEAR:
            details["recovery"] = recovery_of(alert, context)
        alert.state, events = apply_detection(
            alert.incident, alert.state, Detection(signal, reason, context.at, details)
        )
        if events:
            alert.incident, alert.last_event_at = events[-1].incident, context.at
        if not alert.is_open:
            alert.closed_at = context.at
            self.open.remove(alert)
            self.closed.append(alert)
        return events

    def _prune_closed(self, at: float) -> None:
        self.closed = [c for c in self.closed if c.closed_at is not None and at - c.closed_at < KEEP_CLOSED_SECONDS]


def _recount(alert: ProbeAlert, context: EvaluationContext) -> None:
    """Count an alert's attempts again from the retained rows, starting just before its incident's first failure."""
    since = alert.incident.first_failure_at - 1 if alert.incident else context.since
    alert.recount(context.cube, context.rows, context.failures, since=since)


def _services_in(incident: Incident) -> set[str]:
    """Return the ``dynamodb:`` services that fail in an incident; none if the bundled store's own tables fail too."""
    services = [service_of(table) for table in incident.blast_radius.resources]
    return {service for service in services if service} if all(services) else set()
