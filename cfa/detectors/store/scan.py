"""Locate a failure: find the smallest set of scopes that explains the failed canary attempts (pure).

This is a Bernoulli scan with a description-length penalty over the nodes of the cube (all tracked scopes, see
:mod:`cfa.statistics.cube`). For a scope S with f failures in n attempts, p̂ = f/n and an allowed failure ratio p0:

    gain(S) = f ln(p̂/p0) + (n − f) ln((1 − p̂)/(1 − p0)) − penalty for naming S

A greedy search (a "peel") picks the best scope, removes the attempts that it explains and repeats. It runs in three
ways: (A) by greatest gain; (B) by greatest contrast between inside and outside (Kulldorff), accepted by gain; (C) like
A but without A's first pick, since two faults may explain more than one scope that contains both. Each member of a
result is then chosen again given the others, and the set with the largest total gain wins. A alone fails with two
faults, and B alone cannot conclude that everything is failing.

A zone covers the attempts whose router or storage node is in it; an observer (canary host) covers its own attempts.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from math import log

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import KINDS
from cfa.statistics.cube import NOWHERE, SIDES, Cube
from fivenines_core.wire.observation import Connection

Floats = NDArray[np.float64]
Ints = NDArray[np.int64]
Mask = NDArray[np.bool_]

MOST_EXPLANATIONS = 4
LEAST_GAIN = 3.0
"""The minimum gain, in nats, of an explanation chosen by gain; if even the best has less, the scope is unknown."""

SPLIT_GAIN = 8.0
"""The minimum gain against p0, in nats, of an explanation chosen by contrast."""

ALTERNATIVES = 2
"""The number of first picks that are excluded in turn, to see whether the search does better without them."""

REFINEMENT_NATS = log(3) + 1.0
"""The penalty for each qualifier such as "only fresh" or "only writes": three choices, plus a bias against them."""

OTHERS_LEAST, ONE_FAULT = 3, 0.05
"""A node is healthy if its other partitions have this many attempts and at most this fraction of its failures."""

PATH_FAILURES = 10
"""The failures needed to blame the network path from a zone to a storage node, rather than the node or a partition."""

LOGICAL = "operation"
LOGICAL_NATS = log(100)
"""The extra penalty for blaming an operation, which is not a component that could break by itself."""

FAVOUR_NATS = 3.0
"""The bonus for the previous scan's result, so that two equally good explanations do not alternate."""

RANK = {kind: rank for rank, kind in enumerate(KINDS)}

CONNECTIONS: tuple[str | None, ...] = (None, str(Connection.FRESH), str(Connection.POOLED))
"""The values along the connection axis; None means both."""

OPERATIONS: tuple[str | None, ...] = (None, *SIDES)
"""The values along the side (read, write) axis; None means both."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Explanation:
    """A scope blamed for failures, with its counts and gain in this scan.

    It is a cube node, optionally narrowed to one connection type or one side (read or write).
    """

    node: int
    kind: str
    connection: str | None
    side: str | None
    failures: int
    attempts: int
    gain: float


Peel = tuple[Explanation, ...]


def mask_of(
    cube: Cube, places: NDArray[np.int32], node: int, connection: str | None, side: str | None
) -> NDArray[np.bool_]:
    """Return a boolean mask of the ``places`` (path indices) that lie within an explanation's scope."""
    mask = cube.covered(node, places)
    if connection is not None:
        mask &= cube.fresh[places] == (connection == Connection.FRESH)
    if side is not None:
        mask &= cube.side[places] == SIDES.index(side)
    return mask


def answered_for(
    cube: Cube, places: NDArray[np.int32], node: int, connection: str | None, side: str | None
) -> NDArray[np.bool_]:
    """Return :func:`mask_of` plus the multi-partition requests that a failure of this scope would also break."""
    mask = mask_of(cube, places, node, connection, side)
    family, values = cube.nodes[node]
    if family == "partition":
        mask |= cube.spans[places] & cube.covered(cube.node(("table", values[:1])), places)
    elif family == "node":
        mask |= cube.spans[places]
    elif family == "path":
        mask |= cube.spans[places] & cube.covered(cube.node(("zone", values[:1])), places)
    return mask


