"""The second promise by the requests that services received: what proves a recovery."""

from collections.abc import Iterator
from math import inf

from tests.worlds.record import Hit
from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import RECOVERY, Belief, Truth, Violation
from tests.worlds.world import CLOCK_STEPS, Destination


def unproven_recovery(truth: Truth, destination: Destination, belief: Belief) -> Iterator[Violation]:
    """An all-clear needs a good response, and another ten seconds later without a failure in between.

    One is enough for a check with limited retries. Pagers are left out, because they do not say who has recovered.
    """
    service, ending = truth.services[belief.service], belief.ending
    if service.is_job or destination.is_pager or ending is None or ending.is_vague:
        return
    is_by_hand = truth.acts_on(service, "resolve", until=ending.at) or truth.edits(service, "remove", until=ending.at)
    if is_by_hand or truth.acts(("restore", *CLOCK_STEPS), until=ending.at):
        return
    hits = [hit for hit in truth.hits(service) if hit.at < ending.at and not truth.is_lost(hit)]
    failed_at = next((hit.at for hit in hits if hit.answer != "ok"), inf)
    needed = RECOVERY - Allowance.ROUNDING.seconds - truth.lateness() if service.retry_limit is None else 0.0
    # Whatever had arrived when the failure was announced has not ended it.
    since = truth.decided_from(belief.first) - service.within
    if failed_at < inf:
        is_proven = _longest_health([hit for hit in hits if hit.at > failed_at], since) >= needed
        text = f"{destination.name} is told that {service.name} is back"
        yield from truth.check(is_proven, Violation(ending.at, "unproven_recovery", text))


def _longest_health(hits: list[Hit], since: float) -> float:
    """Return the longest time from one good response to another after ``since``, with no failure at its location."""
    longest, good_since = -inf, dict.fromkeys((hit.location for hit in hits), inf)
    for hit in hits:
        if hit.answer == "ok":
            good_since = {location: min(at, hit.at) for location, at in good_since.items()}
            longest = max(longest, hit.at - good_since[hit.location]) if hit.at >= since else longest
        else:
            good_since[hit.location] = inf
    return longest
