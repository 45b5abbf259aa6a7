"""Parse logs that have a JSON object on each line, and list the usual names of their fields (pure)."""

import re
from collections.abc import Mapping, Sequence
from itertools import compress
from typing import Any

import msgspec

from collector.logs.log_format import DURATION, METHOD, PATH, STATUS, TIME, Columns, Conventions, Parsed

_Object = dict[str, Any]
_WRAPPED = re.compile(r'^\{(?:"date":[0-9.]++,)?"log":".*', re.MULTILINE)
_decode = msgspec.json.Decoder(_Object).decode


class JsonFormat:
    """One server's way to log a request as JSON.

    ``keys`` maps each field that all formats share, such as ``time``, to the JSON keys that may hold it, separated by
    spaces. The first with a value counts, and a dot in a key leads into an object. ``sign`` is a key by which the
    format is recognised: if it is given, a line must have a value there.
    """

    def __init__(self, conventions: Conventions, keys: Mapping[str, str], sign: str = "") -> None:
        self.conventions = conventions
        self._keys = {field: names.split() for field, names in keys.items()}
        self._required = [TIME, STATUS, sign] if sign else [TIME, STATUS]

    def parse(self, block: str, fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the lines in a block."""
        lines = block.split("\n")[:-1]
        objects = list(map(_object_in, lines))
        present = set[str]().union(*objects)
        columns: Columns = {field: self._column(field, objects, present) for field in {*fields, *self._required}}
        are_own = list(map(all, zip(*(columns[field] for field in self._required), strict=True)))
        if all(are_own):
            return Parsed(columns, [])
        rest = [line for line, is_own in zip(lines, are_own, strict=True) if not is_own]
        return Parsed({field: list(compress(column, are_own)) for field, column in columns.items()}, rest)

    def fields_of(self, line: str) -> list[str]:
        """Return the shared fields that a line has, and its own keys; nothing if it is of another format."""
        entry = _object_in(line)
        fields = [each for each in (*self._keys, *self._required) if self._column(each, [entry], set(entry))[0]]
        return [*fields, *entry] if set(self._required) <= set(fields) else []

    def _column(self, field: str, objects: Sequence[_Object], present: set[str]) -> list[str]:
        column = [""] * len(objects)
        for key in self._keys.get(field) or _spellings(field):
            if all(column) or (key not in present and key.partition(".")[0] not in present):
                continue
            values = _values_at([key] if key in present else key.split("."), objects)
            if key == "request" and field in (METHOD, PATH):  # nginx's "GET /cart HTTP/1.1"
                values = [f"{value} ".split(" ")[0 if field == METHOD else 1] for value in values]
            column = [earlier or value for earlier, value in zip(column, values, strict=True)]
        return column


def _spellings(field: str) -> list[str]:
    """Return the keys for a field. The name of a label has no dashes, so X_Tenant stands for the header X-Tenant too."""
    as_header = re.sub(r"[A-Z]\w*$", lambda header: header[0].replace("_", "-"), field)
    return list(dict.fromkeys([field, as_header, field.replace("_", "-")]))


def _object_in(line: str) -> _Object:
    """Return the object on a line, after any prefix of syslog, or an empty one."""
    text = line[line.find("{") :]
    try:
        return _decode(text)
    except (msgspec.DecodeError, RecursionError):
        # Without escape=json, nginx writes a quote as \x22.
        return _object_in(text.replace("\\x", "\\u00")) if "\\x" in text else {}


def _values_at(keys: list[str], objects: Sequence[_Object]) -> list[str]:
    values: Sequence[Any] = objects
    for key in keys:
        values = [value.get(key) if isinstance(value, dict) else None for value in values]
    return [value if isinstance(value, str) else _as_text(value) for value in values]


def _as_text(value: object) -> str:
    if isinstance(value, list) and value:  # Caddy has a list for each header
        value = value[0]
    return str(value) if isinstance(value, str | int | float) else ""


def unwrapped(block: str) -> str:
    """Take lines out of the objects in which Fluent Bit and Docker pass them on, as in ``{"log":"…"}``."""
    return _WRAPPED.sub(_wrapped_line, block) if _WRAPPED.match(block) else block


def _wrapped_line(match: re.Match[str]) -> str:
    line = _object_in(match[0]).get("log", "")
    # If "log" holds a single word, such as "access", it names the log, and the object itself is the request.
    is_line = isinstance(line, str) and not line.isidentifier() and line.strip()
    return " ".join(line.splitlines()) if is_line else match[0]


def custom_json_format(keys: Mapping[str, str]) -> JsonFormat:
    """Return the format for a mapping from fields to keys. A duration is in seconds, unless it is ``duration_ms``."""
    if "duration_ms" in keys:
        return JsonFormat(Conventions("the given format", 0.001), {**keys, DURATION: keys["duration_ms"]})
    return JsonFormat(Conventions("the given format"), keys)


JSON_FORMATS = (
    JsonFormat(
        Conventions("Caddy's JSON"),
        {
            "time": "ts",
            "host": "request.host",
            "path": "request.uri",
            "method": "request.method",
            "user_agent": "request.headers.User-Agent",
        },
        sign="request.method",
    ),
    JsonFormat(
        Conventions("Traefik's JSON", 1e-9, is_time_of_start=True, may_be_traefik=True),
        {
            "time": "StartUTC StartLocal",
            "status": "DownstreamStatus",
            "duration": "Duration",
            "host": "RequestHost RequestAddr",
            "path": "RequestPath",
            "method": "RequestMethod",
            "user_agent": "request_User-Agent",
        },
    ),
    JsonFormat(
        Conventions("Envoy's JSON", 0.001, is_time_of_start=True),
        {
            "time": "start_time",
            "status": "response_code",
            "flags": "response_flags",
            "host": "authority :authority host",
            "path": "path x-envoy-origin-path",
            "user_agent": "user_agent user-agent",
        },
    ),
    JsonFormat(
        Conventions("JSON", host_remedy='In nginx, add "host":"$host" to its log_format.'),
        {
            "time": "time_iso8601 time_local time timestamp @timestamp msec date",
            "status": "status status_code response_status response",
            "duration": "request_time",  # the unit of a "duration" is unknown
            "host": "http_host vhost host server_name",
            "path": "request_uri path uri url request",
            "method": "request_method method request",
            "user_agent": "http_user_agent user_agent agent",
        },
    ),
)
