"""A TLS listener that comes back from an overload: the newest client first, and nothing for one that has left (shell).

A handshake is the dearest work of a router. Served in order of arrival, a queue that is longer than the clients' timeout stays so:
all work goes to clients that have given up, and each of them connects again.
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
WAITING_MOST = 1024
PATIENCE_SECONDS = 5.0
"""A connection waits at most so long for its turn, and its handshake may take as long again."""
PAUSE_SECONDS = 0.1
_LEFT = getattr(select, "POLLRDHUP", select.POLLHUP)
"""Linux tells that the peer has closed while its bytes are still unread (poll(2))."""


class Handshakes:
    """Listens until it is closed; raises OSError when the address cannot be had. ``dropped`` counts a connection that got no turn."""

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
        self._next: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._listener = socket.create_server((address.host, address.port), backlog=BACKLOG)
        self._listener.setblocking(False)
        self._listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # connections inherit it
        self._listen()

    def _listen(self) -> None:
        if self._listener.fileno() >= 0:
            self._loop.add_reader(self._listener, self._accept)

    def _accept(self) -> None:
        """Empties the kernel's queue, which would give the oldest first."""
        try:
            for _ in range(BACKLOG):
                self._waiting.append((self._loop.time(), self._listener.accept()[0]))
                self._shed()
        except OSError as error:
            if error.errno in (errno.EMFILE, errno.ENFILE):
                self._loop.remove_reader(self._listener)
                self._loop.call_later(PAUSE_SECONDS, self._listen)
        self._go_on()

    def _shed(self) -> None:
        """Drops, from both ends of the queue, what is not worth a handshake."""
        waiting, long_ago = self._waiting, self._loop.time() - PATIENCE_SECONDS
        for end, take in ((0, waiting.popleft), (-1, waiting.pop)):
            while waiting:
                since, accepted = waiting[end]
                if _has_left(accepted):
                    self._dropped("client_left")
                elif since < long_ago or len(waiting) > WAITING_MOST:
                    self._dropped("overloaded")
                else:
                    break
                take()[1].close()

    def _go_on(self) -> None:
        """One handshake begins in each turn of the loop, so open connections and replication are served in between."""
        if self._waiting and self._next is None:
            self._next = self._loop.create_task(self._shake_hands())
            self._tasks.add(self._next)
            self._next.add_done_callback(self._tasks.discard)

    async def _shake_hands(self) -> None:
        self._next = None
        self._shed()
        if not self._waiting:
            return
        _, accepted = self._waiting.pop()
        self._go_on()
        with contextlib.suppress(OSError):  # the client has refused the certificate, is too slow, or speaks no TLS
            await self._loop.connect_accepted_socket(
                self._protocol, accepted, ssl=self._tls, ssl_handshake_timeout=PATIENCE_SECONDS
            )

    def close(self) -> None:
        """Takes no more connections, and ends those that have not finished their handshake."""
        if self._listener.fileno() >= 0:
            self._loop.remove_reader(self._listener)
            self._listener.close()
        for task in self._tasks:
            task.cancel()
        while self._waiting:
            self._waiting.pop()[1].close()


def _has_left(accepted: socket.socket) -> bool:
    poll = select.poll()
    poll.register(accepted, _LEFT)
    return bool(poll.poll(0))
