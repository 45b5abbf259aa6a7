"""Word the subject of a report's mail: its title, its dates and its verdict, in a length that a mailbox shows (pure)."""

from cfa.reports.model.report import Report
from cfa.reports.rendering import layout, wording
from cfa.reports.rendering.customer_tables import customers_outcome
from cfa.reports.rendering.gaps import gaps_outcome
from cfa.reports.rendering.heartbeats import job_lines
from fivenines_core.model.plain_text import one_line, shorten

MAX_CHARS = 80


def mail_subject(report: Report) -> str:
    """Return the whole summary if it fits, or else a brief one. A long title is cut, and never the verdict."""
    title = one_line(report.title) or "Availability"
    dates = wording.period_dates(report.span)
    whole = one_line(f"{title}, {dates}: {layout.one_line_summary(report)}")
    if len(whole) <= MAX_CHARS:
        return whole
    rest = f"{dates}: {'; '.join(filter(None, (_brief_verdict(report), _worst_news(report))))}"
    room = MAX_CHARS - len(f", {rest}")
    return f"{shorten(title, room)}, {rest}" if room > 1 else shorten(rest, MAX_CHARS)


def _brief_verdict(report: Report) -> str:
    verdicts: list[str | None] = [line.uptime_verdict for line in report.uptime if not line.removed]
    verdicts += [wording.VERDICTS[line.verdict] for line in layout.judged_by_requests(report)]
    verdict = "missed" if "missed" in verdicts else "met"
    if verdict not in verdicts:
        return "no verdict"
    if len(verdicts) == 1:
        return f"{wording.goal(report)} {verdict}"
    return f"{verdicts.count(verdict):,} of {len(verdicts):,} {wording.goal(report)}s {verdict}"


def _worst_news(report: Report) -> str:
    """Return what matters most beside the verdict, so that "met" is not taken for an all-clear."""
    of_customers = (line for customer in report.customers_at_risk for line in customer.lines)
    if any(line.credit for line in of_customers) or any(line.credit for line in report.uptime):
        return "credits owed"
    if customers_outcome(report):
        return "contracts missed"
    lacks_requests = any(line.has_requests is False for line in report.single_lines)
    if gaps_outcome(report) or lacks_requests or layout.best_coverage(report) < layout.MIN_COVERAGE:
        return "data is missing"
    if any(job.has_failed for job in job_lines(report)):
        return "a job failed"
    return ""
