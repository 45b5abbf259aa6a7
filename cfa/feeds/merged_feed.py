"""Read several collectors' feeds concurrently and serve their entries as one ordered feed (shell).

This module does the polling and retries. :mod:`cfa.feeds.merging` decides the order, and journals it as *runs*
(consecutive entries from one feed) so that a restart can reproduce it.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Mapping, Sequence

from cfa.feeds.merging import FeedMerger
from cfa.feeds.port import Feed, FeedGap, FeedRun, FeedUnavailable
from fivenines_core.io.tasks import cancel_and_wait, wait_at_most
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.api_monitoring import FeedState
from fivenines_core.wire.series import FeedEntry

logger = logging.getLogger("cfa.feeds")

READ_ENTRIES = 500
MAX_BUFFERED_ENTRIES = 2000
POLL_SECONDS = 10.0
BACKOFF_SECONDS = (0.2, 0.5, 1.0, 2.0)


class MergedFeed:
    """A :class:`cfa.feeds.port.Feed` that merges several feeds, keyed by URL. Its cursors number the merged order."""

    def __init__(
        self,
        feeds: Mapping[str, Feed],
        journaled_runs: Sequence[FeedRun] = (),
        *,
        monotonic: Callable[[], float] = time.monotonic,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._feeds = dict(feeds)
        self._journaled_runs = tuple(journaled_runs)
        self._monotonic = monotonic
        self._merger = self._create_merger(0, 0.0)
        self._tasks: list[asyncio.Task[None]] = []
        self._feed_changed = asyncio.Event()
        self._buffer_drained = asyncio.Event()
        self._last_error = ""
        self.on_missed_entries: Callable[[], None] = lambda: None
        self._clock = clock
        self._states = {name: FeedState(url=name, ok=False, since=None, error="not contacted yet") for name in feeds}

    def _create_merger(self, index: int, received_at: float) -> FeedMerger:
        return FeedMerger(
            tuple(self._feeds), self._journaled_runs, index=index, received_at=received_at, at=self._monotonic()
        )

    def resume(self, index: int, received_at: float) -> None:
        """Continue after the entry ``index``, replaying the journaled order."""
        self._merger = self._create_merger(index, received_at)

    def drain_journal(self) -> tuple[int | None, tuple[FeedRun, ...]]:
        """Return the changes for the next commit: the index after which to delete stored runs, and the new runs."""
        return self._merger.drain_journal()

    def states(self) -> list[FeedState]:
        """Return the health of each collector's feed."""
        return list(self._states.values())

    def _update_state(self, name: str, error: str | None) -> None:
        previous = self._states[name]
        changed = previous.since is None or previous.ok != (error is None)
        since = self._clock() if changed else previous.since
        self._states[name] = FeedState(url=name, ok=error is None, since=since, error=error)

    async def close(self) -> None:
        """Stop reading."""
        await cancel_and_wait(*self._tasks)

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Return the next merged entries; raise :class:`FeedUnavailable` if no collector responds."""
        if after != self._merger.index:
            raise FeedUnavailable(f"entry {after} was requested, but the merged feed is at {self._merger.index}")
        if not self._tasks:
            self._tasks = [asyncio.create_task(self._poll_feed(name, feed)) for name, feed in self._feeds.items()]
        deadline = self._monotonic() + wait_seconds
        while True:
            self._feed_changed.clear()
            now = self._monotonic()
            if entries := self._merger.next_entries(limit, now):
                self._buffer_drained.set()
                return entries
            if self._merger.all_down:
                raise FeedUnavailable(self._last_error)
            if now >= deadline:
                return []
            await self._wait(min(deadline, self._merger.ready_at() or deadline) - now)

    async def _wait(self, seconds: float) -> None:
        await wait_at_most(max(0.001, seconds), self._feed_changed.wait())

    async def _poll_feed(self, name: str, feed: Feed) -> None:
        """Poll one feed until cancelled, backing off after errors."""
        failures = 0
        while True:
            while self._merger.buffered_count(name) >= MAX_BUFFERED_ENTRIES:
                self._buffer_drained.clear()
                await self._buffer_drained.wait()
            try:
                entries = await feed.read(self._merger.read_cursor(name), limit=READ_ENTRIES, wait_seconds=POLL_SECONDS)
            except FeedGap as gap:
                logger.warning(
                    "the feed of %s continues at entry %d, not after %d",
                    name,
                    gap.oldest,
                    self._merger.read_cursor(name),
                )
                if gap.oldest > self._merger.read_cursor(name):
                    self.on_missed_entries()
                self._merger.skip_to(name, gap.oldest)
                await asyncio.sleep(0.1)
            except FeedUnavailable as error:
                if not failures:
                    logger.warning("cannot read the feed of %s: %s", name, error)
                failures += 1
                self._update_state(name, str(error))
                self._last_error = f"{without_secrets(name)}: {error}"
                self._merger.mark_down(name)
                self._feed_changed.set()
                await asyncio.sleep(BACKOFF_SECONDS[min(failures, len(BACKOFF_SECONDS)) - 1])
            else:
                if failures:
                    logger.info("the feed of %s is readable again", name)
                failures = 0
                self._update_state(name, None)
                self._merger.add_entries(name, entries, self._monotonic())
                self._feed_changed.set()
