"""Track one alert about failing probes: its scope, its state and the attempts since its first failure (pure).

The incident that people see is built from the alert. Probe attempts arrive as numbered rows, whose ``place`` is the
index of their path in the cube. The alert remembers the last row that it has counted, so no row is counted twice.

Successes after the last failure are counted separately, as the *tail*. If another failure follows, those successes
become part of the incident's counts. Otherwise they are evidence that the incident is over.
"""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass

import msgspec
import numpy as np
from msgspec import field
from numpy.typing import NDArray

from cfa.dynamodb.probes.scan import Explanation, scope_mask
from cfa.dynamodb.statistics.impact import FailureRun, latest_failure_run
from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import AlarmState
from cfa.statistics.attempts import FailedAttempt, Rows
from cfa.statistics.cube import Cube
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.wire.incident import ServerAssessment
from fivenines_core.wire.marks import NEVER, Timestamp

MAX_EXAMPLES = 5


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeShare:
    """A number of failures among a number of probes."""

    failures: int
    attempts: int

    @property
    def ratio(self) -> float:
        """The fraction that failed."""
        return self.failures / self.attempts if self.attempts else 0.0

    @property
    def low(self) -> float:
        """The lower confidence bound of that fraction."""
        return jeffreys_interval(self.failures, self.attempts)[0] if self.attempts else 0.0

    @property
    def high(self) -> float:
        """The upper confidence bound of that fraction."""
        return jeffreys_interval(self.failures, self.attempts)[1] if self.attempts else 1.0


class ProbeAlertCounts(msgspec.Struct, kw_only=True):
    """The attempts counted within an alert's scope.

    Confirmation probes are extra probes sent because of a failure. They count like any other attempt, except that they
    do not use up the error budget.

    * ``sequence``: the sequence number of the last row counted.
    * ``successes``: the successes between the first failure and the last.
    * ``tail``, ``tail_hosts``: the successes since the last failure, in total and by canary host.
    * ``wrong``: the number of wrong answers.
    * ``sides``: the failures of reads (0) and of writes (1).
    * ``failed_places``: the failures by index into ``Cube.paths``.
    * ``last_failure_received``: when the latest failure arrived. The other two times are those of the attempts.
    """

    sequence: int = 0
    failures: int = 0
    successes: int = 0
    tail: int = 0
    confirmations: int = field(default=0, name="looks")
    failed_confirmations: int = field(default=0, name="failed_looks")
    scheduled_failures: int = field(default=0, name="samples")
    wrong: int = 0
    first_failure_at: Timestamp = NEVER
    last_failure_at: Timestamp = NEVER
    last_failure_received: Timestamp = NEVER
    reasons: Counter[str] = field(default_factory=Counter)
    phases: Counter[str | None] = field(default_factory=Counter)
    sides: Counter[int] = field(default_factory=Counter)
    bad_hosts: Counter[str] = field(default_factory=Counter)
    good_hosts: Counter[str] = field(default_factory=Counter)
    wrong_hosts: Counter[str] = field(default_factory=Counter)
    failed_places: Counter[int] = field(default_factory=Counter)
    tail_hosts: Counter[str] = field(default_factory=Counter)
    examples: list[FailedAttempt] = field(default_factory=list)

    @property
    def attempts(self) -> int:
        """The number of failures plus the successes between them."""
        return self.failures + self.successes

    @property
    def failure_ratio(self) -> float:
        """The fraction of the attempts that failed."""
        return self.failures / self.attempts if self.failures else 0.0

    @property
    def scheduled(self) -> ProbeShare:
        """The failures and attempts without the confirmation probes."""
        return ProbeShare(
            failures=self.failures - self.failed_confirmations, attempts=self.attempts + self.tail - self.confirmations
        )

    @property
    def rate_multiplier(self) -> float:
        """The number of attempts made divided by the number scheduled."""
        return (self.attempts + self.tail) / max(1, self.scheduled.attempts)

    def add_failures(self, row: Rows, cube: Cube) -> None:
        """Count the failures of one row."""
        at, bad, path_index = float(row["at"]), int(row["bad"]), int(row["place"])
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
            self.confirmations += bad
            self.failed_confirmations += bad
        else:
            self.scheduled_failures += bad
        path = cube.paths[path_index]
        self.bad_hosts[path.host] += bad
        self.sides[path.side] += bad
        self.failed_places[path_index] += bad
        if row["wrong"]:
            self.wrong += int(row["wrong"])
            self.wrong_hosts[path.host] += int(row["wrong"])

    def extend_back(self, at: float, bad: int, good: int) -> None:
        """Move the start of the counts back to ``at``, for a failure that began before the oldest row still stored.

        ``bad`` and ``good`` are the failures and successes since ``at``. The number of confirmation probes in that time
        is unknown, so it is scaled up in proportion to the attempts.
        """
        counted_before = max(1, self.attempts + self.tail)
        self.first_failure_at = at
        self.failures = max(bad, self.failures)
        self.successes = max(good - self.tail, self.successes)
        scale = (self.attempts + self.tail) / counted_before
        self.confirmations = round(self.confirmations * scale)
        self.failed_confirmations = min(self.failures, round(self.failed_confirmations * scale))

    def _drop_tail(self) -> None:
        self.tail = 0
        self.tail_hosts.clear()

    def add_successes(self, row: Rows, cube: Cube) -> None:
        """Count the successes of one row, unless they precede the first failure."""
        at, good = float(row["at"]), int(row["good"])
        if not self.failures or at < self.first_failure_at:
            return
        host = cube.paths[int(row["place"])].host
        self.good_hosts[host] += good
        self.confirmations += good if row["confirm"] else 0
        if at > self.last_failure_at:
            self.tail += good
            self.tail_hosts[host] += good
        else:
            self.successes += good


