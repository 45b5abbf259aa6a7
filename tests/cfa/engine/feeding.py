"""Feeding entries to an evaluator."""

from collections.abc import Iterable

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.series import FeedEntry
from tests.cfa.on_call import with_kinds

Told = tuple[float, str, str, str, str | None]


def fed(entries: Iterable[FeedEntry], judgement: Evaluator | None = None) -> tuple[Evaluator, list[Told]]:
    """The judgement after ``entries``, and what it told."""
    judgement = judgement or Evaluator(CfaConfig())
    paged = [incident for incident in judgement.incidents() if incident.state == "open" and incident.paged_at]
    events = [event for entry in entries for event in judgement.step(entry)]
    return judgement, [(e.at, e.incident.id, e.event, e.reason, kind) for e, kind in with_kinds(events, paged)]
