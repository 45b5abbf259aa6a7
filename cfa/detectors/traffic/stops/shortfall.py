"""Measure how much of one source's usual requests is missing, since when, and what arrives instead (pure).

A *rate* is in requests a second. A request that fails has not gone missing, because the paging rule sees it.
"""

from collections.abc import Collection
from functools import cached_property
from math import inf

import numpy as np

from cfa.detectors.traffic.failures.source import SourceTraffic
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.stops import expectation
from cfa.detectors.traffic.stops.baseline import Baseline
from cfa.detectors.traffic.stops.flow import Flow
from cfa.detectors.traffic.stops.part_history import Counts, PartHistory
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import FailedShare

LOOK_BACK_SECONDS = 3_600
LEAST_BASELINE_SECONDS = 120.0
"""A shorter ordinary time may be only a lull between two outages."""


class Shortfall:
    """The requests of one source at one tick, or only those of one ``part``."""

    def __init__(self, flow: Flow, source: SourceTraffic, now: float, part: PartHistory | None = None) -> None:
        self.flow = flow
        self.source = source
        self.history: Counts = part or source.tracked.history
        self._now = now

    @cached_property
    def totals(self) -> CountTable:
        """All counts, with all parts as one series. Most ticks do without them."""
        return self.history.totals()

    def rate_between(self, since: float, until: float) -> float:
        """Return the rate of the requests in a time that were not refused, and were none of our own probes."""
        return self.history.served_between(since, until) / (until - since) - self.flow.probe_rate

    def latest_rate(self, seconds: float) -> float:
        """Return that rate for the latest seconds. Counts that are still on their way are missing from it."""
        return self.rate_between(self._now - seconds, self._now)

    def refusal_rate(self, since: float, until: float, without: Collection[str] = ()) -> float:
        """Return the rate of the requests in a time that got a 4xx, ``without`` some statuses."""
        by_status = self.history.refusals_between(since, until)
        return sum(count for status, count in by_status.items() if status not in without) / (until - since)

    def baseline(self, at: float) -> Baseline:
        """Return the last ordinary minutes before a time. An outage, a stop or a gap may lie between them and it."""
        if at - self.flow.ordinary_since >= LEAST_BASELINE_SECONDS:
            return Baseline.measure(self.history, self.flow.ordinary_since, at)
        # A new source has nothing better than whatever it has counted.
        return self.flow.baseline or Baseline.measure(self.history, NEVER, at)

    def rate_before(self, at: float) -> float:
        """Return the lowest rate of the hour before a time, or of as much as is known. Zero if that is too low to judge."""
        rates = [requests / INTERVAL_SECONDS for requests in expectation.last_hour(self.flow.volume, self._now)]
        rate = min([*rates, self.baseline(at).served])
        return rate if rate * INTERVAL_SECONDS >= thresholds.LEAST_REQUESTS else 0.0

    def fell_at(self, rate: float, end: float) -> float:
        """Return since when the requests up to ``end`` have stayed below a rate, apart from moments."""
        starts = end - TICK_SECONDS * np.arange(1, LOOK_BACK_SECONDS // TICK_SECONDS)
        starts = starts[starts >= max(self.source.writers.read_since, self.flow.settled_until)]
        counts = self.totals.rows(self.totals.until > end - LOOK_BACK_SECONDS)
        served = counts.fractions(starts[:, None], end).dot(counts.requests - counts.refused)
        missing = np.append(0.0, rate * (end - starts) - served)
        # ``missing[n]`` is the deficit of the last n ticks, so the fall is at its peak. Where it has shrunk again by a
        # minute's worth of requests, traffic was flowing, and any higher peak further back is an earlier stop.
        has_turned = np.maximum.accumulate(missing) - missing > rate * thresholds.IDLE_SECONDS
        if has_turned.any():
            missing = missing[: has_turned.argmax()]
        steps = int(missing.argmax())
        return end - TICK_SECONDS * steps

    def new_refusal(self, since: float) -> FailedShare | None:
        """Return the 4xx that has grown most since a time, with its share of the latest requests, if they are many.

        An earlier refusal may go on beside it, and so may a deliberate one. Neither is the news, however large it is.
        """
        latest = (self.history.until - MINUTE_SECONDS, self.history.until)
        by_status = self.history.refusals_between(*latest)
        served = self.history.served_between(*latest)
        earlier = self.history.refusals_between(since - MINUTE_SECONDS, since)
        growth = {status: count - earlier.get(status, 0.0) for status, count in by_status.items()}
        many = [
            status
            for status, count in growth.items()
            if count >= max(thresholds.TELLING_FAILURES, thresholds.STOPPED_FRACTION * (served + count))
        ]
        if not many:
            return None
        unintended = [status for status in many if status not in thresholds.DELIBERATE_STATUSES]
        status = max(unintended or many, key=lambda each: growth[each])
        return FailedShare(status, by_status[status] / (served + sum(by_status.values())))

    def only_part(self, since: float) -> str | None:
        """Return the one part that has lost its requests, if the others have kept theirs."""
        history = self.source.tracked.history
        table = history.table()
        baseline = self.baseline(since)
        # Old counts are joined with those of the times around them, so they give only each part's share.
        earlier = np.asarray(table.served_between(baseline.since, baseline.until))
        if not earlier.any():
            return None
        rates_before = baseline.served * earlier / earlier.sum()
        rates = np.asarray(table.served_between(since, inf)) / (self._now - since)
        column = int((rates_before - rates).argmax())
        of_others_before = rates_before.sum() - rates_before[column]
        of_others = rates.sum() - rates[column]
        are_others_telling = of_others_before * INTERVAL_SECONDS >= thresholds.LEAST_REQUESTS
        have_kept = are_others_telling and of_others >= thresholds.KEPT_FRACTION * of_others_before
        return list(history.columns)[column] if have_kept else None
