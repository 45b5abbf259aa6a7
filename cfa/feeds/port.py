"""What a feed is: entries in an order, and what it says when there are none (pure)."""

from dataclasses import dataclass
from typing import Protocol

from fivenines_core.wire.series import FeedEntry


class FeedUnavailable(Exception):
    """The collector did not answer, or not with a feed; the text says why."""


class FeedGap(Exception):
    """The entries after the cursor are no longer kept; ``oldest`` is the first that is."""

    def __init__(self, oldest: int) -> None:
        super().__init__(f"the collector's oldest entry is {oldest}")
        self.oldest = oldest


class Feed(Protocol):
    """Where entries come from."""

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Entries after the cursor, oldest first; raises :class:`FeedUnavailable` or :class:`FeedGap`."""
        ...


@dataclass(frozen=True, slots=True)
class FeedState:
    """Whether a collector feeds us: since when it does, or does not (UTC epoch seconds), and why not (``error``)."""

    url: str
    ok: bool
    since: float | None
    error: str | None
