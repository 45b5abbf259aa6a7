"""Turn a *template*, the text of nginx's ``log_format`` or of Apache's ``LogFormat``, into a format (pure).

For example, the template ``$host [$time_local] "$request" $status`` becomes one regular expression with the groups
``host``, ``time``, ``method``, ``path`` and ``status``. Most variables match up to the character that follows them.

Almost no pattern here backtracks (hence ``*+`` and ``(?>…)``), so a line takes linear time. Python looks for one
character, as in ``[^"]``, several times as fast as for one of a set, so the long fields are written in that way.
"""

import re
from collections.abc import Sequence
from functools import cache
from itertools import compress

from collector.logs.lines.apache import from_apache, is_apaches
from collector.logs.lines.log_format import (
    DURATION,
    GIVEN_FORMAT,
    HOST,
    METHOD,
    PATH,
    REQUEST_ID,
    USER_AGENT,
    Conventions,
    Found,
    Parsed,
)
from collector.logs.lines.times import ANY_TIME
from collector.logs.lines.wrappers import SYSLOG

WORD = r"[^ ]++"
QUOTED = r'(?>[^"]*+(?<!\\)|(?:[^"\\]++|\\.)*)'
"""The text up to the closing quote. The slower half is tried only if a backslash stands before a quote."""
NO_FURTHER_REQUEST = r'(?!.*HTTP/[\d.]++" \d{3} )'
"""After a torn write, a second request may follow on the line. It must not be passed over as a further field."""
_VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)\})", re.ASCII)
_GROUP = re.compile(r"\(\?P<(\w+)>")
_FIELDS = {
    "http_host": HOST,
    "uri": PATH,
    "request_uri": PATH,
    "request_method": METHOD,
    "http_user_agent": USER_AGENT,
    "request_time": DURATION,
}
"""The variables that give a shared field. Any other is a field under its own name."""
_ALSO_FIELDS = dict.fromkeys(("req_id", "http_x_request_id", "trace_id", "otel_trace_id", "unique_id"), REQUEST_ID)
"""These give a shared field, and keep their own name too."""
_PATTERNS = {
    "time_local": f"(?P<time>{ANY_TIME})",
    "time_iso8601": f"(?P<time>{ANY_TIME})",
    "msec": r"(?P<time>\d++(?:\.\d++)?)",
    "status": r"(?P<status>\d{3}|0|-1?)(?!\d)",
}
_REQUEST_IN_QUOTES = rf'(?P<method>[^ "\\]*+) ?+(?P<path>[^ ?"\\]*+){QUOTED}'
_BARE_REQUEST = r"(?P<method>[A-Z-]*+)(?: (?P<path>[^ ]++) HTTP/[\d.]++)?"
_USER = r'(?P<remote_user>-|""|(?:(?!(?<= )- )[^"]){0,200}?)'
"""A user's name may have blanks, but no lone dash. Otherwise a line with a host in front would match, one field off."""
LIST = r"[^ ]*+(?>(?:(?:(?<=,) | : )[^ ]++)*)"
"""After a retry, nginx lists a value for each upstream, as in ``502, 200`` or ``502 : 200``."""
_TIME_DIRECTIVES = {"%Y": r"\d{4}", "%f": r"\d{1,6}", "%z": r"(?:Z|[-+]\d\d:?\d\d)"}
_TIME_DIRECTIVES |= dict.fromkeys(("%d", "%m", "%y", "%H", "%I", "%M", "%S"), r" ?\d\d?")


