"""Find the ``fivenines up`` that runs with a configuration file, without loading that file (shell).

Loading and validating 10,000 checks takes seconds. ``up`` therefore notes in its state directory which file it runs
and how to talk to it. Where that note is missing or in doubt, the caller loads the configuration.
"""

import contextlib
import os
import re
from pathlib import Path

import msgspec

from fivenines.clients.instance import Instance
from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR

RUNNING = "running.json"
_STATE_DIR = re.compile(r"""(?m)^[^#\n]*?state_dir["']?[ \t]*:[ \t]*["']?([^"'\r\n,}#]+)""")
"""Finds the folder in ``state_dir: /data`` or ``{"state_dir": "/data"}``, but not in a comment."""


class Running(msgspec.Struct, frozen=True):
    """The note of a running ``up``. Its paths are absolute."""

    pid: int
    config_file: str
    state_dir: str
    is_demo: bool
    instance: Instance

    def to_json(self) -> str:
        """Return the text of the note. Paths are made absolute, because a command may run in another folder."""
        return msgspec.json.encode(self, enc_hook=lambda path: str(path.absolute())).decode()


_NOTE_DECODER = msgspec.json.Decoder(Running, dec_hook=lambda _type, text: Path(text))


def find_running(path: Path | None, state_dir: Path | None = None) -> Running | None:
    """Return the ``up`` that was started with ``path``, by default the file here, and still runs; or None."""
    path = path or next(filter(os.path.exists, DEFAULT_FILES), None)
    # A wrong guess of the folder does no harm, because the note names its file.
    folders = [state_dir] if state_dir else [written_state_dir(path), DEFAULT_STATE_DIR]
    for folder in folders:
        running = running_in(folder)
        if running and (path is None or os.path.realpath(path) == os.path.realpath(running.config_file)):
            return running
    return None


def written_state_dir(path: Path | None) -> Path:
    """Guess the state directory from the text of a configuration file, without its includes and variables."""
    with contextlib.suppress(OSError, RuntimeError):
        # A pipe can be read only once.
        if path and path.is_file() and (written := _STATE_DIR.search(path.read_text("utf-8", "replace"))):
            return Path(written[1].strip()).expanduser()
    return DEFAULT_STATE_DIR


def running_in(state_dir: Path) -> Running | None:
    """Return the ``up`` that runs with this state directory, or None.

    A note counts only if its process is alive, is the one named in the lock file, and runs in this very folder. A copy
    of a state directory has the original's note, which must not lead commands to the original's process.
    """
    try:
        running = _NOTE_DECODER.decode((state_dir / RUNNING).read_bytes())
        holder = msgspec.json.decode((state_dir / "lock").read_bytes(), type=_LockHolder)
        os.kill(running.pid, 0)  # sends no signal, but raises if the process is gone
        is_here = state_dir.samefile(running.state_dir)
    except OSError, ValueError, msgspec.DecodeError:
        return None
    return running if holder.pid == running.pid and is_here else None


class _LockHolder(msgspec.Struct):
    pid: int
