"""Detect tables whose responses are slower than their latency objective allows (pure).

Slowness has its own objective and incidents, and does not affect availability. The latencies come from canaries, and
from clients and servers that report request durations.

Slow tables are grouped, and page, like failing ones. Other services are judged by :mod:`cfa.detectors.slow`.
"""

from bisect import bisect_left
from collections.abc import Mapping
from itertools import accumulate, zip_longest
from typing import Any

import msgspec

from cfa.config.policy import EPISODE_GAP_SECONDS
from cfa.config.slow import SlowObjective
from cfa.dynamodb.tables.alert import CounterAlert
from cfa.dynamodb.tables.describe import AlertContext
from cfa.dynamodb.tables.request_failures import (
    MAX_SUBJECTS,
    ONE_CUSTOMER_ALONE,
    RequestFailureDetector,
    StoredCounters,
)
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.lifecycle import warning_example
from cfa.incidents.triage import Triage
from cfa.statistics.objective import Objective
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import counted_name, is_check, owner_of
from fivenines_core.wire.categories import Source
from fivenines_core.wire.incident import FailureExample
from fivenines_core.wire.latency_limit import buckets_within, latency_bounds
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.series import FeedEntry, Reading

MAX_EXAMPLES = 10
FAST_TO_END = 5
"""The number of fast responses in a row that a run of slow ones, a *spell*, needs in order to end."""
FORGET_SECONDS = 86_400.0


class SlowSpell(msgspec.Struct):
    """The latest run of slow responses of one check or table, with their histogram.

    ``fast`` counts the fast responses since the last slow one, at ``last_at``. The spell is over after a pause with
    enough of them. Spells only supply the examples in an incident, and do not decide whether it opens.
    """

    table: ServiceName
    endpoint: str
    """The name of the check, or empty for other responses."""
    since: Timestamp
    last_at: Timestamp = NEVER
    latency: list[int] = []
    fast: int = 0
    is_over: bool = False

    def example(self, limit_ms: float) -> FailureExample:
        """Return the spell as an example for an incident, with its start and the bounds of its median latency."""
        median_bucket = bisect_left(list(accumulate(self.latency)), sum(self.latency) / 2)
        lower_bounds = (0.0, *latency_bounds(limit_ms))  # each bucket ends where the next begins
        low = _latency_text(lower_bounds[median_bucket])
        if median_bucket + 1 < len(lower_bounds):
            detail = f"typically {low} to {_latency_text(lower_bounds[median_bucket + 1])}"
        else:
            detail = f"typically over {low}"
        return warning_example(self.since, "slow", self.endpoint or self.table, detail)


def _latency_text(ms: float) -> str:
    return f"{ms / 1000:g} s" if ms >= 1000 else f"{ms:g} ms"


class _StoredSlowness(StoredCounters):
    spells: list[SlowSpell]


class SlowResponseDetector(RequestFailureDetector):
    """A counter detector that counts responses within the latency limit as good and slower ones as bad.

    Failed requests are not counted. Wherever the base class speaks of failures, it means slow responses here.
    """

    stored_type = _StoredSlowness

    def __init__(
        self,
        region: str,
        slow: Mapping[str, SlowObjective],
        false_pages_per_year: float,
        triage: Triage,
        inventory: Inventory,
    ) -> None:
        objectives = {table: latency_objective.objective for table, latency_objective in slow.items()}
        default_objective = max(objectives.values())
        group_pattern = None
        settings = (region, Objective(default_objective, objectives), false_pages_per_year, group_pattern)
        super().__init__(settings, triage, inventory)
        self._slow = slow
        self._spells: dict[tuple[str, str], SlowSpell] = {}
        """The latest spell by its ``table`` and ``endpoint``."""

    def _limit(self, table: str) -> float | None:
        """Return a table's latency limit in ms, or None; a service's tables inherit the service's limit."""
        objective = self._slow.get(table) or self._slow.get(owner_of(table))
        return None if objective is None else objective.limit_ms

    def ingest(self, entry: FeedEntry) -> None:
        """Count the fast and slow responses in a feed entry's latency histograms."""
        for reading in entry.readings:
            limit = self._limit(reading.series.resource)
            if limit is not None and reading.latency and self._should_count(reading.series):
                within = sum(reading.latency[: buckets_within(limit)])
                slow = sum(reading.latency) - within
                self._count(reading, entry.received_at, (within, slow, 0))
                self._follow_spell(reading, buckets_within(limit))

    def _follow_spell(self, reading: Reading, fast_buckets: int) -> None:
        """Start, prolong or end a spell. The first ``fast_buckets`` of the reading's histogram are within the limit."""
        series, at = reading.series, float(reading.at)
        slow = reading.latency[fast_buckets:]
        check = series.check if series.source is Source.CANARY and is_check(series.operation) else None
        key = (counted_name(series), check or "")
        spell = self._spells.get(key)
        has_room = spell is not None or len(self._spells) < MAX_SUBJECTS
        if any(slow) and has_room:
            if spell is None or spell.is_over:
                spell = self._spells[key] = SlowSpell(*key, at)
            only_slow = [0] * fast_buckets + [*slow]
            spell.latency = [old + new for old, new in zip_longest(spell.latency, only_slow, fillvalue=0)]
            spell.last_at = max(at, spell.last_at)
            spell.fast = 0
        elif spell:
            spell.fast += sum(reading.latency)
            spell.is_over = spell.fast >= FAST_TO_END and at - spell.last_at > EPISODE_GAP_SECONDS

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """Forget old spells, and evaluate the counts."""
        if self.counter_set.is_tick_due(at):
            self._spells = {key: spell for key, spell in self._spells.items() if at - spell.last_at < FORGET_SECONDS}
        return super().evaluate(at)

    def _examples(self, alert: CounterAlert) -> tuple[FailureExample, ...]:
        """Describe the alert's main spell, and those that had not ended before it.

        The main spell has the most slow responses. Spells that are still going on come before those that are over.
        """
        tables = {self.counter_set.table_index.tables[subject] for subject in alert.subjects().tolist()}
        spells = [spell for spell in self._spells.values() if spell.table in tables and spell.last_at >= alert.since]
        spells.sort(key=lambda spell: (spell.is_over, -sum(spell.latency)))
        current = [spell for spell in spells if not spell.is_over or spell.last_at >= spells[0].since]
        return tuple(spell.example(limit) for spell in current[:MAX_EXAMPLES] if (limit := self._limit(spell.table)))

    def _alert_context(self, alert: CounterAlert) -> AlertContext:
        reports = self._combined_reports(alert)
        table = self.counter_set.table_index.name_of(int(alert.rows[0]))
        hosts = tuple(sorted({**reports.trusted, **reports.customers}))
        return AlertContext(
            hosts=hosts,
            finding="slow",
            ticket=ONE_CUSTOMER_ALONE if reports.is_one_client else "",
            limit_ms=self._limit(table),
            examples=self._examples(alert),
        )

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return super().state() | {"spells": list(self._spells.values())}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        super().load(state)
        spells = msgspec.convert(state["spells"], list[SlowSpell])
        self._spells = {(spell.table, spell.endpoint): spell for spell in spells}
