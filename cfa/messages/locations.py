"""Describe a ticket about locations (pure)."""

from collections.abc import Iterator

from cfa.incidents.fleet_reasons import FleetReason
from cfa.messages.description import Description, Situation
from cfa.messages.message import Fact
from cfa.phrases.locations import LOCATION_WORDING, headline, next_step, noun_with_names
from cfa.phrases.names import some_of

MAX_LISTED = 5


def describe_locations(situation: Situation) -> Description:
    """Describe a ticket of the fleet detector. Each example's ``host`` is a location."""
    incident = situation.incident
    reason = FleetReason(incident.reason)
    wording = LOCATION_WORDING[reason]
    unwatched = incident.blast_radius.resources
    locations = sorted({example.host for example in incident.examples} - {""})
    title = headline(reason, locations, incident.checks)
    if unwatched and not incident.checks:
        title += f"; nothing watches {situation.names(unwatched)}"
    named = (noun_with_names("check", incident.checks), noun_with_names("location", locations))
    topic = " at ".join(filter(None, named))  # such as "check shop at location az1"
    # If all the locations that have joined the centre are silent together, the fault is probably at the centre.
    is_centre = reason is FleetReason.SILENT and len(locations) > 1 and {*locations} == {*situation.inventory.joined}
    step = next_step(reason, locations, situation.inventory)
    return Description(
        topic=topic,
        problem=title,
        lead=f"{wording.effect} {situation.since}." + (" An outage could go unnoticed." if unwatched else ""),
        services=unwatched,
        facts=tuple(_facts(situation))[:MAX_LISTED],
        steps=(*(["check that the centre's port can be reached from outside"] if is_centre else []), step),
        recovery=wording.recovery,
    )


def _facts(situation: Situation) -> Iterator[Fact]:
    """Yield the unwatched services if there are several, and each cause once with the checks or locations that it applies to."""
    incident = situation.incident
    if len(unwatched := incident.blast_radius.resources) > 1:
        yield Fact("Unwatched", some_of([situation.inventory.title_of(name) for name in unwatched], limit=8))
    details = list(dict.fromkeys(example.detail for example in incident.examples if example.detail))
    for detail in details:
        names = {example.check or example.host for example in incident.examples if example.detail == detail}
        yield Fact(some_of(sorted(names)) if len(details) > 1 else "Cause", detail)
