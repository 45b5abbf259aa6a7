"""Word the list of customers the same way in the console and the terminal (pure).

A *row* is one customer in one period of their contract, with all their lines. Its state is that of the period's report,
and is ``running`` until that can be sent.
"""

from collections import Counter
from collections.abc import Collection, Sequence

from fivenines_core.model.formatting import duration, join_first_names, join_names, local_time
from fivenines_core.model.gap_wording import time_range
from fivenines_core.model.uptime_wording import still_reading
from fivenines_core.wire.api_customers import CustomerLine, CustomerList, CustomerRow, MeasuredLine, ReportState

NOTHING = "–"
NO_REQUESTS = "no requests counted; check the name"
STATES: dict[ReportState, str] = {
    "running": "not final",
    "draft": "draft",
    "no_address": "no address",
    "sending": "sending",
    "sent": "sent",
    "refused": "refused",
    "changed": "changed",
    "cancelled": "cancelled",
}
EXPLANATIONS: dict[ReportState, str] = {
    "running": "The report can be sent 15 minutes after its period has ended.",
    "draft": "The report waits for an operator to send it.",
    "no_address": "The customer has no mail address in the configuration.",
    "sending": "The report waits for the mail server.",
    "sent": "The report has been sent.",
    "refused": "The mail server has refused an address.",
    "changed": "The figures differ from those sent. Sending again makes a correction.",
    "cancelled": "An operator has cancelled the mail. It goes only if it is sent again.",
}
_PROGRESS: dict[ReportState, str] = {
    "sent": "sent",
    "sending": "waiting for the mail server",
    "refused": "refused",
    "changed": "changed after sending",
    "cancelled": "cancelled",
}


def state(row: CustomerRow) -> str:
    """Name the state of a customer's report: ``draft``, ``sent``, ``corrected``."""
    if row.state is None:
        return NOTHING
    if row.state == "sent" and row.credit_differs:
        return "sent, credit differs"
    if row.state == "sent" and row.sent[-1].is_correction:
        return "corrected"
    return STATES[row.state]


def lacks_data(row: CustomerRow, line: CustomerLine) -> bool:
    """Return whether a line has too little data for a verdict.

    Much of a running period may still lie ahead, so there it is enough to have any uptime figure.
    """
    if line.lacks_requests:
        return True
    if row.state == "running":
        return line.uptime is None
    return line.uptime_verdict == "not_enough_watched"


def is_incomplete(line: MeasuredLine, reading_past: Collection[str]) -> bool:
    """Return whether a line's past is still being read. What is unread looks like a gap, or like a misspelt name."""
    return any(each.about.service in reading_past for each in line.single_lines)


def verdict(row: CustomerRow, line: CustomerLine) -> str:
    """Word a line's verdict: ``met``, ``missed``, ``no verdict yet``."""
    if line.lacks_requests:
        return NO_REQUESTS
    if lacks_data(row, line):
        return "not enough watched"
    if line.uptime_verdict == "missed":
        return "missed"
    return "no verdict yet" if row.state == "running" else "met"


def credit_percent(percent: float | None) -> str:
    """Format a credit as ``10 %`` or ``none``. A contract without credits gets a dash."""
    if percent is None:
        return NOTHING
    return f"{percent:g} %" if percent else "none"


def credit_amount(percent: float | None, days: float | None) -> str:
    """Format a credit in its contract's unit: ``10 %``, ``3 days``, ``none``."""
    if days is None:
        return credit_percent(percent)
    if not days:
        return "none"
    return "1 day" if days == 1 else f"{days:g} days"


def credit(line: CustomerLine) -> str:
    """Format a line's credit, and say if it may be higher: ``at least 10 %``, ``3 days``, ``none so far``."""
    text = credit_amount(line.credit_percent, line.credit_days)
    if line.credit is None or not line.credit_is_minimum:
        return text
    return f"at least {text}" if line.credit else "none so far"


def estimated(line: MeasuredLine) -> str:
    """Mark a line whose figure is not exact: ``2 min estimated``, or just ``estimated``."""
    seconds = line.estimated_downtime_seconds
    return f"{duration(seconds)} estimated" if seconds >= 1 else "estimated"


