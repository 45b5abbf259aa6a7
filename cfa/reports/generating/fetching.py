"""Fetch a report, or the incidents and outages for one, from the alarm engine (shell)."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import aiohttp
import msgspec

from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.public_fields import from_document
from cfa.reports.model.report import Report
from cfa.uptime.calculator import UptimeRecord
from fivenines_core.io.http_client import http_session

REPORT_TIMEOUT_SECONDS = 900.0
REPORT_CONNECT_SECONDS = 30.0
"""On a busy machine, a process of low priority may not run for seconds."""

type Query = Mapping[str, str | Sequence[str]]


class ReportUnavailable(OSError):
    """The alarm engine did not return a report. The message gives the cause and a remedy."""


class _IncidentList(msgspec.Struct):
    incidents: list[ReportedIncident]


async def fetch_report(
    cfa_url: str, week: str, headers: dict[str, str] | None = None, path: str = "/v1/report", query: Query | None = None
) -> Report:
    """Fetch ``GET /v1/report``. Raises ``ValueError`` for an invalid week, or :class:`ReportUnavailable`."""
    return await _fetch(cfa_url, path, {"week": Period.parse(week).name, **(query or {})}, headers, _decode_report)


def _decode_report(body: bytes) -> Report:
    return from_document(msgspec.json.decode(body, type=dict[str, Any]))


async def fetch_incidents(cfa_url: str, start: float, end: float, headers: dict[str, str]) -> list[ReportedIncident]:
    """Fetch ``GET /v1/report/incidents``. Raises :class:`ReportUnavailable`."""
    query = {"since": f"{start:.0f}", "until": f"{end:.0f}"}
    decode = msgspec.json.Decoder(_IncidentList).decode
    return (await _fetch(cfa_url, "/v1/report/incidents", query, headers, decode)).incidents


async def fetch_record(cfa_url: str, since: float, headers: dict[str, str]) -> UptimeRecord:
    """Fetch ``GET /v1/report/outages``. Raises :class:`ReportUnavailable`."""
    decode = msgspec.json.Decoder(UptimeRecord).decode
    return await _fetch(cfa_url, "/v1/report/outages", {"since": f"{since:.0f}"}, headers, decode)


async def _fetch[T](
    cfa_url: str, path: str, query: Query, headers: dict[str, str] | None, decode: Callable[[bytes], T]
) -> T:
    timeout = aiohttp.ClientTimeout(total=REPORT_TIMEOUT_SECONDS, connect=REPORT_CONNECT_SECONDS)
    try:
        async with (
            http_session(timeout=timeout, headers=headers) as session,
            session.get(f"{cfa_url.rstrip('/')}{path}", params=query) as response,
        ):
            body = await response.read()
    except (aiohttp.ClientError, OSError, TimeoutError) as error:
        raise ReportUnavailable(
            f"no alarm engine at {cfa_url} ({str(error) or 'no answer'}): start it with `fivenines up` or `fivenines cfa run`, set"
            " cfa.host and cfa.port, or read the ledger's files with `fivenines report --history`"
        ) from error
    if response.status != 200:
        raise ReportUnavailable(
            f"the alarm engine at {cfa_url} answered HTTP {response.status}: {_error_message(body)}"
        )
    try:
        return decode(body)
    except msgspec.DecodeError as error:
        raise ReportUnavailable(
            f"the server at {cfa_url} is not an alarm engine of this version ({error}): set cfa.host and cfa.port, or upgrade it"
        ) from error


def _error_message(body: bytes) -> str:
    """Extract the error message from a response body, JSON or not."""
    try:
        return str(msgspec.json.decode(body, type=dict[str, Any])["error"])
    except msgspec.DecodeError, KeyError:
        return body[:300].decode(errors="replace")
