"""Mark the data folders that hold the demo's sample history, and keep them away from real services (shell).

The mark is a file in the folder itself, so that it stays with the data in a copy or a backup.
"""

import logging
import time
from pathlib import Path

from fivenines_core.io.data_folder import lock
from fivenines_core.io.durable_files import make_folder, replace_durably

logger = logging.getLogger("fivenines")
MARK_FILE = "sample-until"


def mark_as_sample(folder: Path, until: int) -> None:
    """Create a data folder, and note that everything in it before ``until`` is made up."""
    make_folder(folder, 0o700)
    replace_durably(folder / MARK_FILE, [str(until).encode()])


def sample_end(folder: Path) -> int | None:
    """Return the time at which a folder's sample history ends, or None if it has none."""
    try:
        return int((folder / MARK_FILE).read_bytes())
    except OSError, ValueError:
        return None


def set_sample_aside(folder: Path) -> None:
    """If a folder has sample history, rename it and leave an empty one. Raises ``OSError`` if the demo still uses it."""
    if sample_end(folder) is None:
        return
    with lock(folder, "fivenines"):
        aside = folder.with_name(f"{folder.name}-demo-{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}")
        folder.rename(aside)
    make_folder(folder, 0o700)
    logger.warning("the demo's data, which has sample history, was moved to %s; you can delete it", aside)
