"""Server and client of the Unix sockets through which ``config reload`` and ``check`` reach running processes (shell).

Each process has one socket in ``<state_dir>/reload``. A request and its response are one line of JSON each. Only the
owner of the folder can connect.
"""

import asyncio
import contextlib
import logging
import socket
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

import msgspec

from fivenines.embedded.local_socket import serving_socket
from fivenines_core.model.formatting import list_first

logger = logging.getLogger("fivenines")
RESPONSE_TIMEOUT_SECONDS = 180.0
COMPARISON_TIMEOUT_SECONDS = 20.0
MAX_KEYS_SHOWN = 20


class ReloadRequest(msgspec.Struct, frozen=True):
    """A request to reload the configuration.

    If ``apply`` is False, the process only validates the file. If ``file`` is set, a process that was started with a
    different file ignores the request. With ``compare_with``, nothing is reloaded, and a process that uses that file
    answers with a :class:`Comparison`.
    """

    apply: bool = True
    file: str | None = None
    compare_with: str | None = None


class Comparison(msgspec.Struct, frozen=True):
    """The differences between the settings that one process runs with and those in its file.

    ``changed`` lists the keys, and ``problems`` the reasons why a reload cannot apply the file. If the process runs the
    alarm engine, ``paging`` says for the digest of each destination in effect whether an outage can page it.
    """

    process: str
    pid: int
    changed: list[str]
    problems: list[str]
    paging: dict[str, bool] | None


class ReloadOutcome(msgspec.Struct, frozen=True):
    """The result of a reload in one process.

    ``changed`` lists the configuration keys that differ, and ``restarted`` the components that were restarted. If there
    are ``problems``, the process has kept its old settings. ``edited`` lists the keys as the user wrote them, without
    those that shorthand expands into; it is empty if the change came from elsewhere, such as an OpenSLO file.
    """

    process: str
    pid: int
    changed: list[str] = []
    restarted: list[str] = []
    problems: list[str] = []
    warnings: list[str] = []
    edited: list[str] = []

    def __str__(self) -> str:
        if self.problems:
            return "\n  ".join([f"{self.process}: reload refused; the old settings still run.", *self.problems])
        keys = self.edited or self.changed
        listed = list_first(keys, MAX_KEYS_SHOWN)  # a new file of customers changes many
        applied = f"reloaded {listed}; restarted {', '.join(self.restarted) or 'nothing'}"
        summary = f"{self.process}: {applied if self.changed else 'nothing changed'}."
        return "\n  warning: ".join([summary, *self.warnings])


@contextlib.asynccontextmanager
async def serve_reload_socket(
    state_dir: Path, name: str, handle_request: Callable[[ReloadRequest], Awaitable[ReloadOutcome | Comparison | None]]
) -> AsyncIterator[None]:
    """Serve reload requests for the duration of the block. If the socket cannot be created, only log a warning."""

    async def handle_connection(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ValueError, OSError, asyncio.CancelledError):
            request = msgspec.json.decode(await reader.readline(), type=ReloadRequest)
            writer.write(msgspec.json.encode(await handle_request(request)) + b"\n")
            await writer.drain()

    async with contextlib.AsyncExitStack() as stack:
        try:
            await stack.enter_async_context(serving_socket(state_dir / "reload", name, handle_connection))
        except OSError as error:
            logger.warning("`fivenines config reload` cannot reach this process, SIGHUP can: %s", error)
        yield


def find_reload_sockets(state_dir: Path, pid: int | None) -> list[Path]:
    """Return the sockets of all processes, canaries first, or only that of ``pid``."""
    try:
        return sorted(path for path in (state_dir / "reload").iterdir() if path.match(f"*.{pid or '*'}.sock"))
    except FileNotFoundError:
        return []


def send_reload_request(path: Path, request: ReloadRequest) -> ReloadOutcome | None:
    """Return the outcome, or None if the process is gone or uses another file; raise ``OSError`` on no response."""
    response = _exchange(path, request, RESPONSE_TIMEOUT_SECONDS)
    if response is None:
        path.unlink(missing_ok=True)
        return None
    outcome: ReloadOutcome | None = msgspec.json.decode(response, type=ReloadOutcome | None)
    return outcome


def request_comparison(path: Path, file: Path) -> Comparison | None:
    """Return the answer, or None if the process is gone or uses another file; raise ``OSError`` on no response."""
    request = ReloadRequest(apply=False, compare_with=str(file.resolve()))
    response = _exchange(path, request, COMPARISON_TIMEOUT_SECONDS)
    if response is None:
        return None
    comparison: Comparison | None = msgspec.json.decode(response, type=Comparison | None)
    return comparison


def _exchange(path: Path, request: ReloadRequest, timeout_seconds: float) -> bytes | None:
    """Send a request and return the response, or None if the process is gone."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(timeout_seconds)
        try:
            connection.connect(str(path.resolve()))
        except ConnectionRefusedError, FileNotFoundError:
            return None
        connection.sendall(msgspec.json.encode(request) + b"\n")
        with connection.makefile("rb") as stream:
            response = stream.readline()
    if not response:
        raise ConnectionError(f"{path.stem} ended before it answered; see its log")
    return response
