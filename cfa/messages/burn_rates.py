"""Describe an account that meets one of the optional burn-rate rules (pure)."""

from cfa.messages.description import Description, Situation
from fivenines_core.wire.title import without_name


def describe_burn(situation: Situation) -> Description:
    """Describe the burn rate at which the incident opened, or became a page."""
    incident = situation.incident
    name = situation.names(incident.services)
    return Description(
        topic=f"{incident.category} burn rate of {name}",
        named=name,
        problem=without_name(incident.scope.service, incident.summary),
        lead=f"It spends its error budget too fast, and has met a burn-rate rule {situation.since}.",
        services=incident.services,
        steps=("see what is left with fivenines budget, and look at the service's graphs",),
        recovery="below the rule's limit",
    )
