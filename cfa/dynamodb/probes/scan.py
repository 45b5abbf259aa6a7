"""Work out where a failure is, by finding the few scopes that best explain the failed probes (pure).

Scopes overlap, so the same failures can be blamed in many ways. Suppose that 30 of 300 probes fail, and that these 30
are all the probes that went through router r1. "The region fails 10 %" is true, but "r1 fails 100 %" fits far better.
The scan therefore scores every scope by how well it fits, picks the best, sets its attempts aside, and repeats.

The score is called the *gain*. It is a log likelihood ratio, in natural-log units (nats), minus a penalty that grows
with the number of similar scopes, since one of many may look bad by chance. This is a Bernoulli scan with a
description-length penalty. For f failures in n attempts, p̂ = f/n and an allowed failure ratio p0:

    gain = f ln(p̂/p0) + (n − f) ln((1 − p̂)/(1 − p0)) − penalty

The greedy search runs in three ways, and the result with the largest total gain wins:

1. Pick by greatest gain. On its own, this goes wrong when there are two faults at once.
2. Pick the scope that differs most from everything outside it (Kulldorff's statistic), if its gain is high enough. On
   its own, this cannot conclude that everything is failing.
3. Pick by gain, but begin with another scope than search 1. Two small scopes may fit better than one around both.

The code uses the indices of :class:`cfa.statistics.cube.Cube`. A ``node`` is the index of a scope, and does not mean a
storage node. Attempts are counted per path. A ``side`` is read or write. A zone's scope covers the attempts whose router
or storage node is in that zone, and a canary host's scope covers its own attempts.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from math import log
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import KINDS
from cfa.statistics.cube import NO_NODE, SIDES, Cube
from fivenines_core.model.resources import service_of
from fivenines_core.wire.arrays import Floats, Ints, Mask
from fivenines_core.wire.categories import Connection

MAX_EXPLANATIONS = 4
MIN_GAIN = 3.0
"""The minimum gain of a scope picked by gain. If even the best scope has less, the failure's location is unknown."""

MIN_CONTRAST_GAIN = 8.0
"""The minimum gain of a scope picked by its contrast with the attempts outside it."""

ALTERNATIVES = 2
"""The number of extra searches. Each forbids the first picks of the earlier ones, to see if another start is better."""

REFINEMENT_NATS = log(3) + 1.0
"""The penalty for each qualifier, such as "only new (fresh) connections" or "only writes".

ln 3 pays for the choice among three (both, one or the other), and the extra 1 favours the simpler explanation.
"""

MIN_OTHER_ATTEMPTS, MAX_OTHER_FAILURE_RATIO = 3, 0.05
"""The limits for blaming one partition rather than the storage node that holds it.

The storage node's other partitions must have at least this many attempts, and at most this fraction of its failures.
"""

MIN_PATH_FAILURES = 10
"""The failures needed to blame the network path from a zone to a storage node, rather than the node or a partition."""

OPERATION_KIND = "operation"
OPERATION_PENALTY_NATS = log(100)
"""The extra penalty for blaming an operation, which is not a component that could break by itself."""

FAVOUR_NATS = 3.0
"""The bonus for the previous scan's result, so that two equally good explanations do not alternate."""

RANK = {kind: rank for rank, kind in enumerate(KINDS)}

CONNECTIONS: tuple[str | None, ...] = (None, str(Connection.FRESH), str(Connection.POOLED))
"""The values along the connection axis; None means both."""

SIDE_CHOICES: tuple[str | None, ...] = (None, *SIDES)
"""The values along the side (read, write) axis; None means both."""
BOTH = 0
"""The index of None on either axis."""
BINS_PER_SCOPE = 4
"""Attempts are summed in this order: fresh reads, fresh writes, pooled reads and pooled writes."""


class _ScopeCounts(NamedTuple):
    """Two arrays that are indexed by scope, by ``CONNECTIONS`` and by ``SIDE_CHOICES``."""

    failures: Floats
    attempts: Floats


@dataclass(frozen=True, slots=True, kw_only=True)
class Explanation:
    """A scope blamed for failures, with its counts and gain in this scan.

    ``node`` is the scope's index in the cube, and ``kind`` its type, such as ``zone``. ``connection`` and ``side``
    narrow it to one connection type, or to reads or writes; None means both.
    """

    node: int
    kind: str
    connection: str | None
    side: str | None
    failures: int
    attempts: int
    gain: float


ExplanationSet = tuple[Explanation, ...]


