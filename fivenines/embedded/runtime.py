"""Set up a long-running process: its event loop, signals, garbage collection and log (shell)."""

import asyncio
import contextlib
import gc
import logging
import os
import signal
import time
from collections.abc import Awaitable, Callable, Coroutine
from functools import cache
from typing import Any
lazy import ctypes

from fivenines.embedded.logs import RepeatLimit
from fivenines_core.io.open_files import raise_file_limit
from fivenines_core.model.masking import without_secrets

# The numbers of two parameters of mallopt(3), from glibc's malloc.h.
_M_MMAP_THRESHOLD, _M_ARENA_MAX = -3, -8


async def run_until_stopped(make_coroutine: Callable[[], Awaitable[None]], parent_pipe: int | None = None) -> None:
    """Run a coroutine until SIGINT, SIGTERM or the closing of the supervisor's pipe, then cancel and await it."""
    loop = asyncio.get_running_loop()
    task = asyncio.ensure_future(make_coroutine())
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(signal_number, task.cancel)
    if parent_pipe is not None:
        # The supervisor holds the other end and never writes, so a readable pipe means that it has exited.
        loop.add_reader(parent_pipe, task.cancel)
    with contextlib.suppress(asyncio.CancelledError):
        await task


@cache  # a second call, at a reload, would exempt the settings and components of that time for good
def tune_gc() -> None:
    """Exempt everything imported so far from garbage collection, and collect less often.

    A full collection paused the process, and so a canary's probes, for 54 ms (`make bench NAME=canary-cost`). Young
    objects are collected every 2,000 allocations instead of every 700; most are freed by then.
    """
    gc.collect()
    gc.freeze()
    gc.set_threshold(2000, 20, 50)


def keep_heap_small(large_bytes: int = 128 * 1024) -> None:
    """Make glibc return large buffers to the system, and use one heap for all threads. Call it before any thread starts.

    By default, the buffers of a burst of TLS connections stay resident for good (mallopt(3)).
    """
    with contextlib.suppress(AttributeError, OSError):  # another C library
        mallopt = ctypes.CDLL(None).mallopt
        mallopt(_M_ARENA_MAX, 1)
        mallopt(_M_MMAP_THRESHOLD, large_bytes)


def release_free_memory() -> None:
    """Free what a start or a reload has left behind, and make glibc return the free parts of its heap to the system."""
    gc.collect()  # a stopped component is full of cycles, and full collections are rare
    with contextlib.suppress(AttributeError, OSError):  # another C library
        ctypes.CDLL(None).malloc_trim(0)


def run(work: Coroutine[Any, Any, None]) -> None:
    """Run ``work`` on uvloop if it is installed, otherwise on asyncio's default loop, with all the files it may open."""
    raise_file_limit()
    try:
        import uvloop  # noqa: PLC0415
    except ImportError:
        asyncio.run(work)
    else:
        uvloop.run(work)


class _RedactingFormatter(logging.Formatter):
    """A log formatter that strips credentials and queries from URLs, also in tracebacks and library messages."""

    def format(self, record: logging.LogRecord) -> str:
        return without_secrets(super().format(record))


def configure_logging(handler: logging.Handler | None = None, default_level: str = "INFO") -> None:
    """Log one line per event with a UTC timestamp, to ``handler`` or else to standard error."""
    logging.Formatter.converter = time.gmtime
    handler = handler or logging.StreamHandler()
    handler.addFilter(RepeatLimit())
    handler.setFormatter(
        _RedactingFormatter("%(asctime)s.%(msecs)03dZ %(levelname)s %(name)s %(message)s", "%Y-%m-%dT%H:%M:%S")
    )
    logging.basicConfig(level=os.environ.get("FIVENINES_LOG", default_level), handlers=[handler])
