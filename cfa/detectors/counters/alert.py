"""Track one ongoing failure of one or more tables: its start time, request counts and signs of recovery (pure).

:mod:`cfa.detectors.counters.tracker` creates an alert when request counts show a failure. It then updates the alert
at each *tick*, the evaluation that runs every ten seconds.

The alert lists what is failing as *rows* of the count arrays. A row is one table's reads or its writes.

A failure is noticed some time after it begins. Its start, the *change point*, is therefore estimated by looking back
through the recent counts. Those are kept in *slots*, each of which covers ten seconds or a minute.
"""

from dataclasses import dataclass, field, fields, replace
from itertools import pairwise
from typing import Any

import msgspec
import numpy as np

from cfa.detectors.counters.counter_set import CounterSet, TickResult
from cfa.detectors.counters.policy import HOUR, RECENT_SECONDS, SEGMENTS
from cfa.detectors.counters.rowsets import distinct, minus, union
from cfa.incidents.incident import Incident
from cfa.statistics.change_point import change_point
from cfa.statistics.count_evidence import Rows
from cfa.statistics.count_policy import MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION, TICK_SECONDS
from cfa.statistics.count_recovery import QUIET_SECONDS, last_episode_start
from cfa.statistics.impact import FailureTrend, budget_burned, projected_budget_burn
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.packing import pack, unpack
from fivenines_core.model.subject import service_of
from fivenines_core.wire.marks import NEVER, Scope, Timestamp

MANY_ROWS = 50_000
MAX_ROWS_SAMPLED = 100
"""The number of an alert's rows that are examined one by one; the rest are assumed to be similar."""


