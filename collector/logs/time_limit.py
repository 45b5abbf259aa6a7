"""Stop a user's pattern that a stranger's line has made slow (shell)."""

import signal
from typing import NoReturn

from collector.logs.judging import PatternTooSlowError

PATTERN_SECONDS = 0.05


class PatternTimeLimit:
    """Limits the CPU time within it. It takes over a signal, and so works only in the main thread."""

    def __init__(self) -> None:
        self._is_running = False
        signal.signal(signal.SIGVTALRM, self._interrupt)

    def __enter__(self) -> None:
        self._is_running = True
        signal.setitimer(signal.ITIMER_VIRTUAL, PATTERN_SECONDS)

    def __exit__(self, *_: object) -> None:
        self._is_running = False
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)

    def _interrupt(self, *_: object) -> None:
        if self._is_running:
            raise PatternTooSlowError
