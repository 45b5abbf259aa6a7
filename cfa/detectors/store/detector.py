"""Open, update and close incidents for failing canary probes (pure).

The evaluator passes in the scan's explanations (the scopes blamed for recent failures), and each gets at most one
incident. An explanation that overlaps an open incident is the same incident, and may refine its scope. Storage failures
in the aftermath of a larger incident belong to that incident. Narrower incidents are folded into a broader one that
explains them. A failure that returns soon after closing reopens its incident, which then needs more evidence to close.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import (
    AFTERMATH_SECONDS,
    AFTERMATH_SUSTAINED_SECONDS,
    CALM,
    KEEP_CLOSED_SECONDS,
    KINDS,
    RETENTION_SECONDS,
    RETURN_SECONDS,
    SCAN_WINDOW_SECONDS,
    SCOPE_SAMPLES,
    STABLE_TICKET_SECONDS,
    Gates,
)
from cfa.detectors.store.alert import Case, explained_by
from cfa.detectors.store.candidates import Candidate, absorbed, matched, observed, others_than
from cfa.detectors.store.context import Scene
from cfa.detectors.store.describe import burned_of, details_of, foreseen_of, recovery_of, strictest_of
from cfa.detectors.store.recovery import clear_reason, quiet_needed, successes_needed
from cfa.detectors.store.scan import Explanation, Scan, answered_for, mask_of
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.lifecycle import Detection, Signal, advanced, described, opened_again
from cfa.statistics.attempts import Rows
from cfa.statistics.cube import SIDES, scope_of
from cfa.statistics.impact import Decision, Weight, decide, time_failing

RESCOPE_NATS = 5.0
RESCOPE_NATS_LATER = 15.0
RESCOPE_STABLE_SECONDS = 2.0
"""An open incident changes scope once another explanation has been this many nats better for this long.

Incidents older than the scan window need the larger margin: they have been compared many times, so a chance win is more
likely.
"""

REFRESH_SECONDS = 1.0
"""The interval at which an open incident's statistics are recomputed."""

FIGURES_SECONDS = 5.0
"""The interval at which an open incident's statistics are recorded in an event that notifies nobody."""


AGAIN = {"page": Signal.PAGE_AGAIN, "ticket": Signal.TICKET_AGAIN}


