"""Name the tenants or routes behind the outages that were estimated from counts, as those of a log are (pure)."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache

from cfa.reports.model.report import Downtime
from cfa.uptime.ledger.part_counts import PartCounts, PartRequests
from cfa.uptime.read_back import READ_BACK_SUMMARY
from fivenines_core.wire.interval import interval_of

MAX_NAMED = 3
MAX_SHARE_OF_OTHERS = 0.2
"""The other parts were spared if their share of the failures is below this fraction of their share of the requests.

So a large tenant is not named for an outage of the whole service, although most of the failures are its own.
"""


def with_failing_parts(rows: Sequence[Downtime], counts: PartCounts) -> Iterator[Downtime]:
    """Yield the rows, adding the ``parts`` of estimated outages. Recorded outages have theirs already."""
    requests_of = cache(lambda service: _requests_by_part(counts, service))
    for row in rows:
        if row.summary == READ_BACK_SUMMARY and row.service in counts.services:
            yield replace(row, parts=_failing_parts(row, requests_of(row.service)))
        else:
            yield row


def _requests_by_part(counts: PartCounts, service: str) -> dict[str, PartRequests]:
    """Return each part's requests, as the source with the most failures counted them."""
    requests = {}
    for part in counts.parts_of(service):
        if by_source := counts.requests_of(service, part):
            requests[part] = max(by_source.values(), key=lambda own: own.bad)
    return requests


def _failing_parts(row: Downtime, requests: dict[str, PartRequests]) -> tuple[str, ...]:
    """Return the few parts that had nearly all of an outage's failures, or nothing if it was wider than that."""
    failures = Counter[str]()
    for part, own in requests.items():
        if own.bad:
            is_during = (own.starts >= interval_of(row.began_at)) & (own.starts < row.ended_at)
            failures[part] = int(own.failed[is_during].sum())
    if not failures.total():
        return ()
    all_requests = sum(own.good + own.bad for own in requests.values())
    named = []
    for part, _ in failures.most_common(MAX_NAMED):
        named.append(part)
        failures_of_others = 1 - sum(failures[name] for name in named) / failures.total()
        requests_of_others = 1 - sum(requests[name].good + requests[name].bad for name in named) / all_requests
        if failures_of_others < MAX_SHARE_OF_OTHERS * requests_of_others:
            return tuple(named)
    return ()
