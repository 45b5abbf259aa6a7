"""Find the times of the lines that a crash or a bad disk has replaced with NUL bytes (pure)."""

import re
from collections import Counter
from collections.abc import Iterator
from math import inf
from pathlib import PurePath
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.servers import server_of
from fivenines_core.model.spans import Span, length, subtract, union

_LOST_SECTOR = bytes(512)
"""Fewer NUL bytes may be part of a line."""
_BEFORE_LOST_SECTOR = re.compile(rb"(?<!\0)(?=\0{512})")


class Piece(NamedTuple):
    """The lines of a file that follow so many damaged places."""

    file: PurePath
    number: int = 0


class Damage:
    """Cuts files into pieces at their damaged places, and learns the times of each piece."""

    def __init__(self) -> None:
        self.places = Counter[PurePath]()
        """The number of damaged places so far, for each file that has any."""
        self._with_text: set[PurePath] = set()
        self._times: dict[Piece, Span] = {}

    def cut(self, file: PurePath, data: bytes) -> Iterator[bytes]:
        """Yield a file's next bytes, cut before each damaged place. Those just yielded are in its :meth:`piece_of`."""
        parts = _BEFORE_LOST_SECTOR.split(data) if _LOST_SECTOR in data else [data]
        for part in filter(None, parts):
            # After logrotate's copytruncate, a sound file begins with NUL bytes.
            if file in self._with_text and part.startswith(_LOST_SECTOR):
                self.places[file] += 1
            if part.lstrip(b"\0"):
                self._with_text.add(file)
            yield part

    def piece_of(self, file: PurePath) -> Piece:
        """Return the piece that is being read."""
        return Piece(file, self.places[file])

    def require_text(self, file: PurePath) -> None:
        """Take a file to be damaged if it had nothing but NUL bytes."""
        if file not in self._with_text:
            self.places[file] = 1

    def add(self, piece: Piece, ended_at: NDArray[np.float64]) -> None:
        """Add the times of some lines, of which the unknown ones are NaN."""
        if not np.isnan(ended_at).all():
            first, last = self._times.get(piece, (inf, -inf))
            self._times[piece] = min(first, float(np.nanmin(ended_at))), max(last, float(np.nanmax(ended_at)))

    def spans(self) -> Iterator[Span]:
        """Yield the time from the last line before each damaged place to the next line of the same server."""
        for file, places in self.places.items():
            of_server = [span for piece, span in self._times.items() if server_of(piece.file) == server_of(file)]
            before_damage = [
                span for piece, span in self._times.items() if piece.file == file and piece.number < places
            ]
            for _, last in before_damage:
                yield last, min((start for start, end in of_server if end > last), default=inf)
            if of_server and not before_damage:
                yield _longest_silence(of_server)


def _longest_silence(pieces: list[Span]) -> Span:
    """Return where a file without any line most likely belongs among its server's other files."""
    first, last = min(start for start, _ in pieces), max(end for _, end in pieces)
    return max(subtract([(first, last)], union(pieces)), key=lambda span: length([span]), default=(last, last))
