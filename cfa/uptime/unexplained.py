"""Find the downtime that a source without parts, such as a balancer, has seen beyond the source with them (pure).

Requests that fail at a balancer never reach the servers, so no tenant's counts have them. They count for every tenant.
If the balancer sees 60 % fail and the servers 20 %, then half of what the servers would have answered is *unexplained*.

The code calls the source without parts the ``balancer`` and the other one the ``servers``, whichever they really are.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from math import inf

import msgspec

from cfa.uptime.book import UptimeBook
from cfa.uptime.ledger.interval_shares import NO_FAILURES
from cfa.uptime.lost_requests import max_lost_seconds
from cfa.uptime.record import OTHER_SOURCE, RecordedOutage
from cfa.uptime.scattered import LATE_SECONDS
from cfa.uptime.timeline import Timeline
from fivenines_core.model.spans import Span, Stretch, added_up, seconds_between, stretches_between, union
from fivenines_core.wire.interval import whole_intervals
from fivenines_core.wire.traffic import EvidenceSource

ACTIVE_SECONDS = 3_600
"""A part is charged if it had requests in an outage, or in this time before it."""
TOLERANCE = 0.5
"""Two sources do not count quite the same requests, so the balancer's share must exceed the servers' by a margin.

The margin is this fraction of ``share * (1 - share)``. It shrinks near 100 %, so that it can still be exceeded there.
"""
SAME_REQUESTS_TOLERANCE = 0.1
"""The smaller tolerance that applies if the ledger shows that both sources count the same requests."""
MIN_CONFIRMED = 0.5
"""The sums over the whole outage must confirm this fraction of the balancer's excess.

With less, the two sources have only dated the same failures differently.
"""
MIN_LOST = 0.1
"""Requests that never reached the servers must account for this fraction of the balancer's excess.

Otherwise the excess is put down to a tenant's retries, which inflate the share in a long sample.
"""
MIN_SECONDS = 1.0


def _outages_without_parts(book: UptimeBook, service: str, period: Span) -> list[RecordedOutage]:
    """Return the outages of a period that count for uptime, and whose source knows no parts."""
    start, end = period
    evidence = book.evidence(service, book.sources_of(service))
    outages = list(evidence.outages)
    for source, label in book.inventory.services[service].part_labels.items():
        if (evidence.late_time or evidence.read_back_time) and not label and source in book.sources_of(service):
            outages += _counted_late(_before_exclusions(book, service, source), source, period)
    return [each for each in outages if not each.knows_parts and start < each.ended_at and each.started_at < end]


def _counted_late(timeline: Timeline, source: EvidenceSource, period: Span) -> Iterator[RecordedOutage]:
    """Yield the failures that a source counted too late for the engine to record them."""
    stretches = list(timeline.ledger_stretches("estimated", *period))
    for start, end in union(stretch.span for stretch in stretches):
        yield RecordedOutage(
            id=f"late {source} {start}",
            service=timeline.service,
            source=source,
            started_at=start,
            stretches=tuple(stretches_between(stretches, start, end)),
            knows_parts=False,
        )


def active_time(outage: RecordedOutage) -> Span:
    """Return the time in which a part must have had a request to be charged."""
    return whole_intervals(outage.started_at - ACTIVE_SECONDS, outage.ended_at)


def unexplained_outages(book: UptimeBook, service: str, period: Span) -> Iterator[RecordedOutage]:
    """Yield what the parts' own failures leave unexplained of each outage in a period."""
    outages = _outages_without_parts(book, service, period)
    counted_until = book.record.parts_counted_until.get(service, inf)
    for source in sorted({outage.source for outage in outages}):
        own = [outage for outage in outages if outage.source == source]
        balancer = _before_exclusions(book, service, source)
        servers = _before_exclusions(book, service, OTHER_SOURCE[source])
        balancer_counts = book.evidence(service, [source]).requests.values()
        server_counts = book.evidence(service, [OTHER_SOURCE[source]]).requests.values()
        # The servers may have counted the same failures a minute later, or only as scattered ones.
        for start, end in union(
            whole_intervals(each.started_at - LATE_SECONDS, each.ended_at + LATE_SECONDS) for each in own
        ):
            together = [outage for outage in own if start <= outage.started_at < end]
            # While the failure goes on, either source may be ahead of the other.
            recorded_until = max((each.ended_at for each in together if each.is_ongoing), default=inf)
            compared = (start, min(end, counted_until, recorded_until))
            of_servers = added_up(servers.stretches(*compared))
            lost_seconds = max_lost_seconds(balancer_counts, server_counts, compared)
            yield from _compare(together, balancer.stretches(*compared), of_servers, compared, lost_seconds)


