"""Date a batch of one writer's counts, take our own probes off, and add it to its source (pure).

A count's *own* time is the one that its writer gives it. The writer's clock may move it, so that a server whose clock is
two minutes behind still fails *now*. A count that is too old for that is kept as a *late* one.
"""

from collections.abc import Iterable
from typing import Literal, NamedTuple

from cfa.detectors.traffic.counts.clock import WriterClock
from cfa.detectors.traffic.counts.own_probes import OwnProbes
from cfa.detectors.traffic.counts.sample_counts import SampleCounts
from cfa.detectors.traffic.counts.writers import Writer, Writers
from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.model.count_table import Origin
from cfa.detectors.traffic.model.thresholds import MAX_LATE_SECONDS
from cfa.detectors.traffic.service import ServiceTraffic
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.late_counts import FRESH_SECONDS
from fivenines_core.model.spans import Span
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import PartReadings
from fivenines_core.wire.traffic import MIN_FRACTION_OF_PROBES, OTHER, TrafficSource

MIN_DILUTING_SHARE = 0.1
"""Probes that are a smaller share of a writer's requests change its failed share too little to matter."""


class ReadTime(NamedTuple):
    """A time for which a service's servers or clients could be read."""

    service: str
    since: float
    until: float
    has_late_failures: bool = False
    """True if samples were missed, so that the failed requests of this time were counted only at its end."""
    is_redated: bool = False
    """True if the detector has moved late or misdated counts to this time. The ledger has them at their writer's."""
    counted_by: TrafficSource | None = None
    """The source of the count that covers this time, or None if it does not come from a count."""


class CountingWriter(NamedTuple):
    """The writer that has counted some requests, and the ``way`` by which they have come."""

    service: str
    source: TrafficSource
    writer: str
    way: Literal["scrape", "log", "push"]
    client: str
    """The writer without the number of its replica."""
    is_instance: bool = False
    """True if it is a process behind a Prometheus."""
    process: str = ""
    """The pod or host of a replica that pushes metrics."""


def count_batch(
    traffic: ServiceTraffic, service: MonitoredService, sender: CountingWriter, batch: list[PartReadings], at: float
) -> list[ReadTime]:
    """Take in one writer's counts. If they were late or had to be moved, return the times at which they now stand."""
    source = traffic.source(sender.source)
    writer = source.writers.named(sender.writer, at)
    writer.is_instance = sender.is_instance
    writer.process = sender.process
    own_times = [covered_by(parts, at) for parts in batch]
    times = _date_batch(writer, sender, own_times, at)  # None stands for a late count
    _note_backlog(source.writers, writer, own_times, at, is_backlog=not any(times))
    if any(times) and sender.way == "log":
        # A log is reported as unreadable as soon as one file is. Fresh counts show that the others are still read.
        source.writers.record_reading(at)

    # Which tenant has our probes is a guess, so it is made only while they dilute failures.
    guesses_tenant = service.may_count_probes_as_a_tenant and _may_be_diluted(batch, service)
    moved_seconds = []  # how far each count with failures was moved from its own time
    for parts, own_time, time in zip(batch, own_times, times, strict=True):
        own_since, own_until = own_time
        # A late count is not moved to the present, but is still corrected for its writer's clock.
        covered = time or (own_since + writer.shift, own_until + writer.shift)
        counts = _real_counts(traffic, sender, parts, covered, guesses_tenant=guesses_tenant)
        if not counts.requests and not counts.refusals:
            continue
        origin = _origin_of(sender, parts, counts)
        writer.client = origin.client
        writer.ledger_name = parts.series.host
        if parts.has_overflowed:
            source.overflowed_at = at
        if time is None:
            source.add_late(counts, origin)
            continue
        for piece in _with_timeouts_apart(counts, writer, own_time, parts.timeout_seconds):
            source.tracked.history.add(piece, origin)
            writer.record_count(piece.covered)
            if piece.failures:
                _, until = piece.covered
                moved_seconds.append(until - own_until)
    if moved_seconds:
        writer.moved_seconds = min(max(moved_seconds), MAX_LATE_SECONDS)

    # The caller is told where moved counts now stand, so that an all-clear does not report a gap there.
    oldest, _ = min(own_times)
    is_punctual = sender.way == "scrape" or (times == own_times and at - oldest <= FRESH_SECONDS)
    return [] if is_punctual else [ReadTime(sender.service, *time, is_redated=True) for time in times if time]


def count_missed(source: SourceTraffic, samples: Iterable[PartReadings], at: float) -> None:
    """Take in what Prometheus has kept of a time in which the collector was off. It does not name the writers."""
    for parts in samples:
        source.add_late(SampleCounts.of(parts, covered_by(parts, at)), Origin())


