"""Format percentages, times, counts and lists of names the same way in pages, console, terminal and reports (pure)."""

import datetime as dt
from collections.abc import Iterable, Sequence
from decimal import ROUND_FLOOR, Decimal
from math import floor
from zoneinfo import ZoneInfo

WHAT_IT_SEES = {"checks": "probes from outside", "servers": "requests that arrive", "clients": "what callers get"}
"""A few words on each source of evidence, to stand beside its figure."""


def uptime_percent(ratio: float) -> str:
    """Format an uptime or availability, rounded down: ``63.56 %``, and from 99 % on ``99.9950 %``.

    Exactly 0 and 1 have no decimals, and nothing but 1 is shown as 100 %.
    """
    return f"{shown_percent(ratio)} %"


def shown_percent(ratio: float) -> Decimal:
    """Return the number that :func:`uptime_percent` shows."""
    if ratio in (0, 1):
        return Decimal(int(ratio) * 100)
    # Rounding to 15 decimals first removes the float's own error, or 1 - 0.07 would be shown as 92.99 %.
    exact = min(Decimal(f"{ratio:.15f}") * 100, Decimal("99.9999"))
    step = Decimal("0.0001") if exact >= 99 else Decimal("0.01")
    return exact.quantize(step, ROUND_FLOOR)


def objective_percent(ratio: float) -> str:
    """Format an objective or a contract's target as it was written: ``99.99 %``."""
    return f"{ratio * 100:.10g} %"


def rounded_percent(ratio: float) -> str:
    """Format a ratio with three digits: ``4.31 %``."""
    return f"{ratio * 100:.3g} %"


def percent(ratio: float) -> str:
    """Format a statistic, such as a confidence bound: ``34.8 %``, ``99.995 %``. It never rounds up to 100 %."""
    if ratio < 0.99:
        return rounded_percent(ratio)
    exact = Decimal(repr(float(ratio))) * 100
    rounded_down = exact.quantize(Decimal("0.0001"), ROUND_FLOOR)
    return f"{float(rounded_down):.7g} %"


def failed_percent(ratio: float) -> str:
    """Format a share of failed requests with two digits: ``35 %``, ``0.42 %``. It never rounds up to 100 %."""
    if ratio >= 1:
        return "100 %"
    if ratio == 0:
        return "0 %"
    return f"{min(ratio * 100, 99):.2g} %" if ratio >= 0.00001 else "under 0.001 %"


def budget_percent(ratio: float) -> str:
    """Format a part of an error budget: ``12 %``, ``0.4 %``, ``1,250 %``. It never rounds to 0 % or up to 100 %."""
    if 0 < ratio < 0.001:
        return "under 0.1 %"
    if ratio < 0.0995:
        return f"{round(ratio * 100, 1):g} %"
    return f"{min(99, round(ratio * 100)) if ratio < 1 else round(ratio * 100):,} %"


def budget_left(ratio: float) -> str:
    """Format what remains of a budget in requests, rounded down: ``61 % left``, ``12 % over``, ``spent 3.4 times``."""
    if ratio <= -1:
        return f"spent {1 - ratio:,.1f} times"
    if 0 < ratio < 0.01:
        return "under 1 % left"
    whole = floor(round(ratio * 100, 9))  # without the float's own error, which would make 28 % of 0.29
    return f"{whole} % left" if whole >= 0 else f"{-whole} % over"


def downtime_left(downtime_seconds: float, allowed_seconds: float) -> str:
    """Format what remains of a budget in time: ``3 min 25 s left``, ``41 s over``."""
    # Both are rounded as they are shown, so that a reader's own subtraction gives the same.
    rest = round(allowed_seconds) - round(downtime_seconds)
    if downtime_seconds > allowed_seconds:
        return f"{duration(max(1, -rest))} over"
    return f"{duration(rest)} left"


def local_time(at: float, time_zone: str, now: float | None = None) -> str:
    """Format a timestamp as ``09:30:05 CET``, or as ``26 Dec 09:30:05 CET`` if ``now`` is on another day."""
    zone = ZoneInfo(time_zone)
    moment = dt.datetime.fromtimestamp(at, zone)
    is_today = now is None or dt.datetime.fromtimestamp(now, zone).date() == moment.date()
    text = f"{moment:%H:%M:%S} {zone_name(moment)}"
    return text if is_today else f"{moment.day} {moment:%b} {text}"


def zone_name(moment: dt.datetime) -> str:
    """Return the abbreviation of a moment's time zone, such as ``CET`` or ``UTC+04``."""
    name = moment.tzname() or ""
    return name if name.isalpha() else f"UTC{name}"


def sample_note(until: float | None, time_zone: str) -> str:
    """Return the sentence that marks the demo's sample history, or "" if there is none."""
    if until is None:
        return ""
    moment = dt.datetime.fromtimestamp(until, ZoneInfo(time_zone))
    return f"Everything before {moment.day} {moment:%b %H:%M %Z} is made-up sample history."


def time_of_day(at: float) -> str:
    """Format a timestamp as ``09:30:05``, in UTC."""
    return f"{dt.datetime.fromtimestamp(at, tz=dt.UTC):%H:%M:%S}"


def duration(seconds: float) -> str:
    """Format a duration in its two largest units: ``31 s``, ``1 min 13 s``, ``2 h 5 min``."""
    whole = max(0, round(seconds))
    for size, unit, small_size, small_unit in ((86_400, "d", 3_600, "h"), (3_600, "h", 60, "min"), (60, "min", 1, "s")):
        if whole >= size:
            rest = whole % size // small_size
            return f"{whole // size} {unit}" + (f" {rest} {small_unit}" if rest else "")
    return f"{whole} s"


def roughly(seconds: float) -> str:
    """Format a duration in the largest unit of which it has at least two, rounded down: ``90 min``, ``2 h``."""
    for size, unit in ((86_400, "days"), (3_600, "h"), (60, "min")):
        if seconds >= 2 * size:
            return f"{int(seconds // size)} {unit}"
    return f"{max(0, int(seconds))} s"


def plural(count: int, singular: str, plural_form: str | None = None) -> str:
    """Format a count with its noun: ``1 incident``, ``1,200 incidents``."""
    if count == 1:
        return f"1 {singular}"
    return f"{count:,} {plural_form or singular + 's'}"


def join_names(names: Iterable[str]) -> str:
    """Join names as in ``az1, az2 and az3``."""
    *others, last = list(names) or ["nowhere"]
    return f"{', '.join(others)} and {last}" if others else last


def join_first_names(names: Sequence[str], limit: int = 5) -> str:
    """Join names, and count those beyond the ``limit``, as in ``a, b and 2 others``."""
    unnamed = len(names) - limit
    if unnamed <= 0:
        return join_names(names)
    return join_names([*names[:limit], plural(unnamed, "other")])


def list_first(names: Sequence[str], limit: int) -> str:
    """List names with commas, and count those beyond the ``limit``, as in ``a, b and 2 more``."""
    listed = ", ".join(names[:limit])
    return f"{listed} and {len(names) - limit} more" if len(names) > limit else listed


def latency(ms: float) -> str:
    """Format a latency: 4.2 ms, 11 ms, 1.3 s."""
    if ms >= 1000:
        return f"{ms / 1000:.1f} s"
    return f"{ms:.1f} ms" if ms < 10 else f"{ms:.0f} ms"
