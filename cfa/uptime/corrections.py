"""Charge each failure once, however many sources have seen it (pure).

:func:`charge` applies the corrections in order, in the same way to a service and to one of its parts. The result is
the recorded outages, plus the estimated downtime, plus the scattered failures.

The examples give times in seconds, and "0–60 at 0.5" is a stretch. The ledger's intervals are 0–300, 300–600 and so on.
"""

from collections.abc import Sequence
from math import inf
from typing import Literal, NamedTuple

import numpy as np

from cfa.uptime.beside_outages import flagged_outside, standing_errors, uncounted, without_counted
from cfa.uptime.charged_once import SHORT_BLIP_SECONDS, Measurement, charged_once
from cfa.uptime.counted_downtime import SAME_FAULT_FACTOR
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excluded_incidents import ExcludedTime, at_usual_level, excluded_times, with_excluded_incidents_named
from cfa.uptime.excluded_parts import with_excluded_parts_apart
from cfa.uptime.late_counts import LATE_SUMMARY, as_counted, split_off_late
from cfa.uptime.ledger.estimate import CLIENTS, TRAFFIC_SOURCES
from cfa.uptime.ledger.interval_shares import SHARE, START, IntervalShares, at_most, worst_shares
from cfa.uptime.older_releases import with_earlier_figures
from cfa.uptime.pieces import Piece, split_at_excuses, worst_at_each_moment
from cfa.uptime.read_back import READ_BACK_SUMMARY, outage_intervals
from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import as_first_dated, less_charged, without_excluded, without_explained, without_lone_client
from fivenines_core.model.spans import Span, Stretch, clip, seconds_between, subtract
from fivenines_core.wire.interval import INTERVAL_SECONDS

MIN_LISTED_SECONDS = 0.5
"""In step 18, an interval with less downtime gets no row: it may be the mere remainder of a recorded outage."""


class LedgerDowntime(NamedTuple):
    """Downtime that is known only by five-minute intervals: all of it, and what has no excuse.

    It is ``estimated`` from failed probes or late counts, or ``counted`` from scattered failed requests.
    """

    kind: Literal["estimated", "counted"]
    total: IntervalShares
    unexcused: IntervalShares
    summary: str = ""


class Charges(NamedTuple):
    """Downtime in which no failure is counted twice. ``pieces`` are what is left of the ``outages``, in order."""

    outages: Sequence[RecordedOutage] = ()
    pieces: Sequence[Piece] = ()
    from_ledger: Sequence[LedgerDowntime] = ()
    excluded_times: Sequence[ExcludedTime] = ()


def charge(evidence: UptimeEvidence) -> Charges:
    """Return the downtime that the evidence amounts to."""
    if not (evidence.outages or evidence.inferred_outages or evidence.estimated.failures.size or evidence.requests):
        return Charges()  # most of ten thousand services have nothing to correct

    # --- Recorded outages ---

    # 1. A part's measured downtime replaces an inferred one, unless that is over 1.5 times as much.
    #    The servers measured 60 s for acme. 80 s inferred from the clients' outage are dropped; 100 s would stay.
    inferred = [each for each in evidence.inferred_outages if not _is_measured(each, evidence.outages)]

    # 2. A tenant with planned work is taken out of the outages of everybody, so that step 5 can excuse it.
    #    All are down 0–100, and a quarter of the failed requests are acme's. Work on acme then leaves 75 s.
    outages = with_excluded_incidents_named([*evidence.outages, *inferred], evidence.excuses)
    outages = list(with_excluded_parts_apart(outages, evidence))

    # 3. An outage counts only while its own kind of source, checks or traffic, had results.
    #    Checks are down 0–100, but no canary ran 40–70. That leaves 70 s, even if the servers were read throughout.
    measurements = _while_watched(outages, evidence)

    # 4. Single failed probes and failed requests measure the same partial failure, so only one of the two counts.
    #    Servers have 0–300 at 0.1, and 30 single probes of a second each fail. That is 30 s, and not 57 s.
    downtime = charged_once(measurements)

    # 5. Downtime within planned work or an exclusion is set apart, and does not count against the uptime.
    #    Down 0–100, with work planned for 0–60: 60 s are planned, and 40 s count.
    pieces = split_at_excuses(outages, downtime, evidence)

    # 6. At each moment, the failures of one source add up, and only the worst source counts.
    #    Checks have 0–60 at 1, servers two tenants 0–100 at 0.25, and clients 0–120 at 0.25: 60 + 20 + 5 = 85 s.
    pieces = worst_at_each_moment(pieces)

    # --- Estimated downtime: the ledger's failed probes, for the times in which no checks were recorded ---

    from_ledger = []
    excused_time = evidence.wholly_excused_time
    estimated = evidence.estimated
    if estimated.failures.size:
        # 7. What servers and clients have recorded for the same time is taken off.
        #    The probes of 0–300 amount to 90 s, and the servers have recorded 60 s. The estimate adds 30 s.
        estimated = less_charged(estimated, _traffic_downtime(pieces, estimated.watched))

        # 8. Planned work is blamed first.
        #    The probes of 0–300 amount to 150 s, and work was planned for 0–120. Then 30 s count.
        from_ledger.append(LedgerDowntime("estimated", estimated, unexcused=estimated.outside(excused_time)))

    if any(counts.failures.size for counts in evidence.requests.values()):
        from_ledger += _charge_scattered(evidence, outages, pieces, estimated.stretches([(-inf, inf)]))

    # 20. After steps 9 to 19 below, an excluded incident takes the unusual failures of its intervals with it.
    #     Its outage is 400–460, and 300–600 adds 10 s. If 0–300 has 1 s and 600–900 has 2 s, then 2 s count.
    times = excluded_times(outages, evidence)
    from_ledger = [each._replace(unexcused=at_usual_level(each.unexcused, times)) for each in from_ledger]
    return Charges(outages, pieces, from_ledger, times)


