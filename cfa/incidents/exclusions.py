"""Follow which incidents operators have excluded from the figures (pure)."""

from collections.abc import Sequence

from cfa.incidents.actions import OperatorAction
from fivenines_core.wire.exclusion import IncidentExclusion


def after_action(exclusions: Sequence[IncidentExclusion], action: OperatorAction, at: float) -> list[IncidentExclusion]:
    """Return the exclusions in force after an ``exclude`` or an ``include``. Excluding again replaces the reasons."""
    others = [each for each in exclusions if not action.names(each.incident, each.service)]
    if action.kind == "include":
        return others
    services: Sequence[str | None] = action.services or [None]
    added = [
        IncidentExclusion(
            incident=action.object_id,
            service=service,
            at=at,
            by=action.by,
            reason=action.text,
            public_reason=action.public_reason,
        )
        for service in services
    ]
    return [*others, *added]
