"""Word the customers who have missed their contract's target or are close to that, for the operator's report (pure).

Their figures are those of their contracts' periods, such as a month, and not those of the report's week.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import floor
from typing import Literal, NamedTuple

from cfa.reports.contracts.rows import AT_RISK, used_fraction
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.reports.rendering import wording
from cfa.reports.rendering.gaps import gaps_in_brief
from cfa.reports.rendering.tables import Table, TableRow
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import join_names, objective_percent, plural
from fivenines_core.model.gap_wording import named_gaps, time_range
from fivenines_core.model.grouping import group_by
from fivenines_core.model.spans import intersect, union
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow
from fivenines_core.wire.part import Part

type Standing = Literal["missed", "at_risk", "came_close"]
"""A customer who ``came_close`` is no longer at risk, because the contract's period is over."""

_HEADINGS: dict[Standing, str] = {"missed": "Target missed", "at_risk": "At risk", "came_close": "Came close"}


class CustomerEntry(NamedTuple):
    """One of a customer's services in one period of their contract."""

    customer: CustomerRow
    line: CustomerLine

    @property
    def period(self) -> str:
        """The name of the contract's period, such as ``December 2026``."""
        return wording.period_name(Period.parse(self.customer.period))


def customer_tables(report: Report) -> list[Table]:
    """Return a table for each standing that any customer has."""
    by_standing = {standing: _entries(report, standing) for standing in _HEADINGS}
    return [_table(standing, entries, report) for standing, entries in by_standing.items() if entries]


def customers_outcome(report: Report) -> str:
    """Return a headline's clause such as ``the target for December 2026 was missed for 3 customers``, or ""."""
    missed = _entries(report, "missed")
    return f"the target for {_periods(missed)} was missed for {_count(missed)}" if missed else ""


def missed_customer_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on the customers who have missed, and on those at risk."""
    for period, missed in _by_period(_entries(report, "missed")).items():
        yield "Contracts", f"we missed the uptime promised to {_whom(missed)} for {period}."
    for period, at_risk in _by_period(_entries(report, "at_risk")).items():
        yield "At risk", f"for {_whom(at_risk)}, little of the downtime allowed in {period} is left."


def _by_period(entries: Iterable[CustomerEntry]) -> dict[str, list[CustomerEntry]]:
    """Divide the entries by their contracts' periods, since a week may lie in two months."""
    earliest_first = sorted(entries, key=lambda entry: entry.customer.end)
    return group_by(earliest_first, lambda entry: entry.period)


def credit_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on the credits that are owed, one for each period of the contracts."""
    by_period: dict[str, dict[str, list[CustomerEntry]]] = defaultdict(lambda: defaultdict(list))
    for entry in _entries(report, "missed"):
        if entry.line.credit:
            unit = "the fee" if entry.line.credit_days is None else "service"
            by_period[entry.period][f"{wording.credit(entry.line)} of {unit}"].append(entry)
    for period, by_credit in by_period.items():
        yield f"Credits owed for {period}", wording.with_full_stop("; ".join(_credits(by_credit)))
    credited = {entry.customer.name for entry in _entries(report, "missed") if entry.line.credit}
    if len(report.customers) > len(credited):
        yield "Credits owed to other customers" if credited else "Credits owed to customers", "none so far."


def _credits(by_credit: Mapping[str, Sequence[CustomerEntry]]) -> Iterator[str]:
    """Yield phrases such as ``10 % of the fee to 3 customers``, for the first few credits and then for all others.

    The list is cut because a credit that is a multiple of the downtime may differ for every customer.
    """
    groups = list(by_credit.items())
    # A single further credit is named too, since "other credits" would take the same room.
    named = len(groups) if len(groups) <= wording.MAX_PHRASES + 1 else wording.MAX_PHRASES
    for credit, entries in groups[:named]:
        yield f"{credit} to {_whom(entries)}"
    if others := [entry for _, entries in groups[named:] for entry in entries]:
        yield f"other credits to {_count(others)}"


def customer_doubt_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the summary's lines on the gaps and estimates in the figures of the listed customers."""
    entries = [entry for standing in _HEADINGS for entry in _entries(report, standing)]
    # A contract's period is not the report's, so the lines on the services may not have named its gaps.
    named = union(gap for line in report.uptime for gap in line.gaps)
    gaps = [gap for gap in union(gap for entry in entries for gap in entry.line.gaps) if not intersect([gap], named)]
    if gaps:
        affected = [entry for entry in entries if intersect(entry.line.gaps, gaps)]
        times = wording.some(time_range(gap, report.time_zone) for gap in gaps)
        label = "No counted requests" if any(entry.line.left_out_gaps for entry in affected) else "No requests"
        yield label, f"{times}. If that was an outage, it could change the result for {_count(affected)} below."
    if estimated := [entry for entry in entries if entry.line.uptime_estimated]:
        yield "Estimated", wording.with_full_stop(f"some of the downtime of {_whom(estimated)}")


