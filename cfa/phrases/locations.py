"""Say what is wrong with a location, and what to do about it (pure).

A check's ``from`` setting lists the locations that run it.
"""

from collections.abc import Sequence
from typing import NamedTuple

from cfa.incidents.fleet_reasons import FleetReason
from cfa.phrases.names import MAX_NAME_CHARS, some_of
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.canary_report import UnusableCheck

MAX_DETAIL_CHARS = 200


class LocationWording(NamedTuple):
    """The texts of a problem: for one location and for several, its effect, the first step, and its end."""

    singular: str
    plural: str
    effect: str
    step: str
    recovery: str


LOCATION_WORDING = {
    FleetReason.SILENT: LocationWording(
        "is silent",
        "are silent",
        "No results",
        "check that the canary runs there and can reach the centre",
        "reporting again",
    ),
    FleetReason.NEVER_REPORTED: LocationWording(
        "has never reported",
        "have never reported",
        "Waiting for a canary",
        "start a canary there, or remove the location",
        "reporting",
    ),
    FleetReason.OUTDATED: LocationWording(
        "runs an old configuration",
        "run an old configuration",
        "Changes to the checks have not been applied there",
        "read the canary's log there, then restart it",
        "up to date",
    ),
    FleetReason.FILE_DIFFERS: LocationWording(
        "has a file that differs from the centre's",
        "have files that differ from the centre's",
        "Different checks have run there",
        "copy the centre's configuration file there, and reload the canary",
        "up to date",
    ),
    FleetReason.CLOCK_WRONG: LocationWording(
        "has a wrong clock",
        "have wrong clocks",
        "Results from there may have been ignored or misdated",
        "synchronise the clocks there and at the centre (NTP)",
        "clock right again",
    ),
    FleetReason.UNTRUSTED: LocationWording(
        "fails its self-check",
        "fail their self-checks",
        "Its probes of DynamoDB tables have been ignored",
        "check the load and the network of the canary's machine",
        "trusted again",
    ),
    FleetReason.CHECKS_UNUSABLE: LocationWording(
        "cannot run",
        "cannot run",
        "Not probed from there",
        "fix that cause",
        "running",
    ),
    FleetReason.NO_LOCATION: LocationWording(
        "no location runs",
        "no location runs",
        "Not probed",
        "compare its `from` with the output of: fivenines locations",
        "running",
    ),
}
_FAULTS = {
    "loopback_failed": "its own network stack does not respond",
    "control_echo_failed": "its own echo port does not respond",
    "zones_unreachable": "it cannot reach the other canaries",
    "loop_lag": "it is overloaded",
    "clock_offset": "its clock differs from the other canaries'",
    "fd_exhausted": "it has too many open files",
}
_UNUSABLE = {
    "secret_missing": "a secret is missing there",
    "secret_in_file": "a secret is written in the centre's file, and is not sent",
    "not_allowed": "the canary is not allowed to run it",
    "canary_too_old": "the canary is too old; upgrade it",
}


def clock_phrase(offset_seconds: float) -> str:
    """Say how far a clock is off."""
    return f"its clock is {duration(abs(offset_seconds))} {'ahead' if offset_seconds > 0 else 'behind'}"


def faults_phrase(faults: Sequence[str]) -> str:
    """Say which self-checks a canary fails."""
    return join_names(_FAULTS.get(fault, fault) for fault in faults)


def unusable_phrase(unusable: UnusableCheck) -> str:
    """Say why a canary cannot run a check, in its own words if it gave any."""
    return shorten(one_line(unusable.detail or _UNUSABLE.get(unusable.reason, unusable.reason)), MAX_DETAIL_CHARS)


def unwatched_phrase(wanted: Sequence[str], existing: Sequence[str]) -> str:
    """Say why nobody probes a check, given the locations in its ``from`` and those that are to run it."""
    return f"no usable results from {some_of(existing)}" if existing else f"there is no location {' or '.join(wanted)}"


def headline(reason: FleetReason, locations: Sequence[str], checks: Sequence[str]) -> str:
    """Say what is wrong: ``location az1 cannot run check shop``."""
    wording = LOCATION_WORDING[reason]
    parts = (noun_with_names("location", locations), wording.plural if len(locations) > 1 else wording.singular)
    return " ".join(filter(None, (*parts, noun_with_names("check", checks))))


def problem_sentence(reason: FleetReason, location: str, check: str, detail: str, inventory: Inventory) -> str:
    """Say what is wrong with one location, and what to do."""
    text = headline(reason, [location], [check] if check else [])
    return one_line(f"{text}{': ' if detail else ''}{detail}; {next_step(reason, [location], inventory)}")


def next_step(reason: FleetReason, locations: Sequence[str], inventory: Inventory) -> str:
    """Say what to do first about a problem of these locations."""
    step = LOCATION_WORDING[reason].step
    if reason is not FleetReason.CHECKS_UNUSABLE:
        return step
    has_other_locations = any(name not in locations for name in inventory.locations)
    if has_other_locations:
        return f"{step}, or choose other locations with `from`"
    return f"{step}; a file that was missing is found without a restart"


def noun_with_names(noun: str, names: Sequence[str]) -> str:
    """Return a text such as ``locations az1 and az2``, or "" if there are no names."""
    if not names:
        return ""
    listed = some_of([shorten(name, MAX_NAME_CHARS) for name in names])
    return f"{noun}s {listed}" if len(names) > 1 else f"{noun} {listed}"