def inexact_figures(rows: Sequence[CustomerRow], reading_past: Collection[str]) -> list[str]:
    """Return the sentences on the figures of these rows that are incomplete or estimated."""
    lines = [line for row in rows for line in row.single_lines]
    unread = sorted({line.about.service for line in lines if is_incomplete(line, reading_past)})
    estimates = [line for line in lines if line.uptime_estimated or line.estimated_downtime_seconds]
    estimates.sort(key=lambda line: -line.estimated_downtime_seconds)
    credited = [row.title for row in rows if any(line.credit_rests_on_estimate for line in row.lines)]
    sentences = []
    if unread:
        sentences.append(f"{still_reading(unread)} Send the reports when it has been read.")
    if estimates:
        named = list(dict.fromkeys(map(_named_estimate, estimates)))  # customers may share a service
        sentences.append(f"Downtime is estimated, in part or in full, for {join_first_names(named)}.")
    if credited:
        sentences.append(f"The credit of {join_first_names(credited)} rests on an estimate.")
    return sentences


def _named_estimate(line: MeasuredLine) -> str:
    seconds = line.estimated_downtime_seconds
    return f"{line.service} ({duration(seconds)})" if seconds >= 1 else line.service


def silence(row: CustomerRow) -> str:
    """Describe the longest time without requests in full sentences, or return "" if the row has none."""
    longest = row.longest_silence
    if longest is None:
        return ""
    # local_time omits the date for a time on the same day as ``now``. The period's end is already on the day after its
    # last, so passing it always gives the date.
    began = local_time(longest.start, row.time_zone or "UTC", now=row.end)
    return (
        f"Longest silence: {longest.service} had no counted requests for {duration(longest.end - longest.start)} from {began}. "
        "The contract counts idle time as up, but a dead server logs nothing either."
    )


def uncounted_run(row: CustomerRow, line: MeasuredLine) -> str:
    """Describe a line's long run of failures that its contract does not count, or return "" if it has none."""
    run = line.uncounted_run
    if run is None:
        return ""
    failed = "" if run.failed_requests is None else f"; {run.failed_requests:,} failed"
    return (
        f"No request of {line.service} succeeded from {time_range((run.start, run.end), row.time_zone or 'UTC')}{failed}. "
        "The contract counts the idle time between them as up."
    )


def open_run(line: MeasuredLine) -> str:
    """Say that a line's run of failures is still open, or return "" if none matters."""
    if not line.has_open_run:
        return ""
    return (
        f"The last request of {line.service} in this period failed, and none has succeeded since. If it goes on "
        "failing, the time in between becomes downtime."
    )


def time_left(line: CustomerLine) -> str:
    """Format what is left of the allowed downtime: ``38 min 58 s``, ``5 min over``."""
    if line.time_left_seconds is None:
        return NOTHING
    if line.time_left_seconds < 0:
        return f"{duration(max(1.0, -line.time_left_seconds))} over"
    return duration(line.time_left_seconds)


def summary(listed: CustomerList) -> str:
    """Sum up a list: ``150 customers: 3 missed their target, 2 are owed a credit``."""
    rows = listed.customers
    if not rows:
        return "No customer has a contract in this period."
    customers = f"{len(rows):,} {'customer' if len(rows) == 1 else 'customers'}"
    if listed.reading_past:
        reading = f"the past of {join_names(listed.reading_past)} is still being read, so the figures are incomplete"
        return f"{customers}: {reading}.{_sending_progress(rows)}"
    missed = sum(map(_has_missed, rows))
    owed = sum(map(is_owed_credit, rows))
    unjudged = sum(map(is_unjudged, rows))
    findings = [f"{missed:,} missed their target" if missed else "none missed their target"]
    if any(row.state == "running" for row in rows):
        findings[0] += " so far"
    if owed:
        findings.append(f"{owed:,} {'is' if owed == 1 else 'are'} owed a credit")
    if unjudged:
        findings.append(f"{unjudged:,} not watched enough to judge")
    return f"{customers}: {', '.join(findings)}.{_sending_progress(rows)}"


def _sending_progress(rows: Sequence[CustomerRow]) -> str:
    """Return a sentence that counts the reports by state, or "" if sending has not begun.

    The top of a long list can mislead: its reports may be sent while a mail quota holds back the rest.
    """
    states = Counter(row.state for row in rows)
    counts = [f"{states[name]:,} {words}" for name, words in _PROGRESS.items() if states[name]]
    return f" Reports: {', '.join(counts)}." if counts else ""


def is_unjudged(row: CustomerRow) -> bool:
    """Return whether any of a customer's lines has too little data for a verdict."""
    return any(lacks_data(row, line) for line in row.lines)


def is_owed_credit(row: CustomerRow) -> bool:
    """Return whether any of a customer's lines has earned a credit."""
    return any(line.credit for line in row.lines)


def _has_missed(row: CustomerRow) -> bool:
    return any(line.uptime_verdict == "missed" for line in row.lines)