@dataclass(slots=True, kw_only=True)
class CounterAlert:
    """An ongoing failure of a set of table rows, with its incident once one has been opened.

    * ``vantage``: the index of the source of the counts, clients or servers.
    * ``kind``, ``scope``: the extent of the failure (table, group, tables or service), and the labels that name it.
    * ``since``: the estimated start. ``good`` and ``bad`` count the requests from then on.
    * ``failing_seconds``: the time from the start to the last failure.
    * ``calm_since``, ``calm_good``, ``calm_bad``: the start and the counts of the current quiet period.
    * ``asked_at``: the time of the last tick that had any requests.
    * ``told_at``: the time of the last incident event.
    * ``returns``: the number of times that the failure came back soon after closing.
    * ``over_at``: the time at which the alert was closed.
    * ``log_m``, ``log_a``, ``log_e``: the strongest row's log evidence, its log threshold, and their difference.
    * ``spell_at``: the start of the current run of failures. It moves on after a pause, and past the failures that
      another incident explains.
    * ``children``: the ids of the incidents that were merged into this one.
    """

    vantage: int
    kind: str
    scope: Scope
    rows: Rows
    since: Timestamp
    good: int = 0
    bad: int = 0
    failing_seconds: float = 0.0
    calm_good: int = 0
    calm_bad: int = 0
    calm_since: Timestamp | None = None
    asked_at: Timestamp = NEVER
    told_at: Timestamp = NEVER
    returns: int = 0
    over_at: Timestamp = NEVER
    is_known: bool = True
    """True if the failure was reported, either by its own incident or by another incident that explains it."""
    log_e: float = 0.0
    log_m: float = 0.0
    log_a: float = 0.0
    worst: int = 0
    """The highest failure count in two consecutive ticks. That burst may be a fail-over, so it is discounted."""
    lately: int = 0
    """The failures in the latest tick."""
    spell_at: Timestamp = NEVER
    failed_at: Timestamp = NEVER
    """The time of the last failure."""
    tail: int = 0
    """The successes since the last failure."""
    incident: Incident | None = None
    children: list[str] = field(default_factory=list)

    @property
    def attempts(self) -> int:
        """The number of requests from the change point to the last failure."""
        return self.good + self.bad - self.tail

    @property
    def failure_ratio(self) -> float:
        """The fraction of those requests that failed."""
        return self.bad / self.attempts if self.bad else 0.0

    def subjects(self) -> Rows:
        """Return the numbers of the alert's tables in the table index."""
        return distinct(self.rows // 2)

    def widen(self, rows: Rows, counter_set: CounterSet) -> None:
        """Add ``rows`` to the alert, with their counts since its change point, or since their own if earlier."""
        new_rows = minus(rows, self.rows)
        if len(new_rows):
            self.rows = union(self.rows, new_rows)
            slots = self._recent_slots(new_rows, counter_set)
            first = change_point([(good, bad) for _, good, bad in slots], counter_set.tables.allowed(new_rows))
            self._add_slots(
                [slot for slot in slots if slot[0] >= min(self.since, slots[first][0] if slots else self.since)]
            )

    def recount(self, counter_set: CounterSet, *, after: float, since: float | None = None) -> None:
        """Recompute the counts from the last hour's slots, starting at ``since``.

        If ``since`` is None, start at the estimated change point among the slots from the time ``after`` on.
        """
        slots = [slot for slot in self._recent_slots(self.rows, counter_set) if slot[0] >= (since or after)]
        if since is None:
            slots = slots[
                change_point([(good, bad) for _, good, bad in slots], counter_set.tables.allowed(self.rows)) :
            ]
            slots = slots[last_episode_start(slots) :]
        self.good = self.bad = 0
        self._add_slots(slots)

    @staticmethod
    def _recent_slots(rows: Rows, counter_set: CounterSet) -> list[tuple[int, int, int]]:
        """Return (start time, good, bad) for the slots of the last hour, summed over ``rows``."""
        # If this many rows fail, the failure has only just begun, so the last five minutes are enough. Summing a whole
        # hour of all those rows would take a second.
        # The second argument counts age ranges (``SEGMENTS``): 1 is five minutes, and ``HOUR + 1`` an hour.
        return list(counter_set.tables.rings.recent_slots(rows, HOUR + 1 if len(rows) <= MANY_ROWS else 1))

    def _add_slots(self, slots: list[tuple[int, int, int]]) -> None:
        # Each slot is (start time, good, bad).
        self.good, self.bad = self.good + sum(s[1] for s in slots), self.bad + sum(s[2] for s in slots)
        # The most failures in two consecutive slots. The empty slot at the end gives a single slot a partner.
        self.worst += max((a[2] + b[2] for a, b in pairwise([*slots, (0, 0, 0)])), default=0)
        failing = [at for at, _, bad in slots if bad]
        for at in failing:
            self._record_failure_time(float(at))
        if failing:
            self.since = min(self.since, float(failing[0]))
            self.failing_seconds = max(self.failing_seconds, failing[-1] - self.since + TICK_SECONDS)

    def count_tick(self, tick: TickResult) -> tuple[int, int]:
        """Add a tick's counts for the alert's rows, and return them as (good, bad)."""
        good, bad = tick.totals_of(self.rows)
        self.good, self.bad = self.good + good, self.bad + bad
        self.worst, self.lately = max(self.worst, self.lately + bad), bad
        self.tail = 0 if bad else self.tail + good
        if good + bad:
            self.asked_at = float(tick.at)
        if bad:
            self._record_failure_time(float(tick.at - TICK_SECONDS))
            self.failing_seconds = max(self.failing_seconds, tick.at - self.since)
        return good, bad

    def has_failing_part(self, tick: TickResult, counter_set: CounterSet) -> bool:
        """Return whether a part still fails about as badly as the alert did. Large tenants must not hide a small one."""
        if tick.bad is None:
            return False
        parts = self.rows[counter_set.is_part[self.rows]]
        bad = tick.bad[parts]
        requests = bad if tick.good is None else bad + tick.good[parts]
        # It takes ``MIN_CONFIRMING_FAILURES`` failures. If a part has fewer requests than that, all must have failed.
        is_more_than_chance = bad >= np.clip(requests, 1, MIN_CONFIRMING_FAILURES)
        return bool(np.any(is_more_than_chance & (bad >= requests * self.failure_ratio / 2)))

    def _record_failure_time(self, at: float) -> None:
        if at - self.failed_at > QUIET_SECONDS[0]:
            self.spell_at = at
        self.failed_at = at

    def with_recent_ratio(self, incident: Incident, counter_set: CounterSet) -> Incident:
        """Return the incident with the failure ratio of the last :data:`RECENT_SECONDS`, if that is surely higher.

        This ratio decides whether another incident can explain the alert. The ratio since the start would let hours of
        mild, explained failures hide a new and worse fault.
        """
        ratio_low = max(incident.evidence.share_low, recent_ratio_low(counter_set, self.rows))
        return replace(incident, evidence=replace(incident.evidence, share_low=ratio_low))

    def has_improved_since(self, at: float, counter_set: CounterSet) -> bool:
        """Return whether the alert's rows have surely failed less often since ``at`` than from its start until then."""
        bad_before, requests_before = _totals(counter_set, self.rows, self.since, at - TICK_SECONDS)
        bad, requests = _totals(counter_set, self.rows, at, counter_set.at or 0)
        if not requests_before or not requests:
            return False
        _, ratio_high = jeffreys_interval(bad, requests)
        return ratio_high < bad_before / requests_before

    def quiet_seconds_needed(self, counter_set: CounterSet) -> float:
        """Return the time without failures after which the alert may close.

        Prometheus reports each pod of a service once per scrape interval, and the healthy pods in between. A route must
        therefore stay quiet for clearly longer than the recent pauses between its failures.
        """
        needed = QUIET_SECONDS[min(self.returns, len(QUIET_SECONDS) - 1)]
        # A database table has no service in its name, and needs no longer wait.
        if not service_of(counter_set.table_index.tables[int(self.rows[0]) // 2]):
            return needed
        failing = [at for at, _, bad in counter_set.tables.rings.recent_slots(self.rows, 1) if bad and at >= self.since]
        pause = max((later - earlier - TICK_SECONDS for earlier, later in pairwise(failing)), default=0)
        return max(needed, min(2 * pause, QUIET_SECONDS[-1]))

    def is_seen_by_both(self, counter_set: CounterSet) -> bool:
        """Return whether the other vantage counts failures of these rows too, or did earlier in the incident."""
        if self.incident is not None and self.incident.side == "both":
            return True
        # Find the same tables' rows at the other vantage. There are two vantages, 0 and 1.
        tables, subjects = counter_set.table_index.tables, counter_set.table_index.number_of[1 - self.vantage]
        rows = [
            2 * subjects[tables[row // 2]] + row % 2
            for row in self.rows[:MAX_ROWS_SAMPLED].tolist()
            if tables[row // 2] in subjects
        ]
        if not rows:
            return False
        bad, requests = _totals(counter_set, np.array(sorted(rows), np.int64), self.since, self.failed_at)
        return bad >= max(MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION * self.failure_ratio * requests)

    def burned_fraction(self, counter_set: CounterSet) -> float:
        """Return the fraction of the tables' 30-day budget burned since the change point, at the current rate."""
        rate = (self.good + self.bad) / max(self._elapsed_seconds(counter_set), TICK_SECONDS)
        return budget_burned(self.bad, self.attempts, counter_set.tables.allowed(self.rows), rate)

    def projected_burn(self, counter_set: CounterSet) -> float:
        """Return the fraction of the 30-day error budget that will be spent by the time someone can act.

        Apart from the worst burst, only the lower confidence bound of the failure ratio counts. Otherwise a few chance
        failures after a fail-over would look like a trend.
        """
        worst = min(self.worst, self.bad)
        rest = self.attempts + self.tail - worst
        trend = FailureTrend(
            failures=worst + (jeffreys_interval(self.bad - worst, rest)[0] * rest if rest else 0.0),
            attempts=self.attempts + self.tail,
            tail=self.tail,
            worst=worst,
            seconds=self._elapsed_seconds(counter_set),
        )
        return projected_budget_burn(trend, counter_set.tables.allowed(self.rows))

    def _elapsed_seconds(self, counter_set: CounterSet) -> float:
        return (counter_set.at or 0) - self.since


def recent_ratio_low(counter_set: CounterSet, rows: Rows) -> float:
    """Return the lower confidence bound of the failure ratio of ``rows`` in the last :data:`RECENT_SECONDS`."""
    now = counter_set.at or 0
    bad, requests = _totals(counter_set, rows, now - RECENT_SECONDS, now)
    return jeffreys_interval(bad, requests)[0] if requests else 0.0


def _totals(counter_set: CounterSet, rows: Rows, first: float, last: float) -> tuple[int, int]:
    """Return the failures and requests of ``rows`` in the slots that begin from ``first`` to ``last``, within an hour."""
    segments = 1 if (counter_set.at or 0) - first <= SEGMENTS[0].seconds else HOUR + 1
    slots = [slot for slot in counter_set.tables.rings.recent_slots(rows, segments) if first <= slot[0] <= last]
    return sum(bad for _, _, bad in slots), sum(good + bad for _, good, bad in slots)


def serialize_alert(alert: CounterAlert) -> dict[str, Any]:
    """Convert an alert to plain data for a checkpoint."""
    plain = {f.name: getattr(alert, f.name) for f in fields(alert) if f.name not in ("rows", "incident")}
    return plain | {"rows": pack(alert.rows), "incident": msgspec.to_builtins(alert.incident)}


def deserialize_alert(state: dict[str, Any]) -> CounterAlert:
    """Rebuild an alert from the result of :func:`serialize_alert`."""
    incident = Incident.from_json(state["incident"]) if state["incident"] else None
    return CounterAlert(**{**state, "rows": unpack(state["rows"]), "incident": incident})