class CanaryDetector:
    """The open alerts, recently closed alerts and candidate scopes for canary failures.

    ``gates`` returns the materiality thresholds that a scope must exceed to page.
    """

    def __init__(self, gates: Callable[[Mapping[str, str]], Gates] = lambda _: CALM) -> None:
        self._gates = gates
        self.open: list[Case] = []
        self.closed: list[Case] = []
        self.candidates: dict[int, Candidate] = {}

    @property
    def favoured(self) -> list[int]:
        """The nodes named by the last scan or by an open alert, which the next scan prefers."""
        return sorted({*self.candidates, *(alert.node for alert in self.open)})

    def explained(self, context: Scene) -> NDArray[np.bool_]:
        """Return a mask of the failed rows that a closed alert already accounts for."""
        mask = np.zeros(len(context.rows), np.bool_)
        failed = context.rows["bad"] > 0
        for alert in self.closed:
            if alert.closed_at is not None and alert.closed_at >= context.at - RETENTION_SECONDS:
                old = failed & (context.rows["at"] <= alert.told_until)
                if old.any():
                    mask |= old & answered_for(
                        context.cube, context.rows["place"], alert.node, alert.connection, alert.side
                    )
        return mask

    def observe(self, explanations: tuple[Explanation, ...], context: Scene) -> None:
        """Update the candidates from a scan's result, tracking how long each has been named."""
        self.candidates = observed(self.candidates, explanations, self._unexplained(context), context)

    def _unexplained(self, context: Scene) -> Rows:
        """Return the rows that no open or closed alert accounts for; only these support and date a new explanation."""
        rows = context.rows.compress(~self.explained(context))
        for alert in self.open:
            rows = rows.compress(~answered_for(context.cube, rows["place"], alert.node, alert.connection, alert.side))
        return rows

    def is_stable(self, node: int, at: float, seconds: float) -> bool:
        """Return whether the scan has named ``node`` for at least ``seconds`` and at least twice in a row."""
        candidate = self.candidates.get(node)
        return candidate is not None and candidate.evaluations > 1 and at - candidate.since >= seconds

    def forget_candidates(self) -> None:
        """Discard all candidates, for example after the set of trusted hosts has changed."""
        self.candidates = {}

    def recount(self, context: Scene) -> None:
        """Recount every open alert from the rows that are trusted now."""
        for alert in self.open:
            _recount(alert, context)

    def evaluate(self, explanations: tuple[Explanation, ...], scan: Scan | None, context: Scene) -> list[IncidentEvent]:
        """Apply a scan's result to the alerts, and return the resulting incident events in order."""
        events: list[IncidentEvent] = []
        matches, unexplained = matched(explanations, self.open, context), self._unexplained(context)
        for alert in self.open:
            alert.follow(context.cube, context.rows, context.failures, others_than(alert, explanations, matches))
        for i, e in enumerate(explanations):
            if e.node in matches:
                events += self._rescope(matches[e.node], e, scan, context)
                continue
            rows = unexplained[~explained_by(explanations[:i], unexplained, context.cube)]
            if not self._is_aftermath(e, rows, context):
                events += self._consider(e, rows, context)
        events += self._fold(explanations, context)
        for alert in list(self.open):
            events += self._judge(alert, others_than(alert, explanations, matches), context)
        if not (self.open or events):
            events += self._slow_burn(context, beside=bool(explanations))
        self._forget(context.at)
        return events

    def blind(self, context: Scene, *, blind: bool) -> list[IncidentEvent]:
        """Move the open alerts into INSUFFICIENT_DATA when all canaries go silent, or out of it when they return."""
        signal = Signal.BLIND if blind else Signal.SIGHTED
        reason = "no_canary_data" if blind else "canary_data_again"
        return [event for alert in self.open for event in self._apply(alert, signal, reason, context)]

    def _rescope(self, case: Case, e: Explanation, scan: Scan | None, context: Scene) -> list[IncidentEvent]:
        """Change an open alert's scope to ``e`` if that has been a clearly better explanation for long enough."""
        if (case.node, case.connection, case.side) == (e.node, e.connection, e.side) or scan is None:
            return []
        if any(other.node == e.node for other in self.open if other is not case):
            return []
        if case.paged and not KINDS[e.kind].pages:
            return []
        improvement = scan.gain_of(e.node, e.connection, e.side) - scan.gain_of(case.node, case.connection, case.side)
        is_old = context.at - case.tally.first_failure_at > SCAN_WINDOW_SECONDS
        # Successes on a node's other partitions do not add to the partition's gain, but they do rule out the node.
        node_ruled_out = (case.kind, e.kind) == ("node", "partition")
        enough = node_ruled_out or improvement >= (RESCOPE_NATS_LATER if is_old else RESCOPE_NATS)
        if not enough or not self.is_stable(e.node, context.at, RESCOPE_STABLE_SECONDS):
            return []
        case.node, case.kind, case.connection, case.side = e.node, e.kind, e.connection, e.side
        case.scoped_at = context.at
        _recount(case, context)
        return self._apply(case, Signal.NEWS, "rescoped", context)

    def _is_aftermath(self, e: Explanation, rows: Rows, context: Scene) -> bool:
        """Return whether ``e`` is a brief storage failure caused by a larger incident, judging by its ``rows``."""
        if not KINDS[e.kind].storage:
            return False
        counts = self.candidates[e.node].case.tally
        inside = mask_of(context.cube, rows["place"], e.node, e.connection, e.side)
        if time_failing(rows["at"][inside & (rows["bad"] > 0)]) >= AFTERMATH_SUSTAINED_SECONDS:
            return False
        for alert in (*self.open, *self.closed):
            if KINDS[alert.kind].storage and not alert.paged:
                continue
            ended_at = context.at if alert.is_open else alert.closed_at or 0.0
            first = alert.tally.first_failure_at - AFTERMATH_SUSTAINED_SECONDS / 10
            if first <= counts.first_failure_at <= ended_at + AFTERMATH_SECONDS:
                return True
        return False

    def _consider(self, e: Explanation, rows: Rows, context: Scene) -> list[IncidentEvent]:
        """Open an alert for a candidate that deserves a page or a ticket and whose scope is stable."""
        alert = self.candidates[e.node].case
        decision = self._decide(alert, context, rows)
        needed = self._gates_of(alert, context).stable_seconds if decision.severity == "page" else STABLE_TICKET_SECONDS
        if decision.severity not in ("page", "ticket") or not self.is_stable(e.node, context.at, needed):
            return []
        if alert.tally.samples < SCOPE_SAMPLES[decision.severity] and not alert.tally.wrong:
            return []  # too few failures to locate the scope
        if self.open and e.gain < context.alone_log_threshold:
            return []  # the sequential test includes the open incident's failures, so the scan's gain must suffice
        if e.kind == "observer" and decision.severity == "ticket" and len(alert.tally.bad_hosts) < 2:
            return []  # a single failing host is marked untrusted or has no peer in its zone; it opens no incident
        if self._over(alert, context) is not None:
            return []
        alert.scoped_at = context.at
        return self._open(alert, decision, context)

    def _open(self, case: Case, decision: Decision, context: Scene) -> list[IncidentEvent]:
        """Open a new incident, or reopen a recently closed one of the same scope under its old id."""
        if decision.severity is None:
            return []
        signal = Signal(decision.severity)
        earlier = self._returned(case, context)
        if earlier is not None:
            case.returns = earlier.returns + 1
            if earlier.incident is not None:
                signal = AGAIN[decision.severity]
                case.incident, earlier.incident = (
                    opened_again(earlier.incident, context.at, case.tally.first_failure_at),
                    None,
                )
        self.open.append(case)
        return self._apply(case, signal, decision.reason, context)

    def _slow_burn(self, context: Scene, *, beside: bool) -> list[IncidentEvent]:
        """Open an alert for a burn too slow to show in one minute, dated and counted from the test's CUSUM path.

        If the scan of the last minute has explanations, only a burn that began before that minute counts.
        """
        burning = context.slow_burn() or context.burn_rate()
        if burning is None:
            return []
        node, side = burning
        at, bad, good = context.change(node, SIDES.index(side))
        if beside and context.at - at <= SCAN_WINDOW_SECONDS:
            return []
        alert = Case(node=node, kind=context.cube.nodes[node][0], connection=None, side=side, scoped_at=context.at)
        alert.recount(context.cube, context.rows.compress(~self.explained(context)), context.failures, since=at)
        counts = alert.tally
        if bad:
            counts.reach_back(at, bad, good)
        if not counts.last_failure_received or self._over(alert, context) is not None:
            return []
        decision = self._decide(alert, context)
        return self._open(alert, decision, context) if decision.severity in ("page", "ticket") else []

    def _returned(self, case: Case, context: Scene) -> Case | None:
        """Return the alert with the same scope that closed within ``RETURN_SECONDS``, if any."""
        recent = (
            old
            for old in reversed(self.closed)
            if old.node == case.node and old.closed_at is not None and context.at - old.closed_at <= RETURN_SECONDS
        )
        return next(recent, None)

    def _gates_of(self, case: Case, context: Scene) -> Gates:
        return self._gates(scope_of(context.cube.nodes[case.node]))

    def _decide(self, case: Case, context: Scene, rows: Rows | None = None) -> Decision:
        counts = case.tally
        return decide(
            Weight(
                kind=case.kind,
                gates=self._gates_of(case, context),
                log_evidence=context.evidence_of(case.node, case.side),
                log_threshold=context.log_threshold,
                run=case.run(context.cube, context.rows if rows is None else rows, context.at),
                span=counts.last_failure_at - counts.first_failure_at,
                burned=burned_of(case, context),
                foreseen=foreseen_of(case, context, context.rows if rows is None else rows),
                allowed=strictest_of(case, context),
                burn_rule=context.burn_rule(case.node, case.side),
                wrong=counts.wrong,
                wrong_hosts=len(counts.wrong_hosts),
                by_nodes=all(context.cube.paths[place].node for place in counts.failed_places),
            )
        )

    def _judge(self, case: Case, others: tuple[Explanation, ...], context: Scene) -> list[IncidentEvent]:
        """Close, escalate or refresh an open alert. Failures explained by ``others`` cannot escalate it."""
        if not case.tally.failures:
            close_reason = "witnesses_recused" if self._is_disproved(case, context) else None
            return self._apply(case, Signal.CLEAR, close_reason, context) if close_reason else []
        close_reason = self._over(case, context)
        if close_reason is not None:
            return self._apply(case, Signal.CLEAR, close_reason, context)
        events = []
        if not case.paged:
            decision = self._decide(
                case, context, context.rows.compress(~explained_by(others, context.rows, context.cube))
            )
            stable = context.at - case.scoped_at >= self._gates_of(case, context).stable_seconds
            if decision.severity == "page" and stable:
                events = self._apply(case, Signal.PAGE, decision.reason, context)
        return events or self._refresh(case, context)

    def _is_disproved(self, case: Case, context: Scene) -> bool:
        """Return whether trusted hosts have reported for long enough to show that the scope is healthy.

        A lack of data does not end an alert.
        """
        rows, needed = context.rows, quiet_needed(case.returns)
        if not len(context.received_since(context.at - 10)) or context.at - float(rows["received"][0]) < needed:
            return False
        inside = rows.compress(mask_of(context.cube, rows["place"], case.node, case.connection, case.side))
        failure_ratio = case.incident.evidence.share if case.incident else 1.0
        return not len(inside) or int(inside["good"].sum()) >= successes_needed(failure_ratio, case.returns)

    def _over(self, case: Case, context: Scene) -> str | None:
        rows = context.received_since(context.at - 30)
        mask = mask_of(context.cube, rows["place"], case.node, case.connection, case.side)
        elsewhere = context.received_since(context.at - 10)
        return clear_reason(
            quiet=context.at - case.tally.last_failure_received,
            successes=case.tally.tail,
            share=case.tally.share,
            returns=case.returns,
            haste=case.tally.haste,
            attempts_lately=int((rows["good"] + rows["bad"])[mask].sum()),
            region_well=not elsewhere["bad"].any() and len(elsewhere) > 0,
        )

    def resolve(self, incident_id: str, context: Scene, reason: str) -> list[IncidentEvent]:
        """Close an incident on request; only failures of attempts made after now can reopen it."""
        for alert in self.open:
            if alert.incident is not None and alert.incident.id == incident_id:
                alert.answered_until = context.at
                self.forget_candidates()
                return self._apply(alert, Signal.CLEAR, reason, context)
        return []

    def _fold(self, explanations: tuple[Explanation, ...], context: Scene) -> list[IncidentEvent]:
        """Fold open incidents into a broader open incident that explains them, as its children."""
        events: list[IncidentEvent] = []
        for broad, narrow in absorbed(self.open, explanations, context):
            if broad.incident is None or narrow.incident is None:
                continue
            child, paged = narrow.incident.id, narrow.paged
            narrow.incident = replace(narrow.incident, folded_into=broad.incident.id)
            broad.incident = replace(broad.incident, children=(*broad.incident.children, child))
            events += self._apply(narrow, Signal.FOLD, "folded", context)
            # If the narrower incident had paged, the broader one must page too.
            signal = Signal.PAGE if paged and not broad.paged else Signal.NEWS
            events += self._apply(broad, signal, "took_over", context)
        return events

    def _refresh(self, case: Case, context: Scene) -> list[IncidentEvent]:
        """Recompute an incident's details; emit an event if its classification changed, and also periodically."""
        old = case.incident
        if old is None or context.at - case.refreshed_at < REFRESH_SECONDS:
            return []
        case.refreshed_at = context.at
        new = described(old, details_of(case, context))
        if (new.side, new.finding, new.operations) != (old.side, old.finding, old.operations):
            reason = "side" if new.side != old.side else "finding" if new.finding != old.finding else "operations"
            return self._apply(case, Signal.NEWS, reason, context)
        case.incident = new
        if context.at - case.told_at < FIGURES_SECONDS:
            return []
        case.told_at = context.at
        return [IncidentEvent(incident=new, event="updated", at=context.at, reason="figures")]

    def _apply(self, case: Case, signal: Signal, reason: str, context: Scene) -> list[IncidentEvent]:
        """Apply a lifecycle signal to an alert, and return the resulting events."""
        details = details_of(case, context)
        if signal is Signal.CLEAR:
            details["recovery"] = recovery_of(case, context)
        case.state, events = advanced(case.incident, case.state, Detection(signal, reason, context.at, details))
        if events:
            case.incident, case.told_at = events[-1].incident, context.at
        if not case.is_open:
            case.closed_at = context.at
            self.open.remove(case)
            self.closed.append(case)
        return events

    def _forget(self, at: float) -> None:
        self.closed = [c for c in self.closed if c.closed_at is not None and at - c.closed_at < KEEP_CLOSED_SECONDS]


def _recount(case: Case, context: Scene) -> None:
    since = case.incident.first_failure_at - 1 if case.incident else context.since
    case.recount(context.cube, context.rows, context.failures, since=since)
