"""Track one ongoing failure of one or more tables: its start time, request counts and signs of recovery (pure).

:mod:`cfa.dynamodb.tables.tracker` creates an alert when request counts show a failure, and updates it at each tick.
A failure is noticed some time after it begins. Its start, the *change point*, is therefore estimated by looking back
through the slots of recent counts.
"""

from dataclasses import replace
from itertools import pairwise
from typing import Any

import msgspec
import numpy as np
from msgspec import field

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.statistics.impact import FailureTrend, budget_burned, projected_budget_burn
from cfa.dynamodb.statistics.quiet_time import QUIET_SECONDS, last_run_start
from cfa.dynamodb.tables import layout
from cfa.dynamodb.tables.counter_set import CounterSet, TickResult
from cfa.dynamodb.tables.policy import FIVE_MINUTES, HOUR, RECENT_SECONDS, SEGMENTS
from cfa.dynamodb.tables.rings import SlotTotals
from cfa.dynamodb.tables.rowsets import distinct, minus, union
from cfa.incidents.incident import Incident
from cfa.statistics.change_point import change_point
from cfa.statistics.count_policy import MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION, TICK_SECONDS
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.packing import pack, unpack
from fivenines_core.model.resources import service_of
from fivenines_core.wire.marks import NEVER, ScopeMapping, Timestamp

MANY_ROWS = 50_000
MAX_ROWS_SAMPLED = 100
"""The number of an alert's rows that are examined one by one; the rest are assumed to be similar."""


