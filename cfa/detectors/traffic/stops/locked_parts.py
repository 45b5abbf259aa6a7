"""Find the parts of one source that are refused, with the same rule as for the whole service (pure).

Such a part is *locked out*. Nothing is kept of the other parts, and nearly all of them are ruled out at once.
"""

from math import inf

import msgspec
import numpy as np

from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.stops import rules
from cfa.detectors.traffic.stops.baseline import Baseline
from cfa.detectors.traffic.stops.flow import Flow
from cfa.detectors.traffic.stops.part_history import PartHistories
from cfa.detectors.traffic.stops.shortfall import Shortfall
from cfa.detectors.traffic.stops.stop import Stop
from cfa.detectors.traffic.stops.volume import SourceVolume
from cfa.incidents.removal import NO_LONGER_WATCHED, NO_RECENT_RESULTS
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import UNSPLIT, FailedShare, TrafficSource

LOCKED_SECONDS = thresholds.STOP_SECONDS + TICK_SECONDS
"""A part waits a tick longer than the whole service, whose page would say more."""
REMEMBERED_SECONDS = 2 * INTERVAL_SECONDS
"""So long after a lock-out, it no longer lies in the minutes with which the part is compared."""
SUSPECT_FRACTION = 0.9
"""The rule is asked about a part that has kept at most so much. The minutes before may hold some of the loss already."""
STRAY_FRACTION = 0.1
"""Minutes whose failed requests are less than this fraction of the missing ones are no outage."""


class LockOut(msgspec.Struct):
    """One part that one source sees refused. Its ``stop`` says since when, and whether it pages."""

    source: TrafficSource
    part: str
    stop: Stop
    share_of_all: float
    """The part's share of the service's good requests before it."""
    is_busy: bool
    is_still_refused: bool = True
    """False while its requests seem to be coming back."""
    is_in_ticket: bool = False


class LockedParts(msgspec.Struct):
    """The lock-outs of one source, by part."""

    open: dict[str, LockOut] = {}
    normal: dict[str, Baseline] = {}
    """For each part whose lock-out has just ended, what is normal from that end on."""

    def follow(self, name: TrafficSource, whole: Shortfall, now: float) -> None:
        """Follow the open lock-outs, and look for new ones."""
        counts = PartHistories(whole.source.tracked.history)
        self.normal = {part: each for part, each in self.normal.items() if now - each.until < REMEMBERED_SECONDS}
        for part, lock_out in self.open.items():
            if part in whole.source.tracked.history.columns:
                _follow(lock_out, self._shortfall(part, whole, counts, now), now)
            else:  # a new ``part`` setting has dissolved it
                lock_out.stop.end_reason = NO_LONGER_WATCHED
        if suspects := [part for part in self._suspects(whole) if part != UNSPLIT and part not in self.open]:
            usual_of_all = whole.baseline(whole.history.until - LOCKED_SECONDS).served
            for part in suspects:
                if found := _find(name, part, self._shortfall(part, whole, counts, now), usual_of_all, now):
                    self.open[part] = found

    def _suspects(self, whole: Shortfall) -> list[str]:
        """Return the parts that have many 4xx, and fewer other requests than before."""
        history = whole.source.tracked.history
        start = history.until - LOCKED_SECONDS
        refusals = history.refusals_by_part(start)
        if refusals.max(initial=0) < thresholds.TELLING_FAILURES:
            return []
        served = history.served_by_part(start, inf)
        has_many_refusals = refusals >= np.maximum(thresholds.TELLING_FAILURES, served / 2)
        earlier = max(start - INTERVAL_SECONDS, history.since)
        if not has_many_refusals.any() or earlier >= start:
            return []
        rate_before = history.served_by_part(earlier, start) / (start - earlier)
        has_lost = served / LOCKED_SECONDS < SUSPECT_FRACTION * rate_before
        # The minutes before a relapse hold the previous lock-out, so they show no loss.
        return history.parts_in(has_many_refusals & (has_lost | history.mask(self.normal)))

    def _shortfall(self, part: str, whole: Shortfall, counts: PartHistories, now: float) -> Shortfall:
        """Return a part's requests. It has no volume of its own, so only its last ordinary minutes say what is usual."""
        normal = self.normal.get(part)
        settled_until = normal.until if normal else NEVER
        flow = Flow(
            volume=SourceVolume(began_at=now, until=now),
            # What began before the whole service's loss was accepted is a part of that loss.
            began_at=max(whole.flow.began_at, whole.flow.accepted_until),
            ordinary_since=max(whole.flow.watched_since, settled_until),
            settled_until=settled_until,
            baseline=normal,
        )
        return Shortfall(flow, whole.source, now, counts.of(part))

    def forget(self, ended: list[LockOut], whole: Shortfall) -> None:
        """Forget lock-outs. After one that has not recovered, what is left of its part is normal."""
        history = whole.source.tracked.history
        counts = PartHistories(history)
        for lock_out in ended:
            part = lock_out.part
            stop = self.open.pop(part).stop
            if stop.has_recovered:
                self.normal[part] = Baseline(stop.since, stop.until, stop.usual_rate, *stop.usual_refusals.values())
            elif part in history.columns:
                self.normal[part] = Baseline.left_by_stop(counts.of(part), stop.since, stop.until)


