"""Convert the bookmarks that 0.4.0 stored for logs (pure).

This is no step of the ledger's file, because a bookmark may also come from the journal, or from a file that cannot be
written yet. The bookmarks are converted once they are all loaded, and the changes are stored in one transaction.
"""

from collections.abc import Iterator, Mapping

from msgspec import msgpack

from collector.ingest.submission import Bookmark

_WHOLE = 2**62
"""The offset at the end of a compressed file."""
_SIZE, _OFFSET, _MARKS, _FINISHED_SIZE = 3, 4, 7, 8
"""Indexes in a file's position, which is stored as a list. Those of 0.4.0 end before the marks."""


def converted_bookmarks(owner: str, bookmarks: Mapping[str, bytes]) -> Iterator[Bookmark]:
    """Yield those of an owner's bookmarks that need a new body, with that body."""
    if "condition" in bookmarks:
        yield from _converted_condition(owner, bookmarks)
    for name, body in bookmarks.items():
        if name.startswith("file "):
            yield from _converted_position(owner, name, body)


def _converted_condition(owner: str, bookmarks: Mapping[str, bytes]) -> Iterator[Bookmark]:
    condition = msgpack.decode(bookmarks["condition"])
    if "requested_at" in condition:
        return
    # 0.4.0 did not tell the last real request from the last line.
    condition["requested_at"] = condition["arrived_at"]
    yield Bookmark(owner, "condition", msgpack.encode(condition))
    # It saw no rotated file that ends in .zst or lies behind a link, so these have no position. But it had counted
    # their lines before they were rotated. A pushed log has no files, and no such bookmark.
    if "start" in bookmarks:
        start = msgpack.decode(bookmarks["start"])
        start["old_until"] = condition["arrived_at"]
        yield Bookmark(owner, "start", msgpack.encode(start))


def _converted_position(owner: str, name: str, body: bytes) -> Iterator[Bookmark]:
    """Give a finished compressed file its ``finished_size``. Later releases left it empty while the file was missing."""
    position = msgpack.decode(body)
    if len(position) == _MARKS:
        position += [[], None]
    if position[_OFFSET] == _WHOLE and position[_FINISHED_SIZE] is None:
        position[_FINISHED_SIZE] = position[_SIZE]
        yield Bookmark(owner, name, msgpack.encode(position))
