"""Put trends into sentences, which the terminal and the report share (pure)."""

import datetime as dt
from collections import defaultdict
from collections.abc import Iterator
from math import ceil
from zoneinfo import ZoneInfo

from cfa.reports.model.trend_model import WEEKDAYS, BlipCost, DurationSummary, ResponseTimes, ServiceTrend, Trends
from cfa.reports.rendering.wording import against, budget
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import budget_percent, downtime_left, duration, join_names, percent, plural
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.page_after import SHORT_OUTAGE_SECONDS
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.model.unknown_events import blocking_times
from fivenines_core.model.unknown_wording import in_brief, seconds_of

MAX_NAMED_HOURS = 3
NO_INCIDENTS = "Blips and pages are not known: they are kept by the alarm engine."


def date(at: float, trends: Trends) -> str:
    """Format a time as ``Mon 5 Oct``."""
    local = dt.datetime.fromtimestamp(at, ZoneInfo(trends.time_zone))
    return f"{local:%a} {local.day} {local:%b}"


def day_and_month(at: float, trends: Trends) -> str:
    """Format a time as ``5 Oct``."""
    local = dt.datetime.fromtimestamp(at, ZoneInfo(trends.time_zone))
    return f"{local.day} {local:%b}"


def span(trends: Trends) -> str:
    """Return text such as ``12 weeks, Mon 5 Oct to Sat 26 Dec 2026 (UTC)``."""
    first, last = (
        dt.datetime.fromtimestamp(at, ZoneInfo(trends.time_zone)).year for at in (trends.start, trends.until - 1)
    )
    begin = date(trends.start, trends) + (f" {first}" if first != last else "")
    return (
        f"{plural(len(trends.weeks), 'week')}, {begin} to {date(trends.until - 1, trends)} {last} ({trends.time_zone})"
    )


def headline(trend: ServiceTrend) -> str:
    """Return text such as ``99.83 % uptime (estimated), down 17 min 10 s``."""
    figure = against(trend.headline, trend.objective)
    if not trend.has_uptime:
        return f"{figure} available"
    if trend.downtime_seconds is None:
        return "uptime not known"
    down = f"down {downtime(trend.downtime_seconds)}" if trend.downtime_seconds else "no downtime"
    if trend.has_only_failures:
        return f"{uptime_wording.all_failed(trend.failed_requests)}, {down}"
    mark = " (estimated)" if trend.uptime_estimated else ""
    return f"{figure} uptime{mark}, {down}"


def covered_time(trend: ServiceTrend, trends: Trends) -> str:
    """Name the time behind the :func:`headline`: ``12 weeks``, or ``the 4 min measured`` for a new service."""
    if trend.watched_seconds and trend.watched_seconds < BUDGET_SECONDS:
        return f"the {duration(trend.watched_seconds)} measured"
    return plural(len(trends.weeks), "week")


def _none_lately(trend: ServiceTrend) -> str:
    """Say that something has not happened, without claiming 30 days for a service that is newer."""
    if trend.watched_seconds and trend.watched_seconds < BUDGET_SECONDS:
        return "None."
    return "None in the last 30 days."


def downtime(seconds: float | None) -> str:
    """Format a downtime, which may be unknown."""
    if seconds is None:
        return "–"
    return "under 1 s" if 0 < seconds < 1 else duration(seconds)


def budget_left(trend: ServiceTrend) -> str:
    """Return text such as ``26 min 2 s left`` or ``3 min over``; a percentage for a service without an uptime."""
    left = trend.shown_budget.left
    if left is None or not trend.has_uptime:
        return budget(left)
    allowed_seconds = (1 - trend.objective) * BUDGET_SECONDS
    return downtime_left((1 - left) * allowed_seconds, allowed_seconds)


def unit(trend: ServiceTrend) -> str:
    """Return the noun for what a service's good and bad counts are of: ``probe`` or ``request``."""
    return "probe" if trend.has_uptime and trend.source == "canary" else "request"


def facts(trend: ServiceTrend, trends: Trends) -> Iterator[tuple[str, str]]:
    """Yield a label and a text for everything that is known about a service."""
    yield "Error budget", forecast(trend, trends)
    for week in trend.weeks:
        if blocking := blocking_times(week):
            yield (
                f"No verdict: {week.week}",
                f"{duration(seconds_of(blocking))} unknown: {in_brief(blocking, trends.time_zone)}.",
            )
    yield "When it fails", recurring_hours(trend) or _worst_hour(trend)
    if trend.blips is not None:
        yield "Blips", _blips(trend.downtime_blips or trend.blips, trend)
    if trend.response is not None:
        yield from response_times(trend.response)
    if text := page_after(trend):
        yield "Useless pages", text
    if trend.has_uptime:
        share = against(trend.ratio, trend.objective)
        yield f"{unit(trend).capitalize()}s", f"{share} of {plural(trend.good + trend.bad, unit(trend))} succeeded."


def warnings(trend: ServiceTrend, trends: Trends) -> Iterator[tuple[str, str]]:
    """Yield those of the facts that call for action."""
    if trend.removed:
        return
    if trend.shown_budget.state in ("runs_out", "spent"):
        yield "Error budget", forecast(trend, trends)
    if text := recurring_hours(trend):
        yield "When it fails", text
    if trend.page_after and trend.page_after.suggested_seconds:
        yield "Useless pages", page_after(trend)


