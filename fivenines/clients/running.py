"""Find the ``fivenines up`` that runs with a configuration file, without loading that file (shell).

Loading and validating 10,000 checks takes seconds. ``up`` therefore notes in its state directory which file it runs
and where its alarm engine listens. Where that note is missing or in doubt, the caller loads the configuration.
"""

import os
import re
from pathlib import Path

import msgspec

from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR

RUNNING = "running.json"
_STATE_DIR = re.compile(r"""state_dir["']?[ \t]*:[ \t]*["']?([^"'\r\n,}#]+)""")


class Running(msgspec.Struct, frozen=True):
    """The note of a running ``up``. Its paths are absolute."""

    pid: int
    config_file: str
    url: str
    token_files: list[str]
    state_dir: str = ""


def find_running(path: Path | None) -> Running | None:
    """Return the ``up`` that was started with ``path``, by default the file here, and still runs; or None."""
    try:
        path = path or next(filter(Path.exists, DEFAULT_FILES), DEFAULT_FILES[0])
        if not path.is_file():  # a pipe can be read only once
            return None
        # A wrong guess does no harm, because the note names its file.
        written = _STATE_DIR.search(path.read_text(encoding="utf-8"))
        state_dir = Path(written[1].strip()).expanduser() if written else DEFAULT_STATE_DIR
        running = running_in(state_dir)
        return running if running and path.samefile(running.config_file) else None  # a link may have been swapped
    except (OSError, ValueError, RuntimeError):
        return None


def running_in(state_dir: Path) -> Running | None:
    """Return the ``up`` that runs with this state directory, and not with one that it was copied from; or None."""
    try:
        running = msgspec.json.decode((state_dir / RUNNING).read_bytes(), type=Running)
        holder = msgspec.json.decode((state_dir / "lock").read_bytes(), type=_LockHolder)
        os.kill(running.pid, 0)
        is_here = state_dir.samefile(running.state_dir or state_dir)
    except (OSError, msgspec.DecodeError):
        return None
    return running if holder.pid == running.pid and is_here else None


class _LockHolder(msgspec.Struct):
    pid: int