def scope_mask(
    cube: Cube, path_indices: NDArray[np.int32], node: int, connection: str | None, side: str | None
) -> NDArray[np.bool_]:
    """Return a boolean mask of the paths that lie in the scope ``node`` and match ``connection`` and ``side``."""
    mask = cube.node_mask(node, path_indices)
    if connection is not None:
        mask &= cube.fresh[path_indices] == (connection == Connection.FRESH)
    if side is not None:
        mask &= cube.side[path_indices] == SIDES.index(side)
    return mask


def affected_mask(
    cube: Cube, path_indices: NDArray[np.int32], node: int, connection: str | None, side: str | None
) -> NDArray[np.bool_]:
    """Return :func:`scope_mask` plus the multi-partition requests that a failure of this scope would also break.

    Those are all such requests to a failing partition's table, and all of them for a storage node (kind ``node``). For
    the network path from a zone to a storage node (kind ``path``), they are those in that zone.
    """
    mask = scope_mask(cube, path_indices, node, connection, side)
    kind, values = cube.nodes[node]
    if kind == "partition":
        mask |= cube.multi_partition[path_indices] & cube.node_mask(
            cube.node_index(("table", values[:1])), path_indices
        )
    elif kind == "node":
        mask |= cube.multi_partition[path_indices]
    elif kind == "path":
        mask |= cube.multi_partition[path_indices] & cube.node_mask(cube.node_index(("zone", values[:1])), path_indices)
    return mask


