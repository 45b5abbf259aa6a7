"""Name the tenants or routes behind the outages that have no incident, such as those in a log's past (pure)."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from heapq import nlargest
from typing import NamedTuple

from cfa.uptime.episodes import MIN_FAILURES
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.counts import Requests
from cfa.uptime.rows import DowntimeRow

MAX_NAMED = 3
MAX_SEARCHED = 10
"""A service may have thousands of rows of scattered failures, so only its worst parts are looked for in them."""
MAX_SHARE_OF_OTHERS = 0.2
"""The other parts were spared if their share of the failures is below this fraction of their share of the requests.

So a large tenant is not named for an outage of the whole service, although most of the failures are its own.
"""


class _Part(NamedTuple):
    """The number of a part's requests and failures in the period, and its failing intervals."""

    total: int
    failed: int
    requests: Requests


def with_failing_parts[Row: DowntimeRow](rows: Sequence[Row], counts: PartCounts) -> Iterator[Row]:
    """Yield the rows, adding the ``parts`` of outages of requests. Those with an incident have theirs already."""
    requests_of = cache(lambda service: _requests_by_part(counts, service))
    worst_of = cache(lambda service: _worst_parts(requests_of(service)))
    for row in rows:
        is_of_requests = row.seen_by and "checks" not in row.seen_by
        if is_of_requests and not row.incident and row.service in counts.services:
            yield replace(row, parts=_failing_parts(row, requests_of(row.service)))
        elif row.kind == "counted" and not row.incident and row.service in counts.services:
            yield replace(row, parts=_parts_that_were_down(row, worst_of(row.service)))
        else:
            yield row


def _worst_parts(requests: dict[str, _Part]) -> dict[str, _Part]:
    return dict(nlargest(MAX_SEARCHED, requests.items(), key=lambda item: item[1].failed / max(1, item[1].total)))


def _parts_that_were_down(row: DowntimeRow, requests: dict[str, _Part]) -> tuple[str, ...]:
    """Return the parts whose outage is behind a row of scattered failures. A small tenant's is no more to its service."""
    if row.failed_requests < MIN_FAILURES:
        return ()
    failures = {}
    for part, own in requests.items():
        good, failed = own.requests.counted_in(row.began_at, row.ended_at)
        if failed >= MIN_FAILURES and failed > good:
            failures[part] = failed
    of_others = 1 - sum(failures.values()) / row.failed_requests
    return tuple(failures) if of_others < MAX_SHARE_OF_OTHERS else ()


def _requests_by_part(counts: PartCounts, service: str) -> dict[str, _Part]:
    """Return each part's requests, as the source with the most failures counted them."""
    requests = {}
    for part in counts.parts_of(service):
        source, sums = max(counts.sums_of(service, part).items(), key=lambda item: item[1].bad)
        requests[part] = _Part(sums.good + sums.bad, sums.bad, counts.requests_of(service, part)[source])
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
