"""Choose the words of a public report, which are the same in every format (pure)."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering import layout, wording
from cfa.reports.rendering.heartbeats import job_lines
from cfa.reports.rendering.public_blocks import Block, is_running, requests_block, uptime_block
from cfa.reports.rendering.public_durations import DurationFormat
from cfa.reports.rendering.public_opening import opening
from fivenines_core.model.contracts import CreditTier, are_in_days
from fivenines_core.model.formatting import objective_percent, sample_note
from fivenines_core.wire.api_customers import CustomerLine

Labelled = tuple[str, str]
MAX_PANELS = 2
MULTIPLE_NOTE = (
    "A credit that is a multiple of the downtime's percentage is rounded to two decimals, and is at most 100 %."
)
WORKBOOK_NOTE = "The Excel workbook for this report lists every failure, with the exact rules and the formulas."


class Document(NamedTuple):
    """A public report from top to bottom. ``left_out`` counts the services and jobs for which it has no room.

    ``blocks`` has one entry for each service, ``tiers`` lists the contract's credits, and ``method`` says how uptime
    is measured. The technical details are ``for_engineers``. ``note`` and ``contact`` are the supplier's own. Only a
    customer's report is a letter with a ``greeting``.
    """

    supplier: str
    title: str
    facts: Sequence[Labelled]
    notices: Sequence[Labelled]
    greeting: str
    headline: str
    blocks: Sequence[Block]
    jobs: Sequence[Labelled]
    left_out: int
    tiers: Sequence[Labelled]
    method: Sequence[str]
    for_engineers: str
    owes_credit: bool
    note: str
    contact: str
    computed_at: str
    is_tabular: bool
    """True if the blocks share their target and are rows of one table, so that a letter stays on one sheet."""


def build_document(report: Report, most: int) -> Document:
    """Return the document, with at most ``most`` items in each list. The services that missed come first."""
    durations = DurationFormat(report)
    blocks = [uptime_block(report, line, durations, most) for line in report.uptime]
    blocks += [requests_block(report, total) for total in layout.ranked_totals(report, "service")]
    blocks.sort(key=lambda block: block.tone != "missed")
    jobs = [(job.title, job.outcome) for job in job_lines(report)]
    return Document(
        supplier=report.supplier,
        title=_title(report),
        facts=list(_facts(report)),
        notices=list(_notices(report)),
        greeting=f"Dear {report.contract.customer}," if report.contract and report.contract.customer else "",
        headline=opening(report) if report.contract and report.uptime else f"{layout.verdicts(report)}.",
        blocks=blocks[:most],
        jobs=jobs[:most],
        left_out=len(blocks[most:]) + len(jobs[most:]),
        tiers=list(_tiers(report, durations)),
        method=list(_method(report)),
        for_engineers=" ".join(_for_engineers(report)),
        owes_credit=any(line.credit for line in report.uptime),
        note=report.supplier_note,
        contact=report.supplier_contact,
        computed_at=_time(report.computed_at, report),
        is_tabular=_is_tabular(report, blocks[:most]),
    )


def _is_tabular(report: Report, blocks: Sequence[Block]) -> bool:
    has_only_single_lines = len(report.single_lines) == len(report.uptime) and not report.totals
    return report.contract is not None and has_only_single_lines and len(blocks) > MAX_PANELS


def _method(report: Report) -> Iterator[str]:
    if report.rule:
        yield report.rule
    elif report.uptime:
        yield from report.accounting
    if report.contract and any(tier.multiple for tier in report.contract.credits):
        yield MULTIPLE_NOTE


def _for_engineers(report: Report) -> Iterator[str]:
    if report.contract:
        yield from report.contract.failure_rules
    if report.proof:
        yield WORKBOOK_NOTE


def _title(report: Report) -> str:
    if report.contract and report.title == report.contract.customer:  # it has no title of its own
        return f"Service level report, {wording.period_name(report.span)}"
    return layout.report_title(report)


def _facts(report: Report) -> Iterator[Labelled]:
    contract = report.contract
    first = _date(report.start, report)
    last = _date(report.end - 1, report)
    days = first if first == last else f"{first} to {last}"
    yield "Period", f"{days} ({report.time_zone})"
    if contract and contract.counted_from == report.end:
        yield "Counted", "not at all, as the contract began after this period"
    elif contract and contract.counted_from > report.start:
        yield "Counted", f"from {_date(contract.counted_from, report)}, when the contract began"
    if contract and contract.counted_from == report.counted_until < report.end:
        yield "Contract ended", "before this period, so nothing is counted"
    elif report.counted_until < report.end:
        yield "Contract ended", f"on {_date(report.counted_until - 1, report)}, the last day that is counted"


def _notices(report: Report) -> Iterator[Labelled]:
    contract = report.contract
    if contract and contract.replaces is not None:
        replaced = _time(contract.replaces, report)
        sentence = f"This is version {contract.version}. It replaces the report of {replaced}."
        yield "Correction", " ".join((sentence, *_replaced_figures(report, contract.replaced_lines)))
    if note := sample_note(report.sample_until, report.time_zone):
        yield "Demo", note
    if is_running(report):
        until = min(report.until, report.counted_until)
        yield "Provisional", f"The period is not over. It is counted until {_time(until, report)}."
    elif report.provisional:
        yield "Provisional", "The last counts were not final, so the figures may still change."
    if report.missing:
        yield "Incomplete", " ".join(report.missing)


def _replaced_figures(report: Report, replaced: Sequence[CustomerLine]) -> Iterator[str]:
    """Yield a sentence for each line whose downtime or credit the earlier report stated differently."""
    present = {line.service: line for line in report.uptime}
    if len(replaced) == len(present) == 1:  # it is the same line, even if a service in it has been renamed
        present = {replaced[0].service: report.uptime[0]}
    for old in replaced:
        new = present.get(old.service)
        if new and _stated(old) == _stated(new):
            continue
        stated = "no data" if old.downtime_seconds is None else f"{wording.exact(old.downtime_seconds)} of downtime"
        if old.credit is not None:
            stated += f" and a credit of {wording.credit(old)}" if old.credit else " and no credit"
        yield f"For {report.title_of((new or old).service)}, that report had {stated}."


def _stated(line: CustomerLine | ServiceUptime) -> tuple[float | None, ...]:
    return line.downtime_seconds, line.credit_percent, line.credit_days


def _tiers(report: Report, durations: DurationFormat) -> Iterator[Labelled]:
    contract = report.contract
    if contract is None or not durations.period_seconds:
        return
    for tier in contract.credits:
        downtime = "any downtime" if tier.below == 1 else f"more than {durations.allowed(tier.below)} of downtime"
        yield f"Uptime below {objective_percent(tier.below)} ({downtime})", _credit_of(tier)
    if (most := contract.max_credit) is not None:
        is_in_days = are_in_days(contract.credits)
        label = "At most" if any(line.members for line in report.uptime) else "At most, for each service"
        yield label, wording.days(most) if is_in_days else f"{most:g} %"


def _credit_of(tier: CreditTier) -> str:
    if tier.multiple:
        return f"{tier.multiple:g} × the downtime's percentage"
    return wording.days(tier.days) if tier.days else f"{tier.percent:g} %"


def _date(at: float, report: Report) -> str:
    local = report.span.local(at)
    return f"{local.day} {local:%b %Y}"


def _time(at: float, report: Report) -> str:
    return f"{_date(at, report)}, {report.span.local(at):%H:%M}"
