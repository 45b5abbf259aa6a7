"""The known programs that log JSON or ``key=value``, and the keys that they use (pure).

An *entry* is a line's values by key. Each ``Keys`` below maps our fields, such as ``status``, to one program's keys:

* Several keys are separated by blanks, and the first with a value counts. A dot leads into an object.
* A field that is not listed is looked up under its own name.
* ``sign`` is a field or key that an entry must have to be taken for this program's.

Programs are tried in their order, so the general ones come last.
"""

import re
from collections.abc import Mapping

from collector.logs.lines.corrections import corrected
from collector.logs.lines.entries import DURATION_MS, Entry, Keys, json_entry
from collector.logs.lines.log_format import DURATION, ENVOYS_ROUTING, FLAGS, GIVEN_FORMAT, Conventions, Routing, TimeOf
from collector.logs.lines.templates import QUOTED
from collector.logs.lines.times import ANY_TIME

_PAIR = re.compile(rf'(?<![^\s,])([\w.@-]++)=(?:"({QUOTED})"|(\S*+))|"{QUOTED}"?')
"""It matches ``key="a text"`` or ``key=word`` after a blank or comma, in three groups: key, quoted value, bare value.

Other text in quotes matches without a key and is passed over, since a stranger could have written pairs there.
"""
_LABELLED_VALUES = re.compile(r"[a-z_]++:[^\t|]*+[\t|][a-z_]++:")
_TIME = re.compile(ANY_TIME, re.ASCII)
_PREFIX_LENGTH_MAX = 200
_CADDY_CONSOLE = re.compile(rf"(?P<ts>{ANY_TIME}|[\d.e+]++)\t[^\t]*+\t(?P<logger>http\.[^\t]*+)\t(?P<msg>[^\t]*+)\t")
"""The time, level, logger and message, each followed by a tab. The rest of such a line is a JSON object."""

USUAL_KEYS = {
    "time": "time_iso8601 time_local timestamp_in_ms time timestamp @timestamp msec date_time ts @t started_at asctime "
    "logged_at created_at date",
    "status": "status status_code response_status http_status http_status_code response_status_code response_code "
    "res.statusCode res.status meta.res.statusCode response.status response.statusCode response.status_code "
    "httpRequest.status http.status_code http.response.status_code elb_status_code response",
    "duration": "request_time reqtime httpRequest.latency latency_human",  # the unit of a "duration" is unknown
    DURATION_MS: "duration_ms latency_ms response_time_ms elapsed_ms latencies.request",
    "host": "http_host vhost host server_name req.headers.host request.headers.host url.domain httpRequest.requestUrl",
    "path": "request_uri path request_path uri url request req req.url meta.req.url request.uri request.url "
    "httpRequest.requestUrl url.path",
    "method": "request_method method http_method request req req.method meta.req.method request.method "
    "httpRequest.requestMethod http.request.method",
    "user_agent": "http_user_agent user_agent request_user_agent agent ua req.headers.user-agent "
    "request.headers.user-agent httpRequest.userAgent",
    "remote_addr": "remote_addr remote_ip client_ip ip req.remoteAddress httpRequest.remoteIp",
    "request_id": "request_id req_id x_request_id http_x_request_id trace_id",
}
VERCEL_KEYS = Keys(
    Conventions("Vercel's export", repeated_by="requestId"),
    USUAL_KEYS | {"time": "timestampInMs", "status": "responseStatusCode"},
)
W3C_KEYS = Keys(
    Conventions("the W3C format", host_remedy="In the logging settings of IIS, select the field Host (cs-host)."),
    {
        "time": "timestamp(ms) time timestamp",
        "status": "sc-status",
        "duration": "time-taken",
        "host": "viewer-host x-host-header cs-host cs(Host)",  # at CloudFront, the last is the distribution
        "path": "cs-uri-stem cs-uri",
        "method": "cs-method",
        "user_agent": "cs(User-Agent)",
        "remote_addr": "c-ip",
        "request_id": "x-edge-request-id",
    },
)


