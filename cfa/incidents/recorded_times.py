"""Follow which times operators have recorded as downtime, marked as idle, vouched for or explained (pure)."""

from collections.abc import Mapping, Sequence

from cfa.incidents.actions import ActionKind, OperatorAction
from fivenines_core.model.outage_id import parse_record_id
from fivenines_core.wire.recorded_times import RecordedKind, RecordedTime

ACTION_OF_KIND: Mapping[RecordedKind, ActionKind] = {
    "downtime": "record_downtime",
    "idle": "record_idle",
    "vouched": "vouch",
    "explanation": "explain",
}
_KIND_OF_ACTION = {action: kind for kind, action in ACTION_OF_KIND.items()}


def recorded_after(recorded: Sequence[RecordedTime], action: OperatorAction, at: float) -> list[RecordedTime]:
    """Return the times in force after an action on them. Recording the same time again replaces the earlier record."""
    others = [each for each in recorded if not action.names(each.id, each.service)]
    if action.kind == "undo_record":
        return others
    time = parse_record_id(action.object_id)
    assert time is not None
    own_times = {own.service: own for own in action.own_times}
    added = [
        RecordedTime(
            id=action.object_id,
            kind=_KIND_OF_ACTION[action.kind],
            service=service,
            start=own_times.get(service, time).start,
            end=own_times.get(service, time).end,
            at=at,
            by=action.by,
            reason=action.text,
            public_reason=action.public_reason,
        )
        for service in action.services
    ]
    return [*others, *added]
