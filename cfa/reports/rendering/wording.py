"""Format the report's numbers as human-readable text; the templates use these functions as filters (pure)."""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from math import floor

from cfa.reports.model.incidents import Cost, Outage
from cfa.reports.model.period import Period
from cfa.reports.model.report import (
    AvailabilityFigure,
    GroupUptime,
    LatencyLine,
    LocationLine,
    Report,
    ServiceUptime,
    TotalLine,
)
from cfa.uptime.timeline import Uptime
from fivenines_core.model import formatting, unknown_wording, uptime_wording
from fivenines_core.model.customer_wording import NOTHING
from fivenines_core.model.uptime_wording import Figures
from fivenines_core.wire.api_customers import CustomerLine
from fivenines_core.wire.latency_limit import latency_bounds

NO_VERDICT = "no verdict"
SOURCES = {
    "server": "Servers",
    "canary": "Canaries",
    "canary_call": "Canaries, calls with retries",
    "customer": "Customers' SDKs, attempts",
    "customer_call": "Customers' SDKs, calls with retries",
}
"""Display names for the values of :attr:`cfa.reports.model.report.AvailabilityFigure.source`."""
VIEWS = {"sla": "SLA view", "requests": "Request availability", "customer": "Customer view"}
PLACES = {
    "zone": "in zone {}",
    "observer_zone": "from location {}",
    "host": "from {}",
    "endpoint": "on {}",
    "router": "at {}",
}
"""The phrase for each key of an incident's scope."""
MAIL_LOCATIONS = 3
MAX_PHRASES = 3
"""A line of the summary names so many items, and counts the rest."""
VERDICTS = {"ok": "met", "breach": "missed", "not_enough_evidence": "not enough evidence", "unobserved": "unobserved"}
ABOUT_SERVICES = (
    "Uptime is the share of the time in which a service worked, and its objective is our own goal for that. "
    "“Allowed” is the most downtime in this report's period that still meets the objective. A request is one use of a "
    "service. If only some fail, only that share of the time counts."
)
ABOUT_LATENCY = "“Latency” is the share of the successful requests that were answered within the service's limit."
ABOUT_GROUPS = "A group is down while any of its services is, so outages at the same time count once."
ABOUT_CUSTOMERS = (
    "A target is the uptime that a contract promises, and a credit is what the customer gets back if it is missed. "
    "The figures are for each contract's own period, up to the end of this report, so a credit can grow until that "
    "period is over. "
    "A customer who was hit harder than others can have more downtime than the service as a whole."
)


def some(phrases: Iterable[str]) -> str:
    """Return text such as ``a, b, c and 12 more``."""
    items = list(phrases)
    named = ", ".join(items[:MAX_PHRASES])
    rest = items[MAX_PHRASES:]
    return f"{named} and {len(rest):,} more" if rest else named


def availability(ratio: float | None, decimals: int = 5) -> str:
    """Format a ratio as a percentage, rounded down so that 99.999996 % is never shown as 100 %.

    Exactly 0 and 1 are shown without decimals.
    """
    if ratio is None:
        return "–"
    if ratio in (0.0, 1.0):
        return f"{ratio * 100:.0f} %"
    steps = 10**decimals
    # This rounding removes floating-point error, and is fine enough to keep a millisecond of downtime in a year.
    scaled = round(ratio * 100 * steps, 10 - decimals)
    return f"{floor(scaled) / steps:.{decimals}f} %"


def coverage(fraction: float) -> str:
    """Describe the fraction of the time that was observed."""
    if fraction == 1.0:
        return "watched all the time"
    return f"watched {availability(fraction, 0) if fraction >= 0.01 else 'less than 1 %'} of the time"


def interval(figure: AvailabilityFigure) -> str:
    """Format the confidence interval as ``[99.98112 %, 99.99987 %]``. Empty for the SLA view, which has none."""
    if figure.low is None or figure.high is None:
        return ""
    return f"[{availability(figure.low)}, {availability(figure.high)}]"


def duration(seconds: float | None) -> str:
    """Format a duration as pages and the console do. None means that it has not ended."""
    return "still open" if seconds is None else formatting.duration(seconds)


