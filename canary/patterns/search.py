"""Search for a user's pattern: on the event loop if that is certain to be quick, or else in a helper process (shell).

``re`` holds the interpreter's lock until it is done, so a thread would stall the loop too. All checks share three
helpers, each started at first use, so that a quick search never waits behind slow ones:

1. ``_FIRST_TRY`` gives a search ``TRY_CPU_SECONDS``. If that is too short, the check's pattern is noted as slow.
2. ``_REPEATED_TRY`` takes its place for a pattern that is already noted. If that try suffices, the note is removed.
3. ``_LONG_SEARCH`` gives a search ``MAX_CPU_SECONDS``, after either try was too short.

A search that is given up is blamed on the pattern if it is known to need at least half of the time that it had.
Otherwise it has mostly waited for other checks, which is the canary's own fault (``PATTERN_NOT_SEARCHED``).
"""

import asyncio
import contextlib
import marshal
import math
import signal
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from time import monotonic
from typing import NamedTuple

from canary.patterns.cost import max_steps
from canary.patterns.match import Match, PatternTooSlow, search_here
from canary.patterns.pacing import TURN_STEPS, take_turn
from fivenines_core.wire.own_faults import PATTERN_NOT_SEARCHED

TRY_CPU_SECONDS = 0.025
MAX_CPU_SECONDS = 1.0
MIN_WAIT_SECONDS = 0.25
"""The time for a slow pattern's search if the response came just before the deadline."""
DEADLINE_MARGIN_SECONDS = 0.05
"""A search is given up this long before the probe's deadline, so that the failure names the pattern."""
_PROGRAM = (sys.executable, "-I", "-S", str(Path(__file__).with_name("child.py")))


@dataclass(slots=True)
class _SlowPattern:
    """A pattern for which a check's last try was too short. Its latest long search took ``seconds``."""

    pattern: str | bytes
    seconds: float = 0.0
    running_since: float | None = None

    def needs(self, now: float) -> float:
        """Return the seconds that the latest long search took, or that the running one has taken if that is more."""
        since = self.running_since
        return max(self.seconds, 0.0 if since is None else now - since)

    def timed[Text: (bytes, str)](self, search: Callable[[], Match[Text] | None]) -> Match[Text] | None:
        """Make a long search, and record its time even if no probe waits for it any more."""
        began = self.running_since = monotonic()
        try:
            match = search()
        except TimeoutError:
            self.seconds = math.inf
            raise
        finally:
            self.running_since = None
        self.seconds = monotonic() - began
        return match


class _Helper:
    """A process that makes one search at a time, each within ``cpu_seconds``, and the thread that waits for it."""

    def __init__(self, cpu_seconds: float) -> None:
        self._cpu_seconds = cpu_seconds
        self._thread = ThreadPoolExecutor(1, "search for patterns")
        self._process: subprocess.Popen[bytes] | None = None

    async def search[Text: (bytes, str)](
        self, pattern: Text, text: Text, slow: _SlowPattern | None = None
    ) -> Match[Text] | None:
        """Return the match. Raises ``TimeoutError`` if the search used up its time."""
        work = partial(self._exchange, pattern, text)
        return await asyncio.get_running_loop().run_in_executor(
            self._thread, partial(slow.timed, work) if slow else work
        )

    def measure[Text: (bytes, str)](self, pattern: Text, text: Text, slow: _SlowPattern) -> None:
        """Queue a search that no probe waits for, to learn how long it takes."""
        self._thread.submit(slow.timed, partial(self._exchange, pattern, text))

    def _exchange[Text: (bytes, str)](self, pattern: Text, text: Text) -> Match[Text] | None:
        process = self._running_process()
        assert process.stdin is not None
        assert process.stdout is not None
        with contextlib.suppress(EOFError, OSError):
            marshal.dump((pattern, text), process.stdin)
            process.stdin.flush()
            found = marshal.load(process.stdout)  # noqa: S302 -- from our own helper
            return None if found is None else Match(*found)
        process.communicate()
        if process.returncode == -signal.SIGPROF:
            raise TimeoutError
        raise RuntimeError(f"the process that searches for patterns ended with status {process.returncode}")

    def _running_process(self) -> subprocess.Popen[bytes]:
        if self._process is None or self._process.poll() is not None:
            argv, pipe = (*_PROGRAM, str(self._cpu_seconds)), subprocess.PIPE
            try:
                self._process = subprocess.Popen(  # noqa: S603
                    argv, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL, process_group=0
                )
            except OSError as error:  # a probe would take an OSError for a failure of the service
                raise RuntimeError(f"cannot start the process that searches for patterns: {error}") from error
        return self._process


_FIRST_TRY, _REPEATED_TRY, _LONG_SEARCH = _Helper(TRY_CPU_SECONDS), _Helper(TRY_CPU_SECONDS), _Helper(MAX_CPU_SECONDS)
_slow_patterns: dict[str, _SlowPattern] = {}
"""By the name of a check."""


class BoundedSearch(NamedTuple):
    """The :class:`~canary.patterns.match.Search` of one probe of ``check``, with the probe's monotonic ``deadline``."""

    check: str
    deadline: float

    async def __call__[Text: (bytes, str)](self, pattern: Text, text: Text, /) -> Match[Text] | None:
        """Return the first match. Raises :class:`PatternTooSlow`."""
        if (steps := max_steps(pattern, text)) <= TURN_STEPS:
            await take_turn(steps)
            return await search_here(pattern, text)
        slow = _slow_patterns.get(self.check)
        was_slow = slow is not None and slow.pattern == pattern
        if slow is None or not was_slow:
            # Here and below, a suppressed TimeoutError means that the try was too short, and the search goes on.
            with contextlib.suppress(TimeoutError):
                return await _FIRST_TRY.search(pattern, text)
            slow = _slow_patterns[self.check] = _SlowPattern(pattern)
        seconds = max(self.deadline - DEADLINE_MARGIN_SECONDS - monotonic(), MIN_WAIT_SECONDS)
        try:
            async with asyncio.timeout(seconds):
                if was_slow:
                    with contextlib.suppress(TimeoutError):
                        match = await _REPEATED_TRY.search(pattern, text)
                        _slow_patterns.pop(self.check, None)
                        return match
                return await _LONG_SEARCH.search(pattern, text, slow)
        except TimeoutError:  # the long search has used up its CPU time, or ``seconds`` have passed
            if slow.needs(monotonic()) < seconds / 2:  # it has mostly waited for the searches of other checks
                # Time the search in the background. Otherwise every probe of this check might give up while it is
                # still queued, and the pattern's own cost would never be known.
                if not was_slow:
                    _LONG_SEARCH.measure(pattern, text, slow)
                raise PatternTooSlow(pattern, text, PATTERN_NOT_SEARCHED) from None
            raise PatternTooSlow(pattern, text) from None
