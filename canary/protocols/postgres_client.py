"""One probe's session with PostgreSQL, through asyncpg (shell)."""

import asyncio
import contextlib
import re
import socket
import ssl
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass, field
from datetime import timedelta
from time import monotonic
from typing import Any

import asyncpg

from canary.client.probe import Probe
from canary.client.starttls import POSTGRES_SSL_REQUEST
from canary.client.trace import AttemptFailed
from canary.config.checks import AddressedCheck
from canary.config.connection import ConnectionSettings
from canary.protocols.driver_connection import DriverConnections, record_response_time
from canary.protocols.written_value import WrittenValue
from fivenines_core.wire.categories import Phase

HANG_UP_SECONDS = 1.0
"""The time for cancelling a statement and logging out. A server does not notice by itself that a waiting client left."""
_REASONS = {  # by the start of the SQLSTATE: "PostgreSQL Error Codes", appendix A of its manual
    "28": "login_refused",
    "53300": "too_many_connections",
    "57P": "not_ready",
    "08003": "connection_closed",
}
_NO_ACCESS = ("3D000", "42501")  # no such database, or no right to connect to it
_POOLER_FULL = re.compile(r"no more connections|connections exceeded")
_POOLER_NO_ACCESS = re.compile(r"(?i)auth\w* failed|no such|not allowed|login (failed|rejected)|SSL required")
"""PgBouncer has one SQLSTATE for all errors, so only the message tells them apart."""


@dataclass(frozen=True, slots=True)
class Login:
    """The user, password and database of a session."""

    user: str
    password: str | None = field(repr=False)
    database: str | None


class Route:
    """Makes asyncpg connect as every other check does, with the canary's resolver, proxy and timing.

    asyncpg cannot be given a socket. So this object poses as its event loop, and replaces ``create_connection``.

    ``sslmode`` is as in libpq: ``disable`` never uses TLS, ``prefer`` uses it if it can, and the others require it.
    """

    def __init__(self, probe: Probe, check: AddressedCheck, tls: ConnectionSettings, sslmode: str) -> None:
        self.probe, self.connections = probe, DriverConnections(check_name=sslmode != "verify-ca")
        self._check, self._tls, self._sslmode = check, tls, sslmode
        self._loop, self._has_connected_before = asyncio.get_running_loop(), False
        self._is_tls_offered = False

    def __getattr__(self, name: str) -> Any:
        """Pass everything else on to the real loop."""
        return getattr(self._loop, name)

    async def create_connection(self, factory: Callable[[], asyncio.Protocol], *_: object) -> tuple[Any, Any]:
        """Open the session's connection, or another to the same address: for a second login, or to cancel."""
        probe, host = self.probe, self._check.host_and_port[0]
        if self._has_connected_before:
            # A further connection gets its own trace, so that it does not overwrite the times of the first.
            probe = Probe(probe.tools, probe.turn, probe.deadline, probe.trace.address)
        self._has_connected_before = True
        sock = await self.connections.open_socket(probe, self._check)
        if not await self._negotiate_tls(sock):
            return await self.connections.attach(probe, sock, factory)
        return await self.connections.attach_with_tls(probe, sock, factory, self._tls, self._tls.tls_name(host))

    def give_up_tls(self) -> bool:
        """Make further connections without TLS. Return False if that is forbidden, or would change nothing."""
        if self._sslmode != "prefer" or not self._is_tls_offered:
            return False
        self._sslmode, self.probe.trace.phase = "disable", Phase.WAIT
        return True

    async def _negotiate_tls(self, sock: socket.socket) -> bool:
        if self._sslmode == "disable":
            return False
        await self._loop.sock_sendall(sock, POSTGRES_SSL_REQUEST)
        match await self._loop.sock_recv(sock, 1):
            case b"S":
                self._is_tls_offered = True
                return True
            case b"N" if self._sslmode == "prefer":
                return False
            case b"N":
                raise AttemptFailed("starttls_refused", "the server does not offer TLS")
            case b"":
                raise AttemptFailed("connection_closed")
        raise AttemptFailed("protocol_error", "not PostgreSQL's reply to a request for TLS")


