"""Keep a database from the machine's other accounts, whatever the umask and the mode of its folder (shell)."""

import contextlib
import logging
import stat
from pathlib import Path

logger = logging.getLogger("fivenines")

IN_MEMORY = Path(":memory:")
"""SQLite's name for a database that has no file."""


def make_database_private(path: Path) -> None:
    """Leave an SQLite file, its side files and its damaged copies to their owner. Call this before connecting.

    A missing file is created, because SQLite would follow the umask. Later side files inherit its mode.
    """
    if path == IN_MEMORY:
        return
    path = path.resolve()  # SQLite keeps the side files beside a link's target
    with contextlib.suppress(OSError):  # it exists, or SQLite will say why it cannot
        # An existing file is not opened: closing it would release this process's locks on it.
        path.touch(0o600, exist_ok=False)
    for file in path.parent.glob(f"{path.name}*"):
        try:
            mode = file.stat().st_mode
            if mode & (stat.S_IRWXG | stat.S_IRWXO):
                file.chmod(mode & stat.S_IRWXU)
        except FileNotFoundError:  # side files come and go
            continue
        except OSError as error:  # some volumes have fixed modes, which must not stop the monitoring
            logger.warning("cannot close %s to other accounts: %s", file, error.strerror)


def is_open_to_all(folder: Path) -> bool:
    """Return whether every account may enter a folder."""
    try:
        return bool(folder.stat().st_mode & stat.S_IXOTH)
    except OSError:
        return False
