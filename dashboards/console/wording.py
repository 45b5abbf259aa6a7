"""Format numbers, times and scopes for display in the console, whose templates call this module ``say`` (pure).

A scope is the thing that is measured or failing, such as a zone or a resource. Uptimes are rounded down, so 99.99991 %
is never shown as 100 %. A ``zone`` argument is the IANA name of the time zone to show times in.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from fivenines_core.model import formatting, uptime_wording
from fivenines_core.model.budget_window import in_window, is_rolling, is_whole_window
from fivenines_core.model.part_scopes import typed_scope
from fivenines_core.model.reasons import phrase_of
from fivenines_core.model.uptime_wording import Figures
from fivenines_core.wire.api_accounts import DEFAULT_WINDOW
from fivenines_core.wire.api_monitoring import Target

NOTHING = "–"
OPERATIONS = {
    "write": "write",
    "read": "read",
    "strong_read": "strong read",
    "eventual_read": "eventual read",
    "query": "query",
    "transaction": "transaction",
    "batch": "batch",
    "control": "control",
    "check": "check",
}
SCOPE_LABELS = {
    "region": "region",
    "team": "team",
    "group": "group",
    "service": "service",
    "zone": "zone",
    "endpoint": "endpoint",
    "operation": "operation",
    "router": "router",
    "from": "routers in",
    "node": "storage node",
    "version": "software version",
    "table": "table",
    "partition": "partition",
    "observer": "canary host",
    "observer_zone": "location",
}


def percent(ratio: float | None) -> str:
    """Format an uptime or availability, or return a dash if it is unknown."""
    return NOTHING if ratio is None else formatting.uptime_percent(ratio)


def uptime(figures: Figures, unknown: str = NOTHING) -> str:
    """Format an uptime, or say that all requests failed."""
    return uptime_wording.uptime_text(figures, unknown)


def failed_percent(ratio: float | None) -> str:
    """Format a share of failed requests as pages do, or return a dash if it is unknown."""
    return NOTHING if ratio is None else formatting.failed_percent(ratio)


def objective(ratio: float | None) -> str:
    """Format an objective without rounding: 0.9999 → 99.99 %."""
    return NOTHING if ratio is None else formatting.objective_percent(ratio)


def whole(number: int) -> str:
    """Format an integer with commas between thousands."""
    return f"{number:,}"


def times(factor: float | None) -> str:
    """Format a factor such as a burn rate: 0.25 → 0.2×, 14.4 → 14×."""
    if factor is None:
        return NOTHING
    if factor == 0:
        return "0×"
    if factor < 0.1:
        return "<0.1×"
    return f"{factor:.1f}×" if factor < 10 else f"{whole(round(factor))}×"


def milliseconds(value: float | None) -> str:
    """Format a latency: 4.2 ms, 11 ms, 1.3 s."""
    return NOTHING if value is None else formatting.latency(value)


def duration(seconds: float | None) -> str:
    """Format a duration as pages and reports do, or return a dash if it is unknown."""
    return NOTHING if seconds is None else formatting.duration(seconds)


def seconds(value: float) -> str:
    """Format a short duration without needless digits: ``3 s``, ``1.5 s``, ``2 min``, ``2 min 30 s``."""
    return f"{round(value, 1):g} s" if value < 60 else duration(value)


def _local(at: float, zone: str) -> datetime:
    return datetime.fromtimestamp(at, ZoneInfo(zone))


def zone_name(at: float, zone: str) -> str:
    """Return the abbreviation of a time zone at that time, such as ``CET`` or ``UTC+04``."""
    return formatting.zone_name(_local(at, zone))


def clock(at: float | None, zone: str = "UTC") -> str:
    """Format a time as ``09:00:01``."""
    return NOTHING if at is None else f"{_local(at, zone):%H:%M:%S}"


def moment(at: float | None, zone: str, now: float | None = None) -> str:
    """Format a time as ``09:00:01 CET``, with the date in front if ``now`` is on another day."""
    return NOTHING if at is None else formatting.local_time(at, zone, now)


def minute(at: float | None, zone: str = "UTC") -> str:
    """Format a time as ``Mon 23 Nov 2026, 09:00 CET``."""
    return NOTHING if at is None else f"{_local(at, zone):%a %-d %b %Y, %H:%M} {zone_name(at, zone)}"


def minutes(start: float, end: float, zone: str) -> str:
    """Format whole minutes as ``Mon 23 Nov, 09:00 to 09:20 CET``. Each end has its own date and zone if they differ."""
    first = f"{_local(start, zone):%a %-d %b, %H:%M}"
    last = f"{_local(end, zone):%H:%M} {zone_name(end, zone)}"
    if zone_name(start, zone) != zone_name(end, zone):
        first = f"{first} {zone_name(start, zone)}"
    if date(start, zone) != date(end, zone):
        last = f"{_local(end, zone):%a %-d %b}, {last}"
    return f"{first} to {last}"


def span(start: float, end: float, zone: str) -> str:
    """Format a time to the second, as ``23 Nov 2026, 09:00:01 to 09:20:30 CET``. Each end has its zone if they differ."""
    first = clock(start, zone) if zone_name(start, zone) == zone_name(end, zone) else moment(start, zone)
    return f"{date(start, zone)}, {first} to {moment(end, zone, start)}"


def exact_span(start: float, end: float, zone: str) -> str:
    """Format a time that an operator has typed, with its seconds only if it has any."""
    return span(start, end, zone) if start % 60 or end % 60 else minutes(start, end, zone)


def day(at: float, zone: str = "UTC") -> str:
    """Format a date as ``23 Nov``."""
    return f"{_local(at, zone):%-d %b}"


def since(at: float, now: float, zone: str) -> str:
    """Format a start time as ``since 09:00:01 CET (4 min 10 s)``, with only the date if it is a day or more ago."""
    return f"since {moment(at, zone) if now - at < 86400 else day(at, zone)} ({duration(now - at)})"


def measured(watched_seconds: float, window: str = DEFAULT_WINDOW) -> str:
    """Name the time behind an uptime: ``in 30 days``, or ``in the 4 min 10 s measured`` if it is less."""
    if is_whole_window(window, watched_seconds):
        return in_window(window)
    text = f"in the {duration(watched_seconds)} measured"
    return text if is_rolling(window) else f"{text} {in_window(window)}"


def downtime(seconds: float, *, is_estimate: bool = False, estimated_seconds: float = 0.0) -> str:
    """Format a downtime: ``down 4 min 10 s``, ``no downtime``. It is never rounded to nothing."""
    text = "no downtime"
    if seconds:
        text = f"down {duration(seconds)}" if seconds >= 1 else "down under 1 s"
    return f"{text} ({uptime_wording.estimated(estimated_seconds, seconds)})" if is_estimate else text


def date(at: float, zone: str) -> str:
    """Format a date as ``23 Nov 2026``."""
    return f"{_local(at, zone):%-d %b %Y}"


def dates(start: float, end: float, zone: str) -> str:
    """Format the days from ``start`` until just before ``end`` as ``1 Nov to 30 Nov 2026``, or with both years."""
    is_one_year = _local(start, zone).year == _local(end - 1, zone).year
    first = day(start, zone) if is_one_year else date(start, zone)
    return f"{first} to {date(end - 1, zone)}"


def recovered(at: float, now: float) -> str:
    """Describe a recovery that is too recent to close its incident: ``recovered 3 min ago; watching``."""
    return f"recovered {formatting.roughly(now - at)} ago; watching"


def iso(at: float | None) -> str:
    """Format a time in ISO 8601, for the ``datetime`` attribute of ``<time>``."""
    return "" if at is None else datetime.fromtimestamp(at, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def rarity(years: float | None) -> str:
    """Describe how often chance alone would produce a result, given the mean years between occurrences."""
    if years is None:
        return ""
    for size, unit in ((1e9, "billion years"), (1e6, "million years"), (1e3, "thousand years")):
        if years >= size:
            count = years / size
            return f"once in > 1000 {unit}" if count >= 1000 else f"once in {count:.0f} {unit}"
    if years >= 1:
        return f"once in {years:.0f} years"
    return f"{1 / years:.0f} times a year" if years > 0 else ""


def scope(parts: Mapping[str, str]) -> str:
    """Format a scope, widest element first: ``{"zone": "az1"}`` → zone az1."""
    if not parts:
        return "somewhere"
    # A tenant such as api/acme is stored under "table", but people know it under "service".
    parts = typed_scope(parts)
    known = [key for key in SCOPE_LABELS if key in parts]
    unknown = sorted(set(parts) - set(SCOPE_LABELS))
    return " × ".join(f"{SCOPE_LABELS.get(key, key)} {parts[key].replace(',', ', ')}" for key in [*known, *unknown])


def capital(text: str) -> str:
    """Capitalise the first letter only. Do not use this on text that begins with a name, such as a service's."""
    return f"{text[:1].upper()}{text[1:]}"


def operation(name: str) -> str:
    """Return the display name of an operation class."""
    return OPERATIONS.get(name, name.replace("_", " "))


def listing(names: Sequence[str]) -> str:
    """Join names as ``a, b and c``, or return a dash if there are none."""
    return formatting.join_names(names) if names else NOTHING


def phrase(reason: str | None) -> str:
    """Turn a reason code into a phrase: ``connect_refused`` → connect refused."""
    return (reason or "").replace("_", " ")


def server(target: Target) -> str:
    """Name a scraped server, with the reason if it is down."""
    return f"{target.target} ({phrase_of(target.detail)})" if target.detail else target.target
