"""Call the system's blocking resolver in threads that are reused (shell).

A lookup never waits for a thread: if none is idle, one is started. The event loop's own pool has a fixed size. There,
the lookups of a domain that hangs would block all other names, and keep the process from exiting.
"""

import asyncio
import contextlib
import os
import socket
from collections.abc import Callable
from queue import SimpleQueue
from threading import Thread
from typing import Any, NamedTuple

MAX_IDLE_THREADS = 16


class _Lookup(NamedTuple):
    call: Callable[[], Any]
    future: asyncio.Future[Any]


_idle_inboxes: list[SimpleQueue[_Lookup]] = []
os.register_at_fork(after_in_child=_idle_inboxes.clear)


def in_own_thread[T](call: Callable[[], T]) -> asyncio.Future[T]:
    """Return a future for the result of a call that may wait for a name server."""
    try:
        inbox = _idle_inboxes.pop()
    except IndexError:
        inbox = SimpleQueue()
        Thread(target=_serve, args=(inbox,), name="look up names", daemon=True).start()
    lookup = _Lookup(call, asyncio.get_running_loop().create_future())
    inbox.put(lookup)
    return lookup.future


def system_addresses(name: str, flags: int) -> list[str]:
    """Return a name's IP addresses. It blocks, and raises the errors of ``socket.getaddrinfo``."""
    addresses = []
    for *_, socket_address in socket.getaddrinfo(name, None, type=socket.SOCK_STREAM, flags=flags):
        match socket_address:
            case (address, _port, _flow, interface) if interface:
                # A link-local IPv6 address can be reached only through its own network interface.
                addresses.append(f"{address}%{interface}")
            case _:
                addresses.append(str(socket_address[0]))
    return addresses


def _serve(inbox: SimpleQueue[_Lookup]) -> None:
    is_needed = True
    while is_needed:
        call, future = inbox.get()
        result = _result_or_error(call)
        is_needed = len(_idle_inboxes) < MAX_IDLE_THREADS
        if is_needed:
            _idle_inboxes.append(inbox)
        with contextlib.suppress(RuntimeError):  # the loop has closed
            future.get_loop().call_soon_threadsafe(_complete, future, result)


def _result_or_error[T](call: Callable[[], T]) -> T | Exception:
    try:
        return call()
    except Exception as error:  # noqa: BLE001 -- raised in the waiting task
        return error


def _complete[T](future: asyncio.Future[T], result: T | Exception) -> None:
    if future.cancelled():
        return
    if isinstance(result, Exception):
        future.set_exception(result)
    else:
        future.set_result(result)
