"""Ports for the servers of tests."""

import contextlib
import fcntl
import functools
import itertools
import os
import socket
import tempfile
from collections import deque
from pathlib import Path

FIRST, LAST = 20_000, 32_000
"""Below what the kernel gives to whoever asks for any port: else a client may get ours between now and the server's start."""
RESERVED_MAX = 500
"""A process gives its older ports back, so that a long run does not use up the range."""

_next = itertools.count(os.getpid() * 101)
_reserved: deque[int] = deque()


def free_port(host: str = "127.0.0.1") -> int:
    """A port that is free for TCP and UDP, and that no other test has been given."""
    lock_file = _lock_file()
    while True:
        port = FIRST + next(_next) % (LAST - FIRST)
        with (
            contextlib.suppress(OSError),
            socket.socket() as stream,
            socket.socket(type=socket.SOCK_DGRAM) as datagrams,
        ):
            stream.bind((host, port))
            datagrams.bind((host, port))
            _reserve(lock_file, port)
            return port


def _reserve(lock_file: int, port: int) -> None:
    """Lock the port's byte of a file, or raise OSError. A server may need seconds to bind, and tests run in parallel."""
    fcntl.lockf(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
    _reserved.append(port)
    if len(_reserved) > RESERVED_MAX:
        fcntl.lockf(lock_file, fcntl.LOCK_UN, 1, _reserved.popleft())


@functools.cache
def _lock_file() -> int:
    return os.open(Path(tempfile.gettempdir(), f"fivenines-test-ports-{os.getuid()}"), os.O_RDWR | os.O_CREAT, 0o600)
