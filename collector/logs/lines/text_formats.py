"""The known formats that are lines of text. No line matches two of them (pure).

``(?:…|)`` is an optional piece, and ``++`` and ``*+`` never backtrack. ``pattern_of`` takes the syntax of nginx.
``(?=…|)`` looks ahead for an optional field, and captures it without moving on.
"""

from collector.logs.lines.log_format import ENVOYS_ROUTING, Conventions, TimeOf
from collector.logs.lines.templates import LIST, NO_FURTHER_REQUEST, QUOTED, WORD, TextFormat, pattern_of
from collector.logs.lines.wrappers import ANY_PREFIX

_ADDRESSES = r"[^ ]*+(?:(?<!,)|(?>(?:(?<=,) [^ ]++)+))"
"""A list with commas, as in X-Forwarded-For. It is empty behind a Unix socket."""
_TIME = r"\[(?P<time>[^\]]++)\]"
_COMMON = (
    # 192.0.2.7 - ada [30/Dec/2026:23:45:11 +0100] "GET / HTTP/1.1" 200 512
    rf"(?!- )(?P<remote_addr>{_ADDRESSES}) {WORD} "
    + pattern_of("$remote_user ")
    + _TIME
    + pattern_of(' "$request" $status ')
    + r"[\d-]++"
)
_SERVER_ADDRESS = (
    # A public address may be a client's, which must not be shown.
    r"(?:10|127|172\.(?:1[6-9]|2\d|3[01])|192\.168)\.[\d.]++:\d++|\[(?:::1|fd[\da-f:]++)\]:\d++|unix:/[\w./-]++"
    r"|[\da-f.:\[\]]{7,41}:\d++(?= [0-9a-f]{32}$)"  # in the format that we recommend, it is known to be no client
)
_UPSTREAM_AND_ID = (
    # They may stand anywhere among the further fields. The first, if in quotes, is usually the client's X-Forwarded-For.
    # Each is found by looking ahead, unless the rest of the line is too short to hold one.
    rf'(?:(?!.{{12}})|(?=(?> "{QUOTED}"|).*[ "=/](?P<upstream_addr>{_SERVER_ADDRESS})|)'
    r'(?=.*(?:[ "]|id=)(?P<request_id>[0-9a-f]{32}|[0-9a-f]{8}-[0-9a-f-]{27})(?![^ "])|))'
)
_AFTER_COMMON = (
    # All of this is optional. The combined format adds the referrer and the user agent: "-" "curl/8.5"
    rf'(?: "{QUOTED}" "(?P<user_agent>{QUOTED})"|){_UPSTREAM_AND_ID}'
    # Many add X-Forwarded-For and the duration. ingress-nginx adds the length, the duration and the upstream.
    # Traefik adds a number, its router, its server and the duration in milliseconds.
    rf'(?:(?:|(?: \d++)?(?: "{QUOTED}"){{0,2}}) (?:|rt=|request_time=)(?P<duration>\d++(?:\.\d{{3}}|ms))(?![\d.])|)'
    rf"(?: \[(?P<upstream>[^\]]*+)\](?!:)|){NO_FURTHER_REQUEST}"
)
_NO_PREFIX = rf"(?!\x1b)(?=[^ ]*+ (?:-|[\d.]++ -) |(?!{ANY_PREFIX}))"
"""Refuses a line that begins with colours or with a wrapper, whose words would pass for a host, an address and a user.

The search for a wrapper is skipped if the line has the usual dash behind its address.
"""
_HOST_IN_FRONT = rf"(?!\d{{4}}-\d\d-\d\dT|\[pod/| )(?P<host>{_ADDRESSES}) "
"""A host before the client's address. It is not the time or the pod that Docker and kubectl may put there."""
_DOMAIN = r"(?:[\w-]++\.){1,9}[a-zA-Z]{2}[\w-]*+(?::\d++)?"
_HOST_FURTHER_BACK = (
    # It stands after the size, or among the fields after the user agent. Other text in quotes may be a stranger's.
    rf'(?=(?: "{QUOTED}" "{QUOTED}"(?: (?>"{QUOTED}"|{WORD})){{0,8}}?|) (?:v?host="?|)(?P<host>{_DOMAIN})(?![^ "])|)'
    r'(?: [^ "]++(?= ")|)'
)
_HAPROXY = (
    # 192.0.2.7:4711 [30/Dec/2026:23:45:11.042] web app/a1 0/0/1/5/6 200 512 - - ---- 1/1/0/0/0 0/0 "GET / HTTP/1.1"
    rf'(?P<remote_addr>[^ "]++) {_TIME} '
    r"(?P<frontend>[^ ]*+) (?P<upstream>(?P<backend>[^/]*+)/(?P<server>[^ ]*+)) "
    r"(?:-?\d++/){4}\+?(?P<duration>\d++) "
    + pattern_of("$status $bytes $request_cookie $response_cookie $flags $connections $queues ")
    # The first captured header is taken to be the host. A long request is cut off, and loses its closing quote.
    + r"(?:\{(?P<host>[^|}]*+)[^}]*+\} )?(?:\{[^}]*+\} )?"
    + pattern_of('"$request')
)
_ENVOY = (
    # [2026-12-30T23:45:11.042Z] "GET / HTTP/1.1" 200 - 0 512 6 5 "192.0.2.7" "curl" "4bf9" "a.test" "10.0.0.5:80"
    _TIME
    + pattern_of(' "$request" $status $flags ')
    + rf'(?:{WORD} {WORD} "{QUOTED}" |"{QUOTED}" (?:"{QUOTED}" )?)?'  # Istio adds details
    + pattern_of("$received $sent $duration $wait ")
    + rf'"(?P<remote_addr>(?P<forwarded_for>{QUOTED}))" '
    + pattern_of('"$user_agent" "$request_id" "$host" "$upstream"')
    + rf"(?: {WORD} {WORD} (?P<downstream_local_address>{WORD}))?"  # Istio's
)
_URL = r'(?:\w++://)?(?P<host>[^/ "]*+)(?P<path>[^ ?"\\]*+)'
_AWS = (
    # 2026-12-30T23:45:11.042Z lb 192.0.2.7:4711 10.0.0.5:80 0.0 0.1 0.0 200 200 0 512 "GET http://a.test/ HTTP/1.1"
    r"(?P<time>\d{4}-[^ ]++) "
    + pattern_of("$balancer $remote_addr ")
    + rf"(?P<upstream>(?P<target>{WORD})) "
    + pattern_of("$wait $duration $send $status $target_status $in $out ")
    + rf'"(?P<method>[^ "]*+) {_URL}{QUOTED}"(?: "(?P<user_agent>{QUOTED})")?'
)
_APPLICATION_BALANCER = (
    rf'[a-z2]++ {_AWS}(?: {WORD} {WORD} {WORD} "{QUOTED}" "{QUOTED}" "{QUOTED}" {WORD} (?P<created>{WORD}))?'
)
_PROXY_MANAGER = (
    # A proxy host logs the status of the cache and of each upstream before its own.
    rf"{_TIME} (?:{WORD} {LIST} )?"
    + pattern_of('$status - $request_method $scheme $host "$request_uri" [Client $remote_addr] [$length] [$gzip] ')
    + rf'(?:\[Sent-to (?P<upstream>[^\]]*+)\] )?"(?P<user_agent>{QUOTED})"'
)
_SQUID = (
    # 1798674311.042      6 192.0.2.7 TCP_MISS/200 512 GET http://shop.example/
    rf"(?P<time>\d{{9,10}}\.\d{{3}}) ++(?P<duration>\d++) (?P<remote_addr>{WORD}) "
    rf"(?P<flags>\w++)/(?P<status>\d{{3}}) \d++ (?P<method>{WORD}) {_URL}"
)
_NGINX_LINES = (
    "In nginx, add these lines:\n"
    """  log_format tenants '$host $remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent """
    """"$http_referer" "$http_user_agent" $request_time $upstream_addr $request_id';\n"""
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

_MILLISECONDS = 0.001

TEXT_FORMATS = (
    TextFormat(
        Conventions(
            "the common or combined format",
            time_of=TimeOf.START_IF_IN_MS,
            host_remedy=_NGINX_REMEDY,
            may_be_traefik=True,
        ),
        _NO_PREFIX + _COMMON + _HOST_FURTHER_BACK + _AFTER_COMMON,
    ),
    TextFormat(
        Conventions("the combined format with a host", time_of=TimeOf.START_IF_IN_MS),
        _NO_PREFIX + _HOST_IN_FRONT + _COMMON + _AFTER_COMMON,
    ),
    TextFormat(Conventions("HAProxy's format", _MILLISECONDS, TimeOf.START, host_remedy=_HAPROXY_REMEDY), _HAPROXY),
    TextFormat(Conventions("Envoy's format", _MILLISECONDS, TimeOf.START, routing=ENVOYS_ROUTING), _ENVOY),
    TextFormat(
        Conventions("the format of AWS' load balancers", waited_between=("created", "time")), _APPLICATION_BALANCER
    ),
    TextFormat(Conventions("the format of AWS' classic load balancer", time_of=TimeOf.START), _AWS),
    TextFormat(Conventions("the format of Nginx Proxy Manager"), _PROXY_MANAGER),
    TextFormat(Conventions("Squid's format", _MILLISECONDS), _SQUID),
)
