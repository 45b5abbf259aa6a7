"""What is made from files is made anew when they change: certificates, keys, tokens (shell; a contract module)."""

import logging
from collections.abc import Callable
from pathlib import Path
from typing import Generic, TypeVar

logger = logging.getLogger("fivenines")

T = TypeVar("T")
State = tuple[tuple[int, int, int] | None, ...]


class Renewed(Generic[T]):
    """Call it for the value as the files have it now.

    While they cannot be used, the former value holds: whoever renews a certificate writes it first and its key after it.
    """

    def __init__(self, make: Callable[[], T], *files: Path | None) -> None:
        """Makes the first value, and raises what ``make`` raises: ``OSError`` or ``ValueError``."""
        self._make = make
        self._files = tuple(file for file in files if file is not None)
        self._state = self._look()
        self._value = make()

    def __call__(self) -> T:
        """A look at the files' times, and a new value if one of them is another than before."""
        state = self._look()
        if state != self._state:
            self._state = state
            try:
                self._value = self._make()
                logger.info("read again: %s", self._names())
            except (OSError, ValueError) as error:
                logger.warning("%s: not used, what was there before holds: %s", self._names(), error)
        return self._value

    def _names(self) -> str:
        return ", ".join(map(str, self._files))

    def _look(self) -> State:
        return tuple(map(_state_of, self._files))


def _state_of(file: Path) -> tuple[int, int, int] | None:
    try:
        found = file.stat()
    except OSError:
        return None
    return found.st_mtime_ns, found.st_size, found.st_ino
