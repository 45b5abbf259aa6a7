"""Word the internal report's lists of customers at risk, of exclusions and of parts' recorded downtime (pure)."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import floor
from typing import NamedTuple

from cfa.reports.contracts.rows import AT_RISK, used_fraction
from cfa.reports.model.report import Downtime, Report
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import gaps_in_brief
from cfa.reports.rendering.part_lines import some_parts
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.model import uptime_wording
from fivenines_core.model.gap_wording import time_range
from fivenines_core.model.part_wording import common_label, plural_label
from fivenines_core.model.subject import owner_of, part_of
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow

MAX_CUSTOMERS = 25
"""One outage can put every customer at risk."""


class Listing(NamedTuple):
    """Labelled lines under a heading."""

    heading: str
    lines: Sequence[tuple[str, str]]


def build_listings(report: Report, most: int) -> list[Listing]:
    """Return the lists that have any lines. One that is cut ends with where to find the rest."""
    customers = [_customer(row) for row in report.customers_at_risk[: min(most, MAX_CUSTOMERS)]]
    if more := len(report.customers_at_risk) - len(customers):
        customers.append((f"{more:,} more", "see Customers in the console, or run “fivenines customers”."))
    exclusions = [_exclusion(row, report) for row in report.exclusions[:most]]
    if more := len(report.exclusions) - len(exclusions):
        exclusions.append((f"{more:,} more", "see the table “exclusions”."))
    recorded = list(_recorded_for_parts(report))
    if more := len(recorded[most:]):
        recorded[most:] = [(f"{more:,} more", "see the table “outages”.")]
    parts = plural_label(common_label(line.label for line in report.parts))
    listings = (
        Listing("Customers at risk", customers),
        Listing(f"Downtime recorded for single {parts}", recorded),
        Listing("Excluded, and not counted", exclusions),
    )
    return [listing for listing in listings if listing.lines]


def _customer(row: CustomerRow) -> tuple[str, str]:
    phrases = [_at_risk(line, row) for line in row.lines if used_fraction(line) >= AT_RISK]
    return f"{row.title}, {row.period}", f"{'; '.join(phrases)}."


def _at_risk(line: CustomerLine, row: CustomerRow) -> str:
    verdict = "missed" if line.uptime_verdict == "missed" else "is close to missing"
    allowed = wording.exact(floor(line.downtime_allowed_seconds)) if line.downtime_allowed_seconds else "none"
    facts = [f"down {wording.exact(line.downtime_seconds)}", f"{allowed} allowed"]
    if line.uptime_estimated:
        facts.insert(1, uptime_wording.estimated(line.estimated_downtime_seconds, line.downtime_seconds))
    if line.has_only_failures:
        facts.insert(0, uptime_wording.all_failed(line.failed_requests))
    if line.credit:
        facts.append(f"credit {wording.credit(line)}")
    text = f"{line.service} {verdict} {wording.percent(row.target)} ({', '.join(facts)})"
    if not line.gaps:
        return text
    # The contract's period is not the report's, so the report may name this gap nowhere else.
    when = f" ({time_range(line.gaps[0], row.time_zone or 'UTC')})" if len(line.gaps) == 1 else ""
    return f"{text}, not counting {gaps_in_brief(line.gaps)}{when}"


def _recorded_for_parts(report: Report) -> Iterator[tuple[str, str]]:
    """Yield a line for each record that no service's own rows have. The parts that it cost the same share one."""
    with_own_rows = {line.service for line in report.uptime}
    parts: dict[Downtime, list[str]] = defaultdict(list)
    for row in report.downtime:
        if row.service not in with_own_rows and row.downtime_seconds:
            parts[replace(row, service=owner_of(row.service), failed_requests=None)].append(part_of(row.service))
    for row in sorted(parts, key=lambda row: row.began_at):
        text = f"{wording.exact(row.downtime_seconds)} for {some_parts(row.service, parts[row], report)}, {row.summary}"
        yield _labelled(row, text, report)


def _exclusion(row: ExclusionRow, report: Report) -> tuple[str, str]:
    text = wording.exact(row.downtime_seconds)
    if row.incident:
        text += f" of incident {row.incident}"
    if row.by:
        text += f", excluded by {row.by}"
    if row.reason:
        text += f": “{row.reason}”"
    return _labelled(row, text, report)


def _labelled(row: Downtime | ExclusionRow, text: str, report: Report) -> tuple[str, str]:
    if row.public_reason:
        text += f" (customers read “{row.public_reason}”)"
    return f"{report.title_of(row.service)}, {report.span.format_time(row.began_at)}", text
