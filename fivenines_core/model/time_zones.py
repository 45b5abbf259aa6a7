"""Validate the names of IANA time zones as people type them (pure)."""

import re
from difflib import get_close_matches
from functools import cache
from typing import Annotated
from zoneinfo import available_timezones

from pydantic import AfterValidator

from fivenines_core.model.input_kinds import Calendar

_WITHOUT_SUMMER_TIME = {
    "EST": ("America/New_York", "America/Panama"),
    "MST": ("America/Denver", "America/Phoenix"),
    "GMT": ("Europe/London", "UTC"),
}
"""For each of these names, a zone that has summer time and is probably meant, and one that has none."""


def canonical_time_zone(name: str) -> str:
    """Return a time zone's canonical spelling; raise ``ValueError`` with the closest name if it is unknown."""
    known, typed = _zones(), name.strip().replace(" ", "_").casefold()
    if typed in known:
        return known[typed]
    # Suggest a zone by its whole name or by its city alone. If zones share a city, the reverse order lets the first
    # in the alphabet win.
    places = [zone for zone in sorted(known, reverse=True) if "/" in zone and not zone.startswith("etc/")]
    spellings = {zone.rpartition("/")[2]: zone for zone in places} | {zone: zone for zone in places}
    close = get_close_matches(typed, spellings, n=1, cutoff=0.8)
    suggestion = known[spellings[close[0]]] if close else "Europe/Berlin, after a city in the zone"
    raise ValueError(f"there is no time zone {name!r}; write a name such as {suggestion}")


def time_zone_doubt(name: str) -> str | None:
    """Return a warning if a valid name is often taken for another time zone."""
    if re.fullmatch(r"(?i)etc/gmt[-+][1-9]\d?", name):
        return "in such a name, + means behind UTC and - ahead of it; write a city, such as Europe/Berlin"
    if cities := _WITHOUT_SUMMER_TIME.get(name.upper()):
        return f"{name} has no summer time; write {cities[0]}, or {cities[1]} if the clocks do not change"
    return None


@cache
def _zones() -> dict[str, str]:
    return {name.casefold(): name for name in (available_timezones() | {"UTC"}) - {"localtime"}}


TimeZone = Annotated[
    str, AfterValidator(lambda name: name if name == "UTC" else canonical_time_zone(name)), Calendar.TIME_ZONE
]
"""A setting that names a time zone. The default is accepted without listing the system's zones, which is slow."""
