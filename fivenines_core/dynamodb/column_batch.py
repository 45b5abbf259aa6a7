"""Encode and decode the compact binary format in which servers report millions of request counters (pure).

To avoid repeating the dimensions of a series, a sender gives each series a number. It first sends a :class:`Names`
frame: "series 7 is writes to the table orders". After that it sends only :class:`Counts` frames: "in this second,
series 7 had 120 more successes". The collector receives both at ``POST /v1/counters``. It passes the counts on to the
alarm engine as :class:`FeedHeader` frames, in an ordered log called the counter feed.

**Layout.** A frame is ``magic "5NC1", u32 header length, u64 frame length``, a msgpack header, and arrays. All integers
are little-endian. Each array is padded with zeros to a multiple of 8 bytes. The header determines the arrays:

* :class:`Counts` covers one UTC second (or the few seconds that end there). Each of its sections has ``u32[count]``
  series numbers in strictly ascending order, then ``count`` unsigned increments of ``width`` bytes. If ``first`` is
  given, the array of numbers is omitted, and the numbers are ``first … first + count - 1``.
* :class:`Names` has ``u32[count]`` series numbers (omitted if ``first`` is given). Then each :class:`Column` has
  ``u16[distinct]`` text lengths in bytes and the concatenated UTF-8 texts. Unless the column is ``constant``,
  ``u32[count]`` codes follow, one per series: 0 is None, and ``k`` is the k-th text.
* :class:`FeedHeader` is laid out like :class:`Counts`, but uses the collector's series numbers, which are the same
  for all senders.

**Increments, not totals.** A sender counts what is new since its last batch. It numbers its batches 1, 2, 3, … and
resends each until it is acknowledged. So every event is counted exactly once, in the interval in which it happened. A
batch that is lost for good leaves a gap in the sequence numbers, which is shown as missing data and affects no other
interval. Cumulative totals would make up for a lost batch, but they would report its failures later than they happened,
and the last batch before a restart would vanish unnoticed.
"""

import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.counts import BUCKETS, OUTCOMES

MAGIC = b"5NC1"
PREFIX = struct.Struct("<4sIQ")
MAX_HEADER_BYTES = 64 * 1024
MAX_NAMES = 65_536
"""The maximum number of series in one :class:`Names` frame."""
MAX_TEXT_BYTES = 1024
NUMBER_MAX = 2**24
"""Exclusive limit of a sender's series numbers. Keep them dense: the collector uses 4 bytes each, up to the highest."""

PLACES: tuple[str, ...] = (*[str(o) for o in OUTCOMES], *[f"bucket_{n}" for n in range(BUCKETS)])
"""The names of the counters that each series has: one per outcome, then one per latency bucket.

The ``place`` field of a section holds one of these names. The order is that of :mod:`fivenines_core.wire.counts`.
"""

type Numbers = NDArray[np.uint32]
_DTYPES: dict[int, np.dtype[Any]] = {1: np.dtype("<u1"), 2: np.dtype("<u2"), 4: np.dtype("<u4"), 8: np.dtype("<u8")}
_U2, _U4 = np.dtype("<u2"), np.dtype("<u4")


class FrameError(ValueError):
    """A malformed frame. The error text names the position or field."""


