"""Tell systemd that fivenines has started, and feed its watchdog, as ``sd_notify(3)`` describes (shell)."""

import asyncio
import contextlib
import logging
import os
import socket
from collections.abc import Iterator

logger = logging.getLogger("fivenines")

PINGS_PER_TIMEOUT = 4


class SystemdNotifier:
    """The link to systemd. It does nothing unless a unit with ``Type=notify`` started this process."""

    def __init__(self) -> None:
        """Take systemd's variables out of the environment, so that the programs of checks do not inherit them."""
        address = os.environ.pop("NOTIFY_SOCKET", "")
        microseconds = os.environ.pop("WATCHDOG_USEC", "")
        is_watched = os.environ.pop("WATCHDOG_PID", str(os.getpid())) == str(os.getpid()) and microseconds.isdecimal()
        self._address = f"\0{address[1:]}" if address.startswith("@") else address
        self._ping_seconds = int(microseconds) / 1e6 / PINGS_PER_TIMEOUT if is_watched else 0.0
        self._next_ping: asyncio.TimerHandle | None = None

    @contextlib.contextmanager
    def ready(self) -> Iterator[None]:
        """Report readiness, and ping the watchdog for as long as the block lasts and the event loop runs."""
        if not self._address:
            yield
            return
        # Opened once, because a process that has run out of files must not be taken for a hung one.
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as link:
            link.setblocking(False)
            self._send(link, b"READY=1")
            if self._ping_seconds:
                self._ping(link)
            try:
                yield
            finally:
                if self._next_ping is not None:
                    self._next_ping.cancel()
                self._send(link, b"STOPPING=1")

    def _ping(self, link: socket.socket) -> None:
        self._send(link, b"WATCHDOG=1")
        self._next_ping = asyncio.get_running_loop().call_later(self._ping_seconds, self._ping, link)

    def _send(self, link: socket.socket, message: bytes) -> None:
        try:
            link.sendto(message, self._address)
        except OSError as error:
            logger.warning("cannot send %s to systemd: %s", message.decode(), error)
