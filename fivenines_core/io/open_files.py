"""Read and raise this process's limit of open files (shell)."""

import errno
import resource
import sys
from collections.abc import Callable
from functools import partial

OUT_OF_FILES_ERRORS = frozenset({errno.EMFILE, errno.ENFILE})
_WANTED_LIMITS = (524_288, 49_152, 24_576, 10_240)
"""Tried in turn. macOS reports no hard limit, but refuses more than ``kern.maxfilesperproc`` (setrlimit(2))."""
_INHERITED_LIMIT = resource.getrlimit(resource.RLIMIT_NOFILE)[0]


def file_limit() -> int:
    """Return the number of files that this process may have open."""
    return _as_number(resource.getrlimit(resource.RLIMIT_NOFILE)[0])


def raise_file_limit() -> None:
    """Raise the soft limit as far as the system allows."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    for wanted in _WANTED_LIMITS:
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(file_limit(), min(wanted, _as_number(hard))), hard))
        except ValueError, OSError:
            continue
        return


def limit_restorer() -> Callable[[], None] | None:
    """Return the ``preexec_fn`` that gives a child the limit which this process inherited, or None if it still has it.

    Programs that use select(2), or close every possible descriptor, break or crawl under a high limit. The function
    runs no Python code and takes no lock, so it is safe after a fork in a process with threads.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if _as_number(soft) <= _as_number(_INHERITED_LIMIT):
        return None
    return partial(resource.setrlimit, resource.RLIMIT_NOFILE, (_INHERITED_LIMIT, hard))


def _as_number(limit: int) -> int:
    return sys.maxsize if limit == resource.RLIM_INFINITY else limit
