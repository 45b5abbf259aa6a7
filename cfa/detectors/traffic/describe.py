"""Say who sees a service's failing traffic, how much of it fails, and where (pure)."""

from collections.abc import Mapping

from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.source import SourceTraffic
from cfa.detectors.traffic.tally import Tally, total
from cfa.statistics.count_policy import MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION
from cfa.uptime.counted_downtime import SAME_FAULT_FACTOR
from fivenines_core.wire.traffic import FailedShare, FailingTraffic, TrafficSource

MAX_WORST_PARTS = 3
MIN_UNEXPLAINED_SHARE = 0.03
"""If one source sees this much more of all requests fail, the failure is not limited to the other's parts."""
MIN_FAILURES_TO_COMPARE = 10
"""With fewer failures of late, chance would decide at each tick whether the other source sees them too."""
MIN_MISSING_FAILURES = 5
"""A source is called healthy only if it would have counted this many failures at the worst source's share."""

Sources = Mapping[TrafficSource, SourceTraffic]


def failing_parts(source: SourceTraffic) -> set[str]:
    """Return the parts to which a source's failure is limited, or just ``WHOLE`` if it is not limited to any."""
    failures = source.failures
    named = failures.keys() - {WHOLE}
    # A mild failure of one tenant must not make a silenced tenant's page into a page for the service.
    paging = {name for name in named if failures[name].severity == "page"}
    fails_elsewhere_too = WHOLE in failures and source.places.fails_beyond(paging or named)
    # Small tenants take long to prove their failure, even if they are hit as hard as a large one.
    is_general = fails_elsewhere_too or source.places.do_others_fail_alike(paging or named)
    if not named or is_general or (len(paging or named) > 1 and source.places.are_nearly_all(named)):
        return {WHOLE}
    return paging or named


def describe(sources: Sources, labels: Mapping[TrafficSource, str], lone_client: str | None) -> FailingTraffic:
    """Describe the open failures. ``labels`` says what each source's parts are, such as ``tenant``."""
    failing = {name: source for name, source in sources.items() if source.failures}
    shares = {name: _share_of(source) for name, source in failing.items()}
    worst_name = max(shares, key=lambda name: shares[name])
    worst = failing[worst_name]
    worst_share = shares[worst_name]

    # The other source may see the failure too, although its own test has not proved that yet.
    healthy = []
    compared = _latest(worst)
    if compared.bad < MIN_FAILURES_TO_COMPARE:
        compared = _counted(worst)
    for name in sorted(sources.keys() - failing.keys()):
        requests, failures = sources[name].counts.between(compared.since, compared.until)
        expected = worst_share * requests
        if failures >= max(MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION * expected):
            shares[name] = failures / requests
        elif expected >= MIN_MISSING_FAILURES and _has_counted_since(sources[name], worst):
            healthy.append(name)

    # A balancer may know neither tenants nor zones, so the servers supply those if they see the same failure.
    alike = [name for name in failing if shares[name] * SAME_FAULT_FACTOR >= worst_share]
    by_part = next((name for name in (worst_name, *alike) if labels.get(name)), worst_name)
    with_same_label = [source for name, source in failing.items() if labels.get(name) == labels.get(by_part)]
    parts = {part for source in with_same_label for part in failing_parts(source)}
    if _fails_beyond(worst, shares[by_part]) and labels.get(worst_name) != labels.get(by_part):
        parts.add(WHOLE)
    servers = failing["servers"].places if "servers" in alike else None
    counted = _counted(worst)
    return FailingTraffic(
        since=min(source.failing.first_failure_at for source in failing.values()),
        sources=_worst_first(shares),
        healthy_sources=tuple(healthy),
        failures=counted.bad,
        requests=counted.requests,
        part_label=labels.get(by_part, ""),
        worst_parts=_worst_parts(failing[by_part]),
        only_part=min(parts) if len(parts) == 1 and WHOLE not in parts else None,
        # A dominant tenant's failure pages as the whole service's, but the small ones may work.
        is_limited_to_parts=WHOLE not in parts or failing[by_part].places.spares_a_part(),
        zone=servers.concentration("zone") if servers else None,
        version=servers.concentration("version") if servers else None,
        lone_client=lone_client,
    )


def is_general_failure(sources: Sources) -> bool:
    """Return whether the service fails as a whole, and the failures of single parts do not explain that."""
    general = []
    explained_shares = []
    for source in sources.values():
        if not source.failures:
            continue
        if WHOLE in failing_parts(source) and not source.places.spares_a_part():
            general.append(source)
        else:
            explained_shares.append(_share_of(source))
    if not explained_shares:
        return bool(general)
    # A balancer that knows no tenants also counts a single tenant's failures as those of the whole.
    return any(_fails_beyond(source, max(explained_shares)) for source in general)


def _fails_beyond(source: SourceTraffic, explained_share: float) -> bool:
    """Return whether a source keeps counting clearly more failures than another's failing parts explain."""
    whole = source.failures.get(WHOLE)
    if whole is None or whole.severity != "page":
        return False
    return whole.held_share - explained_share >= MIN_UNEXPLAINED_SHARE


def _has_counted_since(source: SourceTraffic, failing: SourceTraffic) -> bool:
    """Return whether a source has a count from a time at which another's failure had surely begun."""
    _, began_by = failing.failing.first_failing
    return any(count.until >= began_by for count in source.counts.counts)


def _latest(source: SourceTraffic) -> Tally:
    return max((failure.latest for failure in source.failures.values()), key=lambda tally: tally.bad)


def _counted(source: SourceTraffic) -> Tally:
    """Return the requests of the whole since it began to fail, or else those of the failing parts."""
    failures = source.failures
    if WHOLE in failures:
        return failures[WHOLE].counted
    return total(failure.counted for failure in failures.values())


def _share_of(source: SourceTraffic) -> float:
    """Return the failed share of all the service's requests, of late."""
    if whole := source.failures.get(WHOLE):
        return whole.latest.share
    latest = _latest(source)
    requests, failures = source.counts.between(latest.since, latest.until)
    return failures / requests if requests else latest.share


def _worst_parts(source: SourceTraffic) -> tuple[FailedShare, ...]:
    named = {name: failure for name, failure in source.failures.items() if name != WHOLE}
    # A tenant that has given up has not recovered, but it has no share in what fails now.
    latest = source.places.parts_with_failures()
    still_failing = {name: failure for name, failure in named.items() if failure.is_failing and name in latest}
    shares = {name: failure.latest.share for name, failure in (still_failing or named).items()}
    return _worst_first(shares)[:MAX_WORST_PARTS]


def _worst_first(shares: Mapping[str, float] | Mapping[TrafficSource, float]) -> tuple[FailedShare, ...]:
    each = [FailedShare(name, share) for name, share in shares.items()]
    return tuple(sorted(each, key=lambda failed: (-failed.share, failed.name)))
