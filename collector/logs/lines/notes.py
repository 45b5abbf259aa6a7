"""Recognise *notes*: the messages that servers write among their requests (pure).

Only a line that no format has read is looked at, so no rule here can take a request away.
"""

import re

from collector.logs.lines.log_format import METHODS
from collector.logs.lines.times import ANY_TIME
from collector.logs.lines.wrappers import UNREADABLE_LINE

_HAPROXY_CLIENT = r"[^ ]++ \[\d\d/\w{3}/[\d:.]++\] "
_CADDY_LOGGERS = r"(?:http\.log\.error|http\.handlers|admin|tls)"
_NOTES_ABOUT_REQUESTS = {
    "nginx": r"\d{4}/\d\d/\d\d [\d:]{8} \[[a-z]++\] \d++#\d++: ",
    "Apache": r"\[\w{3} \w{3} [ \d]\d [\d:.]++ \d{4}\] \[\w*+:?\w*+\] |AH\d{5}: ",
    "HAProxy's connections": rf"{_HAPROXY_CLIENT}[^ /]++/[^ :]++: [A-Z]",
    "HAProxy without option httplog": r"Connect from [^ ]++ to [^ ]++ \([^)]++\)$",
    "HAProxy in TCP mode": rf"{_HAPROXY_CLIENT}[^ ]++ [^ ]++ -?\d++/-?\d++/\+?\d++ \+?\d++ [\w-]{{2}} [\d/+]++ [\d/]++$",
    "HAProxy's servers": r"(?:(?:Health|Agent) check for (?:backup )?server|(?:Backup )?Server) [^ /]++/[^ ]++ [a-z]",
    "HAProxy's proxies": r"Proxy [^ ]++ (?:started|stopped)|(?:backend|proxy) [^ ]++ has no server available",
    "HAProxy's process": r"\[(?:NOTICE|WARNING|ALERT)\] ++(?:[\d/]++ )?\(\d++\) : ",
    "Caddy's JSON": rf'\{{(?=.*"ts": ?["\d]).*"logger": ?"{_CADDY_LOGGERS}',
    "Caddy's console": rf"\d[^\t]*+\t[^\t]*+\t{_CADDY_LOGGERS}",
    "Envoy": r"\[[\d :.-]{23}\]\[\d++\]\[[a-z]++\]\[\w++\] ",
    "Kubernetes' controllers": r"[IWEF]\d{4} [\d:.]{15} ++\d++ [\w.-]++:\d++\] ",
    "ingress-nginx's streams": r"\[[^\]]++\] \[[^\]]++\] (?:TCP|UDP) \d{3} ",
    "Gin's routes": r"\[GIN-debug\] ",
    "Fastify, which logs the response too": r'\{"level":.*"msg":"incoming request"\}$',
    "Cloud Run's other entries": r'\{(?=.*"type": ?"cloud_run_\w++")(?!.*"httpRequest":).*\}$',
    "Azure's other logs": r'\{.*"(?:category": ?"\w*?(?:Probe|Firewall|Performance)Log"|isReceivedFromClient": ?false)',
    "W3C's headers": r"#(?:Software|Version|Date|Fields|Start-Date|End-Date|Remark):",
}
"""These are never a request's own line, although they may quote a request or a status."""
_LEVEL = r"(?i:trace|debug|info|notice|warn|warning|error|crit|critical|alert|emerg|fatal|DBG|INF|WRN|ERR)\b"
_OTHER_NOTES = {
    "an empty line, a comment or a ruler": r"\s*+$|#|[-=*]{3}",
    "a message with a level": rf"(?:\[?{ANY_TIME}\]?.{{0,60}}?[^\w/]|\[|nginx: \[)?{_LEVEL}",
    "JSON with a level": r'\{(?=.*"(?:level|levelname|severity)":)(?!.*"(?:request|req|method|status\w*+)":).*\}$',
    "key=value with a level": r"(?:time|ts|level)=(?=.*\bmsg=)",
    "a container's start": r"/docker-entrypoint\.|\d\d-[\w.-]++: |Attaching to |[\w.-]++ exited with code ",
    "ingress-nginx's start": r"NGINX Ingress controller$|  (?:Release|Build|Repository|nginx version): ",
    "HAProxy's stop": r"(?:Stopping|Pausing) (?:frontend|backend|proxy) ",
    "systemd": r"-- |(?:Start|Stopp|Reload)(?:ing|ed) |[\w@.-]++(?<=\.service): ",
    "a stack trace": r'Traceback \(|  File "|(?:    |\t)\s*+[^\d\s"]|[\w.]++(?:(?<=Error)|(?<=Exception))(?:: |$)',
    "Traefik's start": r"(?:Version check|Stats collection) is |You will not be notified|.{0,60}(?:Traefik|traefik\.io/)",
    "Flask's start": r" \* [A-Z]|Press CTRL\+C",
    "CloudWatch's header": r"@?timestamp,@?message",
}
"""These are notes only if nothing in them looks like a request."""

