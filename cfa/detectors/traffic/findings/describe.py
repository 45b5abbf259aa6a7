"""Describe a service's failing traffic: which sources see it, how much of it fails, and where (pure).

An *echo* is one source's failure of the whole that only repeats the failed requests of the other source's failing parts.
Any other failure of the whole is *general*. A failure's ``share`` is of its part's requests, and ``share_of_all`` of the
service's.

For example, the tenant acme makes a fifth of all requests, and half of them fail. The servers report a failure of the
part acme, with a ``share`` of 0.5 and a ``share_of_all`` of 0.1. A load balancer that knows no tenants sees 10 % of the
whole fail. That is an echo, so the description says that only acme fails.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from cfa.detectors.traffic.failures.source import Sources, SourceTraffic
from cfa.detectors.traffic.findings.measuring import Judged
from cfa.detectors.traffic.findings.places import Places
from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure, most_relevant
from cfa.detectors.traffic.model.thresholds import MAX_RHYTHM_SECONDS, MISSING_TO_SEEM_WELL, TELLING_FAILURES
from cfa.statistics.count_policy import MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION
from fivenines_core.wire.traffic import MAX_WORST_PARTS, UNSPLIT, FailedShare, FailingTraffic, TrafficSource

SAME_FAULT_FACTOR = 1.5
"""If one source sees up to this many times the other's share, both see the same fault."""

type JudgedSources = Mapping[TrafficSource, Judged]


def describe(failures: Sequence[TrafficFailure], sources: Sources, judged: JudgedSources) -> FailingTraffic:
    """Describe some failures. ``judged`` has the sources that have any of them."""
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

    # A source that reports no failure of its own may still have counted this one. Its lost writers may fail unseen.
    lost = {name: _lost_writers(source, main, judged[worst_source].tick.at) for name, source in sources.items()}
    healthy = []
    for name in sorted(sources.keys() - shares.keys()):
        share = _share_at(sources[name], main)
        if share:
            shares[name] = share
        elif share is not None and not lost[name]:  # zero means that it sees nothing, and None that it cannot tell
            healthy.append(name)

    # Name the parts that fail by themselves. If only an echo is shown, name the parts whose failures it repeats.
    echoed = {part for failure in shown for part in failure.echo_of}
    part_failures = [each for each in shown if each.part != WHOLE]
    if not part_failures:
        part_failures = [each for each in failures if each.part in echoed]
    label, parts = _failing_parts(part_failures, sources)
    general = [failure for failure in shown if failure.is_general]
    is_limited = bool(parts) and not general
    # If no part is named yet, name those that a general failure has hit most often. That needs a source with parts.
    counted_by_part = next((failure for failure in general if sources[failure.source].may_have_parts), None)
    if counted_by_part and not parts:
        label = sources[counted_by_part.source].part_label or ""
        parts = _parts_with_most_failures(counted_by_part, judged[counted_by_part.source])

    # A balancer may know no zones, so the servers supply those if they see the same failure.
    do_servers_agree = shares.get("servers", 0.0) * SAME_FAULT_FACTOR >= shares[worst_source]
    places = _places_at(judged["servers"], failures) if do_servers_agree and "servers" in judged else None
    version = places.concentration(lambda origin: origin.version) if places else None
    at_worst_source = [each for each in shown if each.source == worst_source]
    return FailingTraffic(
        since=min(failure.traced_to for failure in shown),
        sources=tuple(_worst_first(FailedShare(name, share) for name, share in shares.items())),
        healthy_sources=tuple(healthy),
        failures=sum(each.failed_requests for each in at_worst_source),
        requests=sum(each.requests for each in at_worst_source),
        status=_commonest_status(part_failures if is_limited else shown, judged) or _commonest_status(relevant, judged),
        part_label=label or next((source.part_label for source in sources.values() if source.part_label), ""),
        worst_parts=tuple(parts[:MAX_WORST_PARTS]),
        part_count=len(parts) if is_limited else 0,
        lowest_part_share=parts[-1].share if is_limited else 0.0,
        only_part=parts[0].name if is_limited and len(parts) == 1 else None,
        is_limited_to_parts=is_limited,
        zone=places.concentration(lambda origin: origin.zone) if places else None,
        version=version,
        newer_version=_newer_version(sources["servers"], version) if version else None,
        lost_writers=tuple(sorted(name for names in lost.values() for name in names)),
    )


