"""Describe a service's failing traffic: which sources see it, how much of it fails, and where (pure).

A *source* counts the requests: the service's servers, or clients such as a load balancer. A *part* is a tenant or a
route, and ``WHOLE`` is the service without the parts that fail by themselves. An *echo* is one source's failure of the
whole that only repeats the failed requests of the other source's failing parts. Any other failure of the whole is
*general*. A failure's ``share`` is the fraction of its part's requests that fail, and ``share_of_all`` that of the
service's. It is *due* once it deserves a page or a ticket.

For example, the tenant acme makes a fifth of all requests, and half of them fail. The servers report a failure of the
part acme, with a ``share`` of 0.5 and a ``share_of_all`` of 0.1. A load balancer that knows no tenants sees 10 % of the
whole fail. That is an echo, so the description says that only acme fails.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import MAX_WORST_PARTS, WHOLE, TrafficFailure, most_relevant
from cfa.statistics.count_policy import MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION
from fivenines_core.wire.traffic import UNSPLIT, FailedShare, FailingTraffic, TrafficSource

SAME_FAULT_FACTOR = 1.5
"""If one source sees up to this many times the other's share, both see the same fault."""
MIN_MISSING_FAILURES = 5
"""A source is called healthy only if it would have counted this many failures at the worst source's share."""
MIN_FAILURES_TO_NAME = 10
"""In a general failure, a part needs this many failed requests to be named among the worst."""

Sources = Mapping[TrafficSource, SourceTraffic]


def describe(
    failures: Sequence[TrafficFailure],
    sources: Sources,
    tables: Mapping[TrafficSource, CountTable],
    lone_client: str | None,
) -> FailingTraffic:
    """Describe the open failures. ``tables`` has the counts of their sources."""
    relevant = most_relevant(failures)
    shown = [failure for failure in relevant if not failure.echo_of] or relevant

    # Find the source that sees the highest share of failed requests, and its largest failure.
    shares: dict[TrafficSource, float] = {}
    for failure in shown:
        shares[failure.source] = min(1.0, shares.get(failure.source, 0.0) + failure.share_of_all)
    worst_source = max(shares, key=lambda name: shares[name])
    main = max((each for each in shown if each.source == worst_source), key=lambda each: each.share_of_all)

    # An echo also has the failed requests of parts that are muted, or have just recovered, so its share is capped.
    for failure in relevant:
        if failure.echo_of:
            shares.setdefault(failure.source, min(failure.share_of_all, shares[worst_source]))

    # A source that reports no failure of its own may still have counted this one.
    healthy = []
    for name in sorted(sources.keys() - shares.keys()):
        share = _share_at(sources[name], main)
        if share:
            shares[name] = share
        elif share is not None:
            healthy.append(name)

    # A balancer may know no zones, so the servers supply those if they see the same failure.
    do_servers_agree = shares.get("servers", 0.0) * SAME_FAULT_FACTOR >= shares[worst_source]
    servers = sources["servers"] if do_servers_agree and "servers" in shares else None

    # Name the parts that fail by themselves. If only an echo is shown, name the parts whose failures it repeats.
    echoed = {part for failure in shown for part in failure.echo_of}
    part_failures = [each for each in shown if each.part != WHOLE]
    if not part_failures:
        part_failures = [each for each in failures if each.part in echoed]
    label, parts = _failing_parts(part_failures, sources)
    general = [failure for failure in shown if failure.is_general]
    is_limited = bool(parts) and not general
    # If no part is named yet, name those that a general failure has hit most often. That needs a source with parts.
    # ``part_label`` is "" if a source is configured without parts. It is None if the source pushes its counts without
    # any configuration, and such counts may have parts.
    counted_by_part = next((failure for failure in general if sources[failure.source].part_label != ""), None)
    if counted_by_part and not parts:
        label = sources[counted_by_part.source].part_label or ""
        parts = _parts_with_most_failures(
            counted_by_part, sources[counted_by_part.source], tables[counted_by_part.source]
        )

    counted = [each for each in shown if each.source == worst_source]
    return FailingTraffic(
        since=min(failure.traced_to for failure in shown),
        sources=tuple(_worst_first(FailedShare(name, share) for name, share in shares.items())),
        healthy_sources=tuple(healthy),
        failures=sum(each.failed_requests for each in counted),
        requests=sum(each.requests for each in counted),
        status=_commonest_status(part_failures if is_limited else shown, sources)
        or _commonest_status(relevant, sources),
        part_label=label or next((source.part_label for source in sources.values() if source.part_label), ""),
        worst_parts=tuple(parts[:MAX_WORST_PARTS]),
        part_count=len(parts) if is_limited else 0,
        lowest_part_share=parts[-1].share if is_limited else 0.0,
        only_part=parts[0].name if is_limited and len(parts) == 1 else None,
        is_limited_to_parts=is_limited,
        zone=servers.concentration("zone") if servers else None,
        version=servers.concentration("version") if servers else None,
        lone_client=lone_client,
    )