_ABOUT_REQUESTS = re.compile("|".join(_NOTES_ABOUT_REQUESTS.values()), re.ASCII)
_OTHER = re.compile("|".join(_OTHER_NOTES.values()), re.ASCII)
_REQUEST = re.compile(
    rf'\b(?:{METHODS})\b|HTTP/[\d.]++\\?"|(?i:status)\w{{0,5}}\W{{1,4}}\d|\[\d\d/\w{{3}}/\d{{4}}:', re.ASCII
)
"""A sign of a request: ``GET``, ``HTTP/1.1"``, ``status=2`` or ``[04/Mar/2024:``."""
_FAILING_STATUS = re.compile(r"(?<![\w.#\[])(?<!\d:)(?<!:\d\d,)(?<!line )(?:5[0-3]\d|[45]99)(?![\w.])")
"""A number such as 503 or 499 by itself, but not in ``#503``, ``[503]``, ``10.0.0.1:503``, ``10:00:02,503`` or ``line 503``."""
_NO_RESPONSE = re.compile(r'HTTP/[\d.]++" (?:-|0++) |/\+?\d++ -1 |(?i:status|code)"?[:=] ?"?0++\b|\bat=error\b| 000\b')
"""The ways to log that there was no response: ``HTTP/1.1" - ``, HAProxy's -1, ``status=0``, ``at=error`` or 000."""
_PATH = re.compile(r'(?<![^\s"=])/[\w/.-]*+')
_ANSWERED = re.compile(r'HTTP/[\d.]++" [1-4]\d\d\b(?<!499)')
"""A status in the common format that is no failure. A 503 elsewhere in that line is something else, such as a size."""
_TORN_INTO = re.compile(r'HTTP/[\d.]++" \d{3} |(?:/[-+]?\d++){4} (?:\d{3}|-1) |[^\s:]\{"(?:ts|time\w*+|level)":')
"""A sign that another line was written into a note: a status of the common format or of HAProxy, or the start of JSON."""
_BEFORE_A_REQUEST_IN_JSON = re.compile(r'[^{]++(?<= )(?=.*"status\w*+": ?"?\d).*\}$')
"""A text that is followed by a JSON object with a status."""
_OF_HEROKUS_APPLICATION = re.compile(
    r'[^="]{0,100}?(?<![\w.-])(?:app|heroku)[\[/ ](?!router)(?!heroku router)[\w.-]++[\]: ]'
)
"""A line whose source is ``app[web.1]`` or ``heroku[web.1]``, but not ``heroku[router]``."""


def is_note(line: str) -> bool:
    """Return whether a line is a known message."""
    if _ABOUT_REQUESTS.match(line):
        # Two processes that share a stream may write into each other's lines.
        return not (_TORN_INTO.search(line) or _BEFORE_A_REQUEST_IN_JSON.match(line))
    return bool(_OTHER.match(line)) and not may_be_a_request(line)


def may_be_a_request(line: str) -> bool:
    """Return whether a line has a method, a status or the time of the common format, or was too long to tell."""
    return line == UNREADABLE_LINE or bool(_REQUEST.search(line) or _FAILING_STATUS.search(line))


def looks_like_a_failed_request(line: str) -> bool:
    """Return whether a line must stay unreadable, even if the setting ``skip`` matches it."""
    has_failed = _FAILING_STATUS.search(line) or _NO_RESPONSE.search(line)
    return bool(has_failed and (_REQUEST.search(line) or _PATH.search(line))) and not _ANSWERED.search(line)


def is_herokus_application_line(line: str) -> bool:
    """Return whether a line is from an application on Heroku, all of whose requests the router logs."""
    return bool(_OF_HEROKUS_APPLICATION.match(line)) and " fwd=" not in line