class Section(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The description of one array of increments in a frame.

    ``place`` names the counter to increment, such as ``success`` (see ``PLACES``). ``count`` is the number of series
    and ``width`` the bytes per increment. ``first`` is the first series number if the numbers are consecutive.
    """

    place: str
    count: int
    width: int = 4
    first: int | None = None


class Counts(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, tag="counts"):
    """The header of a batch of increments. ``(host, boot, sequence)`` identifies it; duplicates are ignored.

    ``boot`` is the id of one run of the sending process. ``at`` is the UTC epoch second that was counted. ``dropped``
    is the number of increments that the sender discarded since its last batch because it reached its own limit. That
    number is stored and shown, but is not part of any statistic.
    """

    host: str
    zone: str
    boot: str
    sequence: int
    sent_at: float
    at: int
    sections: tuple[Section, ...] = ()
    dropped: int = 0


class Column(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The description of one dimension of :class:`~fivenines_core.wire.series.Series` in a :class:`Names` frame.

    ``distinct`` is the number of different texts and ``text_bytes`` their total size. ``constant`` means that all
    series have the same value. Omitted dimensions are None, except ``host`` and ``zone``, which default to the
    sender's.
    """

    dimension: str
    distinct: int
    text_bytes: int
    constant: bool = False


class Names(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, tag="names"):
    """The header of a frame that defines series numbers.

    The frame may be resent at any time. A number keeps its meaning for one run of the sending process (``boot``).
    """

    host: str
    zone: str
    boot: str
    count: int
    first: int | None = None
    columns: tuple[Column, ...] = ()


class FeedHeader(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, tag="told"):
    """The header of a batch that the collector has accepted, as the alarm engine reads it from the counter feed.

    ``cursor`` is the entry's position in the feed, and always grows. ``received_at`` is the collector's UTC time, and
    never decreases. The other fields are those of :class:`Counts`.
    """

    cursor: int
    received_at: float
    host: str
    zone: str
    boot: str
    sequence: int
    at: int
    sections: tuple[Section, ...] = ()
    dropped: int = 0


Header = Counts | Names | FeedHeader
_DECODER = msgspec.msgpack.Decoder(Header)
_ENCODER = msgspec.msgpack.Encoder()


@dataclass(frozen=True, slots=True)
class Increments:
    """A decoded section: add ``values[k]`` to the counter named ``place`` of the series ``numbers[k]``."""

    place: str
    numbers: Numbers
    values: NDArray[Any]


@dataclass(frozen=True, slots=True)
class Texts:
    """A column with its arrays. ``codes`` is None if all series have the same text, or all have None."""

    dimension: str
    texts: tuple[str, ...]
    codes: Numbers | None


@dataclass(frozen=True, slots=True)
class Frame:
    """A decoded frame. Its arrays may be views of the received bytes, and ``end`` is the offset of the next frame.

    A :class:`Names` frame has ``numbers`` and ``columns``. The other kinds have only ``increments``.
    """

    header: Header
    numbers: Numbers
    increments: tuple[Increments, ...]
    columns: tuple[Texts, ...]
    end: int


# --- writing ------------------------------------------------------------------------------------------------------------------


def encode(header: Header, arrays: Sequence[NDArray[Any] | bytes]) -> bytes:
    """Encode a frame from ``header`` and its arrays, which must be in the order that the header describes."""
    body = _ENCODER.encode(header)
    parts: list[bytes | memoryview] = [body, bytes(_padding(len(body)))]
    for array in arrays:
        data = array if isinstance(array, bytes) else np.ascontiguousarray(array).data.cast("B")
        parts += [data, bytes(_padding(len(data)))]
    prefix = PREFIX.pack(MAGIC, len(body), PREFIX.size + sum(map(len, parts)))
    return b"".join([prefix, *parts])


def _padding(size: int) -> int:
    """Return the number of bytes from ``size`` to the next multiple of 8."""
    return -size % 8


def sections_of(increments: Sequence[Increments]) -> tuple[tuple[Section, ...], list[NDArray[Any]]]:
    """Return the header's sections and the frame's arrays for ``increments``.

    Consecutive series numbers are encoded as just the first.
    """
    sections, arrays = [], []
    for column in increments:
        numbers, values = column.numbers, column.values
        count = len(numbers)
        width, first = values.dtype.itemsize, _first_of_run(numbers)
        sections.append(Section(place=column.place, count=count, width=width, first=first))
        if first is None:
            arrays.append(numbers.astype(_U4, copy=False))
        arrays.append(values.astype(_DTYPES[width], copy=False))
    return tuple(sections), arrays


def _first_of_run(numbers: Numbers) -> int | None:
    """Return the first number if ``numbers`` are consecutive, else None."""
    count = len(numbers)
    if not count or int(numbers[-1]) - int(numbers[0]) != count - 1 or not bool(np.all(numbers[1:] > numbers[:-1])):
        return None
    return int(numbers[0])


def encode_names(
    sender: tuple[str, str, str], numbers: Numbers, columns: Sequence[tuple[str, Sequence[str | None]]]
) -> bytes:
    """Encode a :class:`Names` frame from ``sender`` (host, zone, boot).

    ``columns`` holds, for each dimension, one text (or None) per series.
    """
    descriptions, arrays = [], list[NDArray[Any] | bytes]()
    count, first = len(numbers), _first_of_run(numbers)
    if first is None:
        arrays.append(numbers.astype(_U4, copy=False))
    for dimension, texts in columns:
        column, parts = _encode_column(dimension, texts)
        descriptions.append(column)
        arrays += parts
    host, zone, boot = sender
    return encode(Names(host=host, zone=zone, boot=boot, count=count, first=first, columns=tuple(descriptions)), arrays)


def _encode_column(dimension: str, texts: Sequence[str | None]) -> tuple[Column, list[NDArray[Any] | bytes]]:
    code_by_text: dict[str, int] = {}
    codes = [0 if text is None else code_by_text.setdefault(text, len(code_by_text) + 1) for text in texts]
    encoded = [text.encode() for text in code_by_text]
    is_constant = len(set(codes)) <= 1
    column = Column(
        dimension=dimension, distinct=len(code_by_text), text_bytes=sum(map(len, encoded)), constant=is_constant
    )  # fmt: skip
    arrays: list[NDArray[Any] | bytes] = [np.array([len(text) for text in encoded], _U2), b"".join(encoded)]
    if not is_constant:
        arrays.append(np.array(codes, _U4))
    return column, arrays


# --- reading ------------------------------------------------------------------------------------------------------------------


class _Cursor:
    """Reads a frame's arrays in sequence, never beyond the frame's end."""

    def __init__(self, data: memoryview, at: int, end: int) -> None:
        self._data, self.offset, self._end = data, at, end

    def read_array(self, count: int, dtype: np.dtype[Any]) -> NDArray[Any]:
        size = count * dtype.itemsize
        if count < 0 or size > self._end - self.offset:
            raise FrameError(
                f"byte {self.offset}: an array of {count} × {dtype.itemsize} bytes does not fit into its frame"
            )
        array = np.frombuffer(self._data, dtype, count, self.offset)
        self.offset += size + _padding(size)
        return array


def decode_header(data: bytes | bytearray | memoryview, at: int = 0) -> Header:
    """Decode only the header of the frame at byte ``at``; the rest may be missing. Raises :class:`FrameError`."""
    return _read_header(memoryview(data), at)[0]


def _read_header(view: memoryview, at: int) -> tuple[Header, int, int]:
    """Return the header, its end offset, and the frame's declared end offset."""
    if len(view) - at < PREFIX.size:
        raise FrameError(f"byte {at}: {len(view) - at} bytes are too few for the start of a frame")
    magic, length, frame_length = PREFIX.unpack_from(view, at)
    begin, end = at + PREFIX.size, at + frame_length
    if magic != MAGIC:
        raise FrameError(f"byte {at}: not a frame of this version")
    if length > MAX_HEADER_BYTES or begin + length > min(end, len(view)) or frame_length % 8:
        raise FrameError(f"byte {at}: lengths that do not fit: header {length}, frame {frame_length}")
    try:
        return _DECODER.decode(view[begin : begin + length]), begin + length, end
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise FrameError(f"header: {error}") from error


def decode(data: bytes | bytearray | memoryview, at: int = 0) -> Frame:
    """Decode the frame at byte ``at``, checking the arrays' shape but not their values. Raises :class:`FrameError`."""
    view = memoryview(data)
    header, header_end, end = _read_header(view, at)
    if end > len(view):
        raise FrameError(f"byte {at}: cut off, {end - len(view)} bytes are missing")
    cursor = _Cursor(view, header_end + _padding(header_end - at), end)
    frame = _read_names(header, cursor) if isinstance(header, Names) else _read_increments(header, cursor)
    if frame.end != end:
        raise FrameError(f"byte {frame.end}: {end - frame.end} bytes more than the header declares")
    return frame


def decode_counter_feed(data: bytes) -> Iterator[tuple[FeedHeader, tuple[Increments, ...]]]:
    """Yield the entries in a response of ``GET /v1/counters/feed``, oldest first. Raises :class:`FrameError`."""
    at = 0
    while at < len(data):
        frame = decode(data, at)
        if not isinstance(frame.header, FeedHeader):
            raise FrameError(f"byte {at}: not an entry of a feed")
        yield frame.header, frame.increments
        at = frame.end


def _read_numbers(cursor: _Cursor, count: int, first: int | None) -> Numbers:
    if first is None:
        return cursor.read_array(count, _U4)
    if not 0 <= first <= 2**32 or not 0 <= count <= NUMBER_MAX or first + count > 2**32:
        raise FrameError(f"first: {first} and count: {count} are no series numbers")
    return np.arange(first, first + count, dtype=_U4)


def _read_increments(header: Counts | FeedHeader, cursor: _Cursor) -> Frame:
    increments = []
    for section in header.sections:
        if section.place not in PLACES or section.width not in _DTYPES:
            raise FrameError(f"sections: place {section.place[:40]!r}, width {section.width}")
        # Read the values before generating numbers, so that a short frame cannot force a large allocation.
        if section.first is None:
            numbers = _read_numbers(cursor, section.count, None)
            values = cursor.read_array(section.count, _DTYPES[section.width])
        else:
            values = cursor.read_array(section.count, _DTYPES[section.width])
            numbers = _read_numbers(cursor, section.count, section.first)
        increments.append(Increments(section.place, numbers, values))
    return Frame(header, numbers=np.empty(0, _U4), increments=tuple(increments), columns=(), end=cursor.offset)


def _read_names(header: Names, cursor: _Cursor) -> Frame:
    if not 0 <= header.count <= MAX_NAMES:
        raise FrameError(f"count: {header.count}, at most {MAX_NAMES}")
    numbers = _read_numbers(cursor, header.count, header.first)
    columns = tuple(_read_texts(column, header.count, cursor) for column in header.columns)
    return Frame(header, numbers=numbers, increments=(), columns=columns, end=cursor.offset)


def _read_texts(column: Column, count: int, cursor: _Cursor) -> Texts:
    name = column.dimension[:40]
    lengths = cursor.read_array(column.distinct, _U2)
    blob = cursor.read_array(column.text_bytes, _DTYPES[1]).tobytes()
    if int(lengths.sum(dtype=np.int64)) != len(blob) or (len(lengths) and int(lengths.max()) > MAX_TEXT_BYTES):
        raise FrameError(f"column {name!r}: lengths of texts that do not fit")
    ends = np.cumsum(lengths, dtype=np.int64).tolist()
    try:
        texts = tuple(str(blob[begin:end], "utf-8") for begin, end in zip([0, *ends], ends, strict=False))
    except UnicodeDecodeError as error:
        raise FrameError(f"column {name!r}: {error}") from error
    if column.constant:
        if column.distinct > 1:
            raise FrameError(f"column {name!r}: constant with {column.distinct} texts")
        return Texts(column.dimension, texts, None)
    codes = cursor.read_array(count, _U4)
    if count and int(codes.max()) > len(texts):
        raise FrameError(f"column {name!r}: a code beyond its texts")
    return Texts(column.dimension, texts, codes)