def _share_at(source: SourceTraffic, seen: TrafficFailure) -> float | None:
    """Return the share that another source counts of a failure: zero if it sees nothing, and None if it cannot tell."""
    history = source.subjects.history
    if history.until < seen.began_by:
        return None
    table = history.table()
    everything = table.together().between(*seen.shown_time)
    if seen.part in history.columns:
        failed = table.select(history.columns[seen.part]).between(*seen.shown_time).failed
    else:
        failed = table.together(source.subjects.in_whole(table)).between(*seen.shown_time).failed
    # This source would have counted ``expected`` failures if it saw the same as the worst source.
    expected = seen.share_of_all * everything.requests
    if failed >= max(MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION * expected):
        return float(failed / everything.requests)
    if expected >= MIN_MISSING_FAILURES and not source.has_failures:
        return 0.0
    return None


def _failing_parts(failures: Sequence[TrafficFailure], sources: Sources) -> tuple[str, list[FailedShare]]:
    """Return the failing parts' label and their shares. Servers may count by route, and clients by tenant."""
    if not failures:
        return "", []
    worst_first = sorted(failures, key=lambda failure: (-round(failure.share, 2), -failure.share_of_all))
    label = sources[worst_first[0].source].part_label
    parts: dict[str, FailedShare] = {}
    for failure in worst_first:
        if sources[failure.source].part_label == label:
            parts.setdefault(failure.part, FailedShare(failure.part, failure.share))
    return label or "", list(parts.values())


def _parts_with_most_failures(general: TrafficFailure, source: SourceTraffic, table: CountTable) -> list[FailedShare]:
    """Return the parts that a general failure has hit most often. By share, small parts would lead by chance."""
    sums = table.between(*general.shown_time)
    history = source.subjects.history
    can_be_named = source.subjects.in_whole(table) & ~history.mask([UNSPLIT])
    failed = np.where(can_be_named, sums.failed, 0)
    names = list(history.columns)
    most_failed = np.argsort(-failed)[:MAX_WORST_PARTS].tolist()
    columns = [column for column in most_failed if failed[column] >= MIN_FAILURES_TO_NAME]
    return _worst_first(FailedShare(names[column], float(sums.share[column])) for column in columns)


def _commonest_status(failures: Sequence[TrafficFailure], sources: Sources) -> str:
    statuses = Counter[str]()
    for failure in failures:
        statuses.update(sources[failure.source].failures[failure.part].statuses)
    commonest_first = [status for status, _ in statuses.most_common()]
    if not commonest_first:
        return ""
    # A balancer may count as ``HTTP 5xx`` what the servers know to be ``HTTP 503``. The exact status is preferred
    # if it was counted more than half as often.
    commonest, *others = commonest_first
    exact = (status for status in others if status.startswith(commonest.removesuffix("xx")))
    return next((status for status in exact if statuses[status] > statuses[commonest] / 2), commonest)


def _worst_first(shares: Iterable[FailedShare]) -> list[FailedShare]:
    return sorted(shares, key=lambda failed: (-failed.share, failed.name))
