"""Translate the text of Apache's ``LogFormat`` into the variables of nginx (pure).

For example, ``%h %t "%r" %>s %{User-Agent}i`` becomes
``${remote_addr} [${time_local}] "${request}" ${status} ${http_user_agent}``.
"""

import re

from collector.logs.lines.log_format import GIVEN_FORMAT, Conventions, TimeOf

_DIRECTIVE = re.compile(r"%[<>!\d,]*(?:\{(?P<argument>[^}]*)\})?[<>]?(?P<letter>\^\w\w|[a-zA-Z%])")
"""One directive, such as ``%h``, ``%>s``, ``%{Referer}i`` or ``%!200,304{Referer}i``. Its modifiers are ignored."""
_WHOLE_LINE = re.compile(r'(?:LogFormat\s+)?"(?P<template>(?:[^"\\]|\\.)*)"(?:\s+[\w-]+)?')
"""A template as it is pasted from Apache's configuration: ``LogFormat "…" combined``, or only the part in quotes."""
_VARIABLES = {
    "%": "%",
    "a": "${remote_addr}",
    "h": "${remote_addr}",
    "u": "${remote_user}",
    "r": "${request}",
    "m": "${request_method}",
    "U": "${uri}",
    "s": "${status}",
    "v": "${server_name}",
    "V": "${host}",
    "D": "${duration}",
    "T": "${duration}",
    "L": "${request_id}",
}
_PREFIXES = {"i": "http_", "o": "sent_http_", "C": "cookie_"}
_UNIT_SECONDS = {"ms": 1e-3, "us": 1e-6}
_EPOCH_TIMES = ("sec", "msec", "usec", "sec.%f", "%s", "%s.%f")
_FOR_STRPTIME = {
    "%D": "%m/%d/%y",
    "%T": "%H:%M:%S",
    "%F": "%Y-%m-%d",
    "%R": "%H:%M",
    "%e": "%d",
    "msec_frac": "%f",
    "usec_frac": "%f",
}
_TWO_TIME_PIECES = re.compile(
    r"%\{(?P<first>(?P<end>end:)?[^}]*)\}t(?P<between>[ .,:T]?)"
    r"%\{(?(end)(?:end:)?|(?:begin:)?)(?!begin|end|[mu]?sec\})(?P<second>[^}]*)\}t"
)
"""Two directives that together write one time. ``%{%T}t.%{msec_frac}t`` is joined into ``%{%T.msec_frac}t``.

The second may repeat the first one's prefix, ``begin:`` or ``end:``. With the other prefix it is a different time, and
so is an epoch such as ``%{msec}t``. Those do not match.
"""


def is_apaches(template: str) -> bool:
    """Return whether a template has Apache's directive for the time. It may have the variables of nginx beside it."""
    if re.search(r"\$\{?(time_local|time_iso8601|msec)\b", template):
        return False
    return any(directive["letter"] == "t" for directive in _DIRECTIVE.finditer(template))


def from_apache(text: str) -> tuple[str, Conventions]:
    """Return the template, and the meaning of its time and duration."""
    whole_line = _WHOLE_LINE.fullmatch(text)
    template = (whole_line["template"] if whole_line else text).replace('\\"', '"')
    while _TWO_TIME_PIECES.search(template):
        template = _TWO_TIME_PIECES.sub(r"%{\g<first>\g<between>\g<second>}t", template)
    directives = list(_DIRECTIVE.finditer(template))
    # The first time counts, and of several durations (%D and %T) the one with the finest unit.
    time = next((each["argument"] or "" for each in directives if each["letter"] == "t"), "")
    unit_seconds = min((_unit_seconds(each) for each in directives if each["letter"] in "DT"), default=1.0)
    conventions = Conventions(
        GIVEN_FORMAT,
        duration_unit_seconds=unit_seconds,
        time_of=TimeOf.END if time.startswith("end") else TimeOf.START,
        time_format="" if _time_format(time) in _EPOCH_TIMES else _time_format(time),
    )
    return _DIRECTIVE.sub(lambda directive: _as_variable(directive, unit_seconds), template), conventions


def _unit_seconds(duration: re.Match[str]) -> float:
    return _UNIT_SECONDS.get("us" if duration["letter"] == "D" else duration["argument"], 1.0)


def _time_format(argument: str) -> str:
    time_format = re.sub(r"^(begin|end):?", "", argument)
    for apaches, pythons in _FOR_STRPTIME.items():
        time_format = time_format.replace(apaches, pythons)
    return time_format


def _as_variable(directive: re.Match[str], unit_seconds: float) -> str:
    letter = directive["letter"]
    argument = directive["argument"] or ""
    if letter == "t":
        if not _time_format(argument):
            return "[${time_local}]"
        return "${msec}" if _time_format(argument) in _EPOCH_TIMES else "${time_local}"
    if letter == "s" and ">" not in directive[0] and "%>s" in directive.string:
        return "${first_status}"  # before an internal redirect
    if letter in "DT" and _unit_seconds(directive) > unit_seconds:
        return "${rough_duration}"  # under this name it is not taken for the duration
    if letter in _VARIABLES:
        return _VARIABLES[letter]
    # Any other is named after its argument, so that %{X-Tenant}i becomes ${http_x_tenant}, or else after its letter.
    name = _PREFIXES.get(letter, "") + re.sub(r"[^a-z0-9]", "_", argument.lower())
    return f"${{{name or letter.lstrip('^')}}}"
