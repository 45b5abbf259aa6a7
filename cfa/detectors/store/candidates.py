"""What the scan names, beside what is known: since when, which open case it speaks of, which cases are a part of it (pure).

Narrower cases fold into the broader explanation. Two rules keep a fault of its own from being swallowed: the scan no longer names the
narrower one, as the broader one explains its failures as well; and nearly all that failed in the narrower one lies inside the broader.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import FOLD_SHARE, FOLD_STABLE_SECONDS, KINDS
from cfa.detectors.store.alert import Case
from cfa.detectors.store.context import Scene
from cfa.detectors.store.scan import Explanation, answered_for, mask_of
from cfa.statistics.attempts import Rows

OVERLAP = 0.5
"""Explanations that share at least this part of either's failures are of one incident."""


def matched(explanations: tuple[Explanation, ...], cases: list[Case], scene: Scene) -> dict[int, Case]:
    """The open case that each explanation's node speaks of: that of the same scope, else the first that overlaps.

    Those that people were paged for come first, then the oldest: they keep their name.
    """
    found = {e.node: c for e in explanations for c in cases if c.node == e.node}
    rows = scene.rows.compress((scene.rows["bad"] > 0) & (scene.rows["at"] >= scene.since))
    ordered = sorted(cases, key=lambda case: not case.paged)
    for e in explanations:
        by_e = mask_of(scene.cube, rows["place"], e.node, e.connection, e.side)
        for case in ordered:
            if e.node not in found and _overlaps(by_e, case, rows, scene):
                found[e.node] = case
        rows = rows.compress(~by_e)  # as the scan does: the next explanation is of what is left
    return found


def others_than(case: Case, explanations: tuple[Explanation, ...], taken: dict[int, Case]) -> tuple[Explanation, ...]:
    """What the scan names before this case: those failures are others', and no reason to page for it or to keep it open."""
    own = (i for i, e in enumerate(explanations) if taken.get(e.node) is case)
    return explanations[: next(own, len(explanations))]


def _overlaps(by_e: NDArray[np.bool_], case: Case, rows: Rows, scene: Scene) -> bool:
    by_case = mask_of(scene.cube, rows["place"], case.node, case.connection, case.side)
    both = (by_e & by_case).sum()
    return bool(both and (both >= OVERLAP * by_e.sum() or both >= OVERLAP * by_case.sum()))


def absorbed(cases: list[Case], explanations: tuple[Explanation, ...], scene: Scene) -> Iterator[tuple[Case, Case]]:
    """Pairs (broader, narrower) to be folded; each narrower case once."""
    named = {e.node for e in explanations}
    gone: set[int] = set()
    for broad in list(cases):
        if broad.node not in named or scene.at - broad.scoped_at < FOLD_STABLE_SECONDS or id(broad) in gone:
            continue
        for narrow in list(cases):
            if (
                narrow is not broad
                and narrow.node not in named
                and id(narrow) not in gone
                and _inside(narrow, broad, scene)
            ):
                gone.add(id(narrow))
                yield broad, narrow


def _inside(narrow: Case, broad: Case, scene: Scene) -> bool:
    """Whether nearly all failures of one lie in the other, which may page if the first one may."""
    if KINDS[narrow.kind].pages and not KINDS[broad.kind].pages:
        return False
    failed = narrow.tally.failed_places
    if not failed:
        return False
    places = np.array(list(failed), np.int32)
    counts = np.array(list(failed.values()))
    covered = answered_for(scene.cube, places, broad.node, broad.connection, broad.side)
    return bool(counts[covered].sum() >= FOLD_SHARE * counts.sum())


What = tuple[int, str | None, str | None]
"""Node, connection and side of an explanation."""


@dataclass(slots=True, kw_only=True)
class Candidate:
    """``since`` when it has been the verdict without a break; ``others``: what the scan named before it."""

    case: Case
    since: float
    evaluations: int = 1
    others: list[What] = field(default_factory=list)


def observed(
    known: dict[int, Candidate], explanations: tuple[Explanation, ...], rows: Rows, scene: Scene
) -> dict[int, Candidate]:
    """The candidates after a scan. Each stands on the ``rows`` that the explanations before it do not answer for."""
    found: dict[int, Candidate] = {}
    for i, e in enumerate(explanations):
        before, old = explanations[:i], known.get(e.node)
        others = [(o.node, o.connection, o.side) for o in before]
        if old is None:
            old = Candidate(case=_counted(e, before, rows, scene), since=scene.at, evaluations=0, others=others)
        elif (old.case.connection, old.case.side) != (e.connection, e.side):
            old.case = _counted(e, before, rows, scene)
        elif not old.case.is_open and old.others != others:
            old.case.recount(scene.cube, rows, scene.failures, before, since=scene.since)
        elif not old.case.is_open:
            old.case.follow(scene.cube, rows, scene.failures, before)
        old.evaluations, old.others = old.evaluations + 1, others
        found[e.node] = old
    return found


def _counted(e: Explanation, before: tuple[Explanation, ...], rows: Rows, scene: Scene) -> Case:
    case = Case(node=e.node, kind=e.kind, connection=e.connection, side=e.side)
    case.recount(scene.cube, rows, scene.failures, before, since=scene.since)
    return case
