"""Describe an incident about a problem of fivenines itself (pure)."""

from cfa.messages.description import Description, Situation
from cfa.messages.message import Fact
from cfa.phrases.internal_problems import INTERNAL_PROBLEM_WORDING
from fivenines_core.wire.internal_problems import InternalProblemKind

MAX_LISTED = 3


def describe_internal_problem(situation: Situation) -> Description:
    """Describe a problem. Each example has a component's name as its ``check``, and the error as its ``detail``."""
    incident = situation.incident
    kind = InternalProblemKind(incident.scope.internal_problem)
    wording = INTERNAL_PROBLEM_WORDING[kind]
    examples = list(incident.examples)
    if kind.notifies_each_report:
        examples.sort(key=lambda example: -example.at)  # the latest report is the reason for this message
    when = f"Found at {situation.time(incident.first_failure_at)}" if kind.is_event else f"Ongoing {situation.since}"
    title = wording.title
    consequence = wording.consequence
    services = incident.blast_radius.resources  # those whose counters or logs cannot be read, if that is the problem
    if incident.finding == "monitoring_blind":
        title = f"counters or logs cannot be read; nothing watches {situation.names(services)}"
    elif incident.finding == "service_idle":
        title = f"{situation.names(services)} was idle, and can no longer be read"
        consequence = "It had no requests in its last minute, so it may have been shut down on purpose."
    elif services:
        title = f"fivenines cannot read all requests of {situation.names(services)}"
    facts = [Fact(e.check[:1].upper() + e.check[1:], e.detail) for e in examples[:MAX_LISTED] if e.detail]
    # For this problem, the operator has to correct the settings of every component, so the rest are named too.
    if kind is InternalProblemKind.FAILURES_COUNT_AS_GOOD and examples[MAX_LISTED:]:
        facts.append(Fact("Also", ", ".join(example.check for example in examples[MAX_LISTED:])))
    return Description(
        topic=f"{wording.topic} of {situation.names(services)}" if services else wording.topic,
        problem=title,
        lead=f"{when}. {consequence}",
        where=tuple(facts[:1]),  # the first cause is never left out for its length
        facts=tuple(facts[1:]),
        steps=(wording.remedy,),
        recovery=wording.recovery,
    )
