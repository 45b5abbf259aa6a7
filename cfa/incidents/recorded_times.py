"""Follow which times operators have recorded as downtime or as idle (pure)."""

from collections.abc import Mapping, Sequence

from cfa.incidents.actions import ActionKind, OperatorAction
from fivenines_core.model.outage_id import parse_outage_id
from fivenines_core.wire.recorded_times import RecordedKind, RecordedTime

ACTION_OF_KIND: Mapping[RecordedKind, ActionKind] = {"downtime": "record_downtime", "idle": "record_idle"}
_KIND_OF_ACTION = {action: kind for kind, action in ACTION_OF_KIND.items()}


def recorded_after(recorded: Sequence[RecordedTime], action: OperatorAction, at: float) -> list[RecordedTime]:
    """Return the times in force after an action on them. Recording the same time again replaces the earlier record."""
    others = [each for each in recorded if not action.names(each.id, each.service)]
    if action.kind == "undo_record":
        return others
    time = parse_outage_id(action.subject)
    assert time is not None
    added = [
        RecordedTime(
            id=action.subject,
            kind=_KIND_OF_ACTION[action.kind],
            service=service,
            start=time.start,
            end=time.end,
            at=at,
            by=action.by,
            reason=action.text,
            public_reason=action.public_reason,
        )
        for service in action.services
    ]
    return [*others, *added]
