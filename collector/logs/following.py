"""Follow the files of one log through rotation and restarts, so that each line is read once (shell).

A *position* says how far one file's content has been read (:mod:`collector.logs.positions`). Each is saved as a
bookmark, in the same transaction as the counts of those lines. A *twin* is a file that has the same lines as a longer
one, its original. A *packed* file is a compressed one, and its offset is ``WHOLE`` once it needs no more reading.

A file's *origin* is its path before any rotation. Its *past* is what it held when counting began. That ends at the
position's ``past_end``, and is read by other code.

Each round calls :meth:`Follower.look`, then :meth:`Follower.next_block` while files are unfinished, and then
:meth:`Follower.finish`.
"""

from collections import deque
from collections.abc import Collection, Iterator, Mapping
from contextlib import closing
from itertools import count
from typing import NamedTuple

import msgspec
from msgspec import msgpack, structs

from collector.config.logs import LoggedRequests
from collector.ingest.submission import Bookmark
from collector.logs.files import LogFileError
from collector.logs.listing import Listing
from collector.logs.open_file import OpenFile
from collector.logs.positions import WHOLE, Position, SeenFile, find_again, is_rotated, new_files
from collector.logs.twins import find_twins
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.marks import NEVER

LINGER_SECONDS = 60
"""A server may write to a file for a while after it has been moved away."""
MISSING_SECONDS = 7 * 86_400
"""A position is kept this long without its file, whose disk may come back."""
SKIPPED_SECONDS = 100 * 86_400
"""It is kept this long if it has a skipped time, which may hold back a customer's report."""
BROKEN_LINK_SECONDS = 180
"""Kubernetes removes the link to a deleted pod's log at its next clean-up, which is once a minute."""
START = "start"
_FILE = "file "
"""The names of the bookmarks. There is one that begins with ``_FILE`` for each position."""


class NewLines(NamedTuple):
    """Whole lines, their file's path before any rotation, and the ``heading`` that is in force at their start."""

    data: bytes
    origin: str
    heading: bytes
    path: str


class _Start(msgspec.Struct):
    """The ``patterns`` have been followed since ``at``."""

    patterns: list[str]
    at: float
    old_until: float = NEVER
    """A file without a position is not counted if it was last changed before this time."""


def positions_in(bookmarks: Mapping[str, bytes]) -> dict[str, Position]:
    """Return the positions among a log's bookmarks."""
    return {name: msgpack.decode(body, type=Position) for name, body in bookmarks.items() if name.startswith(_FILE)}


def skipped_in(positions: Mapping[str, Position]) -> tuple[Span, ...]:
    """Return the skipped times of some positions."""
    return tuple(union(position.skipped for position in positions.values() if position.skipped))


def start_at_the_end(log: LoggedRequests, bookmarks: Mapping[str, bytes], now: float) -> list[Bookmark]:
    """Return the bookmarks with which the files that are new in the settings begin at their end.

    Raises :class:`~collector.logs.files.LogFileError` if an error leaves no current file open. Its end is unknown then,
    so its old lines would later be counted as new.
    """
    patterns = sorted(map(str, log.files))
    start = msgpack.decode(bookmarks[START], type=_Start) if START in bookmarks else _Start([], now)
    if start.patterns == patterns:
        return []
    saved = positions_in(bookmarks)
    followed_origins = {position.origin for position in saved.values()}
    with closing(Listing(log.files)) as listing:
        files = listing.look()
        if listing.problems and all(map(is_rotated, files)):
            raise LogFileError(listing.problems[0])
        found = find_again(saved, files)
        positions = {name: _without_file(each) for name, each in saved.items() if each.may_grow or each.skipped}
        positions |= {name: saved[name] for name in found}
        new = list(new_files(files, found.values()))
        twins = _twins_among([*found.values(), *new], files)
        for seen, name in zip(new, _unused_names(saved), strict=False):
            # A log that stays in the settings may have been rotated while fivenines was off. Its new file is then
            # read from the start.
            continues_followed_log = seen.origin in followed_origins and seen.modified_at >= start.at
            positions[name] = _position_at(0 if continues_followed_log else files[seen].end_of_lines(), seen)
            if seen in twins:  # its past is read in the original
                positions[name] = structs.replace(positions[name], past_end=0)
    return [Bookmark(log.name, START, msgpack.encode(_Start(patterns, now))), *_changes(log.name, saved, positions)]


