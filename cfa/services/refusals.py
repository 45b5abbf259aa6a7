"""Count refusals (4xx) for people to look at, from the detector's counts of the last day. No figure uses them (pure)."""

from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.api_services import Refusals
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import Part, ServiceOrPart


def recent_refusals(evaluator: Evaluator, service: str, source: str, now: float) -> Refusals | None:
    """Return a source's refusals of the last five minutes, if it has had any."""
    if evaluator.traffic is None:
        return None
    history = evaluator.traffic.history_of(service, source)
    by_status = history.refusals_between(now - INTERVAL_SECONDS, now)
    refused = round(sum(by_status.values()))
    if not refused:
        return None
    others = round(history.served_between(now - INTERVAL_SECONDS, now))
    return Refusals(refused=refused, requests=refused + others, status=max(by_status, key=by_status.__getitem__))


def refused_successes(evaluator: Evaluator, about: ServiceOrPart, source: str, starts: range) -> list[int]:
    """Return for each step the refusals that a counter takes for successes. The ledger cannot tell them apart."""
    history = evaluator.traffic.history_of(about.service, source) if evaluator.traffic else None
    if history is None or (isinstance(about, Part) and about.name not in history.columns):
        return [0] * len(starts)
    counts = history.totals(about.name) if isinstance(about, Part) else history.totals()
    return [round(float(counts.fractions(start, start + starts.step) @ counts.refused)) for start in starts]
