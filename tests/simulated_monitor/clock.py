"""Virtual time: callbacks run in the order of their times, without waiting (pure)."""

import heapq
import itertools
from collections.abc import Callable


class VirtualClock:
    """An event queue. ``now`` is in seconds since the start of the world."""

    def __init__(self) -> None:
        self.now = 0.0
        self._order = itertools.count()
        self._queue: list[tuple[float, int, Callable[..., object], tuple[object, ...]]] = []

    def call_at(self, at: float, callback: Callable[..., object], *arguments: object) -> None:
        """Schedule a call. Calls for the same time run in the order in which they were scheduled."""
        heapq.heappush(self._queue, (max(at, self.now), next(self._order), callback, arguments))

    def run(self, until: float) -> None:
        """Run all calls that are due up to ``until``."""
        while self._queue and self._queue[0][0] <= until:
            self.now, _, callback, arguments = heapq.heappop(self._queue)
            callback(*arguments)