class Follower:
    """Reads the new lines of a log that has the bookmarks of :func:`start_at_the_end`."""

    def __init__(self, log: LoggedRequests, bookmarks: Mapping[str, bytes], counted_at: float = 0.0) -> None:
        """``counted_at`` is when lines were last counted, before this start."""
        self._owner = log.name
        start = msgpack.decode(bookmarks[START], type=_Start)
        self.began_at = start.at
        # An archive that has only now become readable belongs to the past.
        self._old_until = max(start.at - LINGER_SECONDS, start.old_until)
        self._counted_at = max(counted_at, self.began_at)
        self.listing = Listing(log.files, BROKEN_LINK_SECONDS)
        self._positions = positions_in(bookmarks)
        self._saved = dict(self._positions)
        self._files: dict[SeenFile, OpenFile] = {}
        self._found: dict[str, SeenFile] = {}
        """The file that the last look has found for each position, by the position's name."""
        self._twins: dict[str, tuple[str, int]] = {}
        """By the name of each twin's position: that of its original's, and the offset up to which their lines agree."""
        self._needed_at: dict[OpenFile, float] = {}
        """When each open file was last found under its path, or had new lines."""
        self.unfinished: deque[str] = deque()
        """The names of the positions that may have further lines. They take turns."""

    def look(self, now: float) -> None:
        """Find each position's file, and give the new files a position."""
        self._files = self.listing.look(now)
        self._found = find_again(self._positions, self._files)
        new = list(new_files(self._files, self._found.values()))
        for seen, name in zip(new, _unused_names(self._positions), strict=False):
            is_old = seen.modified_at < self._old_until
            self._positions[name] = _position_at(self._files[seen].end_of_lines() if is_old else 0, seen)
            self._found[name] = seen
        for name, position in list(self._positions.items()):
            if found := self._found.get(name):
                self._positions[name] = position.found_in(found)
                if position.offset == WHOLE and found.is_packed:
                    self._resume_if_grown(name, position)
            elif position.missing_since is None:
                self._positions[name] = structs.replace(position, missing_since=now)
            elif (
                now - position.missing_since > (SKIPPED_SECONDS if position.skipped else MISSING_SECONDS)
                and self._found
            ):
                del self._positions[name]  # but not while all files are missing, as when their disk is away
        self._find_twins()
        self._align_twins()
        names_in_turn = dict.fromkeys([*self.unfinished, *self._found])  # those that were waiting keep their order
        self.unfinished = deque(filter(self._may_have_more, names_in_turn))

    def _resume_if_grown(self, name: str, before: Position) -> None:
        """Replace ``WHOLE`` with a real offset if a packed file that had been read to its end has grown.

        ``before`` is the position as it was before this look. Its ``finished_size`` is the file's size at that end.
        """
        seen = self._found[name]
        finished_size = before.finished_size
        assert finished_size is not None  # it is set together with ``WHOLE``
        if seen.inode != before.inode:  # it may have been compressed anew, so a larger size proves no new lines
            finished_size = max(finished_size, seen.size)
        position = structs.replace(self._positions[name], finished_size=finished_size)
        if seen.size > finished_size:
            with self.listing.noting_errors(self._files[seen].path):
                offset = self._files[seen].end_of_packed_lines(finished_size)
                position = structs.replace(position, offset=offset, past_end=min(position.past_end, offset))
        self._positions[name] = position

    def _align_twins(self) -> None:
        """Let a twin and its original each skip the lines that have been read in the other."""
        for twin, (original, shared_end) in self._twins.items():
            offset = min(max(self._positions[twin].offset, self._positions[original].offset), shared_end)
            self._advance(twin, offset)
            self._advance(original, offset)

    def _find_twins(self) -> None:
        names = {seen: name for name, seen in self._found.items()}
        self._twins = {}
        for twin, original in _twins_among(names, self._files).items():
            with self.listing.noting_errors(self._files[twin].path):
                self._twins[names[twin]] = (names[original], self._files[twin].end_of_lines())

    def _advance(self, name: str, offset: int) -> None:
        position = self._positions[name]
        self._positions[name] = structs.replace(position, offset=max(position.offset, offset))

    def _may_have_more(self, name: str) -> bool:
        seen = self._found.get(name)
        if seen is None or name in self._twins:
            return False
        position = self._positions[name]
        if seen.is_packed:  # its size does not tell where its lines end
            return position.offset != WHOLE and seen.size != position.finished_size
        return position.offset < seen.size

    def next_block(self, now: float) -> NewLines:
        """Return some lines of the next of the ``unfinished`` files."""
        name = self.unfinished.popleft()
        seen = self._found[name]
        file = self._files[seen]
        offset = self._positions[name].offset
        lines = None
        with self.listing.noting_errors(file.path):
            heading = file.heading_before(offset)
            lines = file.read(offset)
        if lines is None:  # the next look finds the rest in the file's copy
            return NewLines(b"", seen.origin, b"", seen.path)
        self._advance(name, lines.offset)
        if lines.data:
            self._needed_at[file] = now
        if lines.has_more:
            self.unfinished.append(name)
        elif seen.is_packed:
            self._positions[name] = structs.replace(self._positions[name], finished_size=seen.size)
        return NewLines(lines.data, seen.origin, heading, seen.path)

    def note_up_to_date(self, since: float, now: float) -> None:
        """Note that all files have been read, for the first time ``since`` an earlier one. Some may have been lost meanwhile."""
        since = since or self._counted_at
        for name, position in self._positions.items():
            seen = self._found.get(name)
            is_cut_short = seen and seen.is_packed and self._may_have_more(name)  # reading it has failed
            if seen and not is_cut_short:
                self._positions[name] = structs.replace(position, may_grow=not is_rotated(seen), skipped=None)
            elif position.may_grow:
                skipped = (since, now) if now - since > LINGER_SECONDS else None
                self._positions[name] = structs.replace(position, may_grow=False, skipped=skipped)

    @property
    def skipped(self) -> tuple[Span, ...]:
        """The times whose lines may be in a file that has been lost."""
        return skipped_in(self._positions)

    def finish(self, now: float) -> list[Bookmark]:
        """Close the files that are gone and read, and return the bookmarks to store with the lines since :meth:`look`."""
        self._align_twins()
        unfinished = {self._found[name] for name in self.unfinished}
        needed_at = {}
        for seen, file in self._files.items():
            needed_at[file] = now if seen.is_listed or seen in unfinished else self._needed_at.get(file, now)
            if now - needed_at[file] > LINGER_SECONDS:
                self.listing.release(file)
        self._needed_at = needed_at
        bookmarks = list(_changes(self._owner, self._saved, self._positions))
        self._saved = dict(self._positions)
        return bookmarks

    @property
    def origins(self) -> set[str]:
        """The paths, before any rotation, of the files that are there or may still be written to."""
        return {seen.origin for seen in self._files}

    @property
    def unread_bytes(self) -> int:
        """The backlog in the files that are not compressed."""
        plain = (name for name in self.unfinished if not self._found[name].is_packed)
        return sum(self._found[name].size - self._positions[name].offset for name in plain)