def _lost_writers(source: SourceTraffic, failure: TrafficFailure, now: float) -> list[str]:
    """Return the writers that were lost with a failure, or since."""
    lost = source.writers.lost(now)
    recent = [name for name, writer in lost.items() if writer.counted_until > failure.traced_to - MAX_RHYTHM_SECONDS]
    return source.writers.shown_names(recent)


def _places_at(servers: Judged, failures: Sequence[TrafficFailure]) -> Places | None:
    """Return the requests of the servers' largest failure, so that they can be compared by zone or version."""
    own = most_relevant([failure for failure in failures if failure.source == servers.name])
    if not own:
        return None
    part = max(own, key=lambda failure: failure.share_of_all).part
    return Places(part, servers.failures[part], servers.source.tracked, servers.tick)


def _newer_version(servers: SourceTraffic, version: str) -> str | None:
    """Return a version that appeared after this one. Its migration may be what has broken the older."""
    newest = max(servers.versions, key=lambda each: servers.versions[each], default="")
    # Servers are read in turn, so those that were there from the start appear a moment apart.
    is_later = servers.versions.get(newest, 0.0) > servers.versions.get(version, 0.0) + servers.delay_seconds
    return newest if newest and is_later else None


def _share_at(source: SourceTraffic, seen: TrafficFailure) -> float | None:
    """Return the share that another source counts of a failure: zero if it sees nothing, and None if it cannot tell."""
    history = source.tracked.history
    if history.until < seen.began_by:
        return None
    table = source.tracked.unsettled()
    everything = table.together().between(*seen.shown_time)
    part = seen.part if seen.part in history.columns else WHOLE
    failed = source.tracked.counts_of(part, table, source.tracked.in_whole(table)).between(*seen.shown_time).failed
    # This source would have counted ``expected`` failures if it saw the same as the worst source.
    expected = seen.share_of_all * everything.requests
    if failed >= max(MIN_CONFIRMING_FAILURES, MIN_CONFIRMING_FRACTION * expected):
        return float(failed / everything.requests)
    if expected >= MISSING_TO_SEEM_WELL and not source.has_failures:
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


def _parts_with_most_failures(general: TrafficFailure, judged: Judged) -> list[FailedShare]:
    """Return the parts that a general failure has hit most often. By share, small parts would lead by chance."""
    _, failed_by = general.last_count
    sums = judged.tick.aligned(judged.tick.table, failed_by).between(*general.shown_time)
    history = judged.source.tracked.history
    failed = np.where(judged.in_whole & ~history.mask([UNSPLIT]), sums.failed, 0)
    names = list(history.columns)
    most_failed = np.argsort(-failed)[:MAX_WORST_PARTS].tolist()
    columns = [column for column in most_failed if failed[column] >= TELLING_FAILURES]
    return _worst_first(FailedShare(names[column], float(sums.share[column])) for column in columns)


def _commonest_status(failures: Sequence[TrafficFailure], judged: JudgedSources) -> str:
    statuses = Counter[str]()
    for name, each in judged.items():
        own = [failure for failure in failures if failure.source == name]
        history = each.source.tracked.history
        is_included = history.mask(failure.part for failure in own)
        if any(failure.part == WHOLE for failure in own):
            is_included |= each.in_whole
        if own:
            statuses.update(history.statuses_since(min(failure.shown_time[0] for failure in own), is_included))
    commonest_first = [status for status, _ in statuses.most_common()]
    if not commonest_first:
        return ""
    # A client may count as ``HTTP 5xx`` or ``outcome=failed`` what the servers know to be ``HTTP 503``. The exact
    # status is preferred if it was counted more than half as often.
    commonest, *others = commonest_first
    prefix_of_exact = "HTTP" if "=" in commonest else commonest.removesuffix("xx")
    exact = (status for status in others if status.startswith(prefix_of_exact))
    return next((status for status in exact if statuses[status] > statuses[commonest] / 2), commonest)


def _worst_first(shares: Iterable[FailedShare]) -> list[FailedShare]:
    return sorted(shares, key=lambda failed: (-failed.share, failed.name))