def _note_backlog(writers: Writers, writer: Writer, own_times: list[Span], at: float, *, is_backlog: bool) -> None:
    """Note how far a writer has come, if nothing in its batch is about the present."""
    writer.backlog_until = None
    if is_backlog:
        writer.backlog_until = max(until for _, until in own_times) + writer.shift
        writers.backlog_at = at


def _date_batch(writer: Writer, sender: CountingWriter, own_times: list[Span], at: float) -> list[Span | None]:
    """Return the time that each count stands for, or None if it is too old to page."""
    if sender.way == "scrape":
        return [(since, until) if at - until <= FRESH_SECONDS else None for since, until in own_times]
    writer.heard_at = at
    writer.clock = writer.clock or WriterClock()
    return writer.clock.date(own_times, float(int(at) + 1))


def _with_timeouts_apart(
    counts: SampleCounts, writer: Writer, own_time: Span, timeout_seconds: float
) -> list[SampleCounts]:
    """Return a sample as it is, or with its failures split off and dated by when they were logged.

    Some logs date a request by its start. A timeout then shares a sample with successes that were logged much earlier.
    """
    logged = writer.clock.date_timeouts(own_time, timeout_seconds) if writer.clock and counts.failures else None
    if logged is None:
        return [counts]
    return [piece for piece in counts.split_off_failures(logged) if piece.requests or piece.refusals]


def _may_be_diluted(batch: list[PartReadings], service: MonitoredService) -> bool:
    """Return whether a batch has failures, and so few requests that our probes may be many of them."""
    counts = [(outcome, sum(by_part.values())) for parts in batch for outcome, by_part in parts.counts.items()]
    has_failures = any(count for outcome, count in counts if outcome.is_bad)
    probes = service.probes_per_second * max(parts.covered_seconds for parts in batch)
    return has_failures and probes >= MIN_DILUTING_SHARE * sum(count for _, count in counts)


def _real_counts(
    traffic: ServiceTraffic, sender: CountingWriter, parts: PartReadings, covered: Span, *, guesses_tenant: bool
) -> SampleCounts:
    """Return a sample without our own probes."""
    counts = SampleCounts.of(parts, covered)
    if sender.source == "servers":
        for part in traffic.probes.keys() & counts.requests.keys():
            counts.subtract_probes(part, traffic.probes[part])
        if guesses_tenant and OTHER in traffic.probes:
            _subtract_from_a_tenant(counts, traffic.probes[OTHER], traffic.source("servers"))
    return counts


def _subtract_from_a_tenant(counts: SampleCounts, probes: OwnProbes, servers: SourceTraffic) -> None:
    """Take probes off the healthy tenant whose requests are most like them, such as ``anonymous``.

    A tenant that fails keeps its successes, so that a wrong guess makes no tenant look worse.
    """
    tracked = servers.tracked
    expected = probes.good_in(counts.covered) / len(servers.writers.by_name)
    if not expected or OTHER in tracked.history.columns:
        return
    failing = {*counts.failures, *tracked.suspects, *tracked.failures}
    large_enough = [part for part, count in counts.requests.items() if count >= MIN_FRACTION_OF_PROBES * expected]
    if healthy := [part for part in large_enough if part not in failing]:
        counts.subtract_probes(min(healthy, key=lambda part: abs(counts.requests[part] - expected)), probes)


def _origin_of(sender: CountingWriter, parts: PartReadings, counts: SampleCounts) -> Origin:
    if sender.source == "servers":
        return Origin(sender.writer, parts.series.zone, parts.series.software_version or "")
    # If most of its failed requests have reached the service, the client is not to blame.
    was_answered = 2 * _answered_failures(sender, parts) > counts.failures.total()
    return Origin(sender.writer, client=sender.client, was_answered=was_answered)


def _answered_failures(sender: CountingWriter, parts: PartReadings) -> int:
    """Return the failed requests that are known to have reached the service: those with a 5xx status, or in its log."""
    if sender.way == "scrape":
        return sum(sum(by_part.values()) for status, by_part in parts.statuses.items() if status.startswith("HTTP 5"))
    return sum(parts.counts.get(Outcome.SERVER_FAULT, {}).values())


def covered_by(parts: PartReadings, at: float) -> Span:
    """Return the time that a count covers."""
    # The reporter's clock may be ahead, so a count from the future ends with the current second.
    until = float(min(parts.at, int(at)) + 1)
    return until - parts.covered_seconds, until
