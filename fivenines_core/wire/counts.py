"""Sum per-second readings into five-minute rows for the ledger (pure).

Each row belongs to one series and holds a count vector, with one element per outcome and then one per latency bucket.
Rows are merged by adding their vectors, so any order of arrival gives the same ledger. The vectors are tuples here,
and columns of an array in :mod:`collector.ledger.columns`.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from operator import add

from msgspec import structs

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Outcome
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading, Series

OUTCOMES: tuple[Outcome, ...] = tuple(Outcome)
LEFT_OUT_COLUMNS = [column for column, outcome in enumerate(OUTCOMES) if outcome.is_excluded]
"""The places among the ``OUTCOMES`` of those that are neither good nor bad."""
BUCKETS = len(LATENCY_BOUNDS_MS) + 1
WIDTH = len(OUTCOMES) + BUCKETS
OUTCOME_COLUMNS: tuple[str, ...] = tuple(outcome.value for outcome in OUTCOMES)
LATENCY_COLUMNS: tuple[str, ...] = (*(f"latency_le_{bound:g}_ms" for bound in LATENCY_BOUNDS_MS), "latency_over_ms")
"""Column names of a count vector's latency buckets, which follow ``OUTCOME_COLUMNS``."""

CountVector = tuple[int, ...]
"""``WIDTH`` integers: counts in the order of ``OUTCOMES``, then the latency buckets."""

EMPTY: CountVector = (0,) * WIDTH
NO_LATENCY = (0,) * BUCKETS


@dataclass(frozen=True, slots=True)
class LedgerKey:
    """The key of a ledger row. ``untrusted`` separates counts from a host that had marked its results as untrusted."""

    start: int
    series: Series
    untrusted: bool = False


def count_vector_of(reading: Reading) -> CountVector:
    """Return a reading's outcome counts and latency buckets as one vector."""
    counts = reading.counts
    return (*[counts.get(outcome, 0) for outcome in OUTCOMES], *(reading.latency or NO_LATENCY))


def merge(first: CountVector, second: CountVector) -> CountVector:
    """Add two count vectors."""
    return tuple(map(add, first, second, strict=True))


def collect(readings: Iterable[Reading], *, untrusted: bool) -> dict[LedgerKey, CountVector]:
    """Sum the readings' count vectors by ledger row, regardless of software version."""
    rows: dict[LedgerKey, CountVector] = {}
    for reading in readings:
        key = LedgerKey(interval_of(reading.at), _without_version(reading.series), untrusted)
        vector = count_vector_of(reading)
        previous = rows.get(key)
        rows[key] = vector if previous is None else merge(previous, vector)
    return rows


def _without_version(series: Series) -> Series:
    """Drop the software version, which the ledger omits because each deployment would double its series."""
    return series if series.software_version is None else structs.replace(series, software_version=None)


def counts_of(vector: CountVector) -> dict[Outcome, int]:
    """Return the non-zero outcome counts of a count vector."""
    return {outcome: count for outcome, count in zip(OUTCOMES, vector, strict=False) if count}


def latency_of(vector: CountVector) -> tuple[int, ...]:
    """Return the latency histogram of a count vector, or an empty tuple if nothing was measured."""
    latency = vector[len(OUTCOMES) :]
    return latency if any(latency) else ()
