"""Lay out availability and latency by location as lines of text, for ``fivenines status`` (pure)."""

from collections.abc import Iterator

from dashboards.console import ages, locations, wording
from fivenines_core.wire.by_location import ByLocation, LocationFigures

NAME_WIDTH_MAX = 24


def location_lines(figures: ByLocation | None, now: float, limit: int | None = None) -> Iterator[tuple[str, str]]:
    """Yield the text and style of a heading and of each location, worst first; nothing if there is only one.

    At most ``limit`` lines follow the heading.
    """
    if figures is None or len(figures.locations or ()) < 2 or not figures.probing:
        return
    rows = figures.probing
    shown = rows if limit is None or len(rows) <= limit else rows[: limit - 1]
    width = min(NAME_WIDTH_MAX, max(len("location"), *(len(row.location) for row in shown)))
    yield _columns(width, "location", "24 hours", "median", "p99", "failed probes"), "dim"
    for row in shown:
        yield _row(width, row), "dim" if row.availability is None else ""
    if len(shown) < len(rows):
        yield f"  {len(rows) - len(shown):,} more locations: fivenines status --detail", "dim"
    if figures.service and figures.others:
        yield f"  Not probed from {locations.few(figures.others)}.", "dim"
    if age := ages.of_locations(figures, now):
        yield f"  {age}", "yellow"
    if figures.ledgers_missing:
        yield f"  Without the counts of {', '.join(figures.ledgers_missing)}.", "yellow"


def _row(width: int, row: LocationFigures) -> str:
    if row.availability is None:
        return _columns(width, row.location, "no data", "", "", "")
    median, p99 = (wording.milliseconds(ms) for ms in (row.p50_ms, row.p99_ms))
    failed = f"{row.bad:,} of {row.good + row.bad:,}"
    return _columns(width, row.location, wording.percent(row.availability), median, p99, failed)


def _columns(width: int, name: str, availability: str, median: str, p99: str, failed: str) -> str:
    return f"  {name:<{width}} {availability:>10} {median:>8} {p99:>8}  {failed}".rstrip()
