"""Choose the words of the summary with which the mail, the page and the PDF begin (pure)."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from cfa.reports.model.report import Report
from cfa.reports.rendering import layout, wording
from cfa.reports.rendering.accounts import Account
from cfa.reports.rendering.gaps import gap_lines
from cfa.reports.rendering.heartbeats import job_lines
from cfa.reports.rendering.part_lines import missed_parts_lines, named_parts_lines

MAX_EXPLAINED, MAX_ROWS, MAX_NAMES, MAX_PHRASES = 3, 4, 8, 3
"""The limits that make the summary fit a phone's screen.

Outages are listed for ``MAX_EXPLAINED`` services, which share ``MAX_ROWS`` rows. Any other line lists up to
``MAX_NAMES`` names, or ``MAX_PHRASES`` longer items.
"""


class Overview(NamedTuple):
    """The summary of a report.

    ``missed`` has the services that missed their objective by most, and each shows up to ``rows_each`` outages.
    ``lines`` has a label and a text for everything else.
    """

    headline: str
    missed: Sequence[Account]
    rows_each: int
    lines: Sequence[tuple[str, str]]

    def leaves_out(self, account: Account) -> bool:
        """Return whether the summary omits or shortens any of a service's downtime or incidents."""
        if account not in self.missed:
            return bool(account.outages or account.blips or account.scattered_seconds or account.others)
        is_cut = any(row.is_cut_in_summary for row in account.outages)
        return is_cut or bool(account.others or account.outages[self.rows_each :])


def build_overview(report: Report, accounts: Sequence[Account]) -> Overview:
    """Return the summary of a report."""
    current = [one for one in accounts if not one.line.removed]
    missed = [one for one in current if one.line.uptime_verdict == "missed"]
    explained = missed[:MAX_EXPLAINED]
    # Keep one line for each scope. Reversing makes its first line the one that stays in the dictionary.
    slow = {line.scope: line for line in reversed(report.latency) if line.verdict == "breach"}.values()
    lines = [
        ("Also missed", _some(map(_mention, missed[MAX_EXPLAINED:]))),
        ("Met", _some((one.title for one in current if one.line.uptime_verdict == "met"), MAX_NAMES)),
        *_unjudged(current, report),
        *gap_lines(report),
        ("Objective", _objectives(current) if report.named_parts else ""),
        *named_parts_lines(report),
        *_caveats(report),
        *missed_parts_lines(report, [one.line.service for one in explained]),
        ("Customers at risk", _some(dict.fromkeys(row.title for row in report.customers_at_risk))),
        *_by_requests(report),
        ("Slow", _some(f"{report.title_of(line.scope)} ({wording.share_in_time(line)})" for line in slow)),
        ("Jobs", _some(f"{job.title} ({job.outcome})" for job in job_lines(report))),
        ("Planned", _some(_planned(report, current))),
        ("Excluded", _some(_excluded(report))),
        ("Estimated", _estimated(current)),
        ("Removed", _some(_mention(one) for one in accounts if one.line.removed)),
    ]
    headline = f"{wording.period_name(report.span)}: {layout.verdicts(report)}."
    return Overview(headline, explained, MAX_ROWS // max(1, len(explained)), [line for line in lines if line[1]])


def _some(phrases: Iterable[str], most: int = MAX_PHRASES) -> str:
    items = list(phrases)
    return ", ".join(items[:most]) + (f" and {len(items) - most:,} more" if items[most:] else "")


def _mention(account: Account) -> str:
    seconds = round(account.line.downtime_seconds or 0)
    return f"{account.title} (down {wording.exact(seconds)})" if seconds else account.title


def _caveats(report: Report) -> list[tuple[str, str]]:
    if report.from_logs:  # it may have many, on different subjects
        return [("Note", note) for note in report.missing]
    return [("Incomplete", " ".join(report.missing))]


def _unjudged(accounts: Sequence[Account], report: Report) -> Iterator[tuple[str, str]]:
    groups = defaultdict(list)
    for one in accounts:
        if one.line.uptime_verdict == "not_enough_watched":
            groups[wording.uptime_verdict(one.line, report).capitalize()].append(_mention(one))
    if len(groups) > MAX_PHRASES:
        yield "No verdict", _some((name for names in groups.values() for name in names), MAX_NAMES)
    else:
        yield from ((label, _some(names, MAX_NAMES)) for label, names in groups.items())


def _objectives(accounts: Sequence[Account]) -> str:
    """Return text such as ``99.9 % uptime (API, Shop)``."""
    titles = defaultdict(list)
    for one in accounts:
        titles[one.line.objective].append(one.title)
    return ", ".join(f"{wording.percent(objective)} uptime ({_some(names)})" for objective, names in titles.items())


def _by_requests(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the services that the headline counts although they have no uptime."""
    if report.uptime and (lines := layout.ranked_totals(report, "service")):
        yield "Counted in requests", wording.outcome("service", lines, report.title_of)


def _planned(report: Report, accounts: Sequence[Account]) -> Iterator[str]:
    services = defaultdict(list)
    for one in accounts:
        if spans := one.line.planned:
            when = f"in {len(spans):,} windows" if spans[1:] else f"from {report.span.format_time(spans[0][0])}"
            services[f"{wording.exact(one.line.planned_seconds)} {when}"].append(one.title)
        elif one.line.planned_downtime_seconds:  # work on one address or zone
            services[wording.exact(one.line.planned_downtime_seconds)].append(one.title)
    return (f"{work} ({_some(titles)})" for work, titles in services.items())


def _excluded(report: Report) -> Iterator[str]:
    seconds: dict[str, float] = defaultdict(float)
    for row in report.exclusions:
        seconds[row.service] += row.downtime_seconds
    return (f"{wording.exact(total)} ({report.title_of(service)})" for service, total in seconds.items())


def _estimated(accounts: Sequence[Account]) -> str:
    titles = [one.title for one in accounts if one.line.uptime_estimated]
    return "all services" if len(titles) == len(accounts) > 1 else _some(titles)