class ScopeScan:
    """One search for the failing scopes; a new one is built for every evaluation."""

    def __init__(
        self,
        cube: Cube,
        path_indices: NDArray[np.int32],
        failures: Ints,
        attempts: Ints,
        *,
        allowed: float,
        attempts_while_failing: Ints | None = None,
        favoured: Collection[int] = (),
        excluded_kinds: Collection[str] = (),
        lone_endpoints: Collection[str] = (),
    ) -> None:
        """Precompute the counts and penalties of all scopes.

        ``failures`` and ``attempts`` have one element per path. So has ``attempts_while_failing``, which counts only
        the attempts between the first failure and the last. The ``favoured`` scopes were the previous scan's result and
        get a bonus. Scope kinds in ``excluded_kinds`` cannot be picked. Attempts at ``lone_endpoints``, which only one
        location probes, are no evidence against its canaries, because no others can contradict them.
        """
        self.cube, self._allowed, self._favoured = cube, allowed, list(favoured)
        self._excluded_ranks = [RANK[kind] for kind in excluded_kinds]
        self.path_indices, self._failures, self._attempts = path_indices, failures, attempts
        self._attempts_while_failing = attempts if attempts_while_failing is None else attempts_while_failing
        # This has a row for each path, with the scopes that the path belongs to. Unused entries hold ``NO_NODE``.
        scopes_of_path = cube.membership[path_indices].astype(np.int64)
        # For each scope, this is its kind's position in ``KINDS``, or -1 for a kind that is never blamed.
        self._kind_ranks = np.array([RANK.get(kind, -1) for kind, _ in cube.nodes], np.int64)
        # Take the attempts at lone endpoints out of the scopes that blame canaries ("observers").
        lone_nodes = (cube.node_index(("endpoint", (name,))) for name in lone_endpoints)
        if lone := [node for node in lone_nodes if node != NO_NODE]:
            is_observer = np.isin(self._kind_ranks[scopes_of_path], (RANK["observer"], RANK["observer_zone"]))
            is_at_lone_endpoint = np.isin(scopes_of_path, lone).any(axis=1, keepdims=True)
            scopes_of_path[is_observer & is_at_lone_endpoint] = NO_NODE
        self._scope_count = len(cube.nodes)
        # Each path gets a bin in each of its scopes, so that one ``bincount`` sums all scopes. Entries with ``NO_NODE``
        # go to an extra scope at the end, which ``_count`` drops.
        is_pooled = ~cube.fresh[path_indices]
        bin_in_scope = len(SIDES) * is_pooled.astype(np.int64) + cube.side[path_indices]
        first_bins = BINS_PER_SCOPE * np.where(scopes_of_path == NO_NODE, self._scope_count, scopes_of_path)
        self._count_bins = first_bins + bin_in_scope[:, None]
        self._totals = self._count(np.ones(len(path_indices), np.bool_))
        self._penalty = self._compute_penalties()

    def explain(self) -> ExplanationSet:
        """Return the set of explanations with the largest total gain, best first.

        Each scope appears at most once, because it corresponds to one incident.
        """
        solutions = [self._greedy_search(), self._greedy_search(contrast=True)]
        if solutions[0]:
            solutions += self._search_alternatives(solutions[0][0].node)
        solutions += [self._refine(solution) for solution in solutions if len(solution) > 1]
        best = max(solutions, key=self._total_gain)
        by_node: dict[int, Explanation] = {}
        for simplified in (self._simplify(e) for e in best if not self._is_side_effect(e, best)):
            by_node.setdefault(simplified.node, simplified)
        return tuple(by_node.values())

    def _total_gain(self, solution: ExplanationSet) -> float:
        """Return the total gain of a set of explanations.

        The bonus for matching the previous result counts once per set, and only if the set contains every previous
        scope that still has failures. If it counted once per scope, five services that were blamed before would collect
        five bonuses, and the single explanation "the region is failing" could not win against them.
        """
        previous = {node for node in self._favoured if self._totals.failures[node, BOTH, BOTH]}
        named = [e.node for e in solution]
        gain = sum(e.gain for e in solution) - FAVOUR_NATS * sum(node in previous for node in named)
        return gain + FAVOUR_NATS * previous.issubset(named)

    def _simplify(self, e: Explanation) -> Explanation:
        """Restate an explanation as people would put it.

        The operation ``write`` becomes the region's writes. A service's only table, or a zone with only one service,
        becomes that service.
        """
        own_kind, values = self.cube.nodes[e.node]
        attempts = self._totals.attempts[:, BOTH, BOTH]
        equivalents: list[int] = []
        if own_kind == "table" and (service := service_of(values[0])):
            equivalents = [self.cube.node_index(("service", (service,)))]
        elif own_kind == "zone":
            equivalents = [
                i
                for i, (kind, node_values) in enumerate(self.cube.nodes)
                if (kind, node_values[0]) == ("zone_service", values[0])
            ]
        for node in equivalents:
            if node != NO_NODE and attempts[node] == attempts[e.node]:
                return replace(e, node=node, kind=self.cube.nodes[node][0])
        region = self.cube.node_index(("region", (self.cube.region,)))
        if self.cube.nodes[e.node] != (OPERATION_KIND, ("write",)) or region == NO_NODE:
            return e
        return replace(e, node=region, kind="region", side="write")

    def _is_side_effect(self, e: Explanation, among: ExplanationSet) -> bool:
        """Return whether ``e`` is an operation whose failures are all accounted for by one other explanation."""
        if e.kind != OPERATION_KIND:
            return False
        failed = self.path_indices[self._mask(e) & (self._failures > 0)]
        others = (
            affected_mask(self.cube, failed, o.node, o.connection, o.side) for o in among if o.kind != OPERATION_KIND
        )
        return any(bool(mask.all()) for mask in others)

    def gain_of(self, node: int, connection: str | None, side: str | None) -> float:
        """Return an explanation's gain over all attempts of this scan."""
        inside = scope_mask(self.cube, self.path_indices, node, connection, side)
        gain, _, _ = self._score(inside, node, connection, side)
        return gain

    def _search_alternatives(self, first: int) -> list[ExplanationSet]:
        """Return the results of searches that start from the second-best and third-best single explanation."""
        without, solutions = [first], list[ExplanationSet]()
        while len(solutions) < ALTERNATIVES:
            solution = self._greedy_search(without=without)
            if not solution:
                break
            solutions.append(solution)
            without.append(solution[0].node)
        return solutions

    def _greedy_search(self, *, contrast: bool = False, without: Collection[int] = ()) -> ExplanationSet:
        """Pick the best explanation, set its attempts aside, and repeat; the first pick may not be in ``without``."""
        remaining = np.ones(len(self.path_indices), np.bool_)
        chosen: list[Explanation] = []
        while len(chosen) < MAX_EXPLANATIONS and self._failures[remaining].sum():
            best = self._best_explanation(remaining, contrast=contrast, without=without if not chosen else ())
            if best is None or best.gain < (MIN_CONTRAST_GAIN if contrast else MIN_GAIN):
                break
            chosen.append(best)
            remaining &= ~self._mask(best)
        return tuple(chosen)

    def _refine(self, solution: ExplanationSet) -> ExplanationSet:
        """Choose each explanation again given the others, since earlier picks were made without knowing later ones."""
        members = list(solution)
        masks = [self._mask(e) for e in members]
        for i in range(len(members)):
            best = self._best_explanation(~np.any(masks[:i] + masks[i + 1 :], axis=0))
            if best is not None:
                members[i], masks[i] = best, self._mask(best)
        # Score them again in order, so that each attempt counts once, and drop those that no longer gain enough.
        remaining, refined = np.ones(len(self.path_indices), np.bool_), list[Explanation]()
        for e, mask in zip(members, masks, strict=True):
            gain, failures, attempts = self._score(mask & remaining, e.node, e.connection, e.side)
            if gain >= MIN_GAIN:
                refined.append(replace(e, failures=failures, attempts=attempts, gain=gain))
                remaining &= ~mask
        return tuple(refined)

    def _mask(self, e: Explanation) -> Mask:
        """Return a mask of the paths whose failures this explanation accounts for."""
        return affected_mask(self.cube, self.path_indices, e.node, e.connection, e.side)

    def _narrow_to_partition(self, e: Explanation, remaining: Mask) -> Explanation:
        """Blame a partition instead of a storage node if the node still serves its other partitions successfully."""
        inside = (
            remaining
            & scope_mask(self.cube, self.path_indices, e.node, e.connection, e.side)
            & ~self.cube.multi_partition[self.path_indices]
        )
        if not self._failures[inside].any():
            return e
        # Find the partition scope of each path, or ``NO_NODE``. A path has at most one, so ``max`` only picks it out.
        members = self.cube.membership[self.path_indices[inside]]
        of_partition = (members != NO_NODE) & (self._kind_ranks[members] == RANK["partition"])
        partitions = np.where(
            of_partition.any(axis=1), members.max(axis=1, where=of_partition, initial=NO_NODE), NO_NODE
        )
        f, n = self._failures[inside], self._attempts_while_failing[inside]
        worst = int(partitions[int(np.argmax(f))])  # the partition of the path with the most failures
        others = partitions != worst
        if (
            worst == NO_NODE
            or n[others].sum() < MIN_OTHER_ATTEMPTS
            or f[others].sum() > MAX_OTHER_FAILURE_RATIO * f.sum()
        ):
            return e
        rows = remaining & scope_mask(self.cube, self.path_indices, worst, e.connection, e.side)
        gain, failures, attempts = self._score(rows, worst, e.connection, e.side)
        if gain < MIN_GAIN:
            return e
        # The partition is only a more precise name for the same failures, so the gain must not increase.
        return replace(e, node=worst, kind="partition", failures=failures, attempts=attempts, gain=min(gain, e.gain))

    def _score(self, inside: Mask, node: int, connection: str | None, side: str | None) -> tuple[float, int, int]:
        """Return the gain, failures and attempts of an explanation, counting only the paths in the mask ``inside``."""
        f, n = int(self._failures[inside].sum()), int(self._attempts[inside].sum())
        ratio = float(_log_ratio(np.array([float(f)]), np.array([float(n)]), self._allowed)[0])
        return ratio - float(self._penalty[node, CONNECTIONS.index(connection), SIDE_CHOICES.index(side)]), f, n

    def _remaining_counts(self, remaining: Mask) -> _ScopeCounts:
        """Return the failures and attempts of the ``remaining`` paths, in the layout of :meth:`_count`."""
        removed = ~remaining
        # If fewer than half of the paths are removed, it is quicker to count those and subtract them.
        if removed.any() and 2 * removed.sum() < len(removed):
            f, n = self._count(removed)
            return _ScopeCounts(self._totals.failures - f, self._totals.attempts - n)
        return self._count(remaining) if removed.any() else self._totals

    def _count(self, rows: Mask) -> _ScopeCounts:
        """Sum the failures and the attempts of the selected paths."""
        bins, length = self._count_bins[rows].ravel(), BINS_PER_SCOPE * (self._scope_count + 1)
        width = self._count_bins.shape[1]  # a path has this many bins, and its count is repeated for each
        tables = []
        for counts in (self._failures, self._attempts):
            flat = np.bincount(bins, np.repeat(counts[rows], width), length).astype(np.float64, copy=False)
            sums = flat.reshape(-1, 2, 2)[: self._scope_count]  # by scope, (fresh, pooled) and (read, write)
            # Put the sum of both connection types, and then that of both sides, at the index ``BOTH``.
            sums = np.concatenate([sums.sum(axis=1, keepdims=True), sums], axis=1)
            tables.append(np.concatenate([sums.sum(axis=2, keepdims=True), sums], axis=2))
        return _ScopeCounts(*tables)

    def _compute_penalties(self) -> Floats:
        """Return the penalty of every possible explanation, as a ``[scope, connection, side]`` array.

        It is ln(scopes of the same kind) + ln(kinds + 1), plus a charge for each qualifier such as "only writes". It is
        infinite for a scope that must not be picked.
        """
        is_probed = (self._totals.attempts[:, BOTH, BOTH] > 0) & (self._kind_ranks >= 0)
        scopes_per_kind = np.bincount(self._kind_ranks[is_probed], minlength=len(KINDS))
        base = np.log(np.maximum(scopes_per_kind, 1))[np.maximum(self._kind_ranks, 0)] + log(len(KINDS) + 1)
        base[self._kind_ranks == RANK[OPERATION_KIND]] += OPERATION_PENALTY_NATS
        base[self._favoured] -= FAVOUR_NATS
        base[(self._kind_ranks < 0) | np.isin(self._kind_ranks, self._excluded_ranks)] = np.inf
        # On the connection axis and on the side axis alike, ``BOTH`` is free and the other two choices are charged.
        charges = np.array([0.0, REFINEMENT_NATS, REFINEMENT_NATS])
        return np.asarray(base[:, None, None] + charges[None, :, None] + charges[None, None, :])

    def _best_explanation(
        self, remaining: Mask, *, contrast: bool = False, without: Collection[int] = ()
    ) -> Explanation | None:
        """Return the best explanation of the ``remaining`` paths, or None if no scope has a positive gain."""
        f, n = self._remaining_counts(remaining)
        gains = _log_ratio(f, n, self._allowed) - self._penalty
        gains[(self._kind_ranks == RANK["path"])[:, None, None] & (f < MIN_PATH_FAILURES)] = -np.inf
        score = (
            _contrast(f, n, float(self._failures[remaining].sum()), float(self._attempts[remaining].sum()))
            if contrast
            else gains
        )
        score = np.where((gains > 0) & np.isfinite(gains), score, -np.inf)
        score[list(without)] = -np.inf
        if not np.isfinite(score).any():
            return None

        def precedence(tie: list[int]) -> tuple[int, bool, bool, list[int]]:
            """Prefer by the order of kinds, then unqualified to qualified, then the scope that was seen first."""
            node, connection_index, side_index = tie
            return int(self._kind_ranks[node]), connection_index != BOTH, side_index != BOTH, tie

        ties = np.argwhere(score >= score.max() - 1e-6)
        node, connection_index, side_index = min(ties.tolist(), key=precedence)
        best = Explanation(
            node=node,
            kind=self.cube.nodes[node][0],
            connection=CONNECTIONS[connection_index],
            side=SIDE_CHOICES[side_index],
            failures=int(f[node, connection_index, side_index]),
            attempts=int(n[node, connection_index, side_index]),
            gain=float(gains[node, connection_index, side_index]),
        )
        return self._narrow_to_partition(best, remaining) if best.kind == "node" else best


