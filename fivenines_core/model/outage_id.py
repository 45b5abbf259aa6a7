"""Name an outage by its times and its service or part, because no outage is stored (pure)."""

import re
from datetime import UTC, datetime
from math import ceil, floor
from typing import NamedTuple
from urllib.parse import quote, unquote

from fivenines_core.wire.part import ServiceOrPart, parse_name

_TIME_FORMAT = "%Y%m%d-%H%M%S"
_ID = re.compile(r"o-(2\d{7}-\d{6})-([1-9]\d{0,7})s-(.+)", re.ASCII)


class OutageTime(NamedTuple):
    """The service or part and the times in an outage's id. The service may have a former name."""

    about: ServiceOrPart
    start: float
    end: float


def outage_id(about: ServiceOrPart, start: float, end: float) -> str:
    """Return an id such as ``o-20261104-091700-3600s-api:acme``. It has no slash, so that it fits in a URL's path."""
    began = datetime.fromtimestamp(floor(start), UTC).strftime(_TIME_FORMAT)
    return f"o-{began}-{ceil(end) - floor(start)}s-{quote(str(about)).replace('/', ':')}"


def parse_outage_id(text: str) -> OutageTime | None:
    """Return what an outage's id says, or None for any other text, such as an incident's id."""
    match = _ID.fullmatch(text)
    if match is None:
        return None
    began, seconds, name = match.groups()
    try:
        start = datetime.strptime(began, _TIME_FORMAT).replace(tzinfo=UTC).timestamp()
    except ValueError:
        return None
    return OutageTime(parse_name(unquote(name.replace(":", "/"))), start, start + int(seconds))
