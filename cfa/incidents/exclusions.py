"""Follow which incidents operators have excluded from the figures (pure)."""

from collections.abc import Sequence

from cfa.incidents.actions import OperatorAction
from fivenines_core.wire.exclusion import IncidentExclusion


def after_action(exclusions: Sequence[IncidentExclusion], action: OperatorAction, at: float) -> list[IncidentExclusion]:
    """Return the exclusions in force after an ``exclude`` or an ``include``. Excluding again replaces the reasons."""
    others = [each for each in exclusions if not _is_named_by(each, action)]
    if action.kind == "include":
        return others
    services: Sequence[str | None] = action.services or [None]
    added = [
        IncidentExclusion(
            incident=action.subject,
            service=service,
            at=at,
            by=action.by,
            reason=action.text,
            public_reason=action.public_reason,
        )
        for service in services
    ]
    return [*others, *added]


def _is_named_by(exclusion: IncidentExclusion, action: OperatorAction) -> bool:
    is_for_everybody = not action.services
    return exclusion.incident == action.subject and (is_for_everybody or exclusion.service in action.services)
