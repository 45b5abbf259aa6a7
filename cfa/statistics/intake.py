"""Update all of the alarm engine's canary statistics from incoming probe results (pure).

The readings of each canary entry from the feed are added to four structures:

* the rolling windows, which give availability over 5 minutes to 30 days;
* the status matrix, which shows the last minute on the status page;
* the sequential test, which accumulates *evidence* that failures exceed the objective;
* the recent attempts, which are used to locate a failure.

The windows and the test count per scope. In the code, ``node`` is a scope's index in the cube, and ``place`` a path's.
"""

from collections.abc import Iterable
from typing import Any

import msgspec
import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from cfa.config import CfaConfig
from cfa.config.policy import BACKFILL_SECONDS
from cfa.statistics.attempts import FailedAttempt, RecentAttempts, Rows
from cfa.statistics.cube import NO_NODE, Cube, path_of
from cfa.statistics.evidence import SequentialTest
from cfa.statistics.matrix import StatusMatrix
from cfa.statistics.objective import Objective
from cfa.statistics.windows import GOOD, KINDS, RESOLUTIONS, Counts, RollingWindows, sum_by_kind
from fivenines_core.model.grouping import group_by
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import Connection, Level, Outcome
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Reading

MAX_DENSE_NODES = 1_000
"""With up to this many scopes, updating all of them costs less than selecting those that an entry concerns."""


class AttemptGroup(msgspec.Struct, frozen=True):
    """The attempts of one reading that share a path; ``wrong`` counts wrong answers, ``confirm`` marks extra probes."""

    path_index: int
    at: float
    good: int
    bad: int
    excluded: int
    wrong: int = 0
    failure: Observation | None = None
    confirm: bool = False


