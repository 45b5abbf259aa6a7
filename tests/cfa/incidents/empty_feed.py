"""A collector without entries."""

import asyncio

from fivenines_core.wire.series import FeedEntry


class EmptyFeed:
    """A collector that has nothing."""

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Wait forever."""
        await asyncio.sleep(3600)
        return []
