"""Measure the open failures of one source, for the report to the alert (pure).

A *slow* writer delivers less often than once a tick. Until its next delivery, its latest counts stand in for it.
"""

from collections.abc import Callable
from math import inf

from cfa.detectors.traffic.counts.writer import MAX_RHYTHM_SECONDS
from cfa.detectors.traffic.failures.dating import onset_seconds
from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.findings.level import SHOWN_SECONDS, level_of, shown_time
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import WHOLE, Level, TrafficFailure
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.shares import share_of
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import TrafficSource


def measure_failures(
    name: TrafficSource,
    source: SourceTraffic,
    table: CountTable,
    severity: Severity,
    now: float,
    *,
    follow_echo: Callable[[Level], tuple[str, ...]],
) -> list[TrafficFailure]:
    """Return what a source knows of its failures by itself. Those that are due get the ``severity``."""
    subjects = source.subjects
    hosts = source.hosts
    in_whole = subjects.in_whole(table)
    awaited = hosts.awaited(subjects.history.until)
    everything = table.together().joined_with(awaited)
    # The whole lacks the failed requests of muted parts, so their other requests must not dilute it.
    unmuted = table.together(~subjects.history.mask(subjects.muted)).joined_with(awaited)
    complete_until = hosts.complete_until(source.sample_seconds)
    slow_writers = hosts.slow_writers(subjects.history.until)
    without_slow_until = hosts.complete_until(source.sample_seconds, without=slow_writers)
    rose_at, rise_shown_by = hosts.latest_rise()
    least_late_seconds, most_late_seconds = hosts.lateness(source.places.failing_hosts)

    failures = []
    for subject, failure in source.failures.items():
        counts = subjects.counts_of(subject, table, in_whole)
        stood_in: set[str] = set()
        level_until = complete_until
        # The awaited counts are not known by part.
        if subject == WHOLE and in_whole.all():
            counts = counts.joined_with(awaited)
            stood_in = slow_writers
            level_until = without_slow_until
        level = level_of(failure, counts, level_until)
        # The end of an echo gives the failure a new start, so this comes before the rest is measured.
        echo_of = follow_echo(level) if subject == WHOLE and severity == "page" else ()
        # Until a slow writer has delivered, only a part's first few requests would be shown.
        is_too_short = level_until - failure.counted.since < SHOWN_SECONDS
        shown = shown_time(failure, counts, without_slow_until if is_too_short else level_until)
        sums = counts.between(*shown)
        compared = unmuted if subject == WHOLE else everything
        counted_until = [
            hosts.counted_until.get(host, NEVER) for host in source.places.failing_hosts if host not in stood_in
        ]
        silences = (failure.traced_to - MAX_RHYTHM_SECONDS, level.until - TICK_SECONDS)
        measured = TrafficFailure(
            source=name,
            part=subject,
            severity=severity if failure.is_due else "watch",
            first_count=failure.counted.first_failing,
            last_count=failure.counted.last_failing,
            failed_requests=failure.counted.bad,
            requests=failure.counted.requests,
            dating_seconds=failure.dating_seconds,
            traced_to=failure.traced_to,
            onset_seconds=0.0 if subject == WHOLE else onset_seconds(failure, counts),
            worked_at=failure.worked_at,
            down_by=failure.down_by,
            sample_seconds=failure.sample_seconds,
            limit=failure.limit,
            level=level,
            is_provisional=level_until < max(level.until, *shown),
            lacks_failing_host=min(counted_until, default=inf) <= level.since,
            silent_per_second=hosts.silent_per_second(*silences, without=stood_in),
            rose_at=rose_at,
            rise_shown_by=rise_shown_by,
            echo_of=echo_of,
            shown_time=shown,
            share=float(sums.share) or failure.counted.share,
            share_of_all=float(share_of(sums.failed, compared.between(*shown).requests)),
            least_late_seconds=least_late_seconds,
            most_late_seconds=most_late_seconds,
            has_failed_in_tick=failure.failed_at == now,
            is_failing=source.goes_on(failure),
            is_stale=source.is_stale(now),
        )
        failures.append(measured)
    return failures
