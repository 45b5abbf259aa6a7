"""Lasting lag of a global table is a ticket."""

from dataclasses import replace

from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine import snapshots
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from tests.cfa.detectors.rules.certificate_samples import answered


def probed(evaluator: Evaluator, seconds: range, *, stale: bool) -> list[IncidentEvent]:
    """A success each second; while it is stale, every other one has a warning."""
    events = []
    for second in seconds:
        entry = answered(second, ends="west" if stale and second % 2 == 0 else None, service="carts/canary")
        (reading,) = entry.readings
        warnings = tuple(structs.replace(one, reason="replica_stale") for one in reading.failures)
        events += evaluator.step(structs.replace(entry, readings=(replace(reading, failures=warnings),)))
    return events


def test_one_ticket_names_the_source_and_lasts_over_a_restart_until_writes_arrive() -> None:
    """It is never a page."""
    before, after = Evaluator(CfaConfig()), Evaluator(CfaConfig())
    (opened,) = probed(before, range(21), stale=True)
    assert (opened.incident.severity, opened.incident.scope) == ("ticket", {"service": "carts"})
    assert "from west in carts/canary" in opened.incident.summary
    snapshots.load(after, snapshots.dump(before))
    assert probed(after, range(21, 40), stale=True) == []
    (closed,) = probed(after, range(40, 50), stale=False)
    assert (closed.incident.id, closed.incident.state) == (opened.incident.id, "closed")


def test_a_region_that_catches_up_after_its_start_opens_nothing() -> None:
    """Its first reads find old heartbeats."""
    evaluator = Evaluator(CfaConfig())
    assert probed(evaluator, range(5), stale=True) + probed(evaluator, range(5, 30), stale=False) == []
