"""Find the one zone, version or client that has a source's failures while the others work (pure)."""

from collections.abc import Callable

from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.findings.level import level_time
from cfa.detectors.traffic.model.count_table import Origin, RequestSums, sum_of
from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.model.thresholds import STRAY_FRACTION, TELLING_FAILURES

MAX_BACKGROUND_SHARE = 0.005


class Places:
    """The latest requests of a failure, of all parts that are neither muted nor expected to fail.

    A *place* is whatever ``name_of`` returns for a count's origin: its zone, its version or its client.
    """

    def __init__(self, part: str, failure: OpenFailure, tracked: TrackedParts, tick: Tick) -> None:
        aside = (tracked.set_aside() | tracked.muted) - {part}
        self._counts = tick.aligned(tick.table.together(~tracked.history.mask(aside)), failure.failed_by)
        self._span = level_time(failure, self._counts, failure.failed_by, tick)
        # The counts mix all parts, so the threshold of a single failing part would not fit.
        self.healthy_share = failure.healthy_share if part == WHOLE else MAX_BACKGROUND_SHARE

    def sums_by(self, name_of: Callable[[Origin], str]) -> dict[str, RequestSums]:
        """Return the sums of each place."""
        return self._counts.sums_by(name_of, self._span)

    def concentration(self, name_of: Callable[[Origin], str]) -> str | None:
        """Return the one place that has the failures while others work, or None."""
        by_place = self.sums_by(name_of)
        place = max(by_place, key=lambda name: by_place[name].failed, default="")
        if not place:
            return None
        own = by_place.pop(place)
        others = sum_of(by_place.values())
        # The other places would have this many failures if they failed alike. They must really have far fewer,
        # beyond their usual errors (``background``).
        expected_elsewhere = others.requests * own.share
        background = min(self.healthy_share * others.requests, STRAY_FRACTION * expected_elsewhere)
        negligible = STRAY_FRACTION * min(own.failed, expected_elsewhere)
        return place if expected_elsewhere >= TELLING_FAILURES and others.failed <= negligible + background else None
