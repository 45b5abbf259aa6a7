"""Decide when within the scrape interval each target is read (pure).

For a page of a few hundred series, waking up costs more than the page: each scrape by itself takes a write to the
ledger and a round trip to the alarm engine. Targets that are read together share both. Many targets are still spread
over the interval, so that they neither hold up the event loop nor burden a server that they have in common.
"""

from math import ceil

GROUP_SIZE = 8


def phases_of(targets: int, interval_seconds: float) -> list[float]:
    """Return the seconds after which each of so many targets is first read."""
    groups = ceil(targets / GROUP_SIZE)
    return [interval_seconds * (index // GROUP_SIZE) / groups for index in range(targets)]
