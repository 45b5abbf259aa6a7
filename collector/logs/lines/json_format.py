"""Read lines of JSON fast, by decoding only the values that may be wanted (pure).

A line is decoded into a *record*: a msgspec struct with a field for each key that earlier lines have had. A line that
is damaged, has a new key or may need a correction is *odd*, and is decoded whole. The syntax of the other values is
checked too, but not whether their numbers fit into a float.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from operator import attrgetter
from typing import Any, TypedDict

import msgspec
from msgspec import UNSET

from collector.logs.lines.corrections import CORRECTIONS, Correction, may_need_correction
from collector.logs.lines.entries import Entries, Entry, KeyedFormat, KeyPath, Keys, json_entry
from collector.logs.lines.keyed_formats import logged_object

KEYS_MAX = 200
"""A log with more keys makes them up as it goes. Then they are learnt anew."""
LINES_TO_LEARN_FROM = 20
_FIELD_NAME = re.compile(r'[^"\\\x00-\x1f]+')
"""The keys that msgspec allows in a struct."""


class JsonFormat(KeyedFormat):
    """Objects with the keys of the first of the ``programs`` that fits. What it has learnt changes only its speed."""

    def __init__(self, programs: Sequence[Keys]) -> None:
        super().__init__(logged_object, programs)
        self._names = frozenset[str]()
        self._record_types: dict[tuple[str, ...], _RecordType] = {}

    def _entries_of(self, lines: Sequence[str], fields: tuple[str, ...]) -> Entries:
        if not self._names:  # no keys are known yet, so these lines are decoded whole
            self._learn_from(lines)
            return super()._entries_of(lines, fields)
        if fields not in self._record_types:
            paths = {path for keys in self._programs for path in keys.paths_to(fields, self._names)}
            self._record_types[fields] = _RecordType(self._names, paths)
        records = _Records(lines, self._record_types[fields])
        self._learn_from([lines[index] for index in records.odd])
        return records

    def _learn_from(self, lines: Sequence[str]) -> None:
        """Add the keys of an evenly spaced sample of the lines to the known ``_names``."""
        sample = map(json_entry, lines[:: 1 + len(lines) // LINES_TO_LEARN_FROM])
        # If all lines need a correction, as Azure's do, records would only have each of them decoded twice.
        usual = [entry for entry in sample if not may_need_correction(entry)]
        names = self._names.union(key for entry in usual for key in entry if _FIELD_NAME.fullmatch(key))
        if names != self._names:
            self._names = names if len(names) <= KEYS_MAX else frozenset()
            self._record_types = {}


class _RecordType:
    """A struct type for records, and its decoder, which refuses a line that has any key outside ``names``.

    It decodes only the values at the ``paths``, and those that show whether a correction applies. The others stay raw.
    """

    def __init__(self, names: frozenset[str], paths: Collection[KeyPath]) -> None:
        types = _types_by_key([*paths, *((each.key,) for each in CORRECTIONS)])
        # A key need not be a name that Python allows.
        self.attributes = {name: f"key_{number}" for number, name in enumerate(sorted(names))}
        struct = msgspec.defstruct(
            "Record",
            [(attribute, types.get(name, msgspec.Raw), UNSET) for name, attribute in self.attributes.items()],
            rename={attribute: name for name, attribute in self.attributes.items()},
            forbid_unknown_fields=True,
            gc=False,
        )
        self._decoder = msgspec.json.Decoder(struct)
        self._empty = struct()

    def decode(self, lines: Sequence[str]) -> tuple[list[msgspec.Struct], set[int]]:
        """Return a record for each line, and the indexes of the lines that were refused. Their records are empty."""
        # The decoder would pass over blanks at the start, which are a prefix to the other formats.
        if min(lines, default="") < "{":  # a blank sorts before the brace
            lines = [line if line.startswith("{") else "" for line in lines]
        remaining = iter(lines)
        records: list[msgspec.Struct] = []
        refused = set()
        # The lines are decoded in one call, for speed. After an error, ``remaining`` goes on behind the refused line.
        while len(records) < len(lines):
            try:
                records.extend(map(self._decoder.decode, remaining))  # it keeps the records before an error
            except msgspec.DecodeError, RecursionError:
                refused.add(len(records))
                records.append(self._empty)
        return records, refused


def _types_by_key(paths: Iterable[KeyPath]) -> dict[str, Any]:
    """Return a type for the first key of each path. An object on the way keeps only the keys that lead further.

    The paths ``("status",)`` and ``("req", "url")`` give ``Any`` for ``status``, and for ``req`` a dict with only ``url``.
    """
    further: defaultdict[str, list[KeyPath]] = defaultdict(list)
    types: dict[str, Any] = {}
    for key, *inner in paths:
        types[key] = Any
        if inner:
            further[key].append(tuple(inner))
    for key, inner_paths in further.items():
        inner_type = TypedDict("inner_type", _types_by_key(inner_paths), total=False)  # type: ignore[misc]
        types[key] = inner_type | str | None  # nginx has a text under "request", where Caddy has an object
    return types


class _Records:
    """The :class:`Entries` of some lines. ``odd`` has the whole entries of the odd lines, by their indexes."""

    def __init__(self, lines: Sequence[str], record_type: _RecordType) -> None:
        self._lines = lines
        self._attributes = record_type.attributes
        self._records, odd = record_type.decode(lines)
        for correction in CORRECTIONS:
            if correction.key in self._attributes:
                odd.update(_indexes_for(correction, self._of_records(correction.key)))
        self.odd = {index: logged_object(lines[index]) for index in sorted(odd)}
        self.names = frozenset(self._attributes).union(*self.odd.values())

    def __len__(self) -> int:
        return len(self._lines)

    def __getitem__(self, index: int) -> Entry:
        return logged_object(self._lines[index])

    def under(self, key: str) -> list[Any]:
        values = self._of_records(key) if key in self._attributes else [UNSET] * len(self)
        for index, entry in self.odd.items():
            values[index] = entry.get(key)
        return values

    def _of_records(self, key: str) -> list[Any]:
        return list(map(attrgetter(self._attributes[key]), self._records))


def _indexes_for(correction: Correction, values: Sequence[Any]) -> list[int]:
    """Return the indexes of the values to which a correction may apply."""
    with suppress(TypeError):  # a set can hold no objects or lists
        if not any(map(correction.may_apply, set(values) - {UNSET})):
            return []
    return [index for index, value in enumerate(values) if value is not UNSET and correction.may_apply(value)]
