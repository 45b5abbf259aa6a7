"""Serve a Unix socket that only this user's commands can reach (shell)."""

import asyncio
import contextlib
import os
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

MAX_PATH_BYTES = 100
"""The kernel's limit is 108 bytes on Linux and 104 on macOS."""

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None] | None]


@contextlib.asynccontextmanager
async def serving_socket(folder: Path, name: str, handle_connection: Handler) -> AsyncIterator[None]:
    """Serve ``NAME.PID.sock`` in ``folder`` during the block. Raises ``OSError`` if that cannot be created."""
    with contextlib.ExitStack() as stack:
        address = _prepare_path(folder / f"{name}.{os.getpid()}.sock", stack)
        server = await asyncio.start_unix_server(handle_connection, address)
        stack.callback(server.close)
        yield


def _prepare_path(path: Path, stack: contextlib.ExitStack) -> str:
    """Create the socket's folder and return the path to bind; a path that is too long is linked to a short one."""
    path = path.absolute()
    for folder in (path.parent.parent, path.parent):
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    stack.callback(path.unlink, missing_ok=True)
    if len(os.fsencode(path.resolve())) > MAX_PATH_BYTES:
        short_folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="fivenines-"))
        path.symlink_to(Path(short_folder, "socket"))
    return str(path.resolve())
