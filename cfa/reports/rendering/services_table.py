"""Word the table of the services that have an uptime, under their groups if there are any (pure)."""

from collections import Counter
from collections.abc import Collection, Sequence

from cfa.reports.model.report import GroupUptime, Report, ReportedDowntime, ServiceUptime
from cfa.reports.rendering import wording
from cfa.reports.rendering.accounts import Account
from cfa.reports.rendering.gaps import doubt_about
from cfa.reports.rendering.tables import Table, TableRow, Tone
from cfa.uptime.service_gaps import could_miss
from cfa.uptime.timeline import Verdict
from fivenines_core.model.formatting import plural


def services_table(
    report: Report, accounts: Sequence[Account], left_out: Collection[ReportedDowntime], most: int
) -> Table:
    """Return the table with at most ``most`` services, the worst. ``left_out`` are the outages that no event shows."""
    rows = {account.line.service: _row(account, left_out, report) for account in accounts}
    names = list(rows)
    if report.groups and len(names) > most:  # the groups' rows count the services that simply met their objective
        names = [name for name in names if rows[name].tone != "ok"]
    shown = {name: rows[name] for name in names[:most]}
    listed = _under_groups(shown, report, most) if report.groups else list(shown.values())
    return Table("Services", ("Service", "Uptime", "Down", "Allowed"), listed, left_out=len(rows) - len(shown))


def _under_groups(rows: dict[str, TableRow], report: Report, most: int) -> list[TableRow]:
    verdicts = {line.service: line.uptime_verdict for line in report.uptime}
    listed = []
    for number, group in enumerate(report.groups):
        members = [rows[name] for name in group.services if name in rows]
        if members or number < most:
            listed += [_group_row(group, Counter(verdicts[name] for name in group.services)), *members]
    grouped = {name for group in report.groups for name in group.services}
    if others := [row for name, row in rows.items() if name not in grouped]:
        listed += [TableRow("Other services", "", ("", "", ""), is_heading=True), *others]
    return listed


def _group_row(group: GroupUptime, verdicts: Counter[Verdict | None]) -> TableRow:
    remarks = []
    if judged := verdicts["met"] + verdicts["missed"]:
        remarks.append(f"{verdicts['met']:,} of {plural(judged, 'service')} met the objective")
    if unjudged := len(group.services) - judged:
        remarks.append(f"no verdict on {plural(unjudged, 'service')}")
    if group.uptime_estimated:
        remarks.append("estimated")
    figures = (wording.against(group.uptime), wording.downtime_in_brief(group), "")
    return TableRow(group.title, "; ".join(remarks), figures, is_heading=True)


def _row(account: Account, left_out: Collection[ReportedDowntime], report: Report) -> TableRow:
    line = account.line
    remarks = [wording.uptime_verdict(line, report)]
    if doubt := doubt_about([line], line):
        remarks.append(doubt)
    if line.uptime_estimated:
        remarks.append("estimated")
    unwatched_seconds = report.until - report.start - line.watched_seconds
    if line.uptime_verdict == "met" and could_miss(line, unwatched_seconds):
        remarks.append(f"not watched for {wording.duration(unwatched_seconds)}")
    if rest := account.rest(left_out):
        remarks.append(f"includes {rest}")
    figures = (wording.uptime(line, line.objective), wording.downtime_in_brief(line), wording.allowed(line))
    return TableRow(account.title, "; ".join(remarks), figures, _tone(line, doubt))


def _tone(line: ServiceUptime, doubt: str) -> Tone:
    if line.removed:
        return "unobserved"
    if line.uptime_verdict == "missed":
        return "breach"
    return "ok" if line.uptime_verdict == "met" and not doubt else "not_enough_evidence"