def exact(seconds: float | None) -> str:
    """Format a duration to the second, so that a reader can add several: ``26 h 5 min 3 s``."""
    if seconds is None:
        return "–"
    whole = round(seconds)
    parts = ((whole // 3600, "h"), (whole // 60 % 60, "min"), (whole % 60, "s"))
    return " ".join(f"{count} {unit}" for count, unit in parts if count) or "0 s"


def with_full_stop(text: str) -> str:
    """End a sentence. Its last word may have a full stop already, as ``Acme Inc.`` does."""
    return text if text.endswith(".") else f"{text}."


def seconds_between(seconds: Iterable[int]) -> str:
    """Format several durations as their range, such as ``54 min to 55 min 10 s``, or as one if all are equal."""
    ordered = sorted(seconds)
    return " to ".join(dict.fromkeys(map(exact, (ordered[0], ordered[-1]))))


def period_name(period: Period) -> str:
    """Return ``Week 52 of 2026``, ``February 2027``, ``Q4 2026``, ``Year 2026`` or ``Mon 16 Nov 2026``."""
    first = period.local(period.start)
    last = period.local(period.end - 1)
    first_day = f"{first:%d %b}" if first.year == last.year else f"{first:%d %b %Y}"
    names = {
        "day": f"{first:%a %d %b %Y}",
        "week": f"Week {first.isocalendar().week} of {first.isocalendar().year}",
        "month": f"{first:%B %Y}",
        "quarter": f"Q{(first.month + 2) // 3} {first.year}",
        "year": f"Year {first.year}",
        "range": f"{first_day} to {last:%d %b %Y}",
    }
    return names[period.unit]


def period_dates(period: Period) -> str:
    """Return ``7 to 13 Dec 2026`` for a week or a range, and the name of any other period."""
    if period.unit not in ("week", "range"):
        return period_name(period)
    first = period.local(period.start)
    last = period.local(period.end - 1)
    first_day = str(first.day)
    if (first.year, first.month) != (last.year, last.month):
        first_day += f" {first:%b}"
    if first.year != last.year and period.unit == "range":
        first_day += f" {first.year}"
    return f"{first_day} to {last.day} {last:%b %Y}"


def period_and_days(period: Period) -> str:
    """Return text such as ``Week 47 of 2026, Mon 16 Nov to Sun 22 Nov 2026 (UTC)``."""
    return period.days_text if period.unit in ("day", "range") else f"{period_name(period)}, {period.days_text}"


def awaits_verdict(line: Uptime, report: Report) -> bool:
    """Return whether a line lacks a verdict only because the period is still running."""
    if line.uptime_verdict != "not_enough_watched" or line.uptime is None or report.until >= report.end:
        return False
    return (line.most_downtime_seconds or 0.0) <= (line.downtime_allowed_seconds or 0.0)


def why_no_verdict(line: Uptime, report: Report) -> str:
    """Return ``within the allowed downtime so far``, or the longest unknown time with its reason."""
    if awaits_verdict(line, report):
        return "within the allowed downtime so far"
    return unknown_wording.in_brief(line.unknown, report.time_zone) if line.unknown else "it was not monitored"


def uptime_verdict(line: ServiceUptime, report: Report) -> str:
    """Return ``missed its objective of 99.9 %``, or why there is no verdict. A removed service's objective is not known."""
    if line.removed:
        return "removed"
    objective = f"its objective of {formatting.objective_percent(line.objective)}"
    if line.uptime_verdict == "not_enough_watched":
        return f"no verdict on {objective}: {why_no_verdict(line, report)}"
    verdict = f"{line.uptime_verdict} {objective}"
    return f"{verdict} by checks alone" if rests_on_checks_alone(line, report) else verdict


def counts_checks(line: ServiceUptime) -> bool:
    """Return False if a contract leaves the checks out. Without a contract, a line names no sources."""
    return not line.uptime_from or "checks" in line.uptime_from


def has_recorded_downtime(line: ServiceUptime, report: Report) -> bool:
    """Return whether an operator has recorded any of a line's downtime."""
    return any(row.kind == "recorded" and row.service == line.service for row in report.downtime)


def rests_on_checks_alone(line: ServiceUptime, report: Report) -> bool:
    """Return whether a tenant or a route has the figures of its service's checks, because it had no requests."""
    return line.has_requests is False and counts_checks(line) and not has_recorded_downtime(line, report)


def allowed(line: ServiceUptime) -> str:
    """Format the allowed downtime, rounded down so that one second more is a miss."""
    return "–" if line.removed else exact(floor(line.downtime_allowed_seconds or 0))


def downtime_in_brief(line: ServiceUptime | GroupUptime) -> str:
    """Format a downtime to the second. A few failed requests may cost less, which must not look like none."""
    return "under 1 s" if 0 < (line.downtime_seconds or 0) < 1 else exact(line.downtime_seconds)


def share_in_time(line: LatencyLine) -> str:
    """Return text such as ``97.10 % within 500 ms``."""
    return f"{against(line.ratio, line.objective)} within {line.limit_ms:,} ms"


def against(ratio: float | None, *objectives: float) -> str:
    """Format an availability as the console does, or with more decimals if it would seem to miss an objective it met."""
    if ratio is None:
        return "–"
    shown = round(float(formatting.shown_percent(ratio)) / 100, 10)
    seems_to_miss = any(shown < round(objective, 10) <= ratio for objective in objectives)
    return availability(ratio) if seems_to_miss else formatting.uptime_percent(ratio)


def uptime(figures: Figures, *objectives: float) -> str:
    """Format an uptime as :func:`against` does, or say that all requests failed."""
    if figures.has_only_failures:
        return uptime_wording.all_failed(figures.failed_requests)
    return against(figures.uptime, *objectives)


def part_noun(label: str) -> str:
    """Return the word for a service's parts. Managers know a tenant as a customer."""
    return "customer" if label == "tenant" else label


def more_customers(count: int) -> str:
    """Say where to find the rows that a table of customers leaves out."""
    return f"{count:,} more are on the monitoring's page “Customers”."


def goal(report: Report) -> str:
    """Return what the report calls the promised uptime: a contract has a target, and a service an objective."""
    return "target" if report.contract else "objective"


def days(count: float) -> str:
    """Format days of service: ``1 day``, ``1.5 days``."""
    return "1 day" if count == 1 else f"{count:g} days"


def credit(line: ServiceUptime | CustomerLine) -> str:
    """Format a credit that is owed: ``10 %``, ``3 days`` or ``at least 10 %``."""
    amount = f"{line.credit_percent:g} %" if line.credit_days is None else days(line.credit_days)
    return f"at least {amount}" if line.credit_is_minimum else amount


def credit_cell(line: ServiceUptime | CustomerLine, if_unsettled: str) -> str:
    """Format a table's cell for a credit. ``if_unsettled`` is the text for a credit of 0 that is only a minimum."""
    if line.credit is None:  # the contract has no credits, or none before its period ends
        return NOTHING
    if line.credit:
        return credit(line)
    return if_unsettled if line.credit_is_minimum else "none"


def describe_failed_requests(bad: int, n: int) -> str:
    """Return a sentence that states how many of ``n`` requests failed."""
    if not bad:
        return f"None of {formatting.plural(n, 'request')} failed."
    if bad * 10 > n:
        return f"{bad:,} of {formatting.plural(n, 'request')} failed."
    two_significant_digits = float(f"{n / bad:.2g}")
    return f"About 1 in {two_significant_digits:,.0f} requests failed."


def budget(left: float | None) -> str:
    """Format the remaining error budget: ``61 % left``, ``12 % over``, ``spent 3.4 times``."""
    return "–" if left is None else formatting.budget_left(left)


def within(bound_ms: float | None, slow_ms: float | None) -> str:
    """Describe a 99th percentile, given as the upper bound of its histogram bucket. ``slow_ms`` is a bound too."""
    return f"99 % within {bound_ms:,.0f} ms" if bound_ms else f"over 1 % above {latency_bounds(slow_ms)[-1]:,.0f} ms"


def in_time(line: LatencyLine) -> str:
    """Return a sentence that states how many responses met the latency limit."""
    return f"{against(line.ratio, line.objective)} of the responses came within {line.limit_ms:,} ms (promised {formatting.objective_percent(line.objective)})."


def milliseconds(value: float | None) -> str:
    """Format a latency as the console does."""
    return "–" if value is None else formatting.latency(value)


def unobserved(line: LocationLine) -> str:
    """Format the time that a location did not observe."""
    if not line.n:
        return "all the time"
    return duration(line.unobserved_minutes * 60) if line.unobserved_minutes else "–"


def other_locations(lines: Sequence[LocationLine], objective: float) -> str:
    """Summarise locations that are not listed, such as ``25 more locations: 99.99 % or better; 2 without data``."""
    ratios = [line.ratio for line in lines if line.ratio is not None]
    facts = []
    if ratios:
        worst = against(min(ratios), objective)
        facts.append(f"{worst} or better" if min(ratios) < 1 else worst)
    if without_data := len(lines) - len(ratios):
        facts.append(f"{without_data:,} without data")
    if with_gaps := sum(1 for line in lines if line.n and line.unobserved_minutes):
        facts.append(f"{with_gaps:,} with gaps")
    return f"{formatting.plural(len(lines), 'more location')}: {', '.join(facts)}"


def describe_locations(lines: Sequence[LocationLine], objective: float) -> str:
    """Describe a service from its worst locations in one line, for the mail."""
    phrases = []
    for line in lines[:MAIL_LOCATIONS]:
        phrase = f"{line.location}: {against(line.ratio, objective) if line.n else 'no data'}"
        if line.p50_ms is not None:
            phrase += f", median {milliseconds(line.p50_ms)}"
        if line.n and line.unobserved_minutes:
            phrase += f", {unobserved(line)} not observed"
        phrases.append(phrase)
    if rest := lines[MAIL_LOCATIONS:]:
        phrases.append(other_locations(rest, objective))
    return "; ".join(phrases)


def impact(outage: Outage, category: str) -> str:
    """Describe who was affected, such as ``33 % of requests failed, in zone az1``. Empty if it is not known.

    The ratio includes the retries that confirm a failure, so it may differ from the availability, which omits them.
    A service with an uptime gets its downtime instead, as in the console: its ratio may count probes, and includes
    the successes that confirmed the recovery.
    """
    phrases = []
    for key, value in outage.scope.items():
        # For a service with an uptime, the scope's resource is the service or one of its parts.
        if key in ("service", "region") or (key == "table" and outage.has_uptime):
            continue
        template = PLACES.get(key, key.replace("_", " ") + " {}")
        phrases.append(template.format(value))
    if outage.has_uptime and category != "latency":
        if outage.cost and outage.cost.seconds:
            phrases.insert(0, _downtime(outage.cost))
    elif outage.failure_ratio:
        what = "responses were slow" if category == "latency" else "requests failed"
        phrases.insert(0, f"{formatting.failed_percent(outage.failure_ratio)} of {what}")
    text = ", ".join(phrases)
    return text[:1].upper() + text[1:]


def _downtime(cost: Cost) -> str:
    seconds = cost.seconds or 0.0
    of_service = duration(seconds) if seconds >= 1 else "under 1 s"
    if cost.part_stands_out_from(cost):  # its worst part was down for longer than its own service
        return f"downtime {duration(cost.part_seconds)} for {cost.part}, {of_service} for the whole service"
    return f"downtime {of_service}"


def budget_cost(outage: Outage, title_of: Callable[[str], str]) -> str | None:
    """Format the part of the 30-day error budget that an outage used, such as ``17 % of elm's, 1.7 % of shop's``.

    Return None if it has used none, or if that is not known.
    """
    if outage.excluded_downtime_seconds:
        return "partly excluded" if outage.downtime_seconds else "excluded"
    cost = outage.cost
    if cost is None or cost.budget_seconds is None:
        # There is no cost in time. The detector's figure in requests is shown only for a service without an uptime.
        if outage.has_uptime or outage.budget_burned is None:
            return None
        return formatting.budget_percent(outage.budget_burned)
    if not cost.budget_seconds or not (cost.seconds or cost.part_seconds):
        return None
    text = formatting.budget_percent((cost.seconds or 0.0) / cost.budget_seconds)
    if cost.part_stands_out_from(cost):
        of_part = formatting.budget_percent(cost.part_seconds / cost.budget_seconds)
        text = f"{of_part} of {cost.part}'s, {text} of {title_of(cost.service)}'s"
    elif cost.service != outage.service:  # the row is about several services
        text += f" of {title_of(cost.service)}'s"
    if outage.ended_at is None:
        text += " so far"
    if outage.planned_downtime_seconds:
        text += ", including planned work"
    return text


def time_to_page(outage: Outage) -> str:
    """Format the time from the first failure to the page."""
    if outage.paged_at is None:
        return "no page"
    return "already paged" if outage.paged_at < outage.began_at else duration(outage.paged_at - outage.began_at)


def outcome(kind: str, lines: Sequence[TotalLine], title_of: Callable[[str], str]) -> str:
    """Summarise the verdicts of ``lines``, which are sorted worst first.

    Examples: ``shop 99.94 %, promised 99.9 %: met`` and ``3 services: 1 missed (shop), 2 met``.
    """
    first = lines[0]
    verdicts = Counter(line.verdict for line in lines)
    if len(lines) == 1:
        figure = f" {against(first.ratio, first.objective)}" if first.n else ""
        return f"{title_of(first.scope)}{figure}, promised {formatting.objective_percent(first.objective)}: {VERDICTS[first.verdict]}"
    labels = VERDICTS | {"not_enough_evidence": "without enough evidence"}
    missed = lines[: verdicts["breach"]]
    if len(missed) <= MAX_PHRASES:
        labels["breach"] += f" ({', '.join(title_of(line.scope) for line in missed)})"
    return f"{formatting.plural(len(lines), kind)}: " + ", ".join(
        f"{count:,} {labels[verdict]}" for verdict, count in verdicts.items()
    )
