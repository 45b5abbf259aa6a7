"""Parse lines of text by a template in the syntax of nginx's ``log_format``, and list the usual ones (pure).

No pattern here crosses the end of a line, and almost none backtracks (hence ``*+``), so a line takes linear time.
"""

import re
from functools import cache

from collector.logs.log_format import DURATION, HOST, PATH, Columns, Conventions, Parsed

_VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)\})", re.ASCII)
_GROUP = re.compile(r"\(\?P<(\w+)>")
_QUOTED = r'[^"\\\n]*+(?:\\.[^"\\\n]*+)*+'
_WORD = r"[^ \n]++"
_OLDER_SYSLOG = r"(?:<\d+>)?(?:[A-Z][a-z]{2} [ \d]\d [\d:]{8}|\d{4}-\d\d-\d\dT[^ \n]++) (?:[^ \n]++ )?[\w./\[\]-]++: "
_RFC_5424 = r"<\d+>1 (?:[^ \n]++ ){5}(?:-|(?:\[[^\]\n]*+\])++) "
_SYSLOG = f"(?>{_OLDER_SYSLOG}|{_RFC_5424}|)"
"""The time, machine and program that syslog puts in front of a line."""

_FIELDS = {
    "http_host": HOST,
    "server_name": HOST,
    "uri": PATH,
    "request_uri": PATH,
    "request_method": "method",
    "http_user_agent": "user_agent",
    "request_time": DURATION,
}
"""The variables that give a shared field. Any other is a field under its own name."""
_PATTERNS = {
    "time_local": r"(?P<time>\d\d/\w{3}/\d{4}:\d\d:\d\d:\d\d(?:\.\d++)?(?: [-+]\d{4})?)",
    "time_iso8601": r"(?P<time>\d{4}-\d\d-\d\dT[\d:.]++(?:Z|[-+][\d:]++)?)",
    "msec": r"(?P<time>\d++\.\d++)",
    "status": r"(?P<status>\d{3}|0|-1?)",
}
_REQUEST_IN_QUOTES = rf'(?P<method>[^ "\\\n]*+) ?+(?P<path>[^ ?"\\\n]*+){_QUOTED}'
_BARE_REQUEST = r"(?P<method>[A-Z-]*+)(?: (?P<path>[^ \n]++) HTTP/[\d.]++)?"
_USER = r'(?P<remote_user>-|""|(?:(?!(?<= )- )[^"\n]){0,200}?)'
"""A user's name may have blanks, but no lone dash. Otherwise a line with a host in front would match, one field off."""
_UPSTREAM_LIST = r"[^ ,\n]++(?:(?:, | : )[^ ,\n]++)*+"
"""After a retry, nginx lists a value for each upstream."""


def pattern_of(template: str) -> str:
    """Return the regular expression for a template. It has a named group for each field."""
    pieces = []
    position = 0
    for variable in _VARIABLE.finditer(template):
        pieces.append(re.escape(template[position : variable.start()]))
        position = variable.end()
        pieces.append(_variable_pattern(variable[1] or variable[2], following=template[position : position + 1]))
    return "".join(pieces) + re.escape(template[position:])


def _variable_pattern(name: str, following: str) -> str:
    """Return a variable's pattern. ``following`` is the template's next character, which usually ends the value."""
    if name in _PATTERNS:
        return _PATTERNS[name]
    if name == "request":
        return _REQUEST_IN_QUOTES if following in ('"', "") else _BARE_REQUEST
    if name == "remote_user" and following == " ":
        return _USER
    if following == '"':
        value = _QUOTED
    elif following == " " and name.startswith(("upstream_", "http_x_forwarded_for")):
        value = _UPSTREAM_LIST
    else:
        end = " " if following == "$" else following
        value = rf"[^{re.escape(end)}\n]*+"
    return f"(?P<{_FIELDS.get(name, name)}>{value})" if name.isidentifier() else value


