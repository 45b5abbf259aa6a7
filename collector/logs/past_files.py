"""Check the ``past_files`` of a pushed log, which are copies of its servers' old files (shell).

The *cut* divides the log's lines by their own time. The earlier ones count from these files, and the rest when they are
pushed. The past is stored only once, so the files must be complete before any of it is.
"""

import asyncio
import datetime as dt
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from pathlib import Path, PurePath

from collector.logs.files import LogFileError, find_files
from collector.logs.listing import paths_of
from collector.logs.open_file import OpenFile
from collector.logs.positions import SeenFile
from collector.logs.servers import server_of

STILL_SECONDS = 10.0
"""Files that have not changed for this long are taken to be copied."""


def distinct_files(files: Mapping[SeenFile, OpenFile], unmatched: Sequence[Path]) -> list[SeenFile]:
    """Return the files that have lines, and are no copy. Raises ``LogFileError`` if a pattern has selected none."""
    if unmatched or not files:
        pattern = unmatched[0] if unmatched else "past_files"
        raise LogFileError(f"no file matches {pattern}; copy the servers' files there, or correct past_files")
    originals = set(find_files(str(file.path) for file in files.values()).paths)
    return [seen for seen, file in files.items() if seen.head and file.path in originals]


def require_complete(files: Collection[SeenFile], reaching_the_cut: Collection[SeenFile], cut: float) -> None:
    """Raise ``LogFileError`` if the files were copied too early, and so lack the last lines before the cut."""
    when = f"{dt.datetime.fromtimestamp(cut, dt.UTC):%Y-%m-%d %H:%M:%S} UTC"
    too_early = f"no line from {when} on, when the pushed lines begin, and so were copied too early; copy them again"
    if not reaching_the_cut:
        raise LogFileError(f"past_files have {too_early}")
    # A retired or idle server has no such line. It is enough that its copy was made later.
    complete = {server_of(PurePath(seen.path)) for seen in files if seen in reaching_the_cut or seen.modified_at >= cut}
    if stale := {server_of(PurePath(seen.path)) for seen in files} - complete:
        raise LogFileError(f"the files of {min(stale)} have {too_early}, or touch them if that server has been idle")


async def wait_for_new_copies(patterns: Sequence[Path], seconds: float) -> None:
    """Wait until the files have changed, or else for some ``seconds``. Never return while they are being copied."""
    latest = first = await asyncio.to_thread(_changed_at, patterns)
    while True:
        await asyncio.sleep(STILL_SECONDS)
        seconds -= STILL_SECONDS
        before = latest
        latest = await asyncio.to_thread(_changed_at, patterns)
        are_still = latest == before
        have_changed = latest != first
        if are_still and (have_changed or seconds <= 0):
            return


def _changed_at(patterns: Sequence[Path]) -> dict[Path, float]:
    times: dict[Path, float] = {}
    for pattern in patterns:
        with suppress(LogFileError, OSError):  # reading reports it
            times |= {path: path.stat().st_ctime for path in paths_of(pattern)}
    return times
