"""The finished report as files: one self-contained page, tables as CSV, all of it as JSON (shell)."""

import csv
import datetime as dt
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import aiohttp
import msgspec

from cfa.report import layout, wording
from cfa.report.figures import Report
from cfa.report.period import Period
from cfa.report.strip import shade, strip

FORMATS = ("html", "csv", "json")
REPORT_SECONDS = 300.0


class ReportUnavailable(OSError):
    """The alarm engine did not give a report; the text says why and what to do."""


async def fetch_report(cfa_url: str, week: str, headers: dict[str, str] | None = None) -> Report:
    """``GET /v1/report``; raises ``ValueError`` for an unknown week and :class:`ReportUnavailable`."""
    period = Period.parse(week)
    timeout = aiohttp.ClientTimeout(total=REPORT_SECONDS, connect=3.0)
    try:
        async with (
            aiohttp.ClientSession(timeout=timeout, headers=headers) as session,
            session.get(f"{cfa_url.rstrip('/')}/v1/report", params={"week": period.name}) as answer,
        ):
            body = await answer.read()
    except (aiohttp.ClientError, OSError, TimeoutError) as error:
        raise ReportUnavailable(
            f"no alarm engine at {cfa_url} ({error or 'no answer'}): start it with `fivenines up` or `fivenines cfa run`, set"
            " cfa.host and cfa.port, or read the ledger's files with --history"
        ) from error
    if answer.status != 200:
        raise ReportUnavailable(f"the alarm engine at {cfa_url} answered HTTP {answer.status}: {_reason(body)}")
    try:
        return msgspec.json.decode(body, type=Report)
    except msgspec.DecodeError as error:
        raise ReportUnavailable(
            f"what answers at {cfa_url} is no alarm engine of this version ({error}): set cfa.host and cfa.port, or upgrade it"
        ) from error


def _reason(body: bytes) -> str:
    """What went wrong, of a JSON answer or any other."""
    try:
        return str(msgspec.json.decode(body, type=dict[str, Any])["error"])
    except (msgspec.DecodeError, KeyError):
        return body[:300].decode(errors="replace")


def write_report(report: Report, formats: Sequence[str], out_dir: Path) -> list[Path]:
    """Writes the report in each format; the paths. Raises ``ValueError`` for an unknown format, ``OSError``."""
    check_formats(formats)
    out_dir.mkdir(parents=True, exist_ok=True)
    paths: list[Path] = []
    if "html" in formats:
        paths.append(write_html(report, out_dir))
    if "csv" in formats:
        paths += write_csv(report, out_dir)
    if "json" in formats:
        path = out_dir / f"fivenines-{report.period}.json"
        path.write_bytes(msgspec.json.format(msgspec.json.encode(report)) + b"\n")
        paths.append(path)
    return paths


def check_formats(formats: Sequence[str]) -> None:
    """Raises ``ValueError`` that names the formats there are."""
    unknown = [one for one in formats if one not in FORMATS]
    if unknown or not formats:
        raise ValueError(f"unknown format {', '.join(unknown) or '(none)'}: there are {', '.join(FORMATS)}")


TABLES = {
    "figures": "figures",
    "days": "days",
    "latency": "latency",
    "intervals": "timeline",
    "coverage": "coverage",
    "incidents": "incidents",
}
"""File name ending → attribute of the report."""
TIMES = ("start", "began_at", "paged_at", "closed_at", "episodes")
"""Columns in seconds since 1970: a column beside each says the same in ISO 8601."""
_MONTH = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
NOT_TEXT = re.compile(rf"(?i)\s*[-=+@']|(true|false|(?=.*\d)([-+\d\s.,:/%$€£()et]|[ap]m|({_MONTH})[a-z]{{0,6}}+)++)$")
"""What a spreadsheet would read as a formula, a number, a date or a truth value."""


