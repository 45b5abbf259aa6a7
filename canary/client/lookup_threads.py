"""Call the system's blocking resolver in threads that are reused (shell).

A lookup never waits for a thread: if none is idle, one is started. In a pool of fixed size, the lookups of a domain
that hangs would block all other names, and keep the process from exiting.
"""

import asyncio
import contextlib
import os
import socket
from queue import SimpleQueue
from threading import Thread
from typing import NamedTuple

MAX_IDLE_THREADS = 16


class _Lookup(NamedTuple):
    name: str
    flags: int
    future: asyncio.Future[list[str]]


_idle_inboxes: list[SimpleQueue[_Lookup]] = []
os.register_at_fork(after_in_child=_idle_inboxes.clear)


def getaddrinfo(name: str, flags: int) -> asyncio.Future[list[str]]:
    """Return a future for the name's IP addresses, or for the error of ``socket.getaddrinfo``."""
    try:
        inbox = _idle_inboxes.pop()
    except IndexError:
        inbox = SimpleQueue()
        Thread(target=_serve, args=(inbox,), name="look up names", daemon=True).start()
    lookup = _Lookup(name, flags, asyncio.get_running_loop().create_future())
    inbox.put(lookup)
    return lookup.future


def _serve(inbox: SimpleQueue[_Lookup]) -> None:
    is_needed = True
    while is_needed:
        name, flags, future = inbox.get()
        result = _addresses_or_error(name, flags)
        is_needed = len(_idle_inboxes) < MAX_IDLE_THREADS
        if is_needed:
            _idle_inboxes.append(inbox)
        with contextlib.suppress(RuntimeError):  # the loop has closed
            future.get_loop().call_soon_threadsafe(_complete, future, result)


def _addresses_or_error(name: str, flags: int) -> list[str] | Exception:
    try:
        return [str(entry[4][0]) for entry in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM, flags=flags)]
    except Exception as error:  # noqa: BLE001 -- raised in the waiting task
        return error


def _complete(future: asyncio.Future[list[str]], result: list[str] | Exception) -> None:
    if future.cancelled():
        return
    if isinstance(result, Exception):
        future.set_exception(result)
    else:
        future.set_result(result)
