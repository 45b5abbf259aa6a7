"""Watch the configuration files for ``up --auto-reload``, and have a ticket opened for a rejected change (shell).

At rest it only looks at the files' metadata, through symbolic links. Once that has changed and then stayed the same for
a while, the files' content decides whether there is anything to reload. Times are monotonic seconds.
"""

import asyncio
import contextlib
import glob
import hashlib
import math
import os
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from time import monotonic
from typing import NamedTuple

from fivenines.config.includes import Includes
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.text_file import read_text_file
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.internal_problems import InternalProblemKind

POLL_SECONDS = 1.0
QUIET_SECONDS = 2.0
HALF_WRITTEN_SECONDS = 10.0
"""For this long, files that have lost content or are rejected may only be half written."""
RETRY_SECONDS = 30.0
"""The wait after a rejection whose cause lies outside the files, such as a missing secret or a port in use."""
COMPONENT = "reload"
_NEVER = math.inf


class _Stamp(NamedTuple):
    inode: int
    size: int
    changed_ns: int


_Stamps = dict[Path, _Stamp]


class AutoReload:
    """Decides when to reload the file ``path``. Create it before that file is first loaded, or a change may be missed."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._includes = Includes(os.environ)
        self._tried = self.read_content()
        """The digest of the content that was last loaded."""
        self._stamps = _Stamps()
        """The files' metadata at the last poll."""
        self._settled = self._read_stamps()
        """Their metadata when they last stopped changing."""
        self._changed_at = -math.inf
        self._due_at = _NEVER
        """When the files will count as settled, if they do not change again."""
        self._retry_at = _NEVER
        """When to try rejected content again, although it has not changed."""
        self.problems: Sequence[str] = ()
        """The reasons for which the content that was last tried was rejected."""
        self._reported: Sequence[str] = ()
        """The problems for which a ticket was last asked."""

    async def run(self, reload: Callable[[], Awaitable[None]]) -> None:
        """Poll until cancelled."""
        INTERNAL_PROBLEMS.clear(
            InternalProblemKind.RELOAD_REJECTED, COMPONENT
        )  # a ticket may be open from before a restart
        while True:
            await self.poll(reload, monotonic())
            await asyncio.sleep(POLL_SECONDS)

    async def poll(self, reload: Callable[[], Awaitable[None]], now: float) -> None:
        """Call ``reload`` if the files have settled with new content, or a retry is due.

        ``reload`` must pass its outcome to :meth:`record`.
        """
        stamps = await asyncio.to_thread(self._read_stamps)
        if stamps != self._stamps:
            self._stamps, self._changed_at = stamps, now
            self._due_at = now + (HALF_WRITTEN_SECONDS if _has_lost_content(self._settled, stamps) else QUIET_SECONDS)
        if now >= self._due_at or (self._is_settled and now >= self._retry_at):
            content = await asyncio.to_thread(self.read_content)
            # A file may have changed meanwhile, or reading may have found new includes. Those must settle first.
            if not await asyncio.to_thread(self.is_unchanged):
                return
            self._settled, self._due_at = stamps, _NEVER
            if content != self._tried or now >= self._retry_at:
                await reload()
        elif self._is_settled and self.problems != self._reported and now - self._changed_at >= HALF_WRITTEN_SECONDS:
            # The rejected files have stayed the same for too long to be half written, so the mistake gets a ticket.
            self._report()

    def record(self, content: bytes, problems: Sequence[str], now: float, *, may_pass: bool = False) -> None:
        """Record the outcome of any reload, also of a manual one. ``content`` was read just before it.

        ``may_pass`` means that the cause of a rejection lies outside the files, so the same content is tried again.
        """
        self._tried, self.problems = content, tuple(problems)
        self._retry_at = now + RETRY_SECONDS if may_pass else _NEVER
        if not problems:
            self._report()

    def read_content(self) -> bytes:
        """Find the included files again, and return a digest of all files' names and texts. It blocks."""
        includes, digest = Includes(os.environ), hashlib.sha256()
        # If parsing fails, the mistake is in one of the files found so far, so it is enough to watch those.
        with contextlib.suppress(Exception):
            includes.parse(read_text_file(self._path), self._path)
        self._includes = includes
        for file in self._files():
            with contextlib.suppress(ValueError):
                digest.update(repr((str(file), read_text_file(file))).encode())
        return digest.digest()

    def is_unchanged(self) -> bool:
        """Return True if the files are as the last poll saw them. It blocks."""
        return self._read_stamps() == self._stamps

    @property
    def _is_settled(self) -> bool:
        return self._due_at == _NEVER

    def _files(self) -> list[Path]:
        includes = self._includes
        files = {self._path, *includes.files}
        for folder, pattern in includes.patterns:
            with contextlib.suppress(ValueError):  # a reload rejects such a pattern
                files.update(folder / name for name in glob.glob(pattern, root_dir=folder, recursive=True))  # noqa: PTH207 -- Path.glob matches hidden files
        return sorted(files)

    def _read_stamps(self) -> _Stamps:
        stamps = _Stamps()
        for file in self._files():
            with contextlib.suppress(OSError, ValueError):
                status = file.stat()
                stamps[file] = _Stamp(status.st_ino, status.st_size, status.st_ctime_ns)
        return stamps

    def _report(self) -> None:
        """Have a ticket opened for the present problems, or closed if there are none."""
        self._reported = self.problems
        INTERNAL_PROBLEMS.clear(
            InternalProblemKind.RELOAD_REJECTED, COMPONENT
        )  # so that another mistake counts as news
        if self.problems:
            detail = "; ".join(problem.strip() for problem in self.problems)
            names_file = any(str(file) in detail for file in (self._path, *self._includes.files))
            detail = detail if names_file else f"{self._path}: {detail}"
            INTERNAL_PROBLEMS.report(InternalProblemKind.RELOAD_REJECTED, COMPONENT, without_secrets(detail))


def _has_lost_content(before: _Stamps, after: _Stamps) -> bool:
    """Return True if a file is gone or emptied, or is shorter without having been replaced as a whole."""
    for file, old in before.items():
        new = after.get(file)
        if new is None:
            return True
        is_same_file = new.inode == old.inode
        if new.size < old.size and (is_same_file or new.size == 0):
            return True
    return False
