"""A TLS listener that recovers from overload: it serves the newest client first, and skips closed sockets (shell).

A handshake is a router's most expensive work. If served oldest first, a queue whose wait exceeds the clients' timeout
would never shrink: all work would go to clients that have given up, and each of them would connect again.
"""

import asyncio
import contextlib
import errno
import select
import socket
import ssl
from collections import deque
from collections.abc import Callable

from cluster.config.topology import Address

BACKLOG = 1024
"""The length of the kernel's queue of connections that are not accepted yet."""
MAX_WAITING = 1024
"""The most accepted connections that wait for a handshake. Beyond this, the oldest are dropped."""
PATIENCE_SECONDS = 5.0
"""The longest that a connection waits in the queue, and also the timeout of its handshake."""
PAUSE_SECONDS = 0.1
"""How long to stop accepting when there are no file descriptors left."""
_PEER_CLOSED = getattr(select, "POLLRDHUP", select.POLLHUP)
"""The poll(2) event for a closed peer. Linux's POLLRDHUP reports it even while the peer's bytes are unread."""


class Handshakes:
    """Listens until it is closed. Raises OSError if the address cannot be bound.

    ``dropped`` is called with the reason whenever a connection is shed before its handshake.
    """

    def __init__(
        self,
        protocol: Callable[[], asyncio.Protocol],
        address: Address,
        tls: ssl.SSLContext,
        dropped: Callable[[str], None],
    ) -> None:
        self._protocol, self._tls, self._dropped = protocol, tls, dropped
        self._loop = asyncio.get_running_loop()
        self._waiting: deque[tuple[float, socket.socket]] = deque()
        self._next: asyncio.Task[None] | None = None  # the task that is scheduled but has not started
        self._tasks: set[asyncio.Task[None]] = set()
        self._listener = socket.create_server((address.host, address.port), backlog=BACKLOG)
        self._listener.setblocking(False)
        self._listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # connections inherit it
        self._listen()

    def _listen(self) -> None:
        if self._listener.fileno() >= 0:  # it may have been closed during a pause
            self._loop.add_reader(self._listener, self._accept)

    def _accept(self) -> None:
        """Move connections from the kernel's queue, which gives only the oldest, to our own."""
        try:
            for _ in range(BACKLOG):
                self._waiting.append((self._loop.time(), self._listener.accept()[0]))
                self._shed_load()
        except OSError as error:
            # The usual error only means that the kernel's queue is empty. Without file descriptors, though, the
            # listener stays readable, and the loop would spin unless we pause.
            if error.errno in (errno.EMFILE, errno.ENFILE):
                self._loop.remove_reader(self._listener)
                self._loop.call_later(PAUSE_SECONDS, self._listen)
        self._schedule_handshake()

    def _shed_load(self) -> None:
        """Drop closed, overdue and excess connections from both ends of the queue."""
        waiting = self._waiting
        oldest_allowed = self._loop.time() - PATIENCE_SECONDS
        for end, pop in ((0, waiting.popleft), (-1, waiting.pop)):
            while waiting:
                accepted_at, accepted = waiting[end]
                if _peer_has_closed(accepted):
                    self._dropped("client_left")
                elif accepted_at < oldest_allowed or len(waiting) > MAX_WAITING:
                    self._dropped("overloaded")
                else:
                    break
                pop()
                accepted.close()

    def _schedule_handshake(self) -> None:
        """Start one handshake per iteration of the loop, so that requests and replication are served in between."""
        if self._waiting and self._next is None:
            self._next = self._loop.create_task(self._shake_hands())
            self._tasks.add(self._next)
            self._next.add_done_callback(self._tasks.discard)

    async def _shake_hands(self) -> None:
        self._next = None
        self._shed_load()
        if not self._waiting:
            return
        _, accepted = self._waiting.pop()
        self._schedule_handshake()
        with contextlib.suppress(OSError):  # the client has refused the certificate, is too slow, or speaks no TLS
            await self._loop.connect_accepted_socket(
                self._protocol, accepted, ssl=self._tls, ssl_handshake_timeout=PATIENCE_SECONDS
            )

    def close(self) -> None:
        """Stop listening, and close the connections that have not finished their handshake."""
        if self._listener.fileno() >= 0:
            self._loop.remove_reader(self._listener)
            self._listener.close()
        for task in self._tasks:
            task.cancel()
        while self._waiting:
            _, accepted = self._waiting.pop()
            accepted.close()


def _peer_has_closed(accepted: socket.socket) -> bool:
    poll = select.poll()
    poll.register(accepted, _PEER_CLOSED)
    return bool(poll.poll(0))
