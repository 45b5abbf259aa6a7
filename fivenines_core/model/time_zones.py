"""Validate the names of IANA time zones as people type them (pure)."""

from difflib import get_close_matches
from functools import cache
from typing import Annotated
from zoneinfo import available_timezones

from pydantic import AfterValidator


def canonical_time_zone(name: str) -> str:
    """Return a time zone's canonical spelling; raise ``ValueError`` with the closest name if it is unknown."""
    known, typed = _zones(), name.strip().replace(" ", "_").casefold()
    if typed in known:
        return known[typed]
    places = [zone for zone in sorted(known, reverse=True) if "/" in zone and not zone.startswith("etc/")]
    spellings = {zone.rpartition("/")[2]: zone for zone in places} | {zone: zone for zone in places}
    close = get_close_matches(typed, spellings, n=1, cutoff=0.8)
    suggestion = known[spellings[close[0]]] if close else "Europe/Berlin, after a city in the zone"
    raise ValueError(f"there is no time zone {name!r}; write a name such as {suggestion}")


@cache
def _zones() -> dict[str, str]:
    return {name.casefold(): name for name in (available_timezones() | {"UTC"}) - {"localtime"}}


TimeZone = Annotated[str, AfterValidator(lambda name: name if name == "UTC" else canonical_time_zone(name))]
"""A setting that names a time zone. The default is accepted without listing the system's zones, which is slow."""
