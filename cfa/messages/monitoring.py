"""Describe incidents about the monitoring itself, and test pages (pure)."""

from cfa.incidents.incident import Incident
from cfa.messages.description import Description, Situation
from cfa.messages.message import Fact
from cfa.phrases.names import some_of
from fivenines_core.model.formatting import duration
from fivenines_core.model.plain_text import shorten
from fivenines_core.wire.own_faults import OWN_FAULTS

MAX_LISTED = 5


def describe_silence(situation: Situation) -> Description:
    """Describe a time in which no canary reports."""
    if recovery := situation.incident.recovery:
        return _describe_past_silence(situation, recovery.last_failure_at)
    return Description(
        topic="monitoring",
        problem="monitoring is down: no probe results arrive",
        lead=f"No results for any service {situation.since}. An outage could go unnoticed.",
        steps=(
            "check that all fivenines processes run and have disk space",
            "check your services by hand",
        ),
    )


def _describe_past_silence(situation: Situation, ended_at: float) -> Description:
    """Describe a gap that was noticed only at its end, because fivenines itself was not running."""
    began_at = situation.incident.first_failure_at
    period = f"from {situation.time(began_at)} to {situation.time(ended_at)}"
    return Description(
        topic="monitoring",
        problem=f"monitoring was down for {duration(ended_at - began_at)}",
        lead=f"No results arrived {period}. They arrive again, but an outage in that time may have been missed.",
        steps=("unless fivenines was stopped on purpose, look for the cause in its log",),
    )


def describe_repeated_gaps(situation: Situation) -> Description:
    """Describe the gaps of a process that keeps restarting."""
    return Description(
        topic="monitoring",
        problem="monitoring keeps stopping",
        lead=f"Results have had repeated gaps {situation.since}, in which an outage could go unnoticed. "
        "This ticket stands for further short gaps, and ends after ten minutes without one.",
        steps=("unless fivenines was restarted on purpose, look for the cause in its log",),
        recovery="steady again",
    )


def describe_rejection(situation: Situation) -> Description:
    """Describe checks that the canaries cannot run. Each example names a check and the reason.

    Its detail names the locations, unless it applies to all.
    """
    incident = situation.incident
    examples = [example for example in incident.examples if example.reason in OWN_FAULTS]
    names = some_of([example.check for example in examples] or [incident.scope.check or "some endpoints"])
    causes = list(dict.fromkeys(OWN_FAULTS[example.reason] for example in examples))
    places = {example.detail for example in examples}
    if len(places) == 1 and (place := places.pop()):
        names += f" from {shorten(place, 40)}"
    return Description(
        topic=f"monitoring of {names}",
        problem=f"monitoring of {names} has stopped",
        lead=f"No usable probe results {situation.since}. An outage could go unnoticed.",
        facts=tuple(Fact("Cause", cause) for cause in causes[:MAX_LISTED]),
        steps=(
            "fix that on the hosts that send the probes" if causes else "check the canaries' keys, clocks and network",
        ),
    )


def describe_destination(situation: Situation) -> Description:
    """Describe a destination that accepts no pages."""
    name = situation.inventory.destination_title(situation.incident.scope.destination)
    return Description(
        topic=f"delivery to {name}",
        problem=f"{name} does not accept notifications from fivenines",
        lead=f"Another page has been undelivered {situation.since}. Delivery is being retried.",
        facts=_error_facts(situation.incident),
        steps=(f"check the settings for {name}, and look at the open incidents",),
    )


def describe_late_test(situation: Situation) -> Description:
    """Describe a destination that did not accept a test page in time."""
    incident = situation.incident
    name = situation.inventory.destination_title(incident.scope.fire_drill)
    return Description(
        topic=f"delivery to {name}",
        problem=f"a test page did not reach {name} in time",
        lead=f"It was sent at {situation.time(incident.first_failure_at)}. A real page could be just as late.",
        facts=_error_facts(incident),
        steps=(f"check {name}, then run: fivenines drill page",),
        recovery="on time again",
    )


def describe_task(situation: Situation) -> Description:
    """Describe a background task of the alarm engine that fails."""
    name = shorten(situation.incident.scope.task, 40)
    return Description(
        topic=f"background task {name}",
        problem=f"fivenines: background task {name} failed",
        lead=f"It failed at {situation.time(situation.incident.first_failure_at)} and restarts by itself.",
        facts=_error_facts(situation.incident),
        steps=("read the error in the log of fivenines, and report it",),
        recovery="stable again",
    )


def describe_test(situation: Situation) -> Description:
    """Describe a test page."""
    by = next((f" by {entry.by}" for entry in situation.incident.timeline[:1] if entry.by), "")
    return Description(
        topic="test page",
        problem="nothing is wrong; this only tests that pages reach you",
        lead=f"Started{by} at {situation.time(situation.incident.first_failure_at)}.",
        steps=("acknowledge it like a real page, or let it end by itself",),
        recovery="ended",
    )


def _error_facts(incident: Incident) -> tuple[Fact, ...]:
    return tuple(Fact("Error", example.detail, is_quote=True) for example in incident.examples[:1] if example.detail)
