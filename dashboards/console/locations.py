"""Produce the texts about locations: their states, and the headline of their page (pure).

The *fleet* is all locations.
"""

from dashboards.console import wording
from dashboards.console.overview import Headline, StateDisplay
from fivenines_core.model.formatting import plural, roughly
from fivenines_core.wire.by_location import ByLocation, LocationFigures
from fivenines_core.wire.fleet import Fleet, LocationStatus

NAMES_MAX = 3
STATES = {
    "silent": StateDisplay("failing", "Silent"),
    "problem": StateDisplay("warn", "Problem"),
    "waiting": StateDisplay("unknown", "Waiting"),
    "ok": StateDisplay("healthy", "Reporting"),
}
"""The display of each state of a location, worst first."""
_PREDICATES = {
    "silent": ("is silent", "are silent"),
    "problem": ("has a problem", "have problems"),
    "waiting": ("has not reported yet", "have not reported yet"),
}


def is_distributed(fleet: Fleet) -> bool:
    """Return False for the single location of a plain installation, which needs no views by location."""
    return len(fleet.locations) > 1 or any(location.joined for location in fleet.locations)


def worst_first(fleet: Fleet) -> list[LocationStatus]:
    """Sort the locations by state, then by name."""
    return sorted(fleet.locations, key=lambda location: (list(STATES).index(location.state), location.name))


def few(names: list[str]) -> str:
    """Join names, and count those beyond the first few. A single further name is shown instead of "1 more"."""
    rest = names[NAMES_MAX:]
    return wording.listing([*names[:NAMES_MAX], f"{wording.whole(len(rest))} more"] if len(rest) > 1 else names)


def warnings(fleet: Fleet) -> list[str]:
    """Return a sentence for each kind of problem in the fleet, worst first."""
    sentences = []
    for state, (of_one, of_several) in _PREDICATES.items():
        if names := sorted(location.name for location in fleet.locations if location.state == state):
            sentences.append(
                f"Locations {few(names)} {of_several}" if len(names) > 1 else f"Location {names[0]} {of_one}"
            )
    if fleet.unwatched:
        sentences.append(f"No location runs {few(list(fleet.unwatched))}")
    return sentences


def headline(fleet: Fleet) -> Headline:
    """Return the banner of the page of locations."""
    if sentences := warnings(fleet):
        return Headline("warn", sentences[0], "".join(f"{sentence}. " for sentence in sentences[1:]) + _tally(fleet))
    if not fleet.locations:
        return Headline("unknown", "No locations", "No canary runs, because there is nothing to probe.")
    title = "All locations report" if len(fleet.locations) > 1 else f"Location {fleet.locations[0].name} reports"
    return Headline("healthy", title, "A location is a place from which canaries probe your services.")


def _tally(fleet: Fleet) -> str:
    reporting = sum(location.state in ("ok", "problem") for location in fleet.locations)
    return f"Reporting: {reporting} of {plural(len(fleet.locations), 'location')}."


def last_seen(location: LocationStatus, now: float) -> str:
    """Say how long ago a location reported."""
    if location.last_seen_at is None:
        return "never"
    age = now - location.last_seen_at
    return "just now" if age < 5 else f"{roughly(age)} ago"


def checks(location: LocationStatus) -> str:
    """Say how many checks a location runs, and of how many if that is not all."""
    if location.checks is None or location.checks == location.assigned_checks:
        return wording.whole(location.assigned_checks)
    return f"{wording.whole(location.checks)} of {wording.whole(location.assigned_checks)}"


def figures_of(figures: ByLocation | None, name: str) -> LocationFigures | None:
    """Return one location's figures, if they are known."""
    if figures is None:
        return None
    return next((row for row in figures.locations or () if row.location == name), None)