def _at_azure(*names: str) -> str:
    """Return the keys of some properties in Azure's own JSON, in its tables, and in its table AzureDiagnostics."""
    return " ".join(f"properties.{name} {name} {name}_s {name}_d {name}_g" for name in names)


_AZURE = {
    "time": "timeStamp time TimeGenerated",
    "duration": _at_azure("timeTaken"),
    "path": _at_azure("originalRequestUriWithArgs", "requestUri"),
    "method": _at_azure("httpMethod"),
    "user_agent": _at_azure("userAgent"),
    "remote_addr": _at_azure("clientIP", "clientIp"),
    "request_id": _at_azure("transactionId", "trackingReference"),
}
_GATEWAY = _AZURE | {
    "status": _at_azure("httpStatus"),
    "host": _at_azure("originalHost", "host"),
    "upstream": _at_azure("serverRouted"),
    "listener": _at_azure("listenerName"),
    "original_host": _at_azure("originalHost"),
}
_EITHER_GATEWAY = Conventions(
    "the format of Azure's Application Gateway", duration_unit_seconds=0.001, fractions_are_seconds=True
)
"""Version 1 logs whole milliseconds and no listener. Version 2 logs seconds, but an export may lack its listener."""
AZURE_KEYS = (
    Keys(Conventions("the format of Azure's Application Gateway"), _GATEWAY, sign="listener"),
    Keys(_EITHER_GATEWAY, _GATEWAY, sign="original_host"),
    Keys(_EITHER_GATEWAY, _GATEWAY, sign="TimeGenerated"),
    Keys(
        Conventions("the format of Azure's Front Door"),
        _AZURE
        | {
            "status": _at_azure("httpStatusCode"),
            "flags": _at_azure("ErrorInfo", "errorInfo"),
            "host": _at_azure("hostName", "requestUri"),
            "reference": _at_azure("trackingReference"),
        },
        sign="reference",
    ),
)
JSON_KEYS = (
    Keys(
        Conventions("Caddy's JSON"),
        {
            "time": "ts",
            "host": "request.host",
            "path": "request.uri",
            "method": "request.method",
            "user_agent": "request.headers.User-Agent",
            "remote_addr": "request.client_ip request.remote_ip",
            "request_id": "request_id uuid traceID request.headers.X-Request-Id",
        },
        sign="request.method",
    ),
    Keys(
        Conventions(
            "Traefik's JSON",
            duration_unit_seconds=1e-9,
            time_of=TimeOf.START,
            may_be_traefik=True,
            routing=Routing("RouterName", none="", entry_point="entryPointName"),
        ),
        {
            "time": "StartUTC StartLocal",
            "status": "DownstreamStatus",
            "duration": "Duration",
            "host": "RequestHost RequestAddr",
            "path": "RequestPath",
            "method": "RequestMethod",
            "user_agent": "request_User-Agent",
            "remote_addr": "ClientHost",
            "upstream": "ServiceAddr",
            "request_id": "request_X-Request-Id TraceId",
        },
    ),
    Keys(
        Conventions("Envoy's JSON", duration_unit_seconds=0.001, time_of=TimeOf.START, routing=ENVOYS_ROUTING),
        {
            "time": "start_time",
            "status": "response_code",
            "flags": "response_flags",
            "host": "authority :authority host",
            "path": "path x-envoy-origin-path",
            "remote_addr": "remote_addr x_forwarded_for downstream_remote_address",
            "upstream": "upstream upstream_host",
            "request_id": "request_id x-request-id",
        },
    ),
    Keys(
        Conventions(
            "Cloudflare's JSON",
            duration_unit_seconds=0.001,
            waited_between=("EdgeStartTimestamp", "EdgeEndTimestamp"),
            is_cloudflare=True,
        ),
        {
            "time": "EdgeEndTimestamp EdgeStartTimestamp",
            "status": "EdgeResponseStatus",
            "flags": "ClientRequestSource",
            "duration": "EdgeTimeToFirstByteMs",
            "host": "ClientRequestHost",
            "path": "ClientRequestURI ClientRequestPath",
            "method": "ClientRequestMethod",
            "user_agent": "ClientRequestUserAgent",
            "remote_addr": "ClientIP",
            "upstream": "OriginIP",
            "request_id": "RayID",
        },
    ),
    VERCEL_KEYS,
    W3C_KEYS,
    *AZURE_KEYS,
    Keys(
        Conventions(
            "the JSON of Google's load balancer",
            time_of=TimeOf.START,
            # If the name of the service is taken from the URL, a scanner gets this answer too.
            routing=Routing(FLAGS, "serverless_neg_routing_failed", entry_point="resource.labels.forwarding_rule_name"),
        ),
        USUAL_KEYS | {"flags": "jsonPayload.statusDetails"},
        sign="jsonPayload.statusDetails",
    ),
    Keys(
        Conventions("Google Cloud's JSON", time_of=TimeOf.START),
        USUAL_KEYS | {"flags": "jsonPayload.proxyStatus textPayload"},
        sign="httpRequest.requestUrl",
    ),
    Keys(
        Conventions("Kong's JSON", time_of=TimeOf.START), USUAL_KEYS | {"time": "started_at"}, sign="latencies.request"
    ),
    Keys(Conventions("pino's JSON"), USUAL_KEYS | {DURATION_MS: "responseTime"}, sign="res.statusCode"),
    Keys(Conventions("JSON", host_remedy='In nginx, add "host":"$host" to its log_format.'), USUAL_KEYS),
)
PAIR_KEYS = (
    Keys(
        Conventions("the format of Heroku's router"),
        {"time": "logged_at", "duration": "service", "flags": "code", "remote_addr": "fwd", "upstream": "dyno"},
        sign="at",
    ),
    # The higher rank means that these lines do not count if the file also has a server's lines for the same requests.
    Keys(Conventions("key=value", rank=1), USUAL_KEYS, sign="path"),
)


