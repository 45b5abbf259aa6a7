"""Describe problems of the canaries' locations, for tickets and for the list of locations (pure).

The *centre* is the machine to which the canaries report. A check's ``from`` setting lists the locations that run it.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cfa.incidents.fleet_reasons import FleetReason
from cfa.messages.description import MAX_NAME_CHARS, Description, Situation, some_of
from cfa.messages.message import Fact
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.canary_report import UnusableCheck

MAX_LISTED = 5
MAX_DETAIL_CHARS = 200


class _LocationWording(NamedTuple):
    """The texts of a problem: for one location and for several, its effect, the first step, and its end."""

    singular: str
    plural: str
    effect: str
    step: str
    recovery: str


_WORDING = {
    FleetReason.SILENT: _LocationWording(
        "is silent",
        "are silent",
        "No results",
        "check that the canary runs there and can reach the centre",
        "reporting again",
    ),
    FleetReason.NEVER_REPORTED: _LocationWording(
        "has never reported",
        "have never reported",
        "Waiting for a canary",
        "start a canary there, or remove the location",
        "reporting",
    ),
    FleetReason.OUTDATED: _LocationWording(
        "runs an old configuration",
        "run an old configuration",
        "Changes to the checks have not been applied there",
        "read the canary's log there, then restart it",
        "up to date",
    ),
    FleetReason.FILE_DIFFERS: _LocationWording(
        "has a file that differs from the centre's",
        "have files that differ from the centre's",
        "Different checks have run there",
        "copy the centre's configuration file there, and reload the canary",
        "up to date",
    ),
    FleetReason.CLOCK_WRONG: _LocationWording(
        "has a wrong clock",
        "have wrong clocks",
        "Results from there may have been ignored or misdated",
        "synchronise the clocks there and at the centre (NTP)",
        "clock right again",
    ),
    FleetReason.UNTRUSTED: _LocationWording(
        "fails its self-check",
        "fail their self-checks",
        "Its probes of DynamoDB tables have been ignored",
        "check the load and the network of the canary's machine",
        "trusted again",
    ),
    FleetReason.CHECKS_UNUSABLE: _LocationWording(
        "cannot run",
        "cannot run",
        "Not probed from there",
        "fix that cause",
        "running",
    ),
    FleetReason.NO_LOCATION: _LocationWording(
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
    wording = _WORDING[reason]
    parts = (_named("location", locations), wording.plural if len(locations) > 1 else wording.singular)
    return " ".join(filter(None, (*parts, _named("check", checks))))


def problem_sentence(reason: FleetReason, location: str, check: str, detail: str, inventory: Inventory) -> str:
    """Say what is wrong with one location, and what to do."""
    text = headline(reason, [location], [check] if check else [])
    return one_line(f"{text}{': ' if detail else ''}{detail}; {_next_step(reason, [location], inventory)}")


def _next_step(reason: FleetReason, locations: Sequence[str], inventory: Inventory) -> str:
    step = _WORDING[reason].step
    if reason is not FleetReason.CHECKS_UNUSABLE:
        return step
    has_other_locations = any(name not in locations for name in inventory.locations)
    if has_other_locations:
        return f"{step}, or choose other locations with `from`"
    return f"{step}; a file that was missing is found without a restart"


def _named(noun: str, names: Sequence[str]) -> str:
    listed = some_of([shorten(name, MAX_NAME_CHARS) for name in names]) if names else ""
    return listed and f"{noun}{'s' * (len(names) > 1)} {listed}"


def describe_locations(situation: Situation) -> Description:
    """Describe a ticket of the fleet detector. Each example's ``host`` is a location."""
    incident, reason = situation.incident, FleetReason(situation.incident.reason)
    wording, unwatched = _WORDING[reason], incident.blast_radius.tables
    locations = sorted({example.host for example in incident.examples} - {""})
    title = headline(reason, locations, incident.checks)
    if unwatched and not incident.checks:
        title += f"; nothing watches {situation.names(unwatched)}"
    subject = " at ".join(filter(None, (_named("check", incident.checks), _named("location", locations))))
    # If all the locations that have joined the centre are silent together, the fault is probably at the centre.
    is_centre = reason is FleetReason.SILENT and len(locations) > 1 and {*locations} == {*situation.inventory.joined}
    step = _next_step(reason, locations, situation.inventory)
    return Description(
        subject=subject,
        title=title,
        lead=f"{wording.effect} {situation.since}." + (" An outage could go unnoticed." if unwatched else ""),
        services=unwatched,
        facts=tuple(_facts(situation))[:MAX_LISTED],
        steps=(*(["check that the centre's port can be reached from outside"] if is_centre else []), step),
        recovery=wording.recovery,
    )


def _facts(situation: Situation) -> Iterator[Fact]:
    """Yield the unwatched services if there are several, and each cause once with the checks or locations that it applies to."""
    incident = situation.incident
    if len(unwatched := incident.blast_radius.tables) > 1:
        yield Fact("Unwatched", some_of([situation.inventory.title_of(name) for name in unwatched], limit=8))
    details = list(dict.fromkeys(example.detail for example in incident.examples if example.detail))
    for detail in details:
        names = {example.endpoint or example.host for example in incident.examples if example.detail == detail}
        yield Fact(some_of(sorted(names)) if len(details) > 1 else "Cause", detail)
