"""Choose the size of a PDF's paper by the report's time zone (shell)."""

from functools import cache
from importlib.resources import files

LETTER_COUNTRIES = ("US", "CA", "MX", "PH")


def paper_size(zone: str) -> str:
    """Return the CSS name of the paper that is usual there."""
    return "letter" if zone in _letter_zones() or zone.startswith(("US/", "Canada/")) else "A4"


@cache
def _letter_zones() -> frozenset[str]:
    table = files("tzdata").joinpath("zoneinfo/zone.tab").read_text()
    rows = (line.split("\t") for line in table.splitlines() if line.startswith(LETTER_COUNTRIES))
    return frozenset(zone for _country, _coordinates, zone, *_ in rows)
