"""Stop a user's pattern that a stranger's line has made slow (shell)."""

import signal
import time
from math import inf

from collector.logs.judging import PatternTooSlowError

PATTERN_SECONDS = 0.05
BLOCK_SECONDS = 3.0
"""Thousands of slow values in one block would outlast the worker, and the next worker would begin with the same block."""


class PatternTimeLimit:
    """Limits the CPU time within it. It takes over a signal, and so works only in the main thread."""

    def __init__(self) -> None:
        self._is_running = False
        self._block_ends_at = inf
        signal.signal(signal.SIGVTALRM, self._interrupt)

    def begin_block(self) -> None:
        """Allow patterns for the next ``BLOCK_SECONDS`` of CPU time."""
        self._block_ends_at = time.process_time() + BLOCK_SECONDS

    def __enter__(self) -> None:
        if time.process_time() > self._block_ends_at:
            raise PatternTooSlowError
        self._is_running = True
        signal.setitimer(signal.ITIMER_VIRTUAL, PATTERN_SECONDS)

    def __exit__(self, *_: object) -> None:
        self._is_running = False
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)

    def _interrupt(self, *_: object) -> None:
        if self._is_running:
            raise PatternTooSlowError