def _by_bucket(groups: list[AttemptGroup]) -> dict[int, list[AttemptGroup]]:
    """Sort groups by the start of the windows' shortest bucket into which they fall."""
    width = RESOLUTIONS[0].seconds
    return group_by(groups, lambda group: int(group.at) // width * width)


class CanaryStatistics:
    """All statistics kept about canary results. An untrusted host's probes of tables go only into the recent attempts."""

    def __init__(self, config: CfaConfig) -> None:
        self.objective = Objective(config.objectives.default, config.objectives.tables)
        self.cube = Cube(config.region, config.endpoint_via)
        self.windows = RollingWindows()
        services = config.inventory.services.values()
        slow_ms = {check.id: each.slow_ms for each in services if each.slow_ms for check in each.checks.values()}
        self.matrix = StatusMatrix(config.seldom_asked_seconds, slow_ms)
        self.evidence = SequentialTest(shared=config.shared_bursts)
        self.attempts = RecentAttempts()
        self.allowed_by_node: list[float] = []
        self._reserved_paths = 0
        """The number of the cube's paths that :meth:`reserve` has already processed."""
        self.last_bad_at: float | None = None

    def allowed(self, node: int) -> float:
        """Return the failure ratio that a scope's objective allows."""
        return self.allowed_by_node[node]

    def advance(self, at: float) -> None:
        """Advance the windows and the matrix to ``at``, and drop expired attempts."""
        self.windows.advance(at)
        self.matrix.advance(at)
        self.attempts.prune(at)

    def ingest(self, entry: FeedEntry, *, trusted: bool) -> None:
        """Add the readings of a canary's feed entry. Only single attempts count, never whole calls with their retries.

        Confirmation probes, sent because another zone's probe had failed, count only as evidence: the windows and the
        matrix must remain a fair sample of what customers get.
        """
        readings = [reading for reading in entry.readings if reading.series.level is Level.ATTEMPT]
        groups = [group for reading in readings for group in self._split_reading(reading)]
        confirming = (reading for reading in entry.readings if reading.series.level is Level.CONFIRM)
        confirmations = [
            replace(group, confirm=True) for reading in confirming for group in self._split_reading(reading)
        ]
        self.reserve()
        counted = groups if trusted else [group for group in groups if self.cube.is_check[group.path_index]]
        for start, members in _by_bucket(counted).items():
            self._add_to_windows(start, members)
        self._update_matrix(entry, readings, trusted=trusted)
        if self.cube.has_tables:
            self._add_for_scan([*groups, *confirmations], entry, trusted=trusted)

    def _add_for_scan(self, groups: list[AttemptGroup], entry: FeedEntry, *, trusted: bool) -> None:
        """Update the recent attempts and the evidence, which only the detector for DynamoDB tables reads.

        Checks add no evidence. Their attempts are kept only to decide when a host can be trusted again. Late results
        are skipped, because nobody is paged for the past.
        """
        now = entry.received_at
        recent = [group for group in groups if group.at >= now - BACKFILL_SECONDS]
        for group in recent:
            self._record_attempts(group, entry, now)
        if trusted:
            self._update_evidence([each for each in recent if not self.cube.is_check[each.path_index]], entry.host, now)

    def without_checks(self, rows: Rows) -> Rows:
        """Return the rows about DynamoDB tables, without those of checks.

        A check is a probe of anything else, such as a URL or a port. Checks have a detector of their own, and add
        nothing to the evidence.
        """
        # A row's ``place`` is the index of its path.
        is_check = self.cube.is_check.take(rows["place"])
        return rows.compress(~is_check) if is_check.any() else rows

    def exclude(self, readings: Iterable[Reading]) -> None:
        """Mark counts that were excluded in the ledger as excluded in the windows too; negative counts undo that."""
        groups = [group for reading in readings for group in self._split_reading(reading)]
        self.reserve()
        for start in sorted({int(group.at) for group in groups}):
            self.windows.exclude(start, self._counts_by_node([group for group in groups if int(group.at) == start]))

    def _split_reading(self, reading: Reading) -> list[AttemptGroup]:
        """Split a reading into one group per individually reported failure, on its own path, and one for the rest."""
        counts = dict(reading.counts)
        at = float(reading.at)
        groups = []
        for failure in reading.failures:
            if counts.get(failure.outcome, 0) > 0:
                counts[failure.outcome] -= 1
                path_index = self.cube.path_index(path_of(reading.series, failure))
                good = int(failure.outcome is Outcome.SUCCESS)  # a success with a warning is reported individually too
                bad, excluded = int(failure.outcome.is_bad), int(failure.outcome.is_excluded)
                wrong = int(failure.outcome is Outcome.WRONG_ANSWER)
                groups.append(AttemptGroup(path_index, failure.at, good, bad, excluded, wrong, failure))
        good, bad, excluded = sum_by_kind(counts)
        if good or bad or excluded:
            wrong = counts.get(Outcome.WRONG_ANSWER, 0)
            groups.append(AttemptGroup(self.cube.path_index(path_of(reading.series)), at, good, bad, excluded, wrong))
        return groups

    def reserve(self) -> None:
        """Allocate space for new scopes, and update each scope's allowed failure ratio.

        A scope gets the loosest objective of anything in it. Otherwise a service that meets its own loose objective
        could make its zone or region miss a stricter one.
        """
        if self._reserved_paths == len(self.cube.paths):
            return
        allowed = self.allowed_by_node
        allowed += [self.objective.strictest] * (len(self.cube.nodes) - len(allowed))
        for path_index in range(self._reserved_paths, len(self.cube.paths)):
            path_allowed = self.objective.allowed(self.cube.paths[path_index].resource)
            for node in self.cube.membership[path_index].tolist():
                if node != NO_NODE:
                    allowed[node] = max(allowed[node], path_allowed)
        self._reserved_paths = len(self.cube.paths)
        self.windows.reserve(len(self.cube.nodes))
        self.evidence.update_allowed(allowed)
        self.evidence.reserve(allowed)

    def _record_attempts(self, group: AttemptGroup, entry: FeedEntry, now: float) -> None:
        sequence = self.attempts.add(
            at=group.at,
            received=now,
            place=group.path_index,
            good=group.good,
            bad=group.bad,
            excluded=group.excluded,
            wrong=group.wrong,
            confirm=group.confirm,
        )
        failure = group.failure
        if failure is not None and group.bad and not self.cube.is_check[group.path_index]:
            self.attempts.failures.append(
                FailedAttempt(
                    sequence=sequence,
                    at=failure.at,
                    received=now,
                    place=group.path_index,
                    host=entry.host,
                    reason=failure.reason,
                    phase=None if failure.phase is None else str(failure.phase),
                    check=failure.check,
                    operation=str(failure.operation),
                    request_id=failure.request_id,
                    address=failure.peer,
                    status=failure.status,
                    detail=failure.detail,
                    asked=failure.asked,
                )
            )

    def _add_to_windows(self, at: int, groups: list[AttemptGroup]) -> None:
        if len(self.cube.nodes) <= MAX_DENSE_NODES:
            self.windows.add(at, self._counts_by_node(groups))
            return
        # With many scopes, only those that the groups belong to get a row. ``members`` lists each group's scopes, and
        # ``rows`` has their positions in ``nodes``.
        members = self.cube.membership.take([group.path_index for group in groups], axis=0)
        nodes = np.unique(members[members != NO_NODE]).astype(np.intp)
        rows = np.where(members == NO_NODE, NO_NODE, np.searchsorted(nodes, members))
        self.windows.add(at, self._sum_into_rows(groups, rows, len(nodes)), nodes)

    def _counts_by_node(self, groups: list[AttemptGroup]) -> Counts:
        """Sum the groups into an array indexed by scope, side (read, write) and kind (good, bad, excluded)."""
        members = self.cube.membership.take([group.path_index for group in groups], axis=0)
        return self._sum_into_rows(groups, members, len(self.cube.nodes))

    def _sum_into_rows(self, groups: list[AttemptGroup], rows: NDArray[Any], size: int) -> Counts:
        """Return an array of ``size`` rows, indexed by row, side and kind, to which each group's counts are added.

        ``rows[n]`` lists the rows that group ``n`` is added to, one for each scope, padded with ``NO_NODE`` (-1).
        """
        counts = np.zeros((size + 1, 2, KINDS), np.int64)
        path_indices, *by_kind = zip(*[(p.path_index, p.good, p.bad, p.excluded) for p in groups], strict=True)
        # With rows and sides as one axis, row 3 has its reads at 6, writes at 7.
        flat_indices = (2 * rows + self.cube.side.take(path_indices)[:, None]).ravel()
        for kind, values in enumerate(by_kind):
            if any(values):  # add.at is fast only in one dimension
                np.add.at(counts.reshape(-1, KINDS)[:, kind], flat_indices, np.array(values).repeat(rows.shape[1]))
        return counts[:-1]  # the last row collected the NO_NODE padding

    def _update_matrix(self, entry: FeedEntry, readings: list[Reading], *, trusted: bool) -> None:
        # The matrix takes its counts as (good, bad, excluded, unobserved).
        for reading in (each for each in readings if trusted or is_check(each.series.operation)):
            series = reading.series
            cell = self._matrix_cell(series.zone, series.check, str(series.operation), series.connection)
            self.matrix.add(cell, reading.at, (*sum_by_kind(reading.counts), 0), reading.latency)
        for unobserved in (each for each in entry.unobserved if trusted or is_check(each.operation)):
            cell = self._matrix_cell(entry.zone, unobserved.check, str(unobserved.operation), unobserved.connection)
            self.matrix.add(cell, unobserved.at, (0, 0, 0, unobserved.count))

    def _matrix_cell(self, zone: str, check: str | None, operation: str, connection: Connection | None) -> int:
        return self.matrix.cell_index((zone, check or "", operation, str(connection or Connection.FRESH)))

    def _update_evidence(self, groups: list[AttemptGroup], host: str, at: float) -> None:
        host_index = self.evidence.host_index(host)
        for group in (p for p in groups if p.bad):
            self._count_failure(group, host_index, at)
            self.last_bad_at = group.at if self.last_bad_at is None else max(self.last_bad_at, group.at)
        updates = self._count_successes([p for p in groups if p.good], host_index, at, dated=True)
        self.evidence.record_updates(updates, at)

    def _series_key(self, path_index: int) -> tuple[str, ...]:
        """Return the series (host and probe) of a path; bursts of failures are tracked per series."""
        path = self.cube.paths[path_index]
        return (path.host, path.check or "", path.connection, path.operation, path.resource)

    def _count_failure(self, group: AttemptGroup, host_index: int, at: float) -> None:
        members = self.cube.membership[group.path_index]
        again = self.evidence.mark_failing(self._series_key(group.path_index), group.at)
        nodes = members[members != NO_NODE]
        self.evidence.add_failures(
            nodes, int(self.cube.side[group.path_index]), host_index, group.bad, min(at, group.at), again=again
        )

    def _count_successes(self, groups: list[AttemptGroup], host_index: int, at: float, *, dated: bool = False) -> int:
        """Add successes to the evidence of every scope they belong to, and return the number of updates.

        ``at`` is when they arrived. ``dated`` means that each group's own ``at`` is the time of its requests, as it is
        for new results. When the evidence is rebuilt, it is the time of arrival instead.
        """
        if not groups:
            return 0
        if self.evidence.failing:
            for group in groups:
                self.evidence.mark_succeeded(self._series_key(group.path_index), group.at)
        counts = self._counts_by_node(groups)[:, :, GOOD]
        self.evidence.add_successes(
            counts, host_index, at, requested_at=max(int(p.at) for p in groups) if dated else None
        )
        return int(counts.sum())

    def retract(self, rows: Rows) -> None:
        """Subtract rows from the windows and the matrix because their host is no longer trusted."""
        rows = rows.compress(~rows["confirm"])  # confirmation probes were never added
        for second in sorted({int(at) for at in rows["at"]}):
            of_second = rows.compress(rows["at"].astype(np.int64) == second)
            counts = [
                AttemptGroup(int(r["place"]), second, int(r["good"]), int(r["bad"]), int(r["excluded"]))
                for r in of_second
            ]
            self.windows.add(second, -self._counts_by_node(counts))
            for group in counts:
                path = self.cube.paths[group.path_index]
                cell = self._matrix_cell(path.observer_zone, path.check, path.operation, Connection(path.connection))
                self.matrix.add(cell, second, (-group.good, -group.bad, -group.excluded, 0))

    def rebuild_evidence(self, rows: Rows) -> None:
        """Rebuild the evidence from the last minute's trusted rows after the set of trusted hosts has changed."""
        self.evidence.reset(np.zeros(self.evidence.size, np.bool_))
        hosts = [self.cube.paths[path_index].host for path_index in rows["place"].tolist()]
        # The rows are replayed second by second in their order of arrival, and within a second host by host.
        arrivals = {(int(received), host) for received, host in zip(rows["received"].tolist(), hosts, strict=True)}
        row_hosts = np.array(hosts)
        for second, host in sorted(arrivals):
            is_of_arrival = (rows["received"].astype(np.int64) == second) & (row_hosts == host)
            self._add_host_evidence(rows.compress(is_of_arrival), host)

    def _add_host_evidence(self, rows: Rows, host: str) -> None:
        host_index = self.evidence.host_index(host)
        groups = [AttemptGroup(int(r["place"]), float(r["received"]), int(r["good"]), int(r["bad"]), 0) for r in rows]
        for group in (p for p in groups if p.bad):
            self._count_failure(group, host_index, group.at)
        good = [p for p in groups if p.good]
        if good:
            self._count_successes(good, host_index, good[-1].at)