def write_csv(report: Report, folder: Path) -> list[Path]:
    """Writes ``fivenines-PERIOD-TABLE.csv`` for every table, and the provenance as JSON; the paths."""
    paths = []
    for name, attribute in TABLES.items():
        path = folder / f"fivenines-{report.period}-{name}.csv"
        columns = _columns(report, attribute)
        times = {f"{column}_utc": column for column in TIMES if column in columns}
        with path.open("w", encoding="utf-8-sig", newline="") as file:
            lines = csv.writer(file, lineterminator="\n")
            lines.writerow([*columns, *times])
            for row in getattr(report, attribute):
                cells = msgspec.to_builtins(row)
                lines.writerow(
                    [*(_cell(one, cells[one]) for one in columns), *(_iso(cells[one]) for one in times.values())]
                )
        paths.append(path)
    path = folder / f"fivenines-{report.period}-provenance.json"
    path.write_bytes(msgspec.json.format(msgspec.json.encode(report.provenance)) + b"\n")
    return [*paths, path]


def _columns(report: Report, attribute: str) -> list[str]:
    """The header is there even when there are no rows."""
    field = next(one for one in msgspec.inspect.type_info(type(report)).fields if one.name == attribute)  # type: ignore[attr-defined]
    return [one.name for one in field.type.item_type.fields]


def _iso(at: Any) -> str:
    if isinstance(at, list | tuple):
        return " ".join(f"{_iso(start)}/{_iso(end)}" for start, end in at)
    return "" if at is None else dt.datetime.fromtimestamp(at, tz=dt.UTC).isoformat().replace("+00:00", "Z")


def _cell(column: str, value: Any) -> Any:
    if isinstance(value, str):
        return f"'{value}" if column != "day" and NOT_TEXT.match(value) else value
    if isinstance(value, dict):
        return " ".join(f"{key}={item}" for key, item in value.items())
    return " ".join(str(item) for item in value) if isinstance(value, list | tuple) else value


TEMPLATE = Path(__file__).with_name("report.html.j2")


def write_html(report: Report, folder: Path) -> Path:
    """Writes ``fivenines-PERIOD.html``; its path."""
    path = folder / f"fivenines-{report.period}.html"
    path.write_text(render(report), encoding="utf-8")
    return path


def render(report: Report) -> str:
    """The page; nothing in it is fetched from anywhere."""
    import jinja2  # noqa: PLC0415 -- a daemon may never need it

    environment = jinja2.Environment(
        autoescape=True, trim_blocks=True, lstrip_blocks=True, undefined=jinja2.StrictUndefined
    )
    environment.filters |= {
        "availability": wording.availability,
        "interval": wording.interval,
        "coverage": wording.coverage,
        "duration": wording.duration,
        "utc": _utc,
        "day": lambda text: f"{dt.date.fromisoformat(text):%a %d}",
        "percent": lambda ratio: f"{ratio * 100:.10g} %",
        "number": lambda value: f"{value:,}",
    }
    sources = layout.sources(report)
    return environment.from_string(TEMPLATE.read_text(encoding="utf-8")).render(
        report=report,
        wording=wording,
        subject=layout.subject(report),
        has_store=layout.has_store(report),
        sources=sources,
        headlines=layout.headlines(report),
        by_letter=layout.by_letter(report),
        sections=layout.sections(report),
        strips=[(name, _strip(report, name)) for name in sources],
        shade=shade,
        incident_seconds=layout.paged_seconds(report),
    )


def _strip(report: Report, source: str) -> Any:
    import markupsafe  # noqa: PLC0415 -- comes with jinja2

    lines = [one for one in report.timeline if one.source == source]
    return markupsafe.Markup(strip(lines, report.start, report.until, report.end))  # noqa: S704 -- our own numbers


def _utc(at: float | None) -> str:
    return "–" if at is None else dt.datetime.fromtimestamp(at, tz=dt.UTC).strftime("%Y-%m-%d %H:%M:%S")