class TextFormat:
    """A format that is one regular expression, with a group for each field. Whatever follows it on a line is ignored."""

    def __init__(self, conventions: Conventions, pattern: str) -> None:
        self.conventions = conventions
        self.pattern = pattern
        self._fields = tuple(dict.fromkeys(_GROUP.findall(pattern)))

    def parse(self, lines: Sequence[str], fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the lines that match."""
        pattern = _compiled(self.pattern, (*fields, *self.conventions.own_fields))
        matches = [match.groups("") if match else None for match in map(pattern.match, lines)]
        rows = list(filter(None, matches))
        if not rows:
            return Parsed([], range(len(lines)))
        values = dict(zip(pattern.groupindex, zip(*rows, strict=True), strict=True))
        matched_lines = lines if len(rows) == len(lines) else list(compress(lines, matches))
        found = Found(self.conventions, values, self._fields_of(matched_lines[0]), matched_lines)
        if len(rows) == len(lines):
            return Parsed([found], [])
        return Parsed([found], [index for index, match in enumerate(matches) if not match])

    def _fields_of(self, line: str) -> list[str]:
        match = _compiled(self.pattern, self._fields).match(line)
        return [name for name, value in match.groupdict().items() if value is not None] if match else []


@cache
def _compiled(pattern: str, fields: tuple[str, ...]) -> re.Pattern[str]:
    """Compile a pattern with a group for the first use of each wanted field. Every further group costs time."""
    wanted = set(fields)

    def opening(group: re.Match[str]) -> str:
        if group[1] not in wanted:
            return "(?:"
        wanted.remove(group[1])
        return group[0]

    return re.compile(_GROUP.sub(opening, pattern), re.ASCII)


def custom_format(text: str) -> TextFormat:
    """Return the format for a template, or for a whole directive."""
    template, conventions = as_template(text)
    # A template that begins with a variable would take the start of syslog or of JSON for a part of its value.
    # So ``start`` looks ahead, and refuses such lines.
    start = "" if template.startswith("{") else rf'(?!{SYSLOG}|\{{")'
    # Other wrappers are not refused, since the template may describe them. But if it begins with the host, as in
    # ``$host:$server_port``, the text up to the next character of the template must have no blank or quote.
    if host := re.match(r"\$\{?(?:http_)?host\b\}?+(?P<end>[^ $])", template):
        start += f'(?![^{re.escape(host["end"])}]*[ "])'
    return TextFormat(conventions, f"{start}{pattern_of(template, conventions.time_format)}")


def as_template(text: str) -> tuple[str, Conventions]:
    """Return a given format in the syntax of nginx, and the meaning of its fields."""
    template = text.strip().replace("\\t", "\t")
    if template.startswith(("log_format", "'")):
        # A directive such as ``log_format main '$host ' '$status';`` has the template in several quoted strings.
        strings = re.findall(r"'([^']*)'|(?<!\\)\"((?:[^\"\\]|\\.)*)\"", template)
        template = "".join(single or double.replace('\\"', '"') for single, double in strings)
    conventions = Conventions(GIVEN_FORMAT)
    if is_apaches(template):
        template, conventions = from_apache(template)
    # The server's name may be a wildcard for all tenants, so it is the host only for lack of a better one.
    if not re.search(r"\$\{?(http_)?host\b", template):
        template = re.sub(r"(\$\{?)server_name\b", r"\1host", template)
    return template, conventions


def pattern_of(template: str, time_format: str = "") -> str:
    """Return the regular expression for a template. It has a named group for each field."""
    pieces = []
    position = 0
    for variable in _VARIABLE.finditer(template):
        pieces.append(re.escape(template[position : variable.start()]))
        position = variable.end()
        name = variable[1] or variable[2]
        if name == "time_local" and time_format:
            pieces.append(_time_pattern(time_format))
        else:
            pieces.append(_variable_pattern(name, following=template[position : position + 1]))
    return "".join(pieces) + re.escape(template[position:])


def _time_pattern(time_format: str) -> str:
    pattern = re.sub(r"%\w", lambda directive: _TIME_DIRECTIVES.get(directive[0], r"\w++"), re.escape(time_format))
    return f"(?P<time>{pattern})"


def _variable_pattern(name: str, following: str) -> str:
    """Return a variable's pattern. ``following`` is the template's next character, which usually ends the value."""
    if name in _PATTERNS:
        return _PATTERNS[name]
    if name == "request":
        return _REQUEST_IN_QUOTES if following in ('"', "") else _BARE_REQUEST
    if name == "remote_user" and following == " ":
        return _USER
    if following == '"':
        value = QUOTED
    elif following == " " and (name.startswith("upstream_") or name.endswith("x_forwarded_for")):
        value = LIST
    elif following:
        end = " " if following == "$" else following
        value = f"[^{re.escape(end)}]*+"
    else:
        value = ".*+"
    if name in _ALSO_FIELDS:
        value = f"(?P<{_ALSO_FIELDS[name]}>{value})"
    return f"(?P<{_FIELDS.get(name, name)}>{value})" if name.isidentifier() else value
