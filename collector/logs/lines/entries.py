"""Find the fields in *entries*: lines whose values have keys, as in JSON or under the header of a table (pure)."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import compress
from typing import Any, Protocol

import msgspec

from collector.logs.lines.log_format import DURATION, HOST, METHOD, PATH, STATUS, TIME, Conventions, Found, Parsed

Entry = dict[str, Any]
KeyPath = tuple[str, ...]
"""The keys that lead from an entry to a value, through the objects within it."""
DURATION_MS = "duration_ms"
_STATUS = re.compile(r"[0-9]{1,3}(\.0)?|-1?")
_URL_KEYS = ("url", "uri", "uris")
"""The ends of the keys that hold a whole URL. The last is Azure's ``requestUri_s``."""
_BESIDE_THE_HOST = re.compile(r"^\w++://|[/?].*+")
_SCALARS = (str, int, float)
_decode = msgspec.json.Decoder(Entry).decode


def json_entry(line: str) -> Entry:
    """Return the object that a line is, or an empty one."""
    if not line.startswith("{"):
        return {}
    try:
        return _decode(line)
    except (msgspec.DecodeError, RecursionError):
        # Without escape=json, nginx writes a quote as \x22.
        return json_entry(line.replace("\\x", "\\u00")) if "\\x" in line else {}


class Entries(Protocol):
    """The entries of some lines. ``names`` has all their keys, and may have more."""

    names: frozenset[str]

    def __len__(self) -> int: ...

    def __getitem__(self, index: int) -> Entry: ...

    def under(self, key: str) -> list[Any]:
        """Return each entry's value. Where there is none, it is neither a text, a number, a list nor an object."""


class _WholeEntries(list[Entry]):
    def __init__(self, entries: Iterable[Entry]) -> None:
        super().__init__(entries)
        self.names = frozenset[str]().union(*self)

    def under(self, key: str) -> list[Any]:
        return [entry.get(key) for entry in self]


