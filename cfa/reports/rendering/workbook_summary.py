"""List a contract's terms, and the formulas that lead from a line's rows to its verdict and its credit (pure)."""

from collections.abc import Iterator

from cfa.reports.model.report import ContractTerms, ServiceUptime
from cfa.reports.rendering.public_blocks import NO_DATA
from cfa.reports.rendering.wording import NO_VERDICT
from cfa.reports.rendering.workbook_cells import MINUTES, SHARE, Formula, SummaryRow, in_minutes
from cfa.reports.rendering.workbook_rows import LineSheets
from fivenines_core.model.contracts import CREDIT_DIGITS, Counting, are_in_days


def term_entries(contract: ContractTerms, counted_seconds: float) -> Iterator[SummaryRow]:
    """Yield the terms that the formulas use."""
    yield SummaryRow("Target", "Target", contract.target, SHARE)
    yield in_minutes("Time that counts", "Counted_minutes", counted_seconds)
    if contract.counting.interval:
        yield from _interval_terms(contract.counting)
    unit = _credit_unit(contract)
    for number, tier in enumerate(contract.credits, 1):
        yield SummaryRow(f"Tier {number}: uptime below", f"Tier_{number}_below", tier.below, SHARE)
        if tier.multiple:
            remark = "times the downtime's percentage, rounded to two decimals"
            yield SummaryRow(f"Tier {number}: credit", f"Tier_{number}_credit", tier.multiple, remark=remark)
        else:
            yield SummaryRow(f"Tier {number}: credit ({unit})", f"Tier_{number}_credit", tier.days or tier.percent)
    if contract.max_credit is not None:
        yield SummaryRow(f"Highest credit ({unit})", "Max_credit", contract.max_credit)


def _interval_terms(counting: Counting) -> Iterator[SummaryRow]:
    if counting.interval != "period":
        yield in_minutes("Length of an interval", "Interval_minutes", counting.row_seconds)
    yield SummaryRow("Fewest requests that count", "Min_requests", counting.min_requests)
    if threshold := counting.down_at:
        comparison = "more than" if threshold.must_exceed else "at least"
        yield SummaryRow(f"Down at a failed share of {comparison}", "Down_at", threshold.share, SHARE)
        if counting.min_outage_seconds:
            yield in_minutes("Shortest series that counts", "Min_outage", counting.min_outage_seconds)


def line_entries(number: int, line: ServiceUptime, sheets: LineSheets, contract: ContractTerms) -> Iterator[SummaryRow]:
    """Yield the figures of the report's line with this ``number``. The names of their cells end in it."""
    yield from sheets.totals
    yield in_minutes("Monitored time", f"Watched_{number}", line.watched_seconds)
    allowed = Formula(_allowed_by("Target"), (line.downtime_allowed_seconds or 0.0) / 60)
    yield SummaryRow("Allowed downtime (min)", f"Allowed_{number}", allowed, MINUTES, "(1 − target) × time that counts")
    yield _downtime(number, line, sheets)
    if any(each.has_only_failures for each in line.single_lines):
        whose = "of one service " if line.members else ""
        yield SummaryRow("Uptime", f"Uptime_{number}", 0.0, SHARE, f"no request {whose}succeeded in the whole period")
        yield SummaryRow("Verdict", f"Verdict_{number}", "missed", remark="whatever the downtime")
    else:
        yield _uptime(number, line, contract.counting)
        unknown_seconds = (line.most_downtime_seconds or 0.0) - (line.downtime_seconds or 0.0)
        remark = "the downtime that the times without a measurement could add"
        yield SummaryRow("Unknown (min)", f"Unknown_{number}", unknown_seconds / 60, MINUTES, remark)
        yield _verdict(number, line)
    if line.credit is not None:
        formula = Formula(_credit(number, contract), line.credit)
        remark = "that of the best tier whose allowed downtime is exceeded"
        if line.credit_is_minimum:
            remark = "at least, since not all downtime of the period is known"
        yield SummaryRow(f"Credit ({_credit_unit(contract)})", f"Credit_{number}", formula, remark=remark)


def member_entries(number: int, member: ServiceUptime, sheets: LineSheets) -> Iterator[SummaryRow]:
    """Yield the figures of a member of a combined line. The members' numbers follow that of their line."""
    yield in_minutes("Monitored time", f"Watched_{number}", member.watched_seconds)
    yield _downtime(number, member, sheets)


def _downtime(number: int, line: ServiceUptime, sheets: LineSheets) -> SummaryRow:
    minutes = None if line.downtime_seconds is None else line.downtime_seconds / 60
    downtime = _if_watched(number, f"ROUND(SUM({sheets.rows.whole_column('cost')}),3)/60", minutes)
    remark = f"the sum of the sheet “{sheets.rows.name}”"
    return SummaryRow("Downtime (min)", f"Downtime_{number}", downtime, MINUTES, remark)


def _uptime(number: int, line: ServiceUptime, counting: Counting) -> SummaryRow:
    whole = "Counted_minutes" if counting.interval else f"Watched_{number}"
    in_words = "time that counts" if counting.interval else "monitored time"
    formula = _if_watched(number, f"MAX(0,1-Downtime_{number}/{whole})", line.uptime)
    return SummaryRow("Uptime", f"Uptime_{number}", formula, SHARE, f"1 − downtime ÷ {in_words}")


def _verdict(number: int, line: ServiceUptime) -> SummaryRow:
    most = f"ROUND((Downtime_{number}+Unknown_{number})*60,3)/60"
    if_within = f'IF({most}<=Allowed_{number},"met","{NO_VERDICT}")'
    if line.uptime_verdict != "met" and (line.most_downtime_seconds or 0.0) <= (line.downtime_allowed_seconds or 0.0):
        if_within = f'"{NO_VERDICT}"'  # the period is not over, or one of several services has no figure
    text = f'IF(Watched_{number}=0,"{NO_VERDICT}",IF(Downtime_{number}>Allowed_{number},"missed",{if_within}))'
    stated = str(line.uptime_verdict) if line.uptime_verdict in ("met", "missed") else NO_VERDICT
    return SummaryRow(
        "Verdict",
        f"Verdict_{number}",
        Formula(text, stated),
        remark="missed if the downtime exceeds what is allowed, and met if it does not with the unknown",
    )


def _credit(number: int, contract: ContractTerms) -> str:
    """Return the formula for :meth:`fivenines_core.model.contracts.Sla.credit`."""
    downtime = f"N(Downtime_{number})"  # it is a text if there is no data
    by_tier = []
    for position, tier in enumerate(contract.credits, 1):
        amount = f"Tier_{position}_credit"
        if tier.multiple:
            percent = f"ROUND(100*{amount}*{downtime}/Counted_minutes,8)"  # without floating-point noise
            amount = f"MIN(100,ROUND({percent},{CREDIT_DIGITS}))"
        allowed = _allowed_by(f"Tier_{position}_below")
        by_tier.append(f"IF({downtime}>{allowed},{amount},0)")
    best = f"MAX({','.join(by_tier)})"
    return best if contract.max_credit is None else f"MIN(Max_credit,{best})"


def _allowed_by(uptime: str) -> str:
    # It is rounded as seconds, as the downtime is, so that equal times compare as equal.
    return f"ROUND((1-{uptime})*Counted_minutes*60,6)/60"


def _if_watched(number: int, text: str, value: float | None) -> Formula:
    return Formula(f'IF(Watched_{number}=0,"{NO_DATA}",{text})', NO_DATA if value is None else value)


def _credit_unit(contract: ContractTerms) -> str:
    return "days" if are_in_days(contract.credits) else "% of the fee"
