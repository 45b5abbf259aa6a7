"""Tell whether failed requests come from only a few clients, as a robot's do (pure)."""

from collections.abc import Iterable
from itertools import accumulate

NEARLY_ALL = 0.8
"""The share of the failures that the few addresses must have.

It is well below 1, because a site has other failures beside a robot's. At two real sites, the route that the robots
requested had 84 % and 91 % of all failures.
"""
FEW_ADDRESSES = 10
"""The most addresses that can count as few."""
LEAST_FAILURES = 4
"""An address counts only with this many failures. Otherwise any ten failures would come from "few" addresses."""
MANY_TIMES = 4
"""Two or more addresses count as few only if the site has this many times as many in all.

Otherwise they may be the proxies in front of the site, through which all clients come.
"""


def few_addresses(failures_by_address: Iterable[int], failures: int, addresses: int) -> int | None:
    """Return the number of addresses that have nearly all the failures, or None if they are not few.

    ``failures`` is the number of all failed requests, and ``addresses`` that of all the clients' addresses.
    """
    worst = sorted((each for each in failures_by_address if each >= LEAST_FAILURES), reverse=True)[:FEW_ADDRESSES]
    for count, covered in enumerate(accumulate(worst), 1):
        if covered >= NEARLY_ALL * failures:
            are_few = addresses > 1 if count == 1 else addresses >= MANY_TIMES * count
            return count if are_few else None
    return None