def _position_at(offset: int, file: SeenFile) -> Position:
    """Return the position of a new file. ``offset`` is 0 to count all its lines, or their end to count only later ones."""
    finished_size = file.size if file.is_packed and offset else None
    return Position(
        file.head,
        file.origin,
        file.inode,
        file.size,
        offset,
        past_end=offset,
        marks=file.marks,
        finished_size=finished_size,
    )


def _without_file(position: Position) -> Position:
    """Return a position that no file fits. It only remembers that one has left the settings, perhaps with unread lines."""
    return structs.replace(position, head=(), origin="", past_end=0)


def _twins_among(seen: Collection[SeenFile], files: Mapping[SeenFile, OpenFile]) -> dict[SeenFile, SeenFile]:
    return find_twins(seen, lambda file, size, offset: files[file].bytes_at(size, offset))


def _unused_names(positions: Mapping[str, Position]) -> Iterator[str]:
    names = (f"{_FILE}{number}" for number in count())
    return (name for name in names if name not in positions)


def _changes(owner: str, before: Mapping[str, Position], after: Mapping[str, Position]) -> Iterator[Bookmark]:
    for name in before.keys() - after.keys():
        yield Bookmark(owner, name, None)
    for name, position in after.items():
        if position != before.get(name):
            yield Bookmark(owner, name, msgpack.encode(position))
