"""Remember a service's recent downtime and its short outages, which decide when it pages (pure)."""

import msgspec

DOWNTIME_WINDOW_SECONDS = 600.0
"""Outages within this time add up towards ``page_after``."""
SHORT_OUTAGE_SECONDS = 120.0
SHORT_OUTAGE_MEMORY_SECONDS = 30 * 86_400.0
KEPT_ANNOUNCED = 8


class OutageHistory(msgspec.Struct, array_like=True):
    """The outages of one service.

    ``spans`` are the times in which a target was down, in order and without overlap. Downtime before ``counted_from``
    has been dealt with. ``short_outages`` are the ends of outages of under two minutes, and ``recorded_until`` is the
    end of the latest outage of any length. ``announced`` holds the start and end of the latest few that were no blips.
    """

    spans: list[tuple[float, float]] = []
    counted_from: float = 0.0
    short_outages: list[float] = []
    recorded_until: float = 0.0
    announced: list[tuple[float, float]] = []

    @property
    def latest_downtime(self) -> float:
        """The length of the latest span."""
        return self.spans[-1][1] - self.spans[-1][0] if self.spans else 0.0

    def add_downtime(self, start: float, end: float) -> tuple[float, float]:
        """Add a time in which a target was down, and return the span that it has become a part of."""
        start = max(start, self.counted_from)
        apart = [span for span in self.spans if span[1] < start or span[0] > end]
        touching = [span for span in self.spans if span not in apart]
        merged = (min([start, *(span[0] for span in touching)]), max([end, *(span[1] for span in touching)]))
        self.spans = sorted([*(span for span in apart if span[1] > end - DOWNTIME_WINDOW_SECONDS), merged])
        return merged

    def downtime(self, at: float) -> float:
        """Return the downtime of the last ten minutes. The latest outage counts in full, however long it is."""
        oldest = at - DOWNTIME_WINDOW_SECONDS
        return self.latest_downtime + sum(max(0.0, end - max(start, oldest)) for start, end in self.spans[:-1])

    def add_outage(self, start: float, end: float, *, is_blip: bool, is_partial: bool) -> bool:
        """Record a finished outage, and return whether it was short. Only a blip's downtime goes on counting."""
        self.recorded_until = max(self.recorded_until, end)
        if not is_blip:
            self.announced = [*self.announced[1 - KEPT_ANNOUNCED :], (start, end)]
            self.counted_from = max([self.counted_from, *(span[1] for span in self.spans if span[0] <= end)])
            self.spans = [span for span in self.spans if span[0] > end]  # a late outage may precede them
        if is_partial or end - start >= SHORT_OUTAGE_SECONDS:
            return False
        settled = [at for at in self.short_outages if at <= end - DOWNTIME_WINDOW_SECONDS]
        self.short_outages = [*settled[-1:], *self.short_outages[len(settled) :], end]
        return True

    def was_announced(self, start: float, end: float) -> bool:
        """Return whether a recent outage that was no blip overlaps this time."""
        return any(since < end and start < until for since, until in self.announced)

    def forget(self, since: float, until: float) -> None:
        """Forget the outages that began in this time, so that others in it can be recorded."""
        false_ends = [end for start, end in self.announced if since <= start < until]
        self.spans = [span for span in self.spans if not since <= span[0] < until]
        self.announced = [span for span in self.announced if not since <= span[0] < until]
        self.short_outages = [end for end in self.short_outages if not (since <= end < until or end in false_ends)]
        real_until = max([since, *(end for _, end in self.announced)])
        self.counted_from, self.recorded_until = (
            min(self.counted_from, real_until),
            min(self.recorded_until, real_until),
        )

    def restart(self, at: float) -> None:
        """Count downtime only from ``at`` on."""
        self.spans, self.counted_from = [], at

    def had_short_outage(self, at: float) -> bool:
        """Return whether a short outage ended between ten minutes and 30 days ago."""
        return any(DOWNTIME_WINDOW_SECONDS <= at - end <= SHORT_OUTAGE_MEMORY_SECONDS for end in self.short_outages)
