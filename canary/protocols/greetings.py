"""Leave a server that speaks first as its client would, when a TCP check has nothing of its own to send (shell).

MySQL blocks an address that keeps hanging up on it. A mail server logs each such connection, and fail2ban may act on that.
"""

import asyncio
import contextlib
import math
import re
import socket
from time import monotonic

from canary.client.connection import open_stream
from canary.client.probe import Probe
from canary.protocols import mysql
from fivenines_core.model.retrying import backoff_seconds

MAX_WAIT_SECONDS = 0.5
FIRST_PAUSE_SECONDS = 1.0
MAX_PAUSE_SECONDS = 60.0
_SMTP_GREETING = re.compile(rb"(?:220-.*\n)*220 .*\n")
"""A whole greeting of SMTP or FTP. Postfix' postscreen punishes a client that speaks before the last line."""


def _wait_seconds(probe: Probe) -> float:
    """Return how long to wait for the server. That must never make the probe time out."""
    return min(MAX_WAIT_SECONDS, (probe.deadline - monotonic()) / 2)


async def answer_greeting(
    received: bytes, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, probe: Probe
) -> None:
    """Take leave if ``received`` is a known greeting. Raises ``AttemptFailed`` if it is MySQL's refusal to serve."""
    mysql.raise_for_refusal(received, probe.trace)
    if mysql.is_greeting(received):
        with contextlib.suppress(OSError):  # which includes TimeoutError
            async with asyncio.timeout(_wait_seconds(probe)):
                await mysql.try_login(reader, writer)
    elif _SMTP_GREETING.fullmatch(received):
        await send_last(writer, b"QUIT\r\n")


async def send_last(writer: asyncio.StreamWriter, message: bytes) -> None:
    """Send a message whose reply is not awaited."""
    if not writer.is_closing():
        writer.write(message)
        await asyncio.sleep(0)  # uvloop writes at the end of the iteration, and the connection is closed next


class GreetingListener:
    """Listens for the greeting of one port check's server.

    Most servers never speak first, and their connections should not be held open. So each silence doubles the pause
    in which probes hang up at once, up to a minute.
    """

    def __init__(self) -> None:
        self._is_mysql = False
        self._pauses = 0
        self._paused_until = -math.inf

    async def listen(self, sock: socket.socket, probe: Probe) -> None:
        """Answer the server's greeting, if one comes. Only an error of MySQL raises ``AttemptFailed``."""
        if monotonic() < self._paused_until:
            return
        with contextlib.suppress(OSError):  # the port is open, even if the server hangs up
            async with open_stream(sock) as (reader, writer):
                try:
                    async with asyncio.timeout(_wait_seconds(probe)):
                        received = await reader.read(4096)
                except TimeoutError:
                    await self._leave_silent_server(writer)
                    return
                if received:
                    self._is_mysql = mysql.is_greeting(received)
                await answer_greeting(received, reader, writer, probe)

    async def _leave_silent_server(self, writer: asyncio.StreamWriter) -> None:
        if self._is_mysql:
            # A stalled MySQL works off its waiting connections later, and then finds a login in each.
            await send_last(writer, mysql.LOGIN)
        else:
            self._pauses += 1
            self._paused_until = monotonic() + backoff_seconds(self._pauses, FIRST_PAUSE_SECONDS, MAX_PAUSE_SECONDS)

    def close(self) -> None:
        """Do nothing, since no connection is kept between probes."""
