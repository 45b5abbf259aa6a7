"""Decide which slots the ledger must keep, so that contracts can be counted by minutes (pure)."""

from collections.abc import Iterable

from fivenines_core.model.contracts import Sla
from fivenines_core.wire.interval import BAD_MINUTE_SHARE

ANY_FAILURE = 0.0


def kept_share(slas: Iterable[Sla]) -> float:
    """Return the share of a minute's requests that must have failed for its slots to be kept.

    That is the lowest share that matters to fivenines' own rule, or to a contract that counts requests by the minute.
    A contract with longer intervals needs only the five-minute counts.
    """
    shares = [BAD_MINUTE_SHARE]
    for sla in slas:
        counting = sla.counting
        if counting.interval == "1m" and counting.uptime_from != ("checks",):
            shares.append(counting.down_at.share if counting.down_at else ANY_FAILURE)
    return min(shares)
