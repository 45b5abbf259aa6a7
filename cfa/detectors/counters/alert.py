"""One incident of tables while it lasts: which rows, since when, how much, how calm it has become (pure)."""

from dataclasses import dataclass, field, fields
from itertools import pairwise
from typing import Any

import numpy as np

from cfa.detectors.counters.columns import Rows
from cfa.detectors.counters.fleet import Fleet, Tick
from cfa.detectors.counters.policy import HOUR, QUIET_SECONDS, TICK_SECONDS
from cfa.detectors.counters.recovery import last_spell
from cfa.detectors.counters.rowsets import distinct, minus, union
from cfa.incidents.incident import Incident
from cfa.statistics.impact import Course, budget_burned, budget_foreseen
from cfa.statistics.objective import jeffreys
from cfa.statistics.packing import pack, unpack

MANY_ROWS = 50_000


@dataclass(slots=True, kw_only=True)
class Case:
    """``rows`` are of tables. ``good``, ``bad``: since the change; ``failing_seconds``: in how much of it something failed."""

    vantage: int
    kind: str
    scope: dict[str, str]
    rows: Rows
    since: float
    good: int = 0
    bad: int = 0
    failing_seconds: float = 0.0
    calm_good: int = 0
    calm_bad: int = 0
    calm_since: float | None = None
    asked_at: float = 0.0
    told_at: float = 0.0
    returns: int = 0
    over_at: float = 0.0
    is_known: bool = True
    """Whether people were told of it, or of its cause."""
    log_e: float = 0.0
    log_m: float = 0.0
    log_a: float = 0.0
    worst: int = 0
    """The most failures of two ticks in a row: a fail-over, which is forgiven."""
    lately: int = 0
    """Those of the last tick."""
    spell_at: float = 0.0
    failed_at: float = 0.0
    """When the failures of now began, after a pause or after those that another incident explains, and when the last was."""
    tail: int = 0
    """Successes since the last failure."""
    incident: Incident | None = None
    children: list[str] = field(default_factory=list)

    @property
    def attempts(self) -> int:
        """Good and bad from the change to the last failure."""
        return self.good + self.bad - self.tail

    @property
    def share(self) -> float:
        """Failures of attempts."""
        return self.bad / self.attempts if self.bad else 0.0

    def subjects(self) -> Rows:
        """The tables."""
        return distinct(self.rows // 2)

    def widen(self, rows: Rows, fleet: Fleet) -> None:
        """More rows fail: what they have had since the change counts too."""
        more = minus(rows, self.rows)
        if len(more):
            self.rows = union(self.rows, more)
            found = self._slots(more, fleet)
            first = change_point([(good, bad) for _, good, bad in found], fleet.tables.allowed(more))
            self._add([slot for slot in found if slot[0] >= min(self.since, found[first][0] if found else self.since)])

    def recount(self, fleet: Fleet, *, after: float, since: float | None = None) -> None:
        """Since when, and how much since: ``since`` if that is known, else from the slots of the last hour after ``after``."""
        found = [slot for slot in self._slots(self.rows, fleet) if slot[0] >= (since or after)]
        if since is None:
            found = found[change_point([(good, bad) for _, good, bad in found], fleet.tables.allowed(self.rows)) :]
            found = found[last_spell(found) :]
        self.good = self.bad = 0
        self._add(found)

    @staticmethod
    def _slots(rows: Rows, fleet: Fleet) -> list[tuple[int, int, int]]:
        # what hits very many at once has just begun; an hour of all of them would take a second to add up
        return list(fleet.tables.rings.lately(rows, HOUR + 1 if len(rows) <= MANY_ROWS else 1))

    def _add(self, slots: list[tuple[int, int, int]]) -> None:
        self.good, self.bad = self.good + sum(s[1] for s in slots), self.bad + sum(s[2] for s in slots)
        self.worst += max((a[2] + b[2] for a, b in pairwise([*slots, (0, 0, 0)])), default=0)
        failing = [at for at, _, bad in slots if bad]
        for at in failing:
            self._fail(float(at))
        if failing:
            self.since = min(self.since, float(failing[0]))
            self.failing_seconds = max(self.failing_seconds, failing[-1] - self.since + TICK_SECONDS)

    def follow(self, tick: Tick) -> tuple[int, int]:
        """Counts a tick; what the rows had in it."""
        good, bad = tick.had(self.rows)
        self.good, self.bad = self.good + good, self.bad + bad
        self.worst, self.lately = max(self.worst, self.lately + bad), bad
        self.tail = 0 if bad else self.tail + good
        if good + bad:
            self.asked_at = float(tick.at)
        if bad:
            self._fail(float(tick.at - TICK_SECONDS))
            self.failing_seconds = max(self.failing_seconds, tick.at - self.since)
        return good, bad

    def _fail(self, at: float) -> None:
        if at - self.failed_at > QUIET_SECONDS[0]:
            self.spell_at = at
        self.failed_at = at

    def burned(self, fleet: Fleet) -> float:
        """The part of its tables' 30-day budget that is gone since the change, at the present rate of requests."""
        rate = (self.good + self.bad) / max(self._seconds(fleet), TICK_SECONDS)
        return budget_burned(self.bad, self.attempts, fleet.tables.allowed(self.rows), rate)

    def foreseen(self, fleet: Fleet) -> float:
        """The part that will be gone when someone acts.

        Outside the worst stretch only what is certain to fail counts: a few failures by chance after a fail-over are no trend.
        """
        worst = min(self.worst, self.bad)
        rest = self.attempts + self.tail - worst
        course = Course(
            failures=worst + (jeffreys(self.bad - worst, rest)[0] * rest if rest else 0.0),
            attempts=self.attempts + self.tail,
            tail=self.tail,
            worst=worst,
            seconds=self._seconds(fleet),
        )
        return budget_foreseen(course, fleet.tables.allowed(self.rows))

    def _seconds(self, fleet: Fleet) -> float:
        return (fleet.at or 0) - self.since


def change_point(slots: list[tuple[int, int]], allowed: float) -> int:
    """The slot from which on failures speak most against ``allowed``: the maximum of the likelihood ratio over beginnings."""
    if not slots:
        return 0
    good, bad = (np.cumsum(np.array([slot[k] for slot in slots], np.float64)[::-1])[::-1] for k in (0, 1))
    n = np.maximum(good + bad, 1.0)
    share = np.clip(bad / n, 1e-12, 1 - 1e-12)
    nats = bad * np.log(share / allowed) + good * np.log((1 - share) / (1 - allowed))
    nats = np.where((bad > 0) & (share > allowed), nats, -np.inf)
    return int(np.argmax(nats)) if np.isfinite(nats).any() else len(slots) - 1


def kept(case: Case) -> dict[str, Any]:
    """For the checkpoint."""
    plain = {f.name: getattr(case, f.name) for f in fields(case) if f.name not in ("rows", "incident")}
    return plain | {"rows": pack(case.rows), "incident": case.incident.to_json() if case.incident else None}


def restored(state: dict[str, Any]) -> Case:
    """The case of :func:`kept`."""
    incident = Incident.from_json(state["incident"]) if state["incident"] else None
    return Case(**{**state, "rows": unpack(state["rows"]), "incident": incident})
