"""What an entry's readings mean for windows, matrix, evidence and attempts: one pass, integers only (pure)."""

from collections.abc import Iterable

import msgspec
import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from cfa.config import CfaConfig
from cfa.config.policy import BACKFILL_SECONDS
from cfa.statistics.attempts import Attempts, Failure, Rows
from cfa.statistics.cube import NOWHERE, Cube, path_of
from cfa.statistics.evidence import Evidence
from cfa.statistics.matrix import Matrix
from cfa.statistics.objective import Objective
from cfa.statistics.windows import GOOD, KINDS, Windows, by_kind
from fivenines_core.wire.observation import Connection, Level, Observation, Outcome
from fivenines_core.wire.series import FeedEntry, Reading

Counts = NDArray[np.int64]


class Part(msgspec.Struct, frozen=True):
    """Some attempts of one place within a reading."""

    place: int
    at: float
    good: int
    bad: int
    excluded: int
    wrong: int = 0
    failure: Observation | None = None
    confirm: bool = False


class Intake:
    """Holds the counting structures and feeds them; a recused host's words go to the attempts only."""

    def __init__(self, config: CfaConfig) -> None:
        self.objective = Objective(config.objectives.default, config.objectives.tables)
        self.cube = Cube(config.region, config.endpoint_via)
        self.windows = Windows()
        self.matrix = Matrix(config.seldom_asked_seconds)
        self.evidence = Evidence(shared=config.shared_bursts)
        self.attempts = Attempts()
        self.allowed_by_node: list[float] = []
        self._reserved = 0
        """So many of the cube's places have been looked at for it."""
        self.last_bad_at: float | None = None

    def allowed(self, node: int) -> float:
        """p0 of a node."""
        return self.allowed_by_node[node]

    def advance(self, at: float) -> None:
        """Moves every clock on."""
        self.windows.advance(at)
        self.matrix.advance(at)
        self.attempts.forget(at)

    def take(self, entry: FeedEntry, *, believed: bool) -> None:
        """Takes the readings of a canary's entry in: single attempts; what calls came to, retries and all, is never added to them.

        Attempts made because another zone's had failed are evidence and nothing else: windows and matrix are samples of what customers get.
        """
        now = entry.received_at
        readings = [reading for reading in entry.readings if reading.series.level is Level.ATTEMPT]
        confirming = [reading for reading in entry.readings if reading.series.level is Level.CONFIRM]
        parts = [part for reading in readings for part in self._parts(reading)]
        more = [replace(part, confirm=True) for reading in confirming for part in self._parts(reading)]
        self.reserve()
        fresh = [p for p in (*parts, *more) if p.at >= now - BACKFILL_SECONDS]
        for part in fresh:
            self._remember(part, entry, now)
        if not believed:
            return
        for second in sorted({int(p.at) for p in parts}):
            self.windows.add(second, self._counts([p for p in parts if int(p.at) == second]))
        self._to_matrix(entry, readings)
        self._to_evidence(fresh, entry.host, now)

    def exclude(self, readings: Iterable[Reading]) -> None:
        """Takes out of the windows what was excluded from the ledger's figures; counts below zero bring it back."""
        parts = [part for reading in readings for part in self._parts(reading)]
        self.reserve()
        for start in sorted({int(p.at) for p in parts}):
            self.windows.exclude(start, self._counts([p for p in parts if int(p.at) == start]))

    def _parts(self, reading: Reading) -> list[Part]:
        """A reading's whole failures one by one, on their own paths, and the rest as counts."""
        counts = dict(reading.counts)
        at = float(reading.at)
        parts = []
        for f in reading.failures:
            if counts.get(f.outcome, 0) > 0:
                counts[f.outcome] -= 1
                place = self.cube.place(path_of(reading.series, f))
                bad, excluded = int(f.outcome.is_bad), int(f.outcome.is_excluded)
                wrong = int(f.outcome is Outcome.WRONG_ANSWER)
                parts.append(Part(place, f.at, int(f.outcome is Outcome.SUCCESS), bad, excluded, wrong, f))
        good, bad, excluded = by_kind(counts)
        if good or bad or excluded:
            wrong = counts.get(Outcome.WRONG_ANSWER, 0)
            parts.append(Part(self.cube.place(path_of(reading.series)), at, good, bad, excluded, wrong))
        return parts

    def reserve(self) -> None:
        """Room for nodes that are new. A node's p0 is the loosest of what lies in it: what keeps its own promise breaks no other."""
        if self._reserved == len(self.cube.paths):
            return
        allowed = self.allowed_by_node
        allowed += [self.objective.strictest] * (len(self.cube.nodes) - len(allowed))
        for place in range(self._reserved, len(self.cube.paths)):
            own = self.objective.allowed(self.cube.paths[place].table)
            for node in self.cube.membership[place].tolist():
                if node != NOWHERE:
                    allowed[node] = max(allowed[node], own)
        self._reserved = len(self.cube.paths)
        self.windows.reserve(len(self.cube.nodes))
        self.evidence.revise(allowed)
        self.evidence.reserve(allowed)

    def _remember(self, part: Part, entry: FeedEntry, now: float) -> None:
        sequence = self.attempts.add(
            at=part.at,
            received=now,
            place=part.place,
            good=part.good,
            bad=part.bad,
            excluded=part.excluded,
            wrong=part.wrong,
            confirm=part.confirm,
        )
        f = part.failure
        if f is not None and part.bad:
            self.attempts.failures.append(
                Failure(
                    sequence=sequence,
                    at=f.at,
                    received=now,
                    place=part.place,
                    host=entry.host,
                    reason=f.reason,
                    phase=None if f.phase is None else str(f.phase),
                    endpoint=f.endpoint,
                    operation=str(f.operation),
                    request_id=f.request_id,
                    address=f.address,
                    status=f.status,
                    detail=f.detail,
                    asked=f.asked,
                )
            )

    def _counts(self, parts: list[Part]) -> Counts:
        """Counts per node, side and kind."""
        counts = np.zeros((len(self.cube.nodes) + 1, 2, KINDS), np.int64)
        places, *kinds = zip(*[(p.place, p.good, p.bad, p.excluded) for p in parts], strict=True)
        members = self.cube.membership.take(places, axis=0)
        cells = (2 * members + self.cube.side.take(places)[:, None]).ravel()
        for kind, values in enumerate(kinds):
            if any(values):  # add.at is fast only in one dimension
                np.add.at(counts.reshape(-1, KINDS)[:, kind], cells, np.array(values).repeat(members.shape[1]))
        return counts[:-1]  # NOWHERE is the last row

    def _to_matrix(self, entry: FeedEntry, readings: list[Reading]) -> None:
        for reading in readings:
            s = reading.series
            cell = self._cell(s.zone, s.endpoint, str(s.operation), s.connection)
            self.matrix.add(cell, reading.at, (*by_kind(reading.counts), 0), reading.latency)
        for u in entry.unobserved:
            cell = self._cell(entry.zone, u.endpoint, str(u.operation), u.connection)
            self.matrix.add(cell, u.at, (0, 0, 0, u.count))

    def _cell(self, zone: str, endpoint: str | None, operation: str, connection: Connection | None) -> int:
        return self.matrix.cell((zone, endpoint or "", operation, str(connection or Connection.FRESH)))

    def _to_evidence(self, parts: list[Part], host: str, at: float) -> None:
        who, updates = self.evidence.host(host), 0
        for part in (p for p in parts if p.bad):
            self._count_failure(part, who, at)
            self.last_bad_at = part.at if self.last_bad_at is None else max(self.last_bad_at, part.at)
        updates = self._count_successes([p for p in parts if p.good], who, at, dated=True)
        self.evidence.rate(updates, at)

    def _cell_of(self, place: int) -> tuple[str, ...]:
        """The series: who asks, and what of whom; bursts are of one such."""
        path = self.cube.paths[place]
        return (path.host, path.endpoint or "", path.connection, path.operation, path.table)

    def _count_failure(self, part: Part, who: int, at: float) -> None:
        members = self.cube.membership[part.place]
        again = self.evidence.follows(self._cell_of(part.place), part.at)
        nodes = members[members != NOWHERE]
        self.evidence.failures(nodes, int(self.cube.side[part.place]), who, part.bad, min(at, part.at), again=again)

    def _count_successes(self, parts: list[Part], who: int, at: float, *, dated: bool = False) -> int:
        """Counts them in every node that they belong to; how many updates that was. ``dated``: their ``at`` is when asked."""
        if not parts:
            return 0
        for part in parts if self.evidence.failing else ():
            self.evidence.answered(self._cell_of(part.place), part.at)
        counts = self._counts(parts)[:, :, GOOD]
        self.evidence.successes(counts, who, at, asked=max(int(p.at) for p in parts) if dated else None)
        return int(counts.sum())

    def retract(self, rows: Rows) -> None:
        """Takes rows back from windows and matrix: their witness is not believed any more."""
        rows = rows.compress(~rows["confirm"])  # were never in them
        for second in sorted({int(at) for at in rows["at"]}):
            of_second = rows.compress(rows["at"].astype(np.int64) == second)
            counts = [
                Part(int(r["place"]), second, int(r["good"]), int(r["bad"]), int(r["excluded"])) for r in of_second
            ]
            self.windows.add(second, -self._counts(counts))
            for part in counts:
                path = self.cube.paths[part.place]
                cell = self._cell(path.observer_zone, path.endpoint, path.operation, Connection(path.connection))
                self.matrix.add(cell, second, (-part.good, -part.bad, -part.excluded, 0))

    def weigh_anew(self, rows: Rows) -> None:
        """Builds the evidence anew from the believed rows of the last minute: another word is believed now."""
        self.evidence.reset(np.zeros(self.evidence.size, np.bool_))
        hosts = [self.cube.paths[place].host for place in rows["place"].tolist()]
        groups = sorted({(int(r), h) for r, h in zip(rows["received"].tolist(), hosts, strict=True)})
        named = np.array(hosts)
        for second, host in groups:
            self._weigh(rows.compress((rows["received"].astype(np.int64) == second) & (named == host)), host)

    def _weigh(self, rows: Rows, host: str) -> None:
        who = self.evidence.host(host)
        parts = [Part(int(r["place"]), float(r["received"]), int(r["good"]), int(r["bad"]), 0) for r in rows]
        for part in (p for p in parts if p.bad):
            self._count_failure(part, who, part.at)
        good = [p for p in parts if p.good]
        if good:
            self._count_successes(good, who, good[-1].at)
