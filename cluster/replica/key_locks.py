"""Locks by key that exist only while somebody holds or wants them (shell)."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Hashable
from contextlib import asynccontextmanager


class KeyLocks:
    """One holder per key at a time, or several that share it; first come, first served."""

    def __init__(self) -> None:
        self._waiting: dict[Hashable, deque[asyncio.Future[None]] | None] = {}
        """By key that is held: those who want it next; None as long as nobody does, which is nearly always."""
        self._sharers: dict[Hashable, int] = {}

    def share_now(self, key: Hashable) -> bool:
        """Share the lock of ``key`` until :meth:`release`, unless somebody holds it alone or waits for it.

        Only for writes whose log entry does not depend on the stored item: the log alone puts those in order.
        """
        sharers = self._sharers.get(key, 0)
        if key in self._waiting and (not sharers or self._waiting[key]):
            return False
        self._waiting[key], self._sharers[key] = None, sharers + 1
        return True

    def hold_now(self, key: Hashable) -> bool:
        """Hold the lock of ``key`` until :meth:`release`, if it is free."""
        if key in self._waiting:
            return False
        self._waiting[key] = None
        return True

    async def hold(self, key: Hashable) -> None:
        """Hold the lock of ``key`` until :meth:`release`; a lock that is free is held without a pause."""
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
                self.release(key)  # it was our turn already
            raise

    def release(self, key: Hashable) -> None:
        """Let the next one hold it."""
        if others := self._sharers.pop(key, 1) - 1:
            self._sharers[key] = others
            return
        waiting = self._waiting[key]
        while waiting:
            turn = waiting.popleft()
            if not turn.done():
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
        """Keys that are held or wanted."""
        return len(self._waiting)
