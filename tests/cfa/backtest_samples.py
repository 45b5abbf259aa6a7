"""A sample outage for backtests."""

from tests.cfa.world import REFUSED, Answer, Attempt, World

OUTAGE, SECONDS = 65.0, 130.0


def refused(_world: World, attempt: Attempt) -> Answer | None:
    return REFUSED if attempt.endpoint == "standard" else None