class Scan:
    """One scan over the failure and attempt counts of each path; a new one is built for every evaluation."""

    def __init__(
        self,
        cube: Cube,
        places: NDArray[np.int32],
        failures: Ints,
        attempts: Ints,
        *,
        allowed: float,
        meanwhile: Ints | None = None,
        favoured: Collection[int] = (),
        unasked: Collection[str] = (),
    ) -> None:
        """Precompute the counts and penalties of all nodes.

        ``meanwhile`` counts the attempts between the first failure and the last. ``favoured`` nodes were the previous
        result. Scope kinds in ``excluded_kinds`` cannot be chosen.
        """
        self.cube, self.p0, self._favoured = cube, allowed, list(favoured)
        self._unasked = [RANK[kind] for kind in unasked]
        self.places, self.f, self.n = places, failures, attempts
        self._meanwhile = attempts if meanwhile is None else meanwhile
        self._cells = (2 * (~cube.fresh[places]).astype(np.int64) + cube.side[places])[:, None]
        members = cube.membership[places].astype(np.int64)
        self._size = len(cube.nodes)
        self._slots = np.where(members == NOWHERE, self._size, members) * 4 + self._cells
        self._order = np.array([RANK.get(family, -1) for family, _ in cube.nodes], np.int64)
        self._all = self._count(np.ones(len(places), np.bool_))
        self._penalty = self._costs()

    def explain(self) -> Peel:
        """Return the set of explanations with the largest total gain, best first.

        Each node appears at most once, because it corresponds to one incident.
        """
        solutions = [self._peel(), self._peel(contrast=True)]
        if solutions[0]:
            solutions += self._alternatives(solutions[0][0].node)
        solutions += [self._settled(solution) for solution in solutions if len(solution) > 1]
        best = max(solutions, key=self._total)
        by_node: dict[int, Explanation] = {}
        for simplified in (self._plainly(e) for e in best if not self._follows(e, best)):
            by_node.setdefault(simplified.node, simplified)
        return tuple(by_node.values())

    def _total(self, solution: Peel) -> float:
        """Return a set's total gain.

        The bonus for the previous result applies once, and only if the set includes all of it. That lets one region
        replace five failing services.
        """
        previous = {node for node in self._favoured if self._all[0][node, 0, 0]}
        named = [e.node for e in solution]
        gain = sum(e.gain for e in solution) - FAVOUR_NATS * sum(node in previous for node in named)
        return gain + FAVOUR_NATS * previous.issubset(named)

    def _plainly(self, e: Explanation) -> Explanation:
        """Restate an explanation as people would put it.

        The operation ``write`` becomes the region's writes. A service's only table, or a zone with only one service,
        becomes that service.
        """
        family, values = self.cube.nodes[e.node]
        attempts = self._all[1][:, 0, 0]
        equivalents: list[int] = []
        if family == "table" and "/" in values[0]:
            equivalents = [self.cube.node(("service", (values[0].partition("/")[0],)))]
        elif family == "zone":
            equivalents = [
                i
                for i, (kind, node_values) in enumerate(self.cube.nodes)
                if (kind, node_values[0]) == ("zone_service", values[0])
            ]
        for node in equivalents:
            if node != NOWHERE and attempts[node] == attempts[e.node]:
                return replace(e, node=node, kind=self.cube.nodes[node][0])
        region = self.cube.node(("region", (self.cube.region,)))
        if self.cube.nodes[e.node] != (LOGICAL, ("write",)) or region == NOWHERE:
            return e
        return replace(e, node=region, kind="region", side="write")

    def _follows(self, e: Explanation, among: Peel) -> bool:
        """Return whether ``e`` is an operation whose failures are all accounted for by one other explanation."""
        if e.kind != LOGICAL:
            return False
        failed = self.places[self._mask(e) & (self.f > 0)]
        others = (answered_for(self.cube, failed, o.node, o.connection, o.side) for o in among if o.kind != LOGICAL)
        return any(bool(mask.all()) for mask in others)

    def gain_of(self, node: int, connection: str | None, side: str | None) -> float:
        """Return an explanation's gain over all attempts of this scan."""
        inside = mask_of(self.cube, self.places, node, connection, side)
        gain, _, _ = self._worth(inside, node, CONNECTIONS.index(connection), OPERATIONS.index(side))
        return gain

    def _alternatives(self, first: int) -> list[Peel]:
        """Return the results of searches that start from the second-best and third-best single explanation."""
        without, solutions = [first], list[Peel]()
        while len(solutions) < ALTERNATIVES:
            solution = self._peel(without=without)
            if not solution:
                break
            solutions.append(solution)
            without.append(solution[0].node)
        return solutions

    def _peel(self, *, contrast: bool = False, without: Collection[int] = ()) -> Peel:
        """Repeatedly pick the best explanation of the remaining attempts; the first pick may not be in ``without``."""
        remaining = np.ones(len(self.places), np.bool_)
        chosen: list[Explanation] = []
        while len(chosen) < MOST_EXPLANATIONS and self.f[remaining].sum():
            best = self._best(remaining, contrast=contrast, without=without if not chosen else ())
            if best is None or best.gain < (SPLIT_GAIN if contrast else LEAST_GAIN):
                break
            chosen.append(best)
            remaining &= ~self._mask(best)
        return tuple(chosen)

    def _settled(self, solution: Peel) -> Peel:
        """Choose each explanation again given the others, since earlier picks were made without knowing later ones."""
        members = list(solution)
        masks = [self._mask(e) for e in members]
        for i in range(len(members)):
            best = self._best(~np.any(masks[:i] + masks[i + 1 :], axis=0))
            if best is not None:
                members[i], masks[i] = best, self._mask(best)
        remaining, refined = np.ones(len(self.places), np.bool_), list[Explanation]()
        for e, mask in zip(members, masks, strict=True):
            gain, failures, attempts = self._worth(
                mask & remaining, e.node, CONNECTIONS.index(e.connection), OPERATIONS.index(e.side)
            )
            if gain >= LEAST_GAIN:
                refined.append(replace(e, failures=failures, attempts=attempts, gain=gain))
                remaining &= ~mask
        return tuple(refined)

    def _mask(self, e: Explanation) -> Mask:
        return answered_for(self.cube, self.places, e.node, e.connection, e.side)

    def _partition_at_fault(self, e: Explanation, left: Mask) -> Explanation:
        """Blame a partition instead of a storage node if the node still serves its other partitions successfully."""
        inside = left & mask_of(self.cube, self.places, e.node, e.connection, e.side) & ~self.cube.spans[self.places]
        if not self.f[inside].any():
            return e
        members = self.cube.membership[self.places[inside]]
        of_partition = (members != NOWHERE) & (self._order[members] == RANK["partition"])
        partitions = np.where(
            of_partition.any(axis=1), members.max(axis=1, where=of_partition, initial=NOWHERE), NOWHERE
        )
        f, n = self.f[inside], self._meanwhile[inside]
        worst = int(partitions[int(np.argmax(f))])
        others = partitions != worst
        if worst == NOWHERE or n[others].sum() < OTHERS_LEAST or f[others].sum() > ONE_FAULT * f.sum():
            return e
        c, s = CONNECTIONS.index(e.connection), OPERATIONS.index(e.side)
        rows = left & mask_of(self.cube, self.places, worst, e.connection, e.side)
        gain, failures, attempts = self._worth(rows, worst, c, s)
        if gain < LEAST_GAIN:
            return e
        return replace(
            e, node=worst, kind="partition", failures=failures, attempts=attempts, gain=min(gain, e.gain)
        )  # only a more precise name, so the gain must not increase

    def _worth(self, inside: Mask, node: int, c: int, s: int) -> tuple[float, int, int]:
        """Return the gain, failures and attempts of an explanation on the rows ``inside``."""
        f, n = int(self.f[inside].sum()), int(self.n[inside].sum())
        ratio = float(_log_ratio(np.array([float(f)]), np.array([float(n)]), self.p0)[0])
        return ratio - float(self._penalty[node, c, s]), f, n

    def _tables(self, left: Mask) -> tuple[Floats, Floats]:
        """Return remaining failures and attempts by node, connection (any/fresh/pooled) and side (any/read/write)."""
        removed = ~left
        if removed.any() and 2 * removed.sum() < len(removed):
            f, n = self._count(removed)
            return self._all[0] - f, self._all[1] - n
        return self._count(left) if removed.any() else self._all

    def _count(self, rows: Mask) -> tuple[Floats, Floats]:
        slots, length = self._slots[rows].ravel(), 4 * (self._size + 1)
        width = self._slots.shape[1]
        tables = []
        for counts in (self.f, self.n):
            flat = np.bincount(slots, np.repeat(counts[rows], width), length)
            cells = flat.reshape(-1, 2, 2)[: self._size]
            cells = np.concatenate([cells.sum(axis=1, keepdims=True), cells], axis=1)
            tables.append(np.concatenate([cells.sum(axis=2, keepdims=True), cells], axis=2))
        return tables[0], tables[1]

    def _costs(self) -> Floats:
        """Return each explanation's penalty: ln(family size) + ln(families + 1) + qualifiers; infinite if excluded."""
        family_sizes = np.bincount(self._order[(self._all[1][:, 0, 0] > 0) & (self._order >= 0)], minlength=len(KINDS))
        base = np.log(np.maximum(family_sizes, 1))[np.maximum(self._order, 0)] + log(len(KINDS) + 1)
        base[self._order == RANK[LOGICAL]] += LOGICAL_NATS
        base[self._favoured] -= FAVOUR_NATS
        base[(self._order < 0) | np.isin(self._order, self._unasked)] = np.inf
        steps = np.array([0.0, REFINEMENT_NATS, REFINEMENT_NATS])
        return np.asarray(base[:, None, None] + steps[None, :, None] + steps[None, None, :])

    def _best(self, left: Mask, *, contrast: bool = False, without: Collection[int] = ()) -> Explanation | None:
        f, n = self._tables(left)
        gains = _log_ratio(f, n, self.p0) - self._penalty
        gains[(self._order == RANK["path"])[:, None, None] & (f < PATH_FAILURES)] = -np.inf
        score = _contrast(f, n, float(self.f[left].sum()), float(self.n[left].sum())) if contrast else gains
        score = np.where((gains > 0) & np.isfinite(gains), score, -np.inf)
        score[list(without)] = -np.inf
        if not np.isfinite(score).any():
            return None
        # Break ties by the order of kinds, then unqualified before qualified, then the older node.
        ties = np.argwhere(score >= score.max() - 1e-6)
        node, c, s = min(ties.tolist(), key=lambda i: (self._order[i[0]], i[1] > 0, i[2] > 0, i))
        best = Explanation(
            node=node,
            kind=self.cube.nodes[node][0],
            connection=CONNECTIONS[c],
            side=OPERATIONS[s],
            failures=int(f[node, c, s]),
            attempts=int(n[node, c, s]),
            gain=float(gains[node, c, s]),
        )
        return self._partition_at_fault(best, left) if best.kind == "node" else best


