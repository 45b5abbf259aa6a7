"""Feeding entries to an evaluator."""

from collections.abc import Iterable

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.series import FeedEntry
from tests.cfa.on_call import with_kinds

EventSummary = tuple[float, str, str, str, str | None]


def evaluate(entries: Iterable[FeedEntry], evaluator: Evaluator | None = None) -> tuple[Evaluator, list[EventSummary]]:
    """Return the evaluator after ``entries``, and its events."""
    evaluator = evaluator or Evaluator(CfaConfig())
    paged = [incident for incident in evaluator.incidents() if incident.state == "open" and incident.paged_at]
    events = [event for entry in entries for event in evaluator.step(entry)]
    return evaluator, [(e.at, e.incident.id, e.event, e.reason, kind) for e, kind in with_kinds(events, paged)]
