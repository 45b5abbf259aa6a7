"""Find the fields in *entries*: lines whose values have keys, as in JSON or under the header of a table (pure).

A *field* is our name for a value, such as ``status``, and a *key* is a program's name for it, such as ``res.statusCode``.
For speed, many entries are handled at once, with a list of texts for each field. An entry without a value has ``""``.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import compress
from typing import Any, Protocol

import msgspec

from collector.logs.lines.log_format import DURATION, HOST, METHOD, PATH, STATUS, TIME, Conventions, Found, Parsed
from fivenines_core.model.grouping import group_by

Entry = dict[str, Any]
type KeyPath = tuple[str, ...]
"""The keys that lead from an entry to a value, through the objects within it."""
DURATION_MS = "duration_ms"
_STATUS = re.compile(r"[0-9]{1,3}(\.0)?|-1?")
_URL_KEYS = ("url", "uri", "uris")
"""The ends of the keys that hold a whole URL. The last is Azure's ``requestUri_s``."""
_BESIDE_THE_HOST = re.compile(r"^\w++://|[/?].*+")
"""Deleting its matches from ``https://example.com/cart?id=1`` leaves ``example.com``."""
_ORIGIN = re.compile(r"^\w++://[^/]*+")
_SCALARS = (str, int, float)
_decode = msgspec.json.Decoder(Entry).decode


def json_entry(line: str) -> Entry:
    """Return the object that a line is, or an empty one."""
    if not line.startswith("{"):
        return {}
    try:
        return _decode(line)
    except msgspec.DecodeError, RecursionError:
        # Without escape=json, nginx writes a quote as \x22.
        return json_entry(line.replace("\\x", "\\u00")) if "\\x" in line else {}


class Entries(Protocol):
    """The entries of some lines. ``names`` has all their keys, and may have more."""

    names: frozenset[str]

    def __len__(self) -> int: ...

    def __getitem__(self, index: int) -> Entry: ...

    def under(self, key: str) -> list[Any]:
        """Return each entry's value under a key. An entry that lacks it has a placeholder, such as None."""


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
        """Return these fields of the entries that are this program's requests, and the indexes of the rest.

        An entry is such a request if it has a status and every required field.
        """
        values = {field: self._values(field, entries) for field in self._wanted(fields)}
        needed = [values[field] for field in (STATUS, *self._required)]
        present = {field: texts for field, texts in values.items() if any(texts)}
        if all(map(all, needed)):  # every entry has every needed field
            return Parsed(found=[self._found(present, entries[0])], rest=[])
        are_requests = list(map(all, zip(*needed, strict=True)))
        rest = [index for index, is_request in enumerate(are_requests) if not is_request]
        if len(rest) == len(entries):
            return Parsed(found=[], rest=rest)
        of_requests = {field: list(compress(texts, are_requests)) for field, texts in present.items()}
        return Parsed(found=[self._found(of_requests, entries[are_requests.index(True)])], rest=rest)

    def _wanted(self, fields: tuple[str, ...]) -> set[str]:
        return {*fields, *self._required, *self.conventions.own_fields}

    def _found(self, values: Mapping[str, list[str]], first: Entry) -> Found:
        """Return the values with the names that settings can use: the shared fields and the keys of the first entry."""
        only_first = _WholeEntries([first])
        shared = [field for field in self._keys if any(self._values(field, only_first))]
        return Found(self.conventions, values, [*shared, *first])

    def _values(self, field: str, entries: Entries) -> list[str]:
        """Return each entry's text for a field, from the first of its keys that has one."""
        texts = [""] * len(entries)
        for path in self._paths(field, entries.names):
            if all(texts):
                break
            at_path = _texts_at(path, entries)
            if _plain(path[-1]) in ("request", "req") and field in (METHOD, PATH):  # nginx's "GET /cart HTTP/1.1"
                word = (METHOD, PATH).index(field)
                at_path = [f"{text} ".split(" ")[word] for text in at_path]  # the added blank ensures a second word
            if field == HOST and _plain(path[-1]).endswith(_URL_KEYS):
                at_path = [_BESIDE_THE_HOST.sub("", text) for text in at_path]
            # Routes are told apart by the start of the path, but Google's load balancer logs the whole URL.
            if field == PATH and self.conventions.routing and _plain(path[-1]).endswith(_URL_KEYS):
                at_path = [_ORIGIN.sub("", url) for url in at_path]
            if field == STATUS:  # a shipper's record may have a status of its own, such as "info"
                at_path = _as_statuses(at_path)
            texts = [earlier or text for earlier, text in zip(texts, at_path, strict=True)] if any(texts) else at_path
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
        # Each program takes its lines out of ``lines``. ``rest`` has the original indexes of those that remain.
        found: list[Found] = []
        rest: Sequence[int] = range(len(lines))
        entries = self._entries_of(lines, fields)
        for keys in self._programs:
            if not (rest and entries.names and keys.are_among(entries.names)):
                continue
            if len(entries) > len(lines):  # an earlier program has taken some
                entries = self._entries_of(lines, fields)
            parsed = keys.find(entries, fields)
            taken = _without(lines, parsed.rest) if parsed.rest else lines
            found += [each._replace(lines=taken) for each in parsed.found]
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
    """Return the paths to try for a field, the best first, in entries that have the keys ``names``.

    ``own_keys`` are the program's keys for the field, if it lists any. They match in any spelling. For example,
    ``status_code res.status`` gives ``("statusCode",)`` and ``("res", "status")`` for the names ``statusCode`` and ``res``.
    """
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
    """Return the same for ``status_code``, ``statusCode`` and ``Status Code``.

    Azure's portal adds the zone to a column's name, as in ``TimeGenerated [UTC]``. That is left out too.
    """
    return re.sub(r"[-_ ]|\[(utc|local|local time)\]$", "", key.lower())


@lru_cache(maxsize=4)
def _by_plain_spelling(names: frozenset[str]) -> dict[str, list[str]]:
    return group_by(sorted(names), _plain)


def _as_keys(field: str) -> list[str]:
    """Return the keys for a field. The name of a label has no dashes, so X_Tenant stands for the header X-Tenant too."""
    as_header = re.sub(r"[A-Z]\w*$", lambda header: header[0].replace("_", "-"), field)
    return [field, as_header, field.replace("_", "-")]


def _as_statuses(texts: list[str]) -> list[str]:
    """Return the texts with ``200`` for ``200.0``, and with ``""`` for any that is no status."""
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
    # Converting a number is slow, and most numbers recur, so each distinct value is converted once. That needs a single
    # numeric type, because 1, 1.0 and True are the same key in a set, but have different texts.
    if len(types & {int, float, bool}) == 1 and types.isdisjoint((list, dict)):
        texts = {value: _as_text(value) for value in set(values)}
        if float in types and 0.0 in texts:  # 0.0 and -0.0 are the same key too, so zeros are converted one by one
            return [texts[value] if value else _as_text(value) for value in values]
        return list(map(texts.__getitem__, values))
    return [value if isinstance(value, str) else _as_text(value) for value in values]


def _as_text(value: object) -> str:
    if isinstance(value, list) and value:  # Caddy has a list for each header
        value = value[0]
    return str(value) if isinstance(value, _SCALARS) else ""
