"""One alarm being followed: what its explanation has seen since the first failure (pure).

A case counts row by row as they arrive. Successes after the last failure wait apart: the next failure confirms that
they belong to the incident, else they are the sign that it is over.
"""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field

import numpy as np
from numpy.typing import NDArray

from cfa.detectors.store.scan import Explanation, mask_of
from cfa.incidents.incident import Incident, Servers
from cfa.incidents.lifecycle import State
from cfa.statistics.attempts import Failure, Rows
from cfa.statistics.cube import Cube
from cfa.statistics.impact import Run, failing_run
from fivenines_core.wire.observation import OperationClass

EXAMPLES = 5


@dataclass(slots=True, kw_only=True)
class Tally:
    """What was counted within an explanation; ``tail`` are successes asked after the last failure.

    All attempts count for what fails, how much and whether it is over. ``looks`` are those among them that were asked
    *because* of a failure, ``failed_looks`` their failures: no budget knows of them. ``samples`` are the failures that say where it
    is: the planned ones, and all of a check, which goes the same way whoever has it asked.
    """

    sequence: int = 0
    failures: int = 0
    successes: int = 0
    tail: int = 0
    looks: int = 0
    failed_looks: int = 0
    samples: int = 0
    wrong: int = 0
    first_failure_at: float = 0.0
    last_failure_at: float = 0.0
    last_failure_received: float = 0.0
    reasons: Counter[str] = field(default_factory=Counter)
    phases: Counter[str | None] = field(default_factory=Counter)
    sides: Counter[int] = field(default_factory=Counter)
    bad_hosts: Counter[str] = field(default_factory=Counter)
    good_hosts: Counter[str] = field(default_factory=Counter)
    wrong_hosts: Counter[str] = field(default_factory=Counter)
    failed_places: Counter[int] = field(default_factory=Counter)
    tail_hosts: Counter[str] = field(default_factory=Counter)
    examples: list[Failure] = field(default_factory=list)

    @property
    def attempts(self) -> int:
        """Failures, and the successes between them."""
        return self.failures + self.successes

    @property
    def share(self) -> float:
        """Failures of attempts."""
        return self.failures / self.attempts if self.failures else 0.0

    @property
    def planned(self) -> tuple[int, int]:
        """Failures and attempts, without those that were asked because of a failure."""
        return self.failures - self.failed_looks, self.attempts + self.tail - self.looks

    @property
    def haste(self) -> float:
        """How many times as often as planned it was asked."""
        return (self.attempts + self.tail) / max(1, self.planned[1])

    def fail(self, row: Rows, cube: Cube) -> None:
        """Takes one row with failures."""
        at, bad, place = float(row["at"]), int(row["bad"]), int(row["place"])
        if not self.failures:
            self.first_failure_at = self.last_failure_at = at
            self._drop_tail()
        elif at >= self.last_failure_at:
            self.successes += self.tail
            self._drop_tail()
        self.first_failure_at = min(self.first_failure_at, at)
        self.last_failure_at = max(self.last_failure_at, at)
        self.last_failure_received = max(self.last_failure_received, float(row["received"]))
        self.failures += bad
        if row["confirm"]:
            self.looks += bad
            self.failed_looks += bad
        path = cube.paths[place]
        if not row["confirm"] or path.operation == OperationClass.CHECK:
            self.samples += bad
        self.bad_hosts[path.host] += bad
        self.sides[path.side] += bad
        self.failed_places[place] += bad
        if row["wrong"]:
            self.wrong += int(row["wrong"])
            self.wrong_hosts[path.host] += int(row["wrong"])

    def reach_back(self, at: float, bad: int, good: int) -> None:
        """Since ``at`` there were so many failures and successes, more than single attempts are remembered; of the looks as large a part."""
        known = max(1, self.attempts + self.tail)
        self.first_failure_at = at
        self.failures, self.successes = max(bad, self.failures), max(good - self.tail, self.successes)
        more = (self.attempts + self.tail) / known
        self.looks, self.failed_looks = round(self.looks * more), min(self.failures, round(self.failed_looks * more))

    def _drop_tail(self) -> None:
        self.tail = 0
        self.tail_hosts.clear()

    def succeed(self, row: Rows, cube: Cube) -> None:
        """Takes one row of successes; those asked before the first failure are not the incident's."""
        at, good = float(row["at"]), int(row["good"])
        if not self.failures or at < self.first_failure_at:
            return
        host = cube.paths[int(row["place"])].host
        self.good_hosts[host] += good
        self.looks += good if row["confirm"] else 0
        if at > self.last_failure_at:
            self.tail += good
            self.tail_hosts[host] += good
        else:
            self.successes += good


