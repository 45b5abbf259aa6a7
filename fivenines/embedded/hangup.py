"""SIGHUP means "read the configuration again", unless it comes from a terminal that was closed (shell)."""

import asyncio
import os
import signal


def hangups() -> asyncio.Event:
    """An event that SIGHUP sets. If our terminal is gone, the process stops as with SIGTERM, except under ``nohup``."""
    asked = asyncio.Event()
    under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    attached = _has_terminal()

    def on_signal() -> None:
        nonlocal attached
        if not attached or _has_terminal():
            asked.set()
            return
        attached = False
        if not under_nohup:
            signal.raise_signal(signal.SIGTERM)

    asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, on_signal)
    return asked


def _has_terminal() -> bool:
    try:
        os.close(os.open(os.ctermid(), os.O_RDONLY | os.O_NONBLOCK))
    except OSError:
        return False
    return True