def _xlog(x: Floats, y: Floats) -> Floats:
    """Return x · ln y, or 0 where x is 0."""
    return np.asarray(x * np.log(np.where(x > 0, y, 1.0)))


def _log_ratio(f: Floats, n: Floats, p0: float) -> Floats:
    """Return the log likelihood ratio of p̂ = f/n against p0, or −∞ where p̂ ≤ p0."""
    p = f / np.maximum(n, 1)
    ratio = _xlog(f, p / p0) + _xlog(n - f, (1 - p) / (1 - p0))
    return np.where(p > p0, ratio, -np.inf)


def _contrast(f: Floats, n: Floats, total_f: float, total_n: float) -> Floats:
    """Return Kulldorff's statistic for each scope, or −∞ unless it fails more often than everything outside it.

    The statistic measures how much better separate failure ratios for inside and outside fit than a single ratio.
    """
    out_f, out_n = total_f - f, total_n - n
    p_in, p_out, p_all = f / np.maximum(n, 1), out_f / np.maximum(out_n, 1), total_f / max(total_n, 1)
    inside = _xlog(f, p_in) + _xlog(n - f, 1 - p_in)
    outside = _xlog(out_f, p_out) + _xlog(out_n - out_f, 1 - p_out)
    pooled = total_f * log(max(p_all, 1e-300)) + (total_n - total_f) * log(max(1 - p_all, 1e-300))
    return np.where(p_in > p_out, inside + outside - (pooled if p_all < 1 else 0.0), -np.inf)