@dataclass(slots=True, kw_only=True)
class Case:
    """An explanation under alarm, and its incident as last told.

    ``servers`` are at their worst: servers that are well again have not been well all the time. ``answered_until``: an
    operator has closed it by hand then, and failures asked before are no reason to open it again.
    """

    node: int
    kind: str
    connection: str | None
    side: str | None
    state: State = State.OK
    tally: Tally = field(default_factory=Tally)
    incident: Incident | None = None
    returns: int = 0
    servers: Servers | None = None
    answered_until: float = 0.0
    scoped_at: float = 0.0
    told_at: float = 0.0
    refreshed_at: float = 0.0
    closed_at: float | None = None

    @property
    def is_open(self) -> bool:
        """In alarm, or blind in alarm."""
        return self.state is not State.OK

    @property
    def paged(self) -> bool:
        """Whether people were paged for it and have not been released."""
        return self.is_open and self.incident is not None and self.incident.paged_at is not None

    @property
    def told_until(self) -> float:
        """Failures asked until then are this case's, and no reason for another."""
        return max(self.tally.last_failure_at, self.answered_until)

    def follow(self, cube: Cube, rows: Rows, failures: list[Failure], others: Collection[Explanation] = ()) -> bool:
        """Counts rows that are new to this case and not ``others``'; True when failures were among them."""
        new = rows[int(np.searchsorted(rows["sequence"], self.tally.sequence, side="right")) :]
        if not len(new):
            return False
        mask = mask_of(cube, new["place"], self.node, self.connection, self.side) & ~explained_by(others, new, cube)
        before = self.tally.failures
        for row in new[mask]:
            if row["bad"]:
                self.tally.fail(row, cube)
            if row["good"]:
                self.tally.succeed(row, cube)
        self.tally.sequence = int(new["sequence"][-1])
        if self.tally.failures > before:
            self._note(new[mask], failures)
        return self.tally.failures > before

    def _note(self, counted: Rows, failures: list[Failure]) -> None:
        """What the failures among the rows just counted were; of others, however lately, nothing is told."""
        failed = set(counted["sequence"][counted["bad"] > 0].tolist())
        for failure in (f for f in failures if f.sequence in failed):
            self.tally.reasons[failure.reason] += 1
            self.tally.phases[failure.phase] += 1
            if len(self.tally.examples) < EXAMPLES:
                self.tally.examples.append(failure)

    def recount(
        self,
        cube: Cube,
        rows: Rows,
        failures: list[Failure],
        others: Collection[Explanation] = (),
        *,
        since: float,
    ) -> None:
        """Counts anew, from the rows asked after ``since`` that are still remembered: the explanation has changed."""
        self.tally = Tally()
        self.follow(cube, rows.compress(rows["at"] >= since), failures, others)

    def run(self, cube: Cube, rows: Rows, now: float) -> Run | None:
        """The latest run of failures within the explanation; attempts asked because of a failure say best whether it fails *now*."""
        inside = rows.compress(mask_of(cube, rows["place"], self.node, self.connection, self.side))
        return failing_run(inside["at"], inside["good"], inside["bad"], now) if len(inside) else None


def explained_by(others: Collection[Explanation], rows: Rows, cube: Cube) -> NDArray[np.bool_]:
    """The rows that any of these explanations covers."""
    mask = np.zeros(len(rows), np.bool_)
    for e in others:
        mask |= mask_of(cube, rows["place"], e.node, e.connection, e.side)
    return mask