def _before_exclusions(book: UptimeBook, service: str, source: EvidenceSource) -> Timeline:
    """Return one source's timeline with nothing excused, so that all failures that it saw are compared."""
    evidence = book.evidence(service, [source])
    requests = {number: replace(counts, flagged=NO_FAILURES) for number, counts in evidence.requests.items()}
    return Timeline(replace(evidence, excuses=(), requests=requests))


def _compare(
    outages: Sequence[RecordedOutage],
    of_balancer: Sequence[Stretch],
    of_servers: Sequence[Stretch],
    compared: Span,
    lost_seconds: float | None,
) -> Iterator[RecordedOutage]:
    """Yield the balancer's ``outages``, reduced to the downtime that the servers do not explain.

    ``lost_seconds`` is the most downtime that requests lost between the two amount to. It is None unless both count the
    same requests.
    """
    explained_seconds = sum(each.seconds for each in of_servers)
    extra_seconds = sum(each.seconds for each in of_balancer) - explained_seconds
    recorded = [stretches_between(outage.stretches, *compared) for outage in outages]
    # While a large tenant fails, a fault of the balancer itself raises the share only a little. The smaller tolerance
    # then applies, provided that the counts show lost requests.
    if lost_seconds is not None and extra_seconds < explained_seconds:
        if lost_seconds < MIN_LOST * extra_seconds:
            return
        worse = [_worse_at_the_time(stretches, of_servers) for stretches in recorded]
    else:
        worse = [_clearly_worse(stretches, of_servers) for stretches in recorded]
    # ``apparent_seconds`` is the balancer's excess in its worse stretches alone, and ``extra_seconds`` its excess over
    # the whole time. A failure that the two sources merely date differently adds only to the first.
    apparent_seconds = sum(each.seconds - seconds_between(of_servers, *each.span) for some in worse for each in some)
    if apparent_seconds < MIN_SECONDS or extra_seconds < MIN_CONFIRMED * apparent_seconds:
        return
    confirmed = min(1.0, extra_seconds / apparent_seconds)
    for outage, stretches in zip(outages, worse, strict=True):
        unexplained = []
        for start, end, share in stretches:
            explained = seconds_between(of_servers, start, end) / (end - start)
            unexplained.append(Stretch(start, end, confirmed * (share - explained) / (1 - explained)))
        if unexplained:
            yield msgspec.structs.replace(
                outage,
                stretches=tuple(unexplained),
                failed=(),
                estimate="unexplained",
                summary=f"estimated from failed requests that only the {outage.source} saw",
            )


def _worse_at_the_time(stretches: Sequence[Stretch], of_servers: Sequence[Stretch]) -> list[Stretch]:
    """Return those of an outage's stretches that are worse than what the servers saw in the same time."""
    worse = []
    for stretch in stretches:
        # The servers' highest share is used, since the sources date the start and end of a failure differently.
        highest = max((each.share for each in stretches_between(of_servers, *stretch.span)), default=0.0)
        if stretch.share > highest + SAME_REQUESTS_TOLERANCE * highest * (1 - highest):
            worse.append(stretch)
    return worse


def _clearly_worse(stretches: Sequence[Stretch], of_servers: Sequence[Stretch]) -> list[Stretch]:
    """Return those of an outage's stretches that are worse than anything that the servers saw at about their time."""
    worse = []
    for stretch in stretches:
        since = max(stretches[0].start, stretch.start - LATE_SECONDS)
        until = min(stretches[-1].end, stretch.end + LATE_SECONDS)
        highest = max((each.share for each in stretches_between(of_servers, since, until)), default=0.0)
        if stretch.share > highest + TOLERANCE * highest * (1 - highest):
            worse.append(stretch)
    return worse


def on_top_of(own: Sequence[RecordedOutage], unexplained: RecordedOutage) -> RecordedOutage:
    """Return an unexplained outage as one part has it: it can hit only the requests that do not fail anyway."""
    failing = added_up(stretch for outage in own for stretch in outage.stretches)
    stretches = []
    for start, end, share in unexplained.stretches:
        edges = sorted({start, end, *(at for each in stretches_between(failing, start, end) for at in each.span)})
        for since, until in pairwise(edges):
            working = 1 - seconds_between(failing, since, until) / (until - since)
            if working > 0:
                stretches.append(Stretch(since, until, share * working))
    return msgspec.structs.replace(unexplained, stretches=tuple(stretches))
