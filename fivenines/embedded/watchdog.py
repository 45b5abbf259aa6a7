"""Have Linux kill this process once its event loop stands still, so that its container is restarted (shell).

Docker restarts a container that exits, but not one that is unhealthy. A thread or a signal handler could not end the
process, because they freeze with it. A timer of the kernel (timer_create(2)) that sends SIGKILL always does.
"""

import asyncio
import contextlib
import ctypes
import faulthandler
import logging
import os
import signal
import sys
import time

logger = logging.getLogger("fivenines")

SECONDS_VARIABLE = "FIVENINES_WATCHDOG_SECONDS"
RESETS_PER_TIMEOUT = 4
_SIGEV_SIGNAL = 0


class _SignalEvent(ctypes.Structure):
    """The beginning of ``struct sigevent``, and room for the rest."""

    _fields_ = (
        ("value", ctypes.c_void_p),
        ("signal", ctypes.c_int),
        ("notify", ctypes.c_int),
        ("rest", ctypes.c_byte * 64),
    )


class _TimerSetting(ctypes.Structure):
    """``struct itimerspec``."""

    _fields_ = (
        ("interval_seconds", ctypes.c_long),
        ("interval_nanoseconds", ctypes.c_long),
        ("seconds", ctypes.c_long),
        ("nanoseconds", ctypes.c_long),
    )


class _KillTimer:
    """A timer that kills this process when it runs out. Raises ``OSError`` if the system has none."""

    def __init__(self) -> None:
        self._library = ctypes.CDLL("librt.so.1", use_errno=True)
        self._id = ctypes.c_void_p()
        event = _SignalEvent(signal=signal.SIGKILL, notify=_SIGEV_SIGNAL)
        if self._library.timer_create(time.CLOCK_MONOTONIC, ctypes.byref(event), ctypes.byref(self._id)) != 0:
            raise OSError(os.strerror(ctypes.get_errno()))

    def set(self, seconds: int) -> None:
        self._library.timer_settime(self._id, 0, ctypes.byref(_TimerSetting(seconds=seconds)), None)


def start_watchdog() -> None:
    """Watch the running event loop for the rest of this process's life, if the environment asks for that."""
    text = os.environ.get(SECONDS_VARIABLE, "").strip() or "0"
    if not text.isdecimal():
        logger.warning("no watchdog runs: %s must be a whole number of seconds, not %r", SECONDS_VARIABLE, text)
        return
    if int(text) == 0:
        return
    try:
        timer = _KillTimer()
    except OSError as error:
        logger.warning("no watchdog runs, although %s is set: %s", SECONDS_VARIABLE, error)
        return
    _postpone(timer, int(text))


def _postpone(timer: _KillTimer, seconds: int) -> None:
    # The extra second is for the stacks, which tell the operator where the process hung.
    timer.set(seconds + 1)
    asyncio.get_running_loop().call_later(seconds / RESETS_PER_TIMEOUT, _postpone, timer, seconds)
    with contextlib.suppress(OSError, RuntimeError, ValueError):  # standard error may be closed
        faulthandler.dump_traceback_later(seconds, file=sys.__stderr__ or sys.stderr)