class ProbeAlert(msgspec.Struct, kw_only=True):
    """An alert on one failing scope, with the latest version of its incident.

    * ``node``, ``kind``: the scope's index in the cube, and its type, such as ``zone``.
    * ``connection``, ``side``: set if only one connection type fails, or only reads or only writes.
    * ``tally``: the attempts counted so far.
    * ``returns``: the number of times that the failure came back soon after closing.
    * ``servers``: the last unhealthy server report, kept so that a recovery does not hide it.
    * ``resolved_at``: when an operator closed the alert by hand; earlier failures cannot reopen it.
    * ``scoped_at``: when the scope last changed.
    * ``refreshed_at``: when the incident's details were last recomputed.
    * ``share_paged_for_tables``: set if the alert paged because it explains failures in the request counts of tables.
      It holds the share of the probes that were failing then.
    * ``worse_at``: when it became much worse than that (:mod:`cfa.dynamodb.probes.affected_tables`).
    """

    node: int
    kind: str
    connection: str | None
    side: str | None
    state: AlarmState = AlarmState.OK
    tally: ProbeAlertCounts = field(default_factory=ProbeAlertCounts)
    incident: Incident | None = None
    returns: int = 0
    servers: ServerAssessment | None = None
    resolved_at: Timestamp = field(default=NEVER, name="answered_until")
    scoped_at: Timestamp = NEVER
    last_event_at: Timestamp = field(default=NEVER, name="told_at")
    refreshed_at: Timestamp = NEVER
    closed_at: Timestamp | None = None
    share_paged_for_tables: ProbeShare | None = None
    worse_at: Timestamp | None = None

    @property
    def is_open(self) -> bool:
        """True in the states ALARM and INSUFFICIENT_DATA."""
        return self.state is not AlarmState.OK

    @property
    def paged(self) -> bool:
        """True if the alert is open and has paged."""
        return self.is_open and self.incident is not None and self.incident.paged_at is not None

    @property
    def covers_until(self) -> float:
        """The time up to which failures belong to this alert and cannot open another."""
        return max(self.tally.last_failure_at, self.resolved_at)

    def count_new_rows(
        self, cube: Cube, rows: Rows, failures: list[FailedAttempt], others: Collection[Explanation] = ()
    ) -> None:
        """Count the new rows in this alert's scope that ``others`` do not explain."""
        new = rows[int(np.searchsorted(rows["sequence"], self.tally.sequence, side="right")) :]
        if not len(new):
            return
        mask = scope_mask(cube, new["place"], self.node, self.connection, self.side) & ~explained_by(others, new, cube)
        before = self.tally.failures
        for row in new[mask]:
            if row["bad"]:
                self.tally.add_failures(row, cube)
            if row["good"]:
                self.tally.add_successes(row, cube)
        self.tally.sequence = int(new["sequence"][-1])
        if self.tally.failures > before:
            self._record_failure_details(new[mask], failures)

    def _record_failure_details(self, counted: Rows, failures: list[FailedAttempt]) -> None:
        """Record the reasons, phases and examples of the failures in the rows just counted, and of no others."""
        failed = set(counted["sequence"][counted["bad"] > 0].tolist())
        for failure in (f for f in failures if f.sequence in failed):
            self.tally.reasons[failure.reason] += 1
            self.tally.phases[failure.phase] += 1
            if len(self.tally.examples) < MAX_EXAMPLES:
                self.tally.examples.append(failure)

    def recount(
        self,
        cube: Cube,
        rows: Rows,
        failures: list[FailedAttempt],
        others: Collection[Explanation] = (),
        *,
        since: float,
    ) -> None:
        """Recount from the retained rows of attempts made at or after ``since``, after the explanation has changed."""
        self.tally = ProbeAlertCounts()
        self.count_new_rows(cube, rows.compress(rows["at"] >= since), failures, others)

    def latest_run(self, cube: Cube, rows: Rows, now: float) -> FailureRun | None:
        """Return the latest run of failures in scope, including confirmation probes, which are the most current."""
        inside = rows.compress(scope_mask(cube, rows["place"], self.node, self.connection, self.side))
        return latest_failure_run(inside["at"], inside["good"], inside["bad"], now) if len(inside) else None


def explained_by(others: Collection[Explanation], rows: Rows, cube: Cube) -> NDArray[np.bool_]:
    """Return a mask of the rows that any of these explanations covers."""
    mask = np.zeros(len(rows), np.bool_)
    for e in others:
        mask |= scope_mask(cube, rows["place"], e.node, e.connection, e.side)
    return mask
