"""Name an outage by its times and its service or part, because no outage is stored (pure)."""

import re
from datetime import UTC, datetime
from math import ceil, floor
from typing import NamedTuple
from urllib.parse import quote, unquote

from fivenines_core.wire.part import ServiceOrPart, WholeService, parse_name
from fivenines_core.wire.recorded_times import RecordedKind

_TIME_FORMAT = "%Y%m%d-%H%M%S"
_ID = re.compile(r"o-(2\d{7}-\d{6})-([1-9]\d{0,7})s-(.+)", re.ASCII)
_EXPLANATION = "why-"
"""An explanation's id is this and an outage's id. Without it, it could be taken for downtime with the same times."""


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


def record_id(kind: RecordedKind, service: str, start: float, end: float) -> str:
    """Return the id of a time that an operator records."""
    prefix = _EXPLANATION if kind == "explanation" else ""
    return prefix + outage_id(WholeService(service), start, end)


def parse_record_id(text: str) -> OutageTime | None:
    """Return what a :func:`record_id` says. A stored action has its times only there."""
    return parse_outage_id(text.removeprefix(_EXPLANATION))
