"""Track the scopes that are blamed for failures from one scan to the next, and match them to open alerts (pure).

The scan returns an *explanation* for each scope that it blames, whose ``node`` is the scope's index.

A single scan can blame the wrong scope by chance. A *candidate* therefore records for how long consecutive scans have
blamed the same scope.

This module also finds alerts to fold into a broader one, such as a router's alert into its zone's. That
happens only if the scan no longer blames the narrow scope and nearly all of the narrow scope's failures lie inside the
broad one. Both conditions keep an independent fault from being hidden.
"""

from collections.abc import Iterator

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import FOLD_COVERAGE, FOLD_STABLE_SECONDS, KINDS
from cfa.dynamodb.probes.alert import ProbeAlert
from cfa.dynamodb.probes.context import EvaluationContext
from cfa.dynamodb.probes.scan import Explanation, affected_mask, scope_mask
from cfa.statistics.attempts import Rows
from fivenines_core.wire.marks import Timestamp

OVERLAP = 0.5
"""Two explanations belong to one incident if they share at least this fraction of either one's failures."""
SAME_START_SECONDS = 5.0
"""Two scopes whose first failures are at most this far apart began to fail together."""


def match_alerts(
    explanations: tuple[Explanation, ...], alerts: list[ProbeAlert], context: EvaluationContext
) -> dict[int, ProbeAlert]:
    """Map each explanation's scope index to the open alert with that scope, or else to the first overlapping alert.

    Alerts that have paged come first, then the oldest, so that those keep their incident id.
    """
    matches = {e.node: alert for e in explanations for alert in alerts if alert.node == e.node}
    rows = context.rows.compress((context.rows["bad"] > 0) & (context.rows["at"] >= context.since))
    ordered = sorted(alerts, key=lambda alert: not alert.paged)
    for e in explanations:
        in_explanation = scope_mask(context.cube, rows["place"], e.node, e.connection, e.side)
        for alert in ordered:
            if e.node not in matches and _overlaps(in_explanation, alert, rows, context):
                matches[e.node] = alert
        rows = rows.compress(~in_explanation)  # as in the scan, the next explanation covers only the remaining rows
    return matches


def preceding_explanations(
    alert: ProbeAlert, explanations: tuple[Explanation, ...], matches: dict[int, ProbeAlert]
) -> tuple[Explanation, ...]:
    """Return the explanations that the scan ranked above this alert's own.

    Failures that they explain must not make this alert page or keep it open.
    """
    for rank, e in enumerate(explanations):
        if matches.get(e.node) is alert:
            return explanations[:rank]
    return explanations  # the scan no longer blames this alert's scope


def _overlaps(in_explanation: NDArray[np.bool_], alert: ProbeAlert, rows: Rows, context: EvaluationContext) -> bool:
    in_alert = scope_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side)
    both = (in_explanation & in_alert).sum()
    return bool(both and (both >= OVERLAP * in_explanation.sum() or both >= OVERLAP * in_alert.sum()))


def find_folds(
    alerts: list[ProbeAlert], explanations: tuple[Explanation, ...], context: EvaluationContext
) -> Iterator[tuple[ProbeAlert, ProbeAlert]]:
    """Yield (broader, narrower) pairs of alerts to fold, with each narrower alert at most once."""
    named = {e.node for e in explanations}
    folded: set[int] = set()
    for broad in list(alerts):
        if broad.node not in named or context.at - broad.scoped_at < FOLD_STABLE_SECONDS or id(broad) in folded:
            continue
        for narrow in list(alerts):
            if (
                narrow is not broad
                and narrow.node not in named
                and id(narrow) not in folded
                and _can_fold(narrow, broad, context)
            ):
                folded.add(id(narrow))
                yield broad, narrow


def widens_a_page(candidate: ProbeAlert, alerts: list[ProbeAlert], context: EvaluationContext) -> bool:
    """Return whether ``candidate`` contains an alert that has paged and that began to fail at the same time."""
    return any(
        alert.paged
        and abs(alert.tally.first_failure_at - candidate.tally.first_failure_at) <= SAME_START_SECONDS
        and _can_fold(alert, candidate, context)
        for alert in alerts
    )


def _can_fold(narrow: ProbeAlert, broad: ProbeAlert, context: EvaluationContext) -> bool:
    """Return whether ``broad`` covers nearly all failures of ``narrow``.

    An alert of a kind that can page is never folded into one that cannot.
    """
    if KINDS[narrow.kind].pages and not KINDS[broad.kind].pages:
        return False
    failed = narrow.tally.failed_places
    if not failed:
        return False
    path_indices = np.array(list(failed), np.int32)
    counts = np.array(list(failed.values()))
    covered = affected_mask(context.cube, path_indices, broad.node, broad.connection, broad.side)
    return bool(counts[covered].sum() >= FOLD_COVERAGE * counts.sum())


ExplanationKey = tuple[int, str | None, str | None]
"""The scope index, connection type and side (read or write) of an explanation."""


class CandidateScope(msgspec.Struct, kw_only=True):
    """A scope that consecutive scans have blamed.

    The ``alert`` will open if the failures are serious enough. ``since`` is the time of the first of these
    scans, and ``evaluations`` is their number. ``others`` are the explanations that the latest scan ranked higher.
    """

    alert: ProbeAlert = msgspec.field(name="case")
    since: Timestamp
    evaluations: int = 1
    others: list[ExplanationKey] = msgspec.field(default_factory=list)


def update_candidates(
    previous: dict[int, CandidateScope], explanations: tuple[Explanation, ...], rows: Rows, context: EvaluationContext
) -> dict[int, CandidateScope]:
    """Return the candidates after a scan. Each counts only the ``rows`` that no higher-ranked explanation covers."""
    candidates: dict[int, CandidateScope] = {}
    for i, e in enumerate(explanations):
        before, candidate = explanations[:i], previous.get(e.node)
        others = [(o.node, o.connection, o.side) for o in before]
        # The counts start again if the explanation, or those above it, have changed. Once an alert is open, the
        # detector counts its rows instead.
        if candidate is None:
            candidate = CandidateScope(
                alert=_new_alert(e, before, rows, context), since=context.at, evaluations=0, others=others
            )
        elif (candidate.alert.connection, candidate.alert.side) != (e.connection, e.side):
            candidate.alert = _new_alert(e, before, rows, context)
        elif not candidate.alert.is_open and candidate.others != others:
            candidate.alert.recount(context.cube, rows, context.failures, before, since=context.since)
        elif not candidate.alert.is_open:
            candidate.alert.count_new_rows(context.cube, rows, context.failures, before)
        candidate.evaluations, candidate.others = candidate.evaluations + 1, others
        candidates[e.node] = candidate
    return candidates


def _new_alert(e: Explanation, before: tuple[Explanation, ...], rows: Rows, context: EvaluationContext) -> ProbeAlert:
    alert = ProbeAlert(node=e.node, kind=e.kind, connection=e.connection, side=e.side)
    alert.recount(context.cube, rows, context.failures, before, since=context.since)
    return alert
