"""An evaluator without traffic, for tests of operators' actions."""

import asyncio

from fivenines_core.wire.series import FeedEntry


class Quiet:
    """A collector that has nothing."""

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Waits."""
        await asyncio.sleep(3600)
        return []
