"""A fake outlet for customers' counts."""

from collector.ingest.submission import LastPoint
from collector.ledger.writer import StorageUnavailableError
from fivenines_core.wire.series import Reading, Unobserved

Delivered = tuple[str, str, tuple[Reading, ...], tuple[Unobserved, ...]]


class Outlet:
    """Takes what is delivered, unless it is broken."""

    def __init__(self) -> None:
        self.taken: list[Delivered] = []
        self.is_broken = False

    async def deliver(
        self,
        customer: str,
        zone: str,
        readings: tuple[Reading, ...],
        unobserved: tuple[Unobserved, ...] = (),
        points: tuple[LastPoint, ...] = (),
    ) -> None:
        """As the real one."""
        if self.is_broken:
            raise StorageUnavailableError("disk full")
        self.taken.append((customer, zone, readings, unobserved))

    async def note(self, points: tuple[LastPoint, ...]) -> None:
        """Accept a note like the real one, and ignore it."""

    @property
    def total(self) -> int:
        """All that was counted."""
        return sum(sum(reading.counts.values()) for _, _, readings, _ in self.taken for reading in readings)

    @property
    def unobserved(self) -> int:
        """The number of events reported as unobserved."""
        return sum(missing.count for _, _, _, gaps in self.taken for missing in gaps)