def _find(name: TrafficSource, part: str, shortfall: Shortfall, usual_of_all: float, now: float) -> LockOut | None:
    missing = rules.refusal(shortfall, LOCKED_SECONDS, now)
    if missing is None:
        return None
    end = shortfall.history.until
    left = shortfall.rate_between(end - LOCKED_SECONDS, end)
    is_busy = missing.rate * INTERVAL_SECONDS >= thresholds.BUSY_REQUESTS
    # A few callers can halve a quiet part by themselves, so it must have no good request left. A stray 5xx is none.
    if not is_busy and shortfall.totals.good_between(end - LOCKED_SECONDS, end) >= 1:
        return None
    if _was_refused_before_outage(shortfall, missing, left):
        return None
    by_status = shortfall.history.refusals_between(missing.since, end)
    status = max(by_status, key=lambda each: by_status[each])
    arriving = sum(by_status.values()) + shortfall.history.served_between(missing.since, end)
    stop = Stop(
        kind="refusal",
        found_at=now,
        since=missing.since,
        until=missing.since,
        usual_rate=missing.rate,
        # A tenant may have gone home by the time of the repair, so twice what was left is enough.
        rates_to_end={name: min(thresholds.KEPT_FRACTION * missing.rate, 2 * left)},
        usual_refusals={name: shortfall.baseline(missing.since).refusals},
        left_share=left / missing.rate,
        refusal=FailedShare(status, by_status[status] / arriving),
        part_label=shortfall.source.part_label or "",
    )
    lock_out = LockOut(name, part, stop, missing.rate / max(missing.rate, usual_of_all), is_busy)
    _follow(lock_out, shortfall, now)
    return lock_out


def _was_refused_before_outage(shortfall: Shortfall, missing: rules.Missing, left: float) -> bool:
    """Return whether a part has lost only the 5xx of an outage, before which it was refused just as it is now.

    A suspended tenant gets 502 like everybody else while the servers are down. Its 403 afterwards are nothing new.
    """
    counts = shortfall.totals
    least_failures = STRAY_FRACTION * missing.rate * INTERVAL_SECONDS
    until = missing.since
    while counts.between(until - INTERVAL_SECONDS, until).failed >= least_failures:
        until -= MINUTE_SECONDS
    before = (until - INTERVAL_SECONDS, until)
    good = counts.good_between(*before)
    refused = shortfall.refusal_rate(*before) * INTERVAL_SECONDS
    was_refused = refused >= max(thresholds.TELLING_FAILURES, good / 2)
    has_lost = left < SUSPECT_FRACTION * good / INTERVAL_SECONDS
    return bool(until < missing.since and was_refused and not has_lost)


def _follow(lock_out: LockOut, shortfall: Shortfall, now: float) -> None:
    stop = lock_out.stop
    stop.follow({lock_out.source: shortfall}, now)
    end = shortfall.history.until
    latest = (end - thresholds.BACK_SECONDS, end)
    lock_out.is_still_refused = shortfall.refusal_rate(*latest) > shortfall.rate_between(*latest) / 2
    # Without requests, a part will never show a recovery.
    pause = (end - thresholds.MAX_PAUSE_SECONDS, end)
    if not stop.end_reason and not shortfall.refusal_rate(*pause) and not shortfall.rate_between(*pause):
        stop.end_reason = NO_RECENT_RESULTS
