"""Name the tenants or routes behind the outages that have no incident, such as those in a log's past (pure)."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple, TypeVar

from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.counts import Requests
from cfa.uptime.rows import DowntimeRow

MAX_NAMED = 3
MAX_SHARE_OF_OTHERS = 0.2
"""The other parts were spared if their share of the failures is below this fraction of their share of the requests.

So a large tenant is not named for an outage of the whole service, although most of the failures are its own.
"""

_Row = TypeVar("_Row", bound=DowntimeRow)


class _Part(NamedTuple):
    """The number of a part's requests in the period, and its failing intervals."""

    total: int
    requests: Requests


def with_failing_parts(rows: Sequence[_Row], counts: PartCounts) -> Iterator[_Row]:
    """Yield the rows, adding the ``parts`` of outages of requests. Those with an incident have theirs already."""
    requests_of = cache(lambda service: _requests_by_part(counts, service))
    for row in rows:
        is_of_requests = row.seen_by and "checks" not in row.seen_by
        if is_of_requests and not row.incident and row.service in counts.services:
            yield replace(row, parts=_failing_parts(row, requests_of(row.service)))
        else:
            yield row


def _requests_by_part(counts: PartCounts, service: str) -> dict[str, _Part]:
    """Return each part's requests, as the source with the most failures counted them."""
    requests = {}
    for part in counts.parts_of(service):
        source, sums = max(counts.sums_of(service, part).items(), key=lambda item: item[1].bad)
        requests[part] = _Part(sums.good + sums.bad, counts.requests_of(service, part)[source])
    return requests


def _failing_parts(row: DowntimeRow, requests: dict[str, _Part]) -> tuple[str, ...]:
    """Return the few parts that had nearly all of an outage's failures, or nothing if it was wider than that."""
    failures = Counter[str]()
    for part, own in requests.items():
        if own.requests.has_failures:
            _, failed = own.requests.counted_in(row.began_at, row.ended_at)
            failures[part] = round(failed)
    if not failures.total():
        return ()
    all_requests = max(1, sum(own.total for own in requests.values()))
    named = []
    for part, _ in failures.most_common(MAX_NAMED):
        named.append(part)
        failures_of_others = 1 - sum(failures[name] for name in named) / failures.total()
        requests_of_others = 1 - sum(requests[name].total for name in named) / all_requests
        if failures_of_others < MAX_SHARE_OF_OTHERS * requests_of_others:
            return tuple(named)
    return ()
