"""Say in a few words how a service failed and on which request, as in ``HTTP 500 on POST /orders`` (pure)."""

import re
from collections.abc import Collection

from cfa.incidents.incident import FailureExample

REASON_TEXTS: tuple[tuple[str, str], ...] = (
    ("dns_", "the name does not resolve"),
    ("connect_refused", "connection refused"),
    ("connect_timeout", "no connection in time"),
    ("deadline", "no answer in time"),
)
"""Descriptions by failure reason prefix; other reasons are readable as they are."""

_URL = re.compile(r"(\S+) https?://[^/]+(/.*)?")


def describe_response(reason: str, failure: FailureExample | None) -> str:
    """Return the HTTP status of the example, or else the reason in words."""
    if failure is not None and failure.status is not None and reason.startswith(("unexpected_status", "http_")):
        return f"HTTP {failure.status}"
    return next((text for prefix, text in REASON_TEXTS if reason.startswith(prefix)), reason.replace("_", " "))


def describe_request(failures: Collection[FailureExample]) -> str:
    """Return " on <request>" if all failures are of one request, or else " on <n> checks"."""
    checks = {f.asked or f.endpoint for f in failures}
    if len(checks) != 1:
        return f" on {len(checks)} checks" if checks else ""
    (request,) = checks
    url = _URL.fullmatch(request)
    return f" on {url[1]} {url[2] or '/'}" if url else f" on {request}"