class Session:
    """The statements of one probe."""

    def __init__(self, connection: asyncpg.Connection) -> None:
        self.connection, self.is_writing = connection, False

    async def ping(self) -> None:
        """Run ``SELECT 1`` outside a transaction, which a pooler may forbid."""
        await self.connection.execute("SELECT 1")

    async def read(self, query: str, seconds: float) -> str | None:
        """Return the text of the first value. The server gives up by itself shortly after ``seconds``."""
        limit_ms = int((max(seconds, 0) + HANG_UP_SECONDS) * 1000)
        await self.connection.execute(
            f"BEGIN READ ONLY; SET LOCAL statement_timeout = {limit_ms}; "
            f"SET LOCAL idle_in_transaction_session_timeout = {limit_ms}"
        )
        row = await self.connection.fetchrow(query)
        await self.connection.execute("ROLLBACK")
        return _as_text(row[0]) if row else None

    async def write_and_read(self, table: str, value: WrittenValue) -> bool:
        """Commit a row, and return whether it can be read. It is deleted, as are those that earlier probes left."""
        self.is_writing = True
        try:
            try:
                await self._insert(table, value)
            except asyncpg.UndefinedTableError:
                await self._create(table)
                await self._insert(table, value)
            own_row = f"FROM {table} WHERE owner = $1 AND token = $2"
            token = await self.connection.fetchval(f"SELECT token {own_row}", value.owner, value.token)
            await self.connection.execute(f"DELETE {own_row}", value.owner, value.token)
        except asyncpg.InsufficientPrivilegeError as error:
            raise AttemptFailed("write_not_permitted", f"it needs SELECT, INSERT and DELETE on {table}") from error
        return bool(token == value.token)

    async def _insert(self, table: str, value: WrittenValue) -> None:
        await self.connection.execute(
            f"WITH expired AS (DELETE FROM {table} WHERE owner = $1 AND expires_at < now()) "  # noqa: S608 -- validated
            f"INSERT INTO {table} (owner, token, expires_at) VALUES ($1, $2, now() + $3::interval)",
            value.owner,
            value.token,
            timedelta(seconds=value.keep_seconds),
        )

    async def _create(self, table: str) -> None:
        columns = "owner text, token text, expires_at timestamptz NOT NULL, PRIMARY KEY (owner, token)"
        another_location_was_first = (
            asyncpg.DuplicateTableError,
            asyncpg.DuplicateObjectError,
            asyncpg.UniqueViolationError,
        )
        with contextlib.suppress(*another_location_was_first):
            await self.connection.execute(f"CREATE TABLE IF NOT EXISTS {table} ({columns})")


@contextlib.asynccontextmanager
async def open_session(route: Route, login: Login) -> AsyncIterator[Session]:
    """Log in for the duration of the block. Raises ``AttemptFailed``, with the server's message in the trace's body."""
    trace, began, session = route.probe.trace, monotonic(), None
    try:
        yield (session := Session(await _log_in(route, login)))
        record_response_time(trace, began)
    except AttemptFailed, OSError:
        raise
    except Exception as error:  # asyncpg raises all kinds of errors for what is not PostgreSQL
        trace.body = str(error).encode()
        raise AttemptFailed(*_reason(error, session)) from error
    finally:
        with contextlib.closing(route.connections):
            if session is not None:
                await _log_out(session.connection)


async def _log_in(route: Route, login: Login) -> asyncpg.Connection:
    """Connect. As in libpq, ``prefer`` tries without TLS after a failed handshake or a refusal by an access rule."""
    try:
        return await _connect(route, login)
    except (ssl.SSLError, asyncpg.InvalidAuthorizationSpecificationError) as error:
        if isinstance(error, asyncpg.InvalidPasswordError) or not route.give_up_tls():
            raise
        try:
            return await _connect(route, login)
        except asyncpg.InvalidAuthorizationSpecificationError as second:
            # If the server refuses plain connections too, the first error says more. A wrong password says most.
            raise (second if isinstance(second, asyncpg.InvalidPasswordError) else error) from None


async def _connect(route: Route, login: Login) -> asyncpg.Connection:
    return await asyncpg.connect(
        host="canary",  # the route ignores it
        port=1,
        user=login.user,
        password=login.password or "",  # with None, asyncpg would send PGPASSWORD to whichever server this is
        database=login.database or login.user,
        ssl=False,  # the route negotiates TLS itself
        direct_tls=False,
        target_session_attrs="any",
        statement_cache_size=0,  # named statements fail behind PgBouncer
        server_settings={"application_name": "fivenines"},
        timeout=None,
        loop=route,
    )


def _reason(error: Exception, session: Session | None) -> tuple[str, str]:
    """Return the reason code and detail for an error during the login, or in ``session``."""
    if not isinstance(error, asyncpg.PostgresError):
        if session is None:
            return "protocol_error", "the login could not be completed"
        return ("connection_closed" if session.connection.is_closed() else "query_failed"), ""
    detail = f"SQLSTATE {error.sqlstate}"
    if isinstance(error, asyncpg.ReadOnlySQLTransactionError) and session and session.is_writing:
        return "read_only", detail
    for start, reason in _REASONS.items():
        if str(error.sqlstate).startswith(start):
            return reason, detail
    return ("query_failed" if session else _refusal_reason(error)), detail


def _refusal_reason(error: asyncpg.PostgresError) -> str:
    if _POOLER_FULL.search(str(error)):
        return "too_many_connections"
    return "login_refused" if error.sqlstate in _NO_ACCESS or _POOLER_NO_ACCESS.search(str(error)) else "not_ready"


async def _log_out(connection: asyncpg.Connection) -> None:
    """Let asyncpg cancel a running statement and end the session."""
    try:
        with contextlib.suppress(OSError, AttemptFailed, asyncpg.PostgresError, asyncpg.InterfaceError):
            async with asyncio.timeout(HANG_UP_SECONDS):
                await connection.close()
    finally:
        connection.terminate()


def _as_text(value: object) -> str | None:
    """Return a value as it is compared with ``expect``. An interval becomes its seconds."""
    match value:
        case None:
            return None
        case bool():
            return str(value).lower()
        case timedelta():
            return str(value.total_seconds())
        case bytes():
            return value.decode(errors="replace")
    return str(value)
