"""Locks by key that exist only while somebody holds or wants them (shell)."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Hashable
from contextlib import asynccontextmanager


class KeyLocks:
    """A lock for each key, with one exclusive holder or several that share it. Waiters are served in order."""

    def __init__(self) -> None:
        self._waiting: dict[Hashable, deque[asyncio.Future[None]] | None] = {}
        """The queue of waiters for each locked key. It is None until somebody waits, which is rare."""
        self._sharers: dict[Hashable, int] = {}
        """The number of holders of each lock that is shared."""

    def share_now(self, key: Hashable) -> bool:
        """Try to take the lock in shared mode. Return False if it is held exclusively, or somebody waits for it.

        Use this only for writes whose log entry does not depend on the stored item. The log alone puts those in order.
        """
        sharers = self._sharers.get(key, 0)
        if key in self._waiting and (not sharers or self._waiting[key]):
            return False
        self._waiting[key], self._sharers[key] = None, sharers + 1
        return True

    def hold_now(self, key: Hashable) -> bool:
        """Try to take the lock exclusively, and return whether it was free."""
        if key in self._waiting:
            return False
        self._waiting[key] = None
        return True

    async def hold(self, key: Hashable) -> None:
        """Wait for the lock, and take it exclusively. A free lock is taken without yielding to the event loop."""
        if self.hold_now(key):
            return
        waiting = self._waiting[key]
        if waiting is None:
            waiting = self._waiting[key] = deque()
        turn = asyncio.get_running_loop().create_future()
        waiting.append(turn)
        try:
            await turn
        except asyncio.CancelledError:
            if not turn.cancelled():
                self.release(key)  # the lock had already passed to us, so pass it on
            raise

    def release(self, key: Hashable) -> None:
        """Release the lock. Once its last holder has done so, it passes to the first waiter."""
        others = self._sharers.pop(key, 1) - 1  # an exclusive lock has no entry there, and one holder
        if others:
            self._sharers[key] = others
            return
        waiting = self._waiting[key]
        while waiting:
            turn = waiting.popleft()
            if not turn.done():  # skip waiters that were cancelled
                turn.set_result(None)
                return
        del self._waiting[key]

    @asynccontextmanager
    async def held(self, key: Hashable) -> AsyncIterator[None]:
        """Hold the lock of ``key`` within the block."""
        await self.hold(key)
        try:
            yield
        finally:
            self.release(key)

    def __len__(self) -> int:
        """Return the number of locked keys."""
        return len(self._waiting)