class CounterAlert(msgspec.Struct, kw_only=True):
    """An ongoing failure of some rows, each a table's reads or writes, with its incident once one has been opened."""

    vantage: int
    """The index in ``VANTAGES`` of those who count the requests."""
    kind: str
    """The extent of the failure: ``table``, ``group``, ``tables`` or ``service``."""
    scope: ScopeMapping
    rows: Rows
    since: Timestamp
    """The estimated start. ``good`` and ``bad`` count the requests from then on."""
    good: int = 0
    bad: int = 0
    failing_seconds: float = 0.0
    """The time from the start to the last failure."""
    quiet_good: int = field(default=0, name="calm_good")
    quiet_bad: int = field(default=0, name="calm_bad")
    quiet_since: Timestamp | None = field(default=None, name="calm_since")
    """The counts and the start of the latest ticks that look like a recovery, if there are any."""
    requested_at: Timestamp = field(default=NEVER, name="asked_at")
    """The last tick that had any requests."""
    last_event_at: Timestamp = field(default=NEVER, name="told_at")
    returns: int = 0
    """The number of times that the failure came back soon after closing."""
    closed_at: Timestamp = field(default=NEVER, name="over_at")
    was_reported: bool = field(default=True, name="is_known")
    """True if the failure was reported, either by its own incident or by another incident that explains it."""
    log_e: float = 0.0
    """The strongest row's ``log_evidence`` minus its ``log_threshold``. From 0 up, that row is significant alone."""
    log_evidence: float = field(default=0.0, name="log_m")
    """The logarithm of that row's score in the statistical test, which grows with its failures."""
    log_threshold: float = field(default=0.0, name="log_a")
    """The logarithm of the score from which that row's failures are more than chance."""
    worst_burst: int = field(default=0, name="worst")
    """The highest failure count in two consecutive ticks. That burst may be a fail-over, so it is discounted."""
    latest_failures: int = field(default=0, name="lately")
    """The failures in the latest tick."""
    run_began_at: Timestamp = field(default=NEVER, name="spell_at")
    """The start of the failures that another incident, a *cause*, must explain in order to keep this alert from paging.

    After a pause in the failures, it is set to the next failure. When a cause is found, it is set to the latest one.
    """
    failed_at: Timestamp = NEVER
    """The time of the last failure."""
    tail: int = 0
    """The successes since the last failure."""
    incident: Incident | None = None
    children: list[str] = field(default_factory=list)
    """The ids of the incidents that were merged into this one."""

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
        return distinct(layout.subject_of(self.rows))

    def widen(self, rows: Rows, counter_set: CounterSet) -> None:
        """Add ``rows`` to the alert, with their counts since its change point, or since their own if earlier."""
        new_rows = minus(rows, self.rows)
        if not len(new_rows):
            return
        self.rows = union(self.rows, new_rows)
        if slots := _recent_slots(counter_set, new_rows):
            own_start = slots[first_failing_slot(counter_set, new_rows, slots)].at
            self._add_slots([slot for slot in slots if slot.at >= min(self.since, own_start)])

    def recount(self, counter_set: CounterSet, *, after: float, since: float | None = None) -> None:
        """Recompute the counts from the last hour's slots, starting at ``since``.

        If ``since`` is None, start at the estimated change point among the slots from the time ``after`` on. If the
        failures have paused since then for long enough to close an alert, start with their last run instead.
        """
        slots = [slot for slot in _recent_slots(counter_set, self.rows) if slot.at >= (since or after)]
        if since is None:
            slots = slots[first_failing_slot(counter_set, self.rows, slots) :]
            slots = slots[last_run_start(slots) :]
        self.good = self.bad = 0
        self._add_slots(slots)

    def _add_slots(self, slots: list[SlotTotals]) -> None:
        """Add the counts of past slots, oldest first, and move the start back if they show an earlier failure."""
        self.good += sum(slot.good for slot in slots)
        self.bad += sum(slot.bad for slot in slots)
        failures = [slot.bad for slot in slots] + [0]  # the zero gives a single slot a partner
        # When the alert is widened, the worst burst of the new rows is added to that of the old ones.
        self.worst_burst += max((first + second for first, second in pairwise(failures)), default=0)
        failing = [slot.at for slot in slots if slot.bad]
        for at in failing:
            self._record_failure_time(float(at))
        if failing:
            self.since = min(self.since, float(failing[0]))
            self.failing_seconds = max(self.failing_seconds, failing[-1] - self.since + TICK_SECONDS)

    def count_tick(self, tick: TickResult) -> tuple[int, int]:
        """Add a tick's counts for the alert's rows, and return them as (good, bad)."""
        good, bad = tick.totals_of(self.rows)
        self.good += good
        self.bad += bad
        self.worst_burst = max(self.worst_burst, self.latest_failures + bad)
        self.latest_failures = bad
        self.tail = 0 if bad else self.tail + good
        if good + bad:
            self.requested_at = float(tick.at)
        if bad:
            self._record_failure_time(float(tick.at - TICK_SECONDS))
            self.failing_seconds = max(self.failing_seconds, tick.at - self.since)
        return good, bad

    def _record_failure_time(self, at: float) -> None:
        follows_pause = at - self.failed_at > QUIET_SECONDS[0]  # the shortest quiet time that can close an alert
        if follows_pause:
            self.run_began_at = at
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

        The time is taken from ``QUIET_SECONDS``, and grows with each return of the failure.

        Prometheus reports each pod of a service once per scrape interval, and the healthy pods in between. A route must
        therefore stay quiet for clearly longer than the recent pauses between its failures.
        """
        needed = QUIET_SECONDS[min(self.returns, len(QUIET_SECONDS) - 1)]
        # A database table has no service in its name, and needs no longer wait.
        if not service_of(counter_set.table_index.name_of(int(self.rows[0]))):
            return needed
        slots = counter_set.tables.rings.recent_slots(FIVE_MINUTES, self.rows)
        failing = [slot.at for slot in slots if slot.bad and slot.at >= self.since]
        pause = max((later - earlier - TICK_SECONDS for earlier, later in pairwise(failing)), default=0)
        return max(needed, min(2 * pause, QUIET_SECONDS[-1]))

    def is_seen_by_both(self, counter_set: CounterSet) -> bool:
        """Return whether the other vantage counts failures of these rows too, or did earlier in the incident."""
        if self.incident is not None and self.incident.side == "both":
            return True
        table_index = counter_set.table_index
        other_subjects = table_index.number_of[layout.other_vantage(self.vantage)]
        rows = [
            layout.row_of(other_subjects[table], layout.side_of(row))
            for row in self.rows[:MAX_ROWS_SAMPLED].tolist()
            if (table := table_index.name_of(row)) in other_subjects
        ]
        if not rows:
            return False
        bad, requests = _totals(counter_set, np.array(sorted(rows), np.int64), self.since, self.failed_at)
        # The other vantage must count a few failures, and a certain fraction of those that this alert's ratio predicts.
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
        worst = min(self.worst_burst, self.bad)
        requests = self.attempts + self.tail  # ``attempts`` leaves out the successes since the last failure
        other_requests = requests - worst
        other_ratio_low = jeffreys_interval(self.bad - worst, other_requests)[0] if other_requests else 0.0
        trend = FailureTrend(
            failures=worst + other_ratio_low * other_requests,
            attempts=requests,
            tail=self.tail,
            worst=worst,
            seconds=self._elapsed_seconds(counter_set),
        )
        return projected_budget_burn(trend, counter_set.tables.allowed(self.rows))

    def _elapsed_seconds(self, counter_set: CounterSet) -> float:
        return (counter_set.at or 0) - self.since


def first_failing_slot(counter_set: CounterSet, rows: Rows, slots: list[SlotTotals]) -> int:
    """Return the index of the slot in which ``rows`` most likely began to fail."""
    return change_point([(slot.good, slot.bad) for slot in slots], counter_set.tables.allowed(rows))


def _recent_slots(counter_set: CounterSet, rows: Rows) -> list[SlotTotals]:
    """Return the slots of the last hour, summed over ``rows``."""
    # If this many rows fail, the failure has only just begun, so the last five minutes are enough. Summing a whole hour
    # of all those rows would take a second.
    window = FIVE_MINUTES if len(rows) > MANY_ROWS else HOUR
    return list(counter_set.tables.rings.recent_slots(window, rows))


def recent_ratio_low(counter_set: CounterSet, rows: Rows) -> float:
    """Return the lower confidence bound of the failure ratio of ``rows`` in the last :data:`RECENT_SECONDS`."""
    now = counter_set.at or 0
    bad, requests = _totals(counter_set, rows, now - RECENT_SECONDS, now)
    return jeffreys_interval(bad, requests)[0] if requests else 0.0


def _totals(counter_set: CounterSet, rows: Rows, first: float, last: float) -> tuple[int, int]:
    """Return the failures and requests of ``rows`` in the slots that begin from ``first`` to ``last``, within an hour."""
    window = FIVE_MINUTES if (counter_set.at or 0) - first <= SEGMENTS[FIVE_MINUTES].seconds else HOUR
    slots = [slot for slot in counter_set.tables.rings.recent_slots(window, rows) if first <= slot.at <= last]
    return sum(slot.bad for slot in slots), sum(slot.good + slot.bad for slot in slots)


_FIELD_BY_STORED_NAME = {each.encode_name: each.name for each in msgspec.structs.fields(CounterAlert)}


def serialize_alert(alert: CounterAlert) -> dict[str, Any]:
    """Convert an alert to plain data for a checkpoint."""
    plain = {stored: getattr(alert, name) for stored, name in _FIELD_BY_STORED_NAME.items()}
    del plain["rows"], plain["incident"]
    return plain | {"rows": pack(alert.rows), "incident": msgspec.to_builtins(alert.incident)}


def deserialize_alert(state: dict[str, Any]) -> CounterAlert:
    """Rebuild an alert from the result of :func:`serialize_alert`."""
    incident = Incident.from_json(state["incident"]) if state["incident"] else None
    decoded = {**state, "rows": unpack(state["rows"]), "incident": incident}
    return CounterAlert(**{_FIELD_BY_STORED_NAME[stored]: value for stored, value in decoded.items()})
