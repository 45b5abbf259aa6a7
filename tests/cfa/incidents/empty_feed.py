"""A feed without entries."""

import asyncio

from fivenines_core.wire.series import FeedEntry


class Quiet:
    """A collector that has nothing."""

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Waits."""
        await asyncio.sleep(3600)
        return []
