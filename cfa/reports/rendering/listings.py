"""Word the internal report's lists of customers at risk and of exclusions (pure)."""

from collections.abc import Sequence
from math import floor
from typing import NamedTuple

from cfa.reports.contracts.rows import AT_RISK, used_fraction
from cfa.reports.model.report import Report
from cfa.reports.rendering import wording
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.model import uptime_wording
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
    listings = (Listing("Customers at risk", customers), Listing("Excluded, and not counted", exclusions))
    return [listing for listing in listings if listing.lines]


def _customer(row: CustomerRow) -> tuple[str, str]:
    phrases = [_at_risk(line, row.target) for line in row.lines if used_fraction(line) >= AT_RISK]
    return f"{row.title}, {row.period}", f"{'; '.join(phrases)}."


def _at_risk(line: CustomerLine, target: float) -> str:
    verdict = "missed" if line.uptime_verdict == "missed" else "is close to missing"
    allowed = wording.exact(floor(line.downtime_allowed_seconds)) if line.downtime_allowed_seconds else "none"
    facts = [f"down {wording.exact(line.downtime_seconds)}", f"{allowed} allowed"]
    if line.uptime_estimated:
        facts.insert(1, uptime_wording.estimated(line.estimated_downtime_seconds, line.downtime_seconds))
    if line.has_only_failures:
        facts.insert(0, uptime_wording.all_failed(line.failed_requests))
    if line.credit:
        facts.append(f"credit {wording.credit(line)}")
    return f"{line.service} {verdict} {wording.percent(target)} ({', '.join(facts)})"


def _exclusion(row: ExclusionRow, report: Report) -> tuple[str, str]:
    text = wording.exact(row.downtime_seconds)
    if row.incident:
        text += f" of incident {row.incident}"
    if row.by:
        text += f", excluded by {row.by}"
    if row.reason:
        text += f": “{row.reason}”"
    if row.public_reason:
        text += f" (customers read “{row.public_reason}”)"
    return f"{report.title_of(row.service)}, {report.span.format_time(row.began_at)}", text
