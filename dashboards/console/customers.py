"""Search the list of customers, name its periods, and say what sending would do (pure).

``reading_past`` always names the services whose past is still being read, so that their figures are incomplete.
"""

import re
from collections.abc import Collection, Sequence
from datetime import date, datetime, timedelta
from zoneinfo import ZoneInfo

from dashboards.console import gaps, wording
from fivenines_core.model import customer_wording, unknown_events
from fivenines_core.model.formatting import join_first_names, plural
from fivenines_core.wire.api_customers import SENDABLE, CustomerLine, CustomerRow, MeasuredLine, ReportState
from fivenines_core.wire.api_exclusions import Change

MONTHS_OFFERED = 13
NAMED_RUNS_MAX = 3
MONTH = re.compile(r"[1-9][0-9]{3}-(0[1-9]|1[0-2])")
STATE_MOODS: dict[ReportState, str] = {
    "running": "unknown",
    "draft": "planned",
    "no_address": "warn",
    "sending": "planned",
    "sent": "healthy",
    "refused": "failing",
    "changed": "warn",
    "cancelled": "unknown",
}
"""The style, which sets the colour, for each state of a customer's report."""


def period_title(period: str) -> str:
    """Return ``November 2026`` for a month, and the name of any other period."""
    return f"{date.fromisoformat(period + '-01'):%B %Y}" if MONTH.fullmatch(period) else period


def period_choices(chosen: str, now: float, zone: str) -> dict[str, str]:
    """Return the titles of the latest months and of the chosen period, by their names."""
    names = []
    day = datetime.fromtimestamp(now, ZoneInfo(zone)).date()
    for _ in range(MONTHS_OFFERED):
        names.append(f"{day:%Y-%m}")
        day = day.replace(day=1) - timedelta(days=1)
    return {name: period_title(name) for name in (*names, chosen) if name}


def search_customers(rows: Sequence[CustomerRow], search: str) -> list[CustomerRow]:
    """Return the rows that mention ``search``. A part must be named in full, so ``api/t1`` does not find ``api/t10``."""
    found = []
    for row in rows:
        texts = (row.name, row.title, row.sla, customer_wording.state(row), *row.to)
        has_line = any(line.service == search for line in (*row.lines, *row.single_lines))
        if has_line or any(search.casefold() in text.casefold() for text in texts):
            found.append(row)
    return found


def figures_text(line: CustomerLine, reading_past: Collection[str]) -> str:
    """Say what a report states: ``down 1 h, missed, credit 10 %``."""
    if line.downtime_seconds is None:
        return "no data"
    if line.lacks_requests:
        is_incomplete = customer_wording.is_incomplete(line, reading_past)
        return "no requests read yet" if is_incomplete else customer_wording.NO_REQUESTS
    text = f"{wording.downtime(line.downtime_seconds)}, {wording.phrase(line.uptime_verdict)}"
    return text if line.credit is None else f"{text}, credit {customer_wording.credit(line)}"


def sendable(rows: Sequence[CustomerRow]) -> list[CustomerRow]:
    """Return the rows that "Send all" sends."""
    return [row for row in rows if row.state in SENDABLE and row.recipients]


def waiting_addresses(row: CustomerRow) -> list[str]:
    """Return the addresses for which any version of a report waits for the mail server."""
    return sorted({address for version in row.sent for address in version.waiting})


def sending_facts(row: CustomerRow, reading_past: Collection[str]) -> list[str]:
    """Return the lines of the confirmation of "Send"."""
    figures = [f"{line.service}: {figures_text(line, reading_past)}" for line in row.lines]
    return [*figures, *silence_lines([row], reading_past)]


def sending_counts(rows: Sequence[CustomerRow]) -> list[str]:
    """Return the lines of the confirmation of "Send all"."""
    going = sendable(rows)
    addresses = sum(len(row.recipients) for row in going)
    counts = {
        "With a credit": sum(map(customer_wording.is_owed_credit, going)),
        "With a tenant that had no requests": sum(
            any(line.lacks_requests for line in row.single_lines) for row in going
        ),
        "Not watched enough for a verdict": sum(map(customer_wording.is_unjudged, going)),
        "Corrections": sum(row.to_correct is not None for row in going),
        "Refused before, and tried again": sum(row.state == "refused" for row in going),
        "Cancelled before, and sent now": sum(row.state == "cancelled" for row in going),
        "Left out for lack of an address": sum(not row.to for row in rows),
    }
    total = f"{plural(len(going), 'report')} to {plural(addresses, 'address', 'addresses')}"
    details = [f"{label}: {wording.whole(count)}" for label, count in counts.items() if count]
    return [total, *details]


def sending_warnings(rows: Sequence[CustomerRow], zone: str, reading_past: Collection[str]) -> list[str]:
    """Return the sentences on what is incomplete or estimated in these reports, or counts as up but may have been down."""
    runs = [text for row in rows for text in run_sentences(row, row.lines)]
    if unnamed := runs[NAMED_RUNS_MAX:]:
        runs = [*runs[:NAMED_RUNS_MAX], f"The list has {plural(len(unnamed), 'more such warning')}."]
    inexact = customer_wording.inexact_figures(rows, reading_past)
    inexact += unknown_events.all_sentences(unknown_events.of_customers(rows, reading_past), zone)
    return [*inexact, *gaps.sentences(rows, zone, reading_past), *runs]


def run_sentences(row: CustomerRow, lines: Sequence[MeasuredLine]) -> list[str]:
    """Describe the runs of failures in some of a customer's lines that are uncounted or still open."""
    texts = []
    for single in (each for line in lines for each in line.single_lines):
        texts += [customer_wording.uncounted_run(row, single), customer_wording.open_run(single)]
    return [text for text in texts if text]


def silence_lines(rows: Sequence[CustomerRow], reading_past: Collection[str]) -> list[str]:
    """Return a line on the longest time without requests in any of these rows, or no line if there is none."""
    by_seconds = {}
    for row in rows:
        silence = row.longest_silence
        if silence and silence.service not in reading_past:
            by_seconds[silence.end - silence.start] = row
    return [customer_wording.silence(by_seconds[max(by_seconds)])] if by_seconds else []


def credit_changes(changes: Sequence[Change]) -> str:
    """Say whose credit changes in a preview, whose table may be long."""
    # A customer may have several changes, and is named once.
    titles = {each.customer: each.customer_title or each.service for each in changes if not each.has_same_credit}
    names = list(titles.values())
    if not names:
        return "No customer’s credit changes."
    # A name such as "Acme Inc." must not get a second full stop.
    return f"The credit changes for {join_first_names(names)}".removesuffix(".") + "."