def given_keys(keys: Mapping[str, str]) -> Keys:
    """Return the keys of a ``format`` setting. A duration is in seconds, unless it is ``duration_ms``."""
    if DURATION_MS in keys:
        return Keys(Conventions(GIVEN_FORMAT, duration_unit_seconds=0.001), {**keys, DURATION: keys[DURATION_MS]})
    return Keys(Conventions(GIVEN_FORMAT), keys)


def logged_object(line: str) -> Entry:
    """Return the object on a line of JSON, or of Caddy's console format, unless it is known to be no request."""
    return corrected(json_entry(line) or _console_entry(line))


def _console_entry(line: str) -> Entry:
    columns = _CADDY_CONSOLE.match(line)
    if columns is None:
        return {}
    # A time such as ``2024/03/04 10:00:02.000`` is in UTC, although it does not say so.
    time = f"{columns['ts']}Z" if "/" in columns["ts"] else columns["ts"]
    return json_entry(line[columns.end() :]) | columns.groupdict() | {"ts": time}


def object_behind_a_prefix(line: str) -> Entry:
    """Return the object at the end of a line."""
    prefix, brace, rest = line.partition("{")
    entry = logged_object(brace + rest)
    return _time_in(prefix) | entry if entry else {}


def labelled_values(line: str) -> Entry:
    """Return the ``key:value`` pairs between a line's tabs (LTSV) or bars."""
    if not _LABELLED_VALUES.match(line):
        return {}
    labelled = (cell.partition(":") for cell in line.split("\t" if "\t" in line else "|"))
    return {key: value for key, _, value in labelled}


def pairs(line: str) -> Entry:
    """Return the ``key=value`` pairs of a line."""
    prefix, sign, _ = line.partition("=")
    if not sign:
        return {}
    return _time_in(prefix) | {key: quoted or bare.rstrip(",") for key, quoted, bare in _PAIR.findall(line) if key}


def _time_in(prefix: str) -> Entry:
    time = _TIME.search(prefix, 0, _PREFIX_LENGTH_MAX)
    return {"logged_at": time[0]} if time else {}