def _charge_scattered(
    evidence: UptimeEvidence, outages: Sequence[RecordedOutage], pieces: Sequence[Piece], estimated: Sequence[Stretch]
) -> list[LedgerDowntime]:
    """Go on with the ledger's failed requests, as far as the ``pieces`` and the ``estimated`` downtime leave any.

    An interval starts out with its failed share of its watched seconds. With fewer than 30 requests, it is taken to
    have had 30. So 30 failures in 1,000 requests are 9 s, and the failure of the only request is 10 s.
    """
    watched = evidence.traffic_time
    excused_time = evidence.wholly_excused_time
    excused_ids = {piece.outage.id for piece in pieces if piece.is_excused}
    # An "unexplained" outage is one that only a load balancer saw. It is in no tenant's counts, so it is not taken off.
    in_ledger = [piece for piece in pieces if piece.outage.estimate != "unexplained"]
    retried = [piece for piece in in_ledger if not _is_short_blip(piece.outage)]
    charged = as_counted([*(piece.stretch for piece in in_ledger), *estimated], evidence.late_time)

    of_each_source = []
    upper_limits = []
    lower_limits = []
    for source, counts in evidence.requests.items():
        counted = [outage for outage in outages if outage.failed and outage.source == TRAFFIC_SOURCES[source]]

        # 9. Failures that are excluded for only a zone or a part are taken off, in proportion to the excluded time.
        #    0–300 has 30 s, of which 15 s are in a zone that is excluded for 0–60. That leaves 30 − 15 ÷ 5 = 27 s.
        flagged = flagged_outside([outage for outage in counted if outage.id in excused_ids], counts)
        failures = without_excluded(counts.failures, flagged, watched, evidence.excluded_time, excused_time)

        # 10. A small client that fails alone is no downtime. It may have made a tenth of a service's requests, and all
        #     of a part's. If the clients count 15 % at such a time, the service is left with 5 %, or 15 s.
        if source in CLIENTS:
            failures = without_lone_client(failures, evidence.lone_client_time, watched, evidence.lone_client_share)

        # 11. If the clock is set back, an open outage moves with it, but the ledger's counts of it stay.
        #     Down 900–960, and then the clock is set to 60. The outage is now 0–60, and 900–1200 adds nothing.
        own = without_explained(IntervalShares(watched, failures), as_first_dated(outages, evidence.repeated_time))
        of_each_source.append(own.failures)

        # 12. Errors that are there before and after an outage count beside it, whatever the next steps take off.
        #     Down 400–460, and a tenth fails in 0–300 and in 600–900. Then 300–600 adds at least a tenth of 240 s.
        #     If the source's own record has all of that interval's failed requests, none are left for this.
        lower_limits.append(at_most(standing_errors(own, charged), without_counted(own, counted, counts)))

        # 13. Callers retry. So if this source has no record of an outage, an interval within a minute of it adds
        #     nothing, unless it has over 20 times the downtime, planned or not. This does not apply to a blip of under
        #     ten seconds, or to a share of under a tenth.
        #     Checks are down 100–110, and 0–300 has 150 s: only the 10 s count.
        own = without_explained(own, [*uncounted(retried, counted), *estimated])

        # 14. If it has a record, the interval adds at most the failed share of its other requests, for its other time.
        #     Down 100–160 with 6,000 failures, and 240 of the other 2,400 requests fail. That is a tenth of 240 s.
        upper_limits.append(without_counted(own, counted, counts))

    # 15. In each interval, only the worse of servers and clients counts. Of 3 s and 6 s, that is 6 s.
    scattered = IntervalShares(watched, worst_shares(of_each_source))

    # 16. The downtime that is charged already is taken off, within the limits of steps 12 to 14.
    #     Checks are down 100–110, and 0–300 has 240 s: the interval adds 230 s.
    since_upgrade = [stretch for stretch in charged if stretch.end > evidence.revised_at]
    failures = less_charged(scattered, since_upgrade).failures
    failures = at_most(failures, worst_shares(upper_limits))
    failures = worst_shares([failures, *lower_limits])
    # Intervals from before the upgrade at ``revised_at`` keep the figures that the older rules gave them.
    of_outages = [*(piece.stretch for piece in retried), *estimated]
    failures = with_earlier_figures(failures, evidence.revised_at, scattered, of_outages, charged)

    # 17. The failures of a late count are listed as an estimate.
    #     Nothing could be read in 0–600, and then all requests turn out to have failed. That is one row of 600 s.
    timely, late = split_off_late(failures, evidence.late_time)

    # 18. So are those that were read back from a log or Prometheus, if they would have paged.
    #     Half of 600 requests failed in 0–300, before fivenines was set up. That is one row of 150 s.
    listed: set[float] = set()
    for counts in evidence.requests.values():
        listed |= outage_intervals(counts, evidence.read_back_time, evidence.outage_limits)
    is_listed = np.isin(timely[START], list(listed)) & (timely[SHARE] >= MIN_LISTED_SECONDS / INTERVAL_SECONDS)
    read_back = timely[:, is_listed]
    timely = timely[:, ~is_listed]

    # 19. Planned work excuses these failures in proportion to its time.
    #     0–300 has 30 s, and work was planned for 0–60. Then 24 s count.
    unexcused = subtract(watched, excused_time)
    return [
        LedgerDowntime("counted", IntervalShares(watched, timely), IntervalShares(unexcused, timely)),
        LedgerDowntime("estimated", IntervalShares(watched, late), IntervalShares(unexcused, late), LATE_SUMMARY),
        LedgerDowntime(
            "estimated", IntervalShares(watched, read_back), IntervalShares(unexcused, read_back), READ_BACK_SUMMARY
        ),
    ]