def forecast(trend: ServiceTrend, trends: Trends) -> str:
    """Say how much of the error budget is left, and for how long."""
    outlook = trend.shown_budget
    if outlook.left is None:
        return "None: the objective is 100 %." if trend.objective == 1 else "Not known: no data in the last 30 days."
    left = budget_left(trend).capitalize()
    if trend.has_uptime:
        allowed = f"the {duration((1 - trend.objective) * BUDGET_SECONDS)} allowed in 30 days"
        left += f" of {allowed}" if outlook.left >= 0 else f" {allowed}"  # "left of the …", but "over the …"
    if outlook.recovers_at is not None:
        return f"{left}. Back within it by {date(outlook.recovers_at, trends)} if nothing else fails."
    if outlook.runs_out_at is not None:
        days = plural(max(1, ceil((outlook.runs_out_at - trends.until) / DAY_SECONDS)), "day")
        return (
            f"{left}. At the rate of the last 7 days it runs out within {days}, on {date(outlook.runs_out_at, trends)}."
        )
    if outlook.state == "lasts":
        return f"{left}. At the rate of the last 7 days it does not run out."
    return f"{left}. Too little recent data for a forecast."


def recurring_hours(trend: ServiceTrend) -> str:
    """Name the hours that fail week after week; empty if there are none."""
    days: dict[int, list[str]] = defaultdict(list)
    recurring = [hour for hour in trend.hours if hour.recurring]
    for hour in recurring:
        days[hour.hour].append(hour.weekday)
    phrases = [
        f"{'every day' if len(names) == len(WEEKDAYS) else join_names(sorted(names, key=WEEKDAYS.index))} {_hour(hour)}"
        for hour, names in list(days.items())[:MAX_NAMED_HOURS]
    ]
    if len(days) > MAX_NAMED_HOURS:
        phrases.append(plural(len(days) - MAX_NAMED_HOURS, "more hour"))
    share = sum(hour.bad for hour in recurring) / max(1, trend.bad)
    return f"In most weeks: {'; '.join(phrases)} ({percent(share)} of its failures)." if phrases else ""


def _worst_hour(trend: ServiceTrend) -> str:
    if not trend.hours:
        return f"No {unit(trend)} failed."
    worst = trend.hours[0]
    return f"No recurring hour. Worst: {worst.weekday} {_hour(worst.hour)} ({percent(worst.bad / trend.bad)} of its failures)."


def _hour(hour: int) -> str:
    return f"{hour:02d}:00–{hour + 1:02d}:00"


def _blips(blips: BlipCost, trend: ServiceTrend) -> str:
    if not blips.count:
        return _none_lately(trend)
    return f"{blips.count:,} in the last 30 days: {duration(blips.seconds)} down, {budget_percent(blips.budget_burned)} of what 30 days allow."


def response_times(times: ResponseTimes) -> Iterator[tuple[str, str]]:
    """Yield the labels and texts of the times to acknowledge and to recover."""
    if not times.pages:
        yield "Pages", "None."
        return
    pages = plural(times.pages, "page")
    if times.acknowledge is None:
        yield "Time to acknowledge", f"Nobody acknowledged the {pages if times.pages > 1 else 'page'}."
    else:
        yield (
            "Time to acknowledge",
            f"{_durations(times.acknowledge)} ({times.acknowledge.count:,} of {pages} acknowledged).",
        )
    yield "Time to recover", _recovery(times)


def _recovery(times: ResponseTimes) -> str:
    if times.recover is None:
        return "Not resolved yet."
    pages = plural(times.pages, "page")
    if unresolved := times.pages - times.recover.count:
        pages += f", {unresolved:,} of them not resolved yet"
    return f"{_durations(times.recover)} ({pages})."


def _durations(durations: DurationSummary) -> str:
    if durations.count == 1:
        return duration(durations.max_seconds)
    return f"Median {duration(durations.median_seconds)}, longest {duration(durations.max_seconds)}"


def page_after(trend: ServiceTrend) -> str:
    """Say how many pages were useless, and what would have spared them; empty if there was no page in 30 days.

    A page is useless if its outage lasted under two minutes. ``page_after`` is how long a service must be down to page.
    """
    advice = trend.page_after
    if advice is None or not advice.pages:
        return ""
    short = f"an outage of under {duration(SHORT_OUTAGE_SECONDS)}"
    if not advice.useless_pages:
        return _none_lately(trend)
    verb, them = ("was", "it") if advice.useless_pages == 1 else ("were", "them")
    finding = f"{advice.useless_pages:,} of {plural(advice.pages, 'page')} in the last 30 days {verb} for {short}."
    if advice.suggested_seconds is None:
        wait = "Ten minutes after a short outage, page_after rises to" if advice.is_raised else "page_after is now"
        return f"{finding} {wait} {duration(advice.current_seconds)}, which would have spared {them}."
    return (
        f"{finding} Setting page_after to {advice.suggested_seconds:g}s would have spared {them};"
        f" real outages would page {duration(advice.delay_seconds)} later than now."
    )
