"""Read what the ledger keeps of the canaries besides their counts: their health and each failed attempt (shell)."""

import msgspec

from collector.queries.reading_thread import ReadingThread
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import FailureRow, HealthSpan
from fivenines_core.wire.observation import Observation


class CanaryRecords:
    """Reads these records from the ledger's SQLite file."""

    def __init__(self, thread: ReadingThread, renames: Renames) -> None:
        self._thread = thread
        self._renames = renames

    async def health_spans(self, start: float, end: float) -> list[HealthSpan]:
        """Return the canary hosts' self-reported health spans that overlap ``[start, end)``."""
        query = "SELECT host, zone, since, until, recused, reasons FROM health_spans WHERE until >= ? AND since < ? ORDER BY since, host"
        return [
            HealthSpan(
                host=host,
                zone=zone,
                since=since,
                until=until,
                untrusted=bool(untrusted),
                reasons=tuple(msgspec.json.decode(reasons)),
            )
            for host, zone, since, until, untrusted, reasons in await self._thread.fetch(query, (start, end))
        ]

    async def failures(self, start: float, end: float, limit: int) -> list[FailureRow]:
        """Return up to ``limit`` failed attempts whose intended start is in ``[start, end)``, oldest first."""
        query = (
            "SELECT f.host, f.zone, f.vantage, f.received_at, f.recused, f.observation, max(j.fate), max(j.detail)"
            " FROM failures f LEFT JOIN fates j ON j.at = f.at AND j.host = f.host"
            " WHERE f.at >= ? AND f.at < ? GROUP BY f.at, f.id ORDER BY f.at, f.id LIMIT ?"
        )
        return [
            FailureRow(
                host=host,
                zone=zone,
                source=Source(source),
                received_at=received_at,
                untrusted=bool(untrusted),
                observation=self._renames.observation(msgspec.json.decode(body, type=Observation)),
                fate=fate,
                fate_detail=detail or None,
            )
            for host, zone, source, received_at, untrusted, body, fate, detail in await self._thread.fetch(
                query, (start, end, limit)
            )
        ]
