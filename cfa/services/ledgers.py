"""Define how uptime and reports read a ledger, and combine several ledgers into one (shell)."""

import asyncio
from collections.abc import Sequence
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from fivenines_core.model.part_detail import PartDetail
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.totals import Totals, merge_totals

DETAILED_SECONDS = 3_600
"""The longest time for which the counts of all parts are read at once."""


class LedgerSource(Protocol):
    """A source of ledger counts: one collector, several collectors, or a folder of history files."""

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the sums of the intervals that begin in ``[start, end)``.

        ``kind`` is one of :data:`~fivenines_core.wire.totals.KINDS`. ``parts`` lets the ledger leave out details of
        services' parts: ``"failing"`` asks only for their intervals with a failure or with only left-out requests,
        and ``"summed"`` for one sum each. Raises ``FeedUnavailable``.
        """
        ...

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the probes that were due in ``[start, end)`` but not made. Raises ``FeedUnavailable``."""
        ...

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return the exclusions: the times that operators have taken out of the figures, as for maintenance.

        Exclusions that were later undone are returned too. Raises ``FeedUnavailable``.
        """
        ...


class ObservedLedger:
    """A ledger that notes the end of the latest counts that were read from it."""

    def __init__(self, ledger: LedgerSource) -> None:
        self._ledger = ledger
        self.read_until = 0.0

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the ledger's sums."""
        self.read_until = max(self.read_until, end)
        return await self._ledger.totals(kind, start, end, parts)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the ledger's unobserved probes."""
        return await self._ledger.unobserved(start, end)

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return the ledger's exclusions."""
        return await self._ledger.excluded_times()


class CombinedLedgers:
    """Several ledgers read as one, by adding their sums. If any ledger does not respond, the read fails."""

    def __init__(self, sources: Sequence[LedgerSource]) -> None:
        self._sources = tuple(sources)

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the sums of all ledgers, added together."""
        per_ledger = await asyncio.gather(*(source.totals(kind, start, end, parts) for source in self._sources))
        is_for_failing_parts = kind == "tables" and parts == "failing"
        if is_for_failing_parts and len(per_ledger) == 1:
            return per_ledger[0]  # it may have millions of rows, and its reader sorts them anyway
        merged = await asyncio.to_thread(merge_totals, per_ledger)
        if not is_for_failing_parts:
            return merged
        # Each ledger has returned a part's interval only if it has a failure there. If it failed at one collector, its
        # successes at the others are needed too. So each ledger is asked for the failing rows that it has left out.
        failing = merged.failing()
        left_out = []
        for source, own in zip(self._sources, per_ledger, strict=True):
            is_answered = await asyncio.to_thread(_is_among, failing, own)
            left_out += await _read_same_rows(source, failing.take(~is_answered))
        return await asyncio.to_thread(merge_totals, [merged, *left_out])

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the unobserved probes of all ledgers."""
        per_ledger = await asyncio.gather(*(source.unobserved(start, end) for source in self._sources))
        return [row for rows in per_ledger for row in rows]

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return the exclusions of all ledgers."""
        return [exclusion for source in self._sources for exclusion in await source.excluded_times()]


async def _read_same_rows(source: LedgerSource, wanted: Totals) -> list[Totals]:
    """Return what one ledger has counted for the parts and intervals of these rows."""
    if not wanted.key.size:
        return []
    # The sums are quick to read, and usually show that this collector does not count those parts at all.
    sums = await source.totals("tables", *_span_of(wanted.start), "summed")
    counted = {(key.resource, key.source) for key in sums.keys}
    is_counted = np.array([(key.resource, key.source) in counted for key in wanted.keys])
    wanted = wanted.take(is_counted[wanted.key])
    found = []
    chunks = wanted.start // DETAILED_SECONDS
    for chunk in np.unique(chunks):
        of_chunk = wanted.take(chunks == chunk)
        everything = await source.totals("tables", *_span_of(of_chunk.start))
        found.append(everything.take(await asyncio.to_thread(_is_among, everything, of_chunk)))
    return found


def _span_of(starts: Ints) -> tuple[int, int]:
    return int(starts.min()), int(starts.max()) + INTERVAL_SECONDS


def _is_among(rows: Totals, others: Totals) -> NDArray[np.bool_]:
    """Return for each row whether ``others`` has one of the same part, source and interval, excluded or not."""
    numbers: dict[object, int] = {}

    def codes(totals: Totals) -> Ints:
        parts = [(key.resource, key.source, key.level, key.operation, key.at_node) for key in totals.keys]
        of_key = np.array([numbers.setdefault(part, len(numbers)) for part in parts], np.int64)
        # The interval and the part are packed into one number. There are no more parts than keys, so no two collide.
        return totals.start * (len(rows.keys) + len(others.keys)) + of_key[totals.key]

    return np.isin(codes(rows), codes(others))
