"""Measure the traffic of the last ordinary minutes, with which an event is compared (pure)."""

from typing import Self

import msgspec

from cfa.detectors.traffic.model.thresholds import BACK_SECONDS, DELIBERATE_STATUSES, LEAST_REQUESTS
from cfa.detectors.traffic.stops.part_history import Counts
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import Timestamp


class Baseline(msgspec.Struct, frozen=True):
    """The requests a second that were ``served``, be it with an error, and those that got a 4xx, in some time."""

    since: Timestamp
    until: Timestamp
    served: float = 0.0
    refusals: float = 0.0
    deliberate: float = 0.0
    """Those of the ``refusals`` that had a deliberate status."""

    @classmethod
    def measure(cls, history: Counts, earliest: float, until: float) -> Self:
        """Measure the five minutes up to a time, or as much of them as lies after ``earliest`` and has been counted."""
        since = max(until - INTERVAL_SECONDS, earliest, min(history.since, until))
        served = history.served_between(since, until)
        if served < LEAST_REQUESTS:
            return cls(since, until)
        refusals = history.refusals_between(since, until)
        deliberate = sum(refusals.get(status, 0.0) for status in DELIBERATE_STATUSES)
        seconds = until - since
        return cls(since, until, served / seconds, sum(refusals.values()) / seconds, deliberate / seconds)

    @classmethod
    def left_by_stop(cls, history: Counts, since: float, until: float) -> Self:
        """Measure what is left at the end of a stop, which may have become worse in its last minutes."""
        mean = cls.measure(history, since, until)
        latest = history.served_between(until - BACK_SECONDS, until) / BACK_SECONDS
        return msgspec.structs.replace(mean, served=min(mean.served, latest))
