"""Word the table of the services that have an uptime, under their groups if there are any (pure)."""

from collections import Counter
from collections.abc import Collection, Sequence

from cfa.budgets.latency import LEAST_ALLOWED
from cfa.reports.model.report import GroupUptime, LatencyLine, Report, ReportedDowntime, ServiceUptime
from cfa.reports.rendering import wording
from cfa.reports.rendering.accounts import Account
from cfa.reports.rendering.gaps import doubt_about
from cfa.reports.rendering.tables import Table, TableRow, Tone
from cfa.uptime.service_gaps import could_miss
from cfa.uptime.timeline import Verdict
from fivenines_core.model.formatting import objective_percent, plural

COLUMNS = ("Service", "Uptime", "Down", "Allowed", "Latency")
"""The last is shown only if a service has a latency objective."""
_LATENCY_VERDICTS = {"ok": "met", "breach": "missed"}


def services_table(
    report: Report, accounts: Sequence[Account], left_out: Collection[ReportedDowntime], most: int
) -> Table:
    """Return the table with at most ``most`` services, the worst. ``left_out`` are the outages that no event shows."""
    rows = {account.line.service: _row(account, left_out, report) for account in accounts}
    names = list(rows)
    if report.groups and len(names) > most:  # the groups' rows count the services that simply met their objective
        names = [name for name in names if rows[name].tone != "ok"]
    # A missed latency objective must not be cut off behind services that met both of theirs.
    names.sort(key=lambda name: rows[name].tone != "breach")
    shown = {name: rows[name] for name in names[:most]}
    listed = _under_groups(shown, report, most) if report.groups else list(shown.values())
    columns = COLUMNS if any(line.latency_verdict for line in report.uptime) else COLUMNS[:-1]
    listed = [row._replace(figures=row.figures[: len(columns) - 1]) for row in listed]
    return Table("Services", columns, listed, left_out=len(rows) - len(shown))


def _under_groups(rows: dict[str, TableRow], report: Report, most: int) -> list[TableRow]:
    verdicts = {line.service: line.uptime_verdict for line in report.uptime}
    listed = []
    for number, group in enumerate(report.groups):
        members = [rows[name] for name in group.services if name in rows]
        if members or number < most:
            listed += [_group_row(group, Counter(verdicts[name] for name in group.services)), *members]
    grouped = {name for group in report.groups for name in group.services}
    if others := [row for name, row in rows.items() if name not in grouped]:
        listed += [TableRow("Other services", "", ("", "", "", ""), is_heading=True), *others]
    return listed


def _group_row(group: GroupUptime, verdicts: Counter[Verdict | None]) -> TableRow:
    remarks = []
    if judged := verdicts["met"] + verdicts["missed"]:
        remarks.append(f"{verdicts['met']:,} of {plural(judged, 'service')} met the objective")
    if unjudged := len(group.services) - judged:
        remarks.append(f"no verdict on {plural(unjudged, 'service')}")
    if group.uptime_estimated:
        remarks.append("estimated")
    figures = (wording.against(group.uptime), wording.downtime_in_brief(group), "", "")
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
    in_time = ""
    if line.latency_verdict and (latency := report.latency_of(line.service)):
        in_time = wording.against(latency.ratio, latency.objective)
        remarks.append(_latency_verdict(latency))
    figures = (wording.uptime(line, line.objective), wording.downtime_in_brief(line), wording.allowed(line), in_time)
    return TableRow(account.title, "; ".join(remarks), figures, _tone(line, doubt))


def _latency_verdict(line: LatencyLine) -> str:
    verdict = _LATENCY_VERDICTS.get(line.verdict, "no verdict on")
    text = f"{verdict} its latency objective of {objective_percent(line.objective)} within {line.limit_ms:,} ms"
    # Otherwise "met" would stand beside a share that is below the objective.
    is_excused = line.verdict == "ok" and (1 - line.objective) * line.n < line.slow <= LEAST_ALLOWED
    return f"{text}, which always allows {LEAST_ALLOWED} slow responses" if is_excused else text


def _tone(line: ServiceUptime, doubt: str) -> Tone:
    if line.removed:
        return "unobserved"
    if line.uptime_verdict == "missed" or line.latency_verdict == "breach":
        return "breach"
    return "ok" if line.uptime_verdict == "met" and not doubt else "not_enough_evidence"
