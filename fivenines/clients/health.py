"""Ask the processes of this machine whether they respond, through the Unix socket that each one keeps (shell).

A socket is named ``NAME.PID.sock``. Its process writes a line to each connection, and removes it when it is stopped.
"""

import os
import socket
from pathlib import Path
from typing import Literal, NamedTuple

FOLDER_VARIABLE = "FIVENINES_HEALTH_DIR"
"""The images set it, because their health check cannot know the options with which a container was started."""
RESPONSE_SECONDS = 5.0

State = Literal["healthy", "frozen", "crashed"]


class ProcessHealth(NamedTuple):
    """The state of one process. Its name is that of its command or component, such as ``up`` or ``canary-az1``."""

    name: str
    pid: int
    state: State


def health_folder(state_dir: Path) -> Path:
    """Return the folder of the sockets."""
    return Path(os.environ.get(FOLDER_VARIABLE) or state_dir / "health").absolute()


def ask_processes(folder: Path) -> list[ProcessHealth]:
    """Return the state of each process with a socket in ``folder``. Raises ``OSError`` if this user may not ask."""
    return [ProcessHealth(name, pid, _ask(path)) for name, pid, path in _sockets_in(folder)]


def forget_crashed(folder: Path, name: str) -> None:
    """Remove the sockets that crashed processes of this name have left."""
    for other_name, _, path in _sockets_in(folder):
        if other_name == name and _ask(path, timeout_seconds=0) == "crashed":
            path.unlink(missing_ok=True)


def _sockets_in(folder: Path) -> list[tuple[str, int, Path]]:
    try:
        paths = sorted(folder.iterdir())
    except FileNotFoundError:
        return []
    sockets = []
    for path in paths:
        name, _, pid = path.stem.rpartition(".")
        if path.suffix == ".sock" and pid.isdecimal():
            sockets.append((name, int(pid), path))
    return sockets


def _ask(path: Path, timeout_seconds: float = RESPONSE_SECONDS) -> State:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(timeout_seconds)
        try:
            connection.connect(str(path.resolve()))
            # A process that has run out of files closes the connection at once. That is a response too.
            connection.recv(64)
        except ConnectionError, FileNotFoundError:
            return "crashed"
        except TimeoutError, BlockingIOError:
            return "frozen"
    return "healthy"