class Keys:
    """One program's keys for the shared fields, such as ``time``. Any other field is under its own name.

    ``keys`` has each field's keys, separated by spaces. The first with a value counts, and a dot leads into an object.
    If there is a ``sign``, an entry must have a value under that key.
    """

    def __init__(self, conventions: Conventions, keys: Mapping[str, str], sign: str = "") -> None:
        self.conventions = conventions
        self._keys = keys
        self._required = [TIME, *filter(None, [sign, conventions.repeated_by])]

    def are_among(self, names: Collection[str]) -> bool:
        """Return whether entries with these keys may be requests."""
        return all(self._paths(field, frozenset(names)) for field in (STATUS, *self._required))

    def paths_to(self, fields: tuple[str, ...], names: frozenset[str]) -> set[KeyPath]:
        """Return every path that :meth:`find` may follow for these fields, in entries with these keys."""
        return {path for field in (*self._wanted(fields), DURATION_MS) for path in self._paths(field, names)}

    def find(self, entries: Entries, fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the entries that are this program's requests."""
        values = {field: self._values(field, entries) for field in self._wanted(fields)}
        needed = [values[field] for field in (STATUS, *self._required)]
        own = {field: texts for field, texts in values.items() if any(texts)}
        if all(map(all, needed)):  # every entry has every needed field
            return Parsed([self._found(own, entries[0])], [])
        are_own = list(map(all, zip(*needed, strict=True)))
        rest = [index for index, is_own in enumerate(are_own) if not is_own]
        if len(rest) == len(entries):
            return Parsed([], rest)
        own = {field: list(compress(texts, are_own)) for field, texts in own.items()}
        return Parsed([self._found(own, entries[are_own.index(True)])], rest)

    def _wanted(self, fields: tuple[str, ...]) -> set[str]:
        return {*fields, *self._required, *self.conventions.own_fields}

    def _found(self, values: Mapping[str, list[str]], first: Entry) -> Found:
        only_first = _WholeEntries([first])
        shared = [field for field in self._keys if any(self._values(field, only_first))]
        return Found(self.conventions, values, [*shared, *first])

    def _values(self, field: str, entries: Entries) -> list[str]:
        """Return each entry's text for a field, from the first of its keys that has one."""
        texts = [""] * len(entries)
        for path in self._paths(field, entries.names):
            if all(texts):
                break
            further = _texts_at(path, entries)
            if _plain(path[-1]) in ("request", "req") and field in (METHOD, PATH):  # nginx's "GET /cart HTTP/1.1"
                word = (METHOD, PATH).index(field)
                further = [f"{text} ".split(" ")[word] for text in further]
            if field == HOST and _plain(path[-1]).endswith(_URL_KEYS):
                further = [_BESIDE_THE_HOST.sub("", text) for text in further]
            if field == STATUS:  # a shipper's record may have a status of its own, such as "info"
                further = _as_statuses(further)
            texts = [earlier or text for earlier, text in zip(texts, further, strict=True)] if any(texts) else further
        if field == DURATION and DURATION_MS in self._keys and not any(texts):
            in_ms = self._values(DURATION_MS, entries)
            return [f"{text}ms" if text[-1:].isdigit() else text for text in in_ms]
        return texts

    def _paths(self, field: str, names: frozenset[str]) -> tuple[KeyPath, ...]:
        """Return the ways into an entry that may lead to a field."""
        return _paths_to(field, self._keys.get(field), names)


class KeyedFormat:
    """Lines that ``decode`` turns into entries, with the keys of the first of the ``programs`` that fits."""

    def __init__(self, decode: Callable[[str], Entry], programs: Sequence[Keys]) -> None:
        self._decode = decode
        self._programs = programs

    def parse(self, lines: Sequence[str], fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the lines that are requests."""
        found: list[Found] = []
        rest: Sequence[int] = range(len(lines))
        entries = self._entries_of(lines, fields)
        for keys in self._programs:
            if not (rest and entries.names and keys.are_among(entries.names)):
                continue
            if len(entries) > len(lines):  # an earlier program has taken some
                entries = self._entries_of(lines, fields)
            parsed = keys.find(entries, fields)
            own = _without(lines, parsed.rest) if parsed.rest else lines
            found += [each._replace(lines=own) for each in parsed.found]
            lines = [lines[index] for index in parsed.rest]
            rest = [rest[index] for index in parsed.rest]
        return Parsed(found, rest)

    def _entries_of(self, lines: Sequence[str], fields: tuple[str, ...]) -> Entries:  # noqa: ARG002 -- JSON skips the others
        return _WholeEntries(map(self._decode, lines))


def _without(lines: Sequence[str], indexes: Iterable[int]) -> list[str]:
    is_kept = [True] * len(lines)
    for index in indexes:
        is_kept[index] = False
    return list(compress(lines, is_kept))


@lru_cache(maxsize=512)
def _paths_to(field: str, own_keys: str | None, names: frozenset[str]) -> tuple[KeyPath, ...]:
    # A column's name may have blanks, so the whole text is tried too.
    keys = _as_keys(field) if own_keys is None else [own_keys, *own_keys.split()]
    spellings = _by_plain_spelling(names)
    paths: list[KeyPath] = []
    for key in dict.fromkeys(keys):
        exact_first = sorted(spellings.get(_plain(key), ()), key=lambda name: name != key)
        paths += [(name,) for name in exact_first]
        outer, *inner = key.split(".")
        if inner and " " not in key:
            paths += [(name, *inner) for name in spellings.get(_plain(outer), ())]
    return tuple(paths)


def _plain(key: str) -> str:
    """Return the same for ``status_code``, ``statusCode`` and ``Status Code``."""
    return key.lower().replace("_", "").replace("-", "").replace(" ", "")


@lru_cache(maxsize=4)
def _by_plain_spelling(names: frozenset[str]) -> dict[str, list[str]]:
    spellings: dict[str, list[str]] = {}
    for name in sorted(names):
        spellings.setdefault(_plain(name), []).append(name)
    return spellings


def _as_keys(field: str) -> list[str]:
    """Return the keys for a field. The name of a label has no dashes, so X_Tenant stands for the header X-Tenant too."""
    as_header = re.sub(r"[A-Z]\w*$", lambda header: header[0].replace("_", "-"), field)
    return [field, as_header, field.replace("_", "-")]


def _as_statuses(texts: list[str]) -> list[str]:
    statuses = {text: text.removesuffix(".0") if _STATUS.fullmatch(text) else "" for text in set(texts)}
    if all(text == status for text, status in statuses.items()):
        return texts
    return [statuses[text] for text in texts]


def _texts_at(path: KeyPath, entries: Entries) -> list[str]:
    outer, *inner = path
    values = entries.under(outer)
    for key in inner:
        values = [value.get(key) if isinstance(value, dict) else None for value in values]
    return _as_texts(values)


def _as_texts(values: list[Any]) -> list[str]:
    types = set(map(type, values))
    if types == {str}:
        return values
    # Writing a number is slow, and most numbers recur. But a set takes 1 for 1.0 and for true, and 0.0 for -0.0.
    if len(types & {int, float, bool}) == 1 and types.isdisjoint((list, dict)):
        texts = {value: _as_text(value) for value in set(values)}
        if float in types and 0.0 in texts:
            return [texts[value] if value else _as_text(value) for value in values]
        return list(map(texts.__getitem__, values))
    return [value if isinstance(value, str) else _as_text(value) for value in values]


def _as_text(value: object) -> str:
    if isinstance(value, list) and value:  # Caddy has a list for each header
        value = value[0]
    return str(value) if isinstance(value, _SCALARS) else ""