def _xlog(x: Floats, y: Floats) -> Floats:
    """Return x · ln y, or 0 where x is 0."""
    return np.asarray(x * np.log(np.where(x > 0, y, 1.0)))


def _log_ratio(f: Floats, n: Floats, p0: float) -> Floats:
    """Return the log likelihood ratio of p̂ = f/n against p0, or −∞ where p̂ ≤ p0."""
    p = f / np.maximum(n, 1)
    ratio = _xlog(f, p / p0) + _xlog(n - f, (1 - p) / (1 - p0))
    return np.where(p > p0, ratio, -np.inf)


def _contrast(f: Floats, n: Floats, total_f: float, total_n: float) -> Floats:
    """Return Kulldorff's statistic (two ratios, inside and outside, against one); −∞ unless inside is worse."""
    out_f, out_n = total_f - f, total_n - n
    p_in, p_out, p_all = f / np.maximum(n, 1), out_f / np.maximum(out_n, 1), total_f / max(total_n, 1)
    inside = _xlog(f, p_in) + _xlog(n - f, 1 - p_in)
    outside = _xlog(out_f, p_out) + _xlog(out_n - out_f, 1 - p_out)
    pooled = total_f * log(max(p_all, 1e-300)) + (total_n - total_f) * log(max(1 - p_all, 1e-300))
    return np.where(p_in > p_out, inside + outside - (pooled if p_all < 1 else 0.0), -np.inf)