def _is_measured(inferred: RecordedOutage, outages: Sequence[RecordedOutage]) -> bool:
    """Return whether the other source of traffic has named the part for the same fault, and so has better times."""
    named = [outage for outage in outages if outage.source != "checks" and not outage.estimate]
    measured_seconds = sum(seconds_between(each.stretches, inferred.started_at, inferred.ended_at) for each in named)
    inferred_seconds = sum(stretch.seconds for stretch in inferred.stretches)
    return inferred_seconds <= SAME_FAULT_FACTOR * measured_seconds


def _while_watched(outages: Sequence[RecordedOutage], evidence: UptimeEvidence) -> list[Measurement]:
    probed_time = evidence.probed_time
    measurements = []
    for outage in outages:
        watched = probed_time if outage.source == "checks" else evidence.traffic_time
        measurements.append(outage.measurement.within(watched))
    return measurements


def _traffic_downtime(pieces: Sequence[Piece], times: Sequence[Span]) -> list[Stretch]:
    """Return the downtime that servers and clients have recorded within these times."""
    inside = []
    for piece in pieces:
        if piece.outage.source != "checks":
            inside += piece.cut_to(clip(times, *piece.stretch.span))
    return [piece.stretch for piece in inside]


def _is_short_blip(outage: RecordedOutage) -> bool:
    # In a longer blip, callers retry as they do in an outage.
    return outage.is_blip and outage.ended_at - outage.started_at < SHORT_BLIP_SECONDS