class TextFormat:
    """A format that is one regular expression. Whatever follows it on a line is ignored."""

    def __init__(self, conventions: Conventions, pattern: str) -> None:
        self.conventions = conventions
        self._pattern = pattern
        self.fields = tuple(dict.fromkeys(_GROUP.findall(pattern)))

    def parse(self, block: str, fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the lines that match, and the lines that do not. A field the format lacks is empty."""
        pattern = _compiled(self._pattern, fields)
        rows = pattern.findall(block)
        columns: Columns = dict.fromkeys(fields, ("",) * len(rows))
        columns.update(zip(pattern.groupindex, zip(*rows, strict=True), strict=False))
        if len(rows) == block.count("\n"):
            return Parsed(columns, [])
        return Parsed(columns, pattern.sub("", block).split("\n")[:-1])

    def fields_of(self, line: str) -> list[str]:
        """Return the fields that a line has."""
        match = _compiled(self._pattern, self.fields).match(f"{line}\n")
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

    return re.compile(rf"^{_SYSLOG}{_GROUP.sub(opening, pattern)}.*+\n", re.MULTILINE | re.ASCII)


def custom_format(text: str) -> TextFormat:
    """Return the format for a template, or for a whole ``log_format`` directive."""
    template = text.strip()
    if template.startswith(("log_format", "'")):
        strings = re.findall(r"'([^']*)'|(?<!\\)\"((?:[^\"\\]|\\.)*)\"", template)
        template = "".join(single or double.replace('\\"', '"') for single, double in strings)
    return TextFormat(Conventions("the given format"), pattern_of(template.replace("\\t", "\t")))


# The Common Log Format up to the status. The client's address may be a list with commas, as in X-Forwarded-For.
_COMMON = rf"(?!- )(?:[^ ,\n]++, )*+{_WORD} {_WORD} " + pattern_of('$remote_user [$time_local] "$request" $status ')
_AFTER_COMMON = (
    rf'[\d-]++(?: "{_QUOTED}" "(?P<user_agent>{_QUOTED})")?'
    # Many add X-Forwarded-For and the duration. ingress-nginx adds the length, the duration and the upstream.
    # Traefik adds a number, its router, its server and the duration in milliseconds.
    rf'(?:(?: \d++)?(?: "{_QUOTED}"){{0,2}} (?:rt=|request_time=)?(?P<duration>\d++(?:\.\d{{3}}|ms))(?![\d.]))?'
    r"(?: \[(?P<upstream>[^\]\n]*+)\])?"
)
_HAPROXY = (
    pattern_of("$remote_addr [$time_local] $frontend $backend/$server ")
    + r"(?:-?\d++/){4}\+?(?P<duration>\d++) "
    + pattern_of("$status $bytes $request_cookie $response_cookie $flags $connections $queues ")
    # The first captured header is taken to be the host. A long request is cut off, and loses its closing quote.
    + r"(?:\{(?P<host>[^|}\n]*+)[^}\n]*+\} )?(?:\{[^}\n]*+\} )?"
    + pattern_of('"$request')
)
_ENVOY = (
    pattern_of('[$time_iso8601] "$request" $status $flags ')
    + rf'(?:{_WORD} {_WORD} "{_QUOTED}" )?'  # Istio adds three details
    + pattern_of('$received $sent $duration $wait "$forwarded_for" "$user_agent" "$request_id" "$host" "$upstream"')
)
_AWS = (
    r"(?:[a-z2]++ )?"  # the classic balancer logs no protocol
    + pattern_of("$time_iso8601 $balancer $remote_addr $target $wait $duration $send $status $target_status $in $out ")
    + rf'"(?P<method>[^ "\n]*+) (?:\w++://)?(?P<host>[^/ "\n]*+)(?P<path>[^ ?"\\\n]*+){_QUOTED}"'
    + rf'(?: "(?P<user_agent>{_QUOTED})")?'
)
_NGINX_LINES = (
    "In nginx, add these lines:\n"
    """  log_format tenants '$host $remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent """
    """"$http_referer" "$http_user_agent" $request_time';\n"""
    "  access_log /var/log/nginx/access.log tenants;\n"
)
_NGINX_REMEDY = _NGINX_LINES + (
    "In Apache, put %{Host}i and a blank at the start of its LogFormat.\n"
    "In ingress-nginx, put $host and a blank at the start of log-format-upstream, in its ConfigMap.\n"
    "Traefik logs the host only as JSON: start it with --accesslog.format=json."
)
DURATION_REMEDY = _NGINX_LINES + (
    'If nginx writes JSON, add "request_time":"$request_time" instead.\n'
    "In Apache, add a blank and %{ms}Tms to the end of its LogFormat."
)
_HAPROXY_REMEDY = "Add this line to the frontend, before any other capture:\n  capture request header Host len 100"

TEXT_FORMATS = (
    TextFormat(
        Conventions("the common or combined format", host_remedy=_NGINX_REMEDY, may_be_traefik=True),
        _COMMON + _AFTER_COMMON,
    ),
    TextFormat(Conventions("the combined format with a host"), rf"(?P<host>[^ ,\n]++) {_COMMON}{_AFTER_COMMON}"),
    # HAProxy and Envoy log durations in units of 0.001 s.
    TextFormat(Conventions("HAProxy's format", 0.001, is_time_of_start=True, host_remedy=_HAPROXY_REMEDY), _HAPROXY),
    TextFormat(Conventions("Envoy's format", 0.001, is_time_of_start=True), _ENVOY),
    TextFormat(Conventions("the format of AWS' load balancers"), _AWS),
)
