"""Treat SIGHUP as a request to reload the configuration, unless it comes from a closed terminal (shell)."""

import asyncio
import os
import signal


def install_sighup_handler() -> asyncio.Event:
    """Return an event that is set when SIGHUP requests a reload.

    The kernel also sends SIGHUP when the terminal closes. In that case the process shuts down by sending itself
    SIGTERM, unless it runs under ``nohup``.
    """
    reload_requested = asyncio.Event()
    under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    attached = _has_terminal()

    def on_signal() -> None:
        nonlocal attached
        if not attached or _has_terminal():
            reload_requested.set()
            return
        # The process had a terminal and has lost it. Under ``nohup`` it runs on, and later signals ask for a reload.
        attached = False
        if not under_nohup:
            signal.raise_signal(signal.SIGTERM)

    asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, on_signal)
    return reload_requested


def _has_terminal() -> bool:
    try:
        os.close(os.open(os.ctermid(), os.O_RDONLY | os.O_NONBLOCK))
    except OSError:
        return False
    return True
