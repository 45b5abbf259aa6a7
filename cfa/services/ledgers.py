"""Define how uptime and reports read a ledger, and combine several ledgers into one (shell).

A *ledger* is a collector's database of probe and request counts, summed in five-minute intervals.
"""

import asyncio
from collections.abc import Sequence
from typing import Protocol

from fivenines_core.model.part_detail import PartDetail
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.totals import Totals, merge_totals


class LedgerSource(Protocol):
    """A source of ledger counts: one collector, several collectors, or a folder of history files."""

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the sums of the intervals that begin in ``[start, end)``.

        ``kind`` is one of :data:`~fivenines_core.wire.totals.KINDS`. Raises ``FeedUnavailable``.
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


class CombinedLedgers:
    """Several ledgers read as one, by adding their sums. If any ledger does not respond, the read fails."""

    def __init__(self, sources: Sequence[LedgerSource]) -> None:
        self._sources = tuple(sources)

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Return the sums of all ledgers, added together."""
        per_ledger = await asyncio.gather(*(source.totals(kind, start, end, parts) for source in self._sources))
        return await asyncio.to_thread(merge_totals, per_ledger)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the unobserved probes of all ledgers."""
        per_ledger = await asyncio.gather(*(source.unobserved(start, end) for source in self._sources))
        return [row for rows in per_ledger for row in rows]

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return the exclusions of all ledgers."""
        return [exclusion for source in self._sources for exclusion in await source.excluded_times()]