def _entries(report: Report, standing: Standing) -> list[CustomerEntry]:
    entries = (CustomerEntry(customer, line) for customer in report.customers_at_risk for line in customer.lines)
    chosen = [entry for entry in entries if _standing(entry, report) == standing]
    if standing == "missed":  # the customers are in the order of their credits already
        return chosen
    return sorted(chosen, key=lambda entry: -used_fraction(entry.line))


def _standing(entry: CustomerEntry, report: Report) -> Standing | None:
    if entry.line.uptime_verdict == "missed":
        return "missed"
    if used_fraction(entry.line) < AT_RISK:
        return None
    return "at_risk" if report.until < entry.customer.end else "came_close"


def _count(entries: Iterable[CustomerEntry]) -> str:
    return plural(len({entry.customer.name for entry in entries}), "customer")


def _whom(entries: Sequence[CustomerEntry]) -> str:
    """Name a few customers, or count many."""
    titles = {entry.customer.name: entry.customer.title for entry in entries}
    return join_names(titles.values()) if len(titles) <= wording.MAX_PHRASES else _count(entries)


def _periods(entries: Iterable[CustomerEntry]) -> str:
    return " or ".join(_by_period(entries))  # not every customer need have missed in each


def _table(standing: Standing, entries: Sequence[CustomerEntry], report: Report) -> Table:
    has_missed = standing == "missed"
    has_several_periods = len({entry.customer.period for entry in entries}) > 1
    rows = []
    for entry in entries:
        line = entry.line
        remarks = list(_remarks(entry, report))
        if has_several_periods:
            remarks.insert(0, entry.period)
        last_figure = (
            wording.credit_cell(line, if_unsettled="none so far")
            if has_missed
            else wording.exact(floor(line.time_left_seconds or 0))
        )
        allowed = wording.exact(floor(line.downtime_allowed_seconds)) if line.downtime_allowed_seconds else "none"
        figures = (wording.exact(line.downtime_seconds), allowed, last_figure)
        rows.append(TableRow(entry.customer.title, "; ".join(remarks), figures))
    return Table(
        heading=f"{_HEADINGS[standing]} in {_periods(entries)}: {_count(entries)}",
        columns=("Customer", "Down", "Allowed", "Credit" if has_missed else "Left"),
        rows=rows,
        tone="breach" if has_missed else "not_enough_evidence",
    )


def _remarks(entry: CustomerEntry, report: Report) -> Iterator[str]:
    line = entry.line
    yield f"{_title(entry, report)}, target {objective_percent(entry.customer.target)}"
    if line.has_only_failures:
        yield uptime_wording.all_failed(line.failed_requests)
    if line.uptime_estimated:
        yield uptime_wording.estimated(line.estimated_downtime_seconds, line.downtime_seconds)
    if gaps := named_gaps(line):
        yield f"not counting {gaps_in_brief(gaps)}"


def _title(entry: CustomerEntry, report: Report) -> str:
    if entry.line.members:
        return f"{len(entry.line.members):,} services together"
    about = entry.line.about
    title = report.title_of(about.service)
    of_same_service = [each for each in entry.customer.lines if each.about.service == about.service]
    return f"{title} ({about.name})" if isinstance(about, Part) and len(of_same_service) > 1 else title
