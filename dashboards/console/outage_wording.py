"""Word a list of outages, for the console and the terminal (pure)."""

from collections.abc import Iterator

from dashboards.console import part_wording, wording
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.wire.api_outages import Outage, Outages

NAMED_PARTS_MAX = 5


def total(found: Outages) -> str:
    """Return ``down 1 h 26 min, with 20 s from scattered failed requests``."""
    if found.downtime_seconds is None:
        return "no data for this time"
    text = wording.downtime(found.downtime_seconds)
    if round(found.scattered_seconds):
        text += f", with {duration(found.scattered_seconds)} from scattered failed requests"
    return text


def facts(outage: Outage) -> Iterator[str]:
    """Yield an outage's figures, such as ``down 25 min`` and ``89 failed requests``."""
    if outage.downtime_seconds:
        yield wording.downtime(outage.downtime_seconds)
    yield from part_wording.basis(outage)
    if outage.excluded_downtime_seconds:
        yield f"{duration(outage.excluded_downtime_seconds)} excluded"
    if outage.planned_downtime_seconds:
        yield f"{duration(outage.planned_downtime_seconds)} in planned work"
    if len(outage.parts) > NAMED_PARTS_MAX:
        yield f"for {outage.parts[0]} and {len(outage.parts) - 1:,} others"
    elif outage.parts and not outage.incident:
        yield f"mainly for {join_names(outage.parts)}"
    elif outage.parts:
        yield f"for {join_names(outage.parts)}"
