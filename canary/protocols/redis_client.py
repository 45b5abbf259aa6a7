"""One probe's session with Redis, through redis-py (shell)."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from time import monotonic

from redis import exceptions
from redis.asyncio import Connection

from canary.client.trace import AttemptFailed, Trace
from canary.protocols.written_value import WrittenValue
from fivenines_core.wire.categories import Phase

type Streams = tuple[asyncio.StreamReader, asyncio.StreamWriter]

_BY_MESSAGE = {
    "max number of clients": "too_many_connections",
    "MISCONF": "read_only",
    "NOREPLICAS": "read_only",
    "DENIED": "login_refused",
}
_BY_CLASS = {
    exceptions.AuthenticationError: "login_refused",
    exceptions.BusyLoadingError: "not_ready",
    exceptions.MasterDownError: "not_ready",
    exceptions.ReadOnlyError: "read_only",
    exceptions.InvalidResponse: "protocol_error",
    exceptions.ConnectionError: "connection_closed",
}


class Session(Connection):
    """A connection of redis-py over streams that the probe has opened."""

    def __init__(self, streams: Streams, username: str | None, password: str | None, db: int) -> None:
        super().__init__(username=username, password=password, db=db, protocol=2, socket_timeout=None)
        self._streams = streams
        # With any of these, depending on its version, the driver sends CLIENT SETINFO, on which proxies hang up.
        vars(self).update(driver_info=None, lib_name=None, lib_version=None)

    async def _connect(self) -> None:
        self._reader, self._writer = self._streams

    async def send(self, *command: str | int) -> str | None:
        """Return the reply as text, with one line for each entry of a list, or None for nil."""
        await self.send_command(*command)
        return _as_text(await self.read_response())

    async def write_and_read(self, prefix: str, value: WrittenValue) -> bool:
        """Set a key that expires, and return whether it can be read. It is deleted afterwards."""
        key = f"{prefix}{value.owner}:{value.token}"
        try:
            await self.send("SET", key, value.token, "EX", value.keep_seconds)
            token = await self.send("GET", key)
            await self.send("DEL", key)
        except exceptions.NoPermissionError as error:
            raise AttemptFailed("write_not_permitted", f"it needs SET, GET and DEL on {prefix}*") from error
        return token == value.token


@contextlib.asynccontextmanager
async def open_session(
    streams: Streams, trace: Trace, username: str | None, password: str | None, db: int
) -> AsyncIterator[Session]:
    """Log in for the duration of the block. Raises ``AttemptFailed``, with the server's message in the trace's body."""
    session, began = Session(streams, username, password, db), monotonic()
    trace.phase = Phase.WAIT
    try:
        await session.connect()  # type: ignore[no-untyped-call]
        yield session
        trace.http_ms = (monotonic() - began) * 1000
    except (exceptions.RedisError, ValueError, RecursionError) as error:
        if isinstance(error.__context__, OSError):  # such as a TLS alert, which has its own reason
            raise error.__context__ from None
        reason = _reason(error)
        trace.body = b"" if reason == "connection_closed" else str(error).encode()
        raise AttemptFailed(reason) from error
    finally:
        await session.disconnect(nowait=True)


def _reason(error: Exception) -> str:
    if not isinstance(error, exceptions.RedisError):  # the parser's, for a reply that only begins like Redis's
        return "protocol_error"
    by_message = (reason for start, reason in _BY_MESSAGE.items() if str(error).startswith(start))
    by_class = (reason for kind, reason in _BY_CLASS.items() if isinstance(error, kind))
    return next(by_message, None) or next(by_class, "query_failed")


def _as_text(reply: object) -> str | None:
    match reply:
        case None:
            return None
        case Exception():
            raise reply
        case bytes():
            return reply.decode(errors="replace")
        case list():
            return "\n".join(_as_text(entry) or "" for entry in reply)
    return str(reply)
