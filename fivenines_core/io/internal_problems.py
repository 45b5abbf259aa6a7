"""Collect the internal problems of this process in memory, from any thread, for the alarm engine to announce (shell).

The engine reads :data:`INTERNAL_PROBLEMS` of its own process, and that of each collector through ``GET /v1/troubles``.

Most problems last until they are cleared, like a nearly full disk. An *event* happens once, like the loss of a file.
"""

import logging
import threading
import time
from collections.abc import Callable

from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.internal_problems import InternalProblem, InternalProblemKind

logger = logging.getLogger("fivenines.troubles")

MAX_DETAIL_CHARS = 300


class InternalProblemBoard:
    """The latest report of each component on each kind of problem. Repeated calls are cheap and log nothing."""

    def __init__(self, clock: Callable[[], float] = time.time) -> None:
        self._clock = clock
        self._lock = threading.Lock()
        self._reports: dict[tuple[InternalProblemKind, str], InternalProblem] = {}

    def report(
        self,
        kind: InternalProblemKind,
        component: str,
        detail: str,
        *,
        may_have_moved: bool = False,
        since: float | None = None,
    ) -> None:
        """Raise a problem, or update its detail. An event with another detail counts as a new one.

        A caller that has stored the start of its problem passes it as ``since``, so that the problem does not look new
        after a restart. ``may_have_moved`` is as in :class:`InternalProblem`.
        """
        detail = shorten(one_line(detail), MAX_DETAIL_CHARS)
        with self._lock:
            old = self._reports.get((kind, component))
            if old is not None and (old.is_over or (kind.is_event and old.detail != detail)):
                old = None
            if since is None:
                since = old.since if old else self._clock()
            self._reports[kind, component] = InternalProblem(
                kind, component, detail, since, may_have_moved=may_have_moved
            )
        if old is None:
            logger.error("%s: %s: %s", component, kind.replace("_", " "), detail)

    def clear(self, kind: InternalProblemKind, component: str) -> None:
        """Record that a component does not have this problem. Events need no clearing."""
        with self._lock:
            old = self._reports.get((kind, component))
            if old is not None and old.is_over:
                return
            self._reports[kind, component] = InternalProblem(kind, component, "", self._clock(), is_over=True)
        if old is not None:
            logger.warning("%s: over: %s", component, kind.replace("_", " "))

    def reports(self) -> list[InternalProblem]:
        """Return all reports, including those that are over."""
        with self._lock:
            return list(self._reports.values())

    def reset(self) -> None:
        """Forget all reports."""
        with self._lock:
            self._reports.clear()


INTERNAL_PROBLEMS = InternalProblemBoard()
