"""How ``fivenines config reload`` reaches running processes: a Unix socket each, in ``<state_dir>/reload`` (shell).

A request and its answer are one line of JSON each. Only the owner of the folder can connect.
"""

import asyncio
import contextlib
import logging
import os
import socket
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

import msgspec

logger = logging.getLogger("fivenines")
MAX_PATH_BYTES = 100
"""The kernel takes 108 on Linux and 104 on macOS."""
PATIENCE_SECONDS = 180.0


class Request(msgspec.Struct, frozen=True):
    """``apply`` false: only check. ``file``: only a process that runs by this file is meant."""

    apply: bool = True
    file: str | None = None


class Outcome(msgspec.Struct, frozen=True):
    """What one process made of the file. With ``problems``, its old settings still run."""

    process: str
    pid: int
    changed: list[str] = []
    restarted: list[str] = []
    problems: list[str] = []

    def __str__(self) -> str:
        if self.problems:
            return "\n  ".join([f"{self.process}: reload refused; the old settings still run.", *self.problems])
        if not self.changed:
            return f"{self.process}: nothing changed."
        return f"{self.process}: took up {', '.join(self.changed)}; restarted {', '.join(self.restarted) or 'nothing'}."


@contextlib.asynccontextmanager
async def served(
    state_dir: Path, name: str, answer: Callable[[Request], Awaitable[Outcome | None]]
) -> AsyncIterator[None]:
    """Answer requests while the block runs. A folder that cannot be written is no reason not to run."""

    async def talk(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ValueError, OSError, asyncio.CancelledError):
            request = msgspec.json.decode(await reader.readline(), type=Request)
            writer.write(msgspec.json.encode(await answer(request)) + b"\n")
            await writer.drain()

    path = state_dir.absolute() / "reload" / f"{name}.{os.getpid()}.sock"  # noqa: ASYNC240 -- no I/O
    with contextlib.ExitStack() as stack:
        try:
            server = await asyncio.start_unix_server(talk, _prepared(path, stack))
            stack.callback(server.close)
        except OSError as error:
            logger.warning("`fivenines config reload` cannot reach this process, SIGHUP can: %s", error)
        yield


def _prepared(path: Path, stack: contextlib.ExitStack) -> str:
    """Where to listen; a path that is too long becomes a link to a short one."""
    for folder in (path.parent.parent, path.parent):
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    stack.callback(path.unlink, missing_ok=True)
    if len(os.fsencode(path.resolve())) > MAX_PATH_BYTES:
        path.symlink_to(Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="fivenines-")), "reload"))
    return str(path.resolve())


def sockets(state_dir: Path, pid: int | None) -> list[Path]:
    """Those of all processes, canaries first, or that of one."""
    try:
        return sorted(path for path in (state_dir / "reload").iterdir() if path.match(f"*.{pid or '*'}.sock"))
    except FileNotFoundError:
        return []


def ask(path: Path, request: Request) -> Outcome | None:
    """None if the process is gone or is not meant. Raises ``OSError`` if it does not answer."""
    with socket.socket(socket.AF_UNIX) as line:
        line.settimeout(PATIENCE_SECONDS)
        try:
            line.connect(str(path.resolve()))
        except (ConnectionRefusedError, FileNotFoundError):
            path.unlink(missing_ok=True)
            return None
        line.sendall(msgspec.json.encode(request) + b"\n")
        with line.makefile("rb") as answers:
            answer = answers.readline()
    if not answer:
        raise ConnectionError(f"{path.stem} ended before it answered; see its log")
    outcome: Outcome | None = msgspec.json.decode(answer, type=Outcome | None)
    return outcome
