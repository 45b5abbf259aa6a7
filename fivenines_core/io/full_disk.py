"""Go on without a write that is not essential when the disk is full (shell)."""

import contextlib
import errno
import logging
from collections.abc import Iterator

logger = logging.getLogger("fivenines")

FULL_DISK_ERRORS = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG})


@contextlib.contextmanager
def unless_disk_full(what: str) -> Iterator[None]:
    """Leave the block with a warning if it finds the disk full. ``what`` names what it saves."""
    try:
        yield
    except OSError as error:
        if error.errno not in FULL_DISK_ERRORS:
            raise
        logger.warning("cannot save %s: %s", what, error.strerror)
