"""Find a request with its status anywhere in a line, as frameworks and home-made formats write them (pure).

Each pattern in ``_FORMATS`` may follow any prefix, in which the time is looked for. Its named groups are the fields. If
a file has several formats, only those of the lowest ``rank`` count, because the others log the same requests again.
"""

import re
from dataclasses import replace
from functools import partial

from collector.logs.lines.entries import Entry, KeyedFormat, Keys
from collector.logs.lines.log_format import METHODS, STATUS, TIME, USUAL_STATUS, Conventions, TimeOf
from collector.logs.lines.templates import NO_FURTHER_REQUEST, QUOTED
from collector.logs.lines.times import ANY_TIME

_SEARCHED_LENGTH = 400
"""A request must begin within so many characters."""
_TIME = re.compile(rf"(?<!\d){ANY_TIME}", re.ASCII)
_BEFORE = rf'(?P<before>(?:[^"]|"{QUOTED}"){{0,{_SEARCHED_LENGTH}}}?)'
"""It passes over text in quotes, where a stranger could have written what looks like a request."""
_STATUS = rf"(?P<status>{USUAL_STATUS})(?![\w.])(?! ?ms\b)"
"""Any other number in this place is more likely a size, or the port in a row of IIS whose header is missing."""
_REQUEST = rf'\b(?P<method>{METHODS})[ \t|]++(?P<path>(?:/|https?:|\*)[^\s"|]*+)(?: HTTP/[\d.]++)?'
_IN_QUOTES = rf'"(?P<method>[A-Z]++) (?P<path>[^ "\\]*+){QUOTED}"'
_COMMON_TIME = r"\[(?P<time>\d\d/\w{3}/\d{4}:[^\]]{8,24})\]"
_AGENT = rf'(?:"? ++"?[\d-]++"? ++"{QUOTED}" ++"(?P<user_agent>{QUOTED})")?'
_DURATION = r"(?P<duration>(?:\d++m)?[\d.]++ ?[nuµm]?s)\b"
_LIKE_COMMON = Conventions("a variant of the common format")
_UWSGI = Conventions("uWSGI's format", duration_unit_seconds=0.001, rank=1)
_UWSGI_REQUEST = (
    r"\] (?P<method>[A-Z]++) (?P<path>[^ ]++).{0,4096}? "
    rf"=> generated \d++ bytes in (?P<duration>\d++) msecs[^H]{{1,40}}HTTP/[\d.]++ {_STATUS}"
)
_OWN_FORMAT = Conventions("an application's own format", rank=3)
_FORMATS = (
    # [04/Mar/2024:10:00:02 +0000] 200 "GET /cart HTTP/1.1" 73 "-" "curl"
    (_LIKE_COMMON, rf'{_COMMON_TIME} "?{_STATUS}"? {_IN_QUOTES}(?! [1-5]\d\d [\d-]){_AGENT}'),
    # [04/Mar/2024:10:00:02 +0000] shop.example "GET /cart HTTP/1.1" 200 73 "-" "curl"
    (
        _LIKE_COMMON,
        rf'{_COMMON_TIME}(?:[^"]|"[^" ]*+"){{0,{_SEARCHED_LENGTH}}}?{_IN_QUOTES}[ \t|]++"?{_STATUS}{_AGENT}',
    ),
    # A scanner's garbage has no method: [04/Mar/2024:10:00:02 +0000] "\x16\x03" 400 0
    (_LIKE_COMMON, rf'{_COMMON_TIME}[^"]{{0,{_SEARCHED_LENGTH}}}+"{QUOTED}" (?P<status>40[08]) '),
    # [pid: 7] [Mon Mar  4 10:00:02 2024] GET /cart => generated 73 bytes in 5 msecs (HTTP/1.1 200)
    # uWSGI's own time is the request's start. A wrapper's time, which is its end, is preferred. So the first pattern ends
    # the prefix at "[pid:", and finds a time only if there is a wrapper. The second has uWSGI's time in its prefix.
    (_UWSGI, rf"\[pid: (?=.{{0,{_SEARCHED_LENGTH}}}?{_UWSGI_REQUEST})"),
    (replace(_UWSGI, time_of=TimeOf.START), _UWSGI_REQUEST),
    # - HARAKIRI [core 0] 192.0.2.7 - GET /cart since 1709546372
    # uWSGI logs nothing else about a request whose worker it has killed.
    (_UWSGI, r"- (?P<killed>HARAKIRI) \[core \d++\] [^ ]*+ - (?P<method>[A-Z]++) (?P<path>[^ ]++) since \d"),
    # | 200 |  5.1ms |  192.0.2.7 | GET  "/cart"
    (
        Conventions("Gin's format", rank=1),
        rf'\| {_STATUS} \| *+{_DURATION} \|[^|]*+\| *+(?P<method>[A-Z]++) ++"?(?P<path>[^ "]*+)',
    ),
    # 10:00:02 GET 200 https://shop.example/cart
    (
        Conventions("Cloud Run's format", rank=1),
        rf"(?<=:\d\d )(?P<method>{METHODS}) {_STATUS} https?://(?P<host>[^/ ]++)(?P<path>[^ ]*+)$",
    ),
    # "GET /cart HTTP/1.1" 200
    (Conventions("an application server's format", rank=2), rf'{_IN_QUOTES}[ \t|,-]++"?{_STATUS}{_AGENT}'),
    # GET /cart 200 5.1 ms, or GET /cart responded 200 in 5.1ms
    (
        _OWN_FORMAT,
        rf"{_REQUEST}[ \t|,=>-]++(?:[Ss]tatus[:=] ?|responded )?{_STATUS}(?:(?: in| [\d-]++ -|)[ \t|(-]++{_DURATION})?",
    ),
    # The library morgan logs this if the caller has left: GET /cart - - ms
    (_OWN_FORMAT, rf"{_REQUEST} (?P<status>-) (?:- ){{1,3}}ms"),
    # 200 GET /cart (192.0.2.7) 5.10ms
    (
        Conventions("Tornado's format", rank=3),
        rf"(?<![^ :]){_STATUS} {_REQUEST} \([^)]*+\) {_DURATION}",
    ),
)


def _entry(pattern: str, line: str) -> Entry:
    match = re.match(pattern, line, re.ASCII)
    if match is None or not re.match(NO_FURTHER_REQUEST, line[match.end() :]):
        return {}
    entry = {field: value for field, value in match.groupdict().items() if value}
    if entry.pop("killed", ""):
        entry[STATUS] = "000"  # no response
    # The first time may be that of a wrapper, which has an offset where an application's own often has none.
    if time := _TIME.search(entry.pop("before", ""), 0, _SEARCHED_LENGTH):
        entry.setdefault(TIME, time[0])
    return entry


FREE_FORMATS = tuple(
    KeyedFormat(partial(_entry, _BEFORE + pattern), [Keys(conventions, {})]) for conventions, pattern in _FORMATS
)
