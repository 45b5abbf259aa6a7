"""Judge a world with an event of ordinary life, by the rules for what happens in it."""

from tests.worlds.ordinary.hosts import wrong_pages_for_hosts
from tests.worlds.ordinary.overload import wrong_messages_for_overload
from tests.worlds.ordinary.refusal_truth import RefusalTruth
from tests.worlds.ordinary.refusals import wrong_messages_for_refusals
from tests.worlds.record import Record
from tests.worlds.rules.oracle import judge
from tests.worlds.rules.truth import Truth, Violation


def judge_ordinary(record: Record) -> list[Violation]:
    """Return the broken promises, earliest first."""
    world = record.world
    violations = [Violation(world.seconds, "no_exception", error) for error in record.errors[:1]]
    if world.has_writers:
        for service in world.services:
            violations += wrong_messages_for_refusals(RefusalTruth(record, service))
    elif any(each.kind == "overload" for each in world.events):
        violations += wrong_messages_for_overload(record)
    else:
        violations += judge(record)
        violations += wrong_pages_for_hosts(Truth(record))
    return sorted(set(violations))
