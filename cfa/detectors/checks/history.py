"""Remember a service's recent downtime and its short outages, which decide when it pages (pure).

A service pages once its recent downtime reaches its ``page_after``. Blips add up: with a ``page_after`` of 60 s, two
outages of 40 s within ten minutes page during the second. A service that has had a short outage in the last 30 days may
also get a longer ``page_after`` (:mod:`fivenines_core.model.page_after`).
"""

import msgspec

from fivenines_core.model.page_after import DOWNTIME_WINDOW_SECONDS, SHORT_OUTAGE_SECONDS
from fivenines_core.wire.incident import Span
from fivenines_core.wire.marks import NEVER, Timestamp

SHORT_OUTAGE_MEMORY_SECONDS = 30 * 86_400.0
KEPT_ANNOUNCED = 8
"""How many *announced* outages are remembered. Every outage that is not a blip counts as announced."""


class OutageHistory(msgspec.Struct, array_like=True):
    """The outages of one service."""

    spans: list[Span] = []
    """The start and end of each recent downtime that counts towards a page, in order and without overlap."""
    counted_from: Timestamp = NEVER
    """Downtime before this has been dealt with, by a page or by an operator."""
    short_outages: list[Timestamp] = []
    """The ends of outages of under two minutes, oldest first."""
    recorded_until: Timestamp = NEVER
    """The end of the latest outage of any length. Other modules read it to avoid reporting the same outage twice."""
    announced: list[Span] = []
    """The start and end of the latest few outages that were not blips."""

    @property
    def latest_downtime(self) -> float:
        """The length of the latest span."""
        if not self.spans:
            return 0.0
        start, end = self.spans[-1]
        return end - start

    def add_downtime(self, start: float, end: float) -> Span:
        """Add a time in which a check was down, merge it with the spans that it overlaps, and return the result.

        Spans that ended more than ten minutes earlier are dropped.
        """
        start = max(start, self.counted_from)
        merged_start = start
        merged_end = end
        apart = []
        for since, until in self.spans:
            if since <= end and start <= until:
                merged_start = min(merged_start, since)
                merged_end = max(merged_end, until)
            elif until > end - DOWNTIME_WINDOW_SECONDS:
                apart.append((since, until))
        self.spans = sorted([*apart, (merged_start, merged_end)])
        return merged_start, merged_end

    def prolong_downtime(self, start: float, end: float) -> None:
        """Add a time in which a check was down, but only if a part of it has been added before."""
        if self.span_during(start, end):
            self.add_downtime(start, end)

    def span_during(self, start: float, end: float) -> Span | None:
        """Return the first span that overlaps the time from ``start`` to ``end``, if there is one."""
        return next(((since, until) for since, until in self.spans if since <= end and start <= until), None)

    def downtime(self, at: float) -> float:
        """Return the downtime of the last ten minutes. The latest outage counts in full, however long it is."""
        oldest = at - DOWNTIME_WINDOW_SECONDS
        earlier = sum(max(0.0, end - max(start, oldest)) for start, end in self.spans[:-1])
        return self.latest_downtime + earlier

    def add_outage(self, start: float, end: float, *, is_blip: bool, is_partial: bool) -> bool:
        """Record a finished outage, and return whether it counts as a short outage.

        A blip's downtime goes on counting towards the next page, but that of any other outage does not. A partial
        outage, in which only some probes failed, never counts as short.
        """
        self.recorded_until = max(self.recorded_until, end)
        if not is_blip:
            self.announced = [*self.announced, (start, end)][-KEPT_ANNOUNCED:]
            self._stop_counting_spans_until(end)
        if is_partial or end - start >= SHORT_OUTAGE_SECONDS:
            return False
        # had_short_outage needs only one outage that is at least ten minutes old, so the latest of those is enough. All
        # newer outages are kept, because they will reach that age later.
        old = [at for at in self.short_outages if at <= end - DOWNTIME_WINDOW_SECONDS]
        recent = self.short_outages[len(old) :]
        latest_old = old[-1:]
        self.short_outages = [*latest_old, *recent, end]
        return True

    def _stop_counting_spans_until(self, at: float) -> None:
        """Drop the spans that began by ``at``, and move ``counted_from`` past them.

        Later spans stay. If delayed results reveal an outage that ended at 12:00, a blip at 12:05 still counts.
        """
        later = []
        for start, end in self.spans:
            if start <= at:
                self.counted_from = max(self.counted_from, end)
            else:
                later.append((start, end))
        self.spans = later

    def was_announced(self, start: float, end: float) -> bool:
        """Return whether a recent outage that was not a blip overlaps the time from ``start`` to ``end``."""
        return any(since < end and start < until for since, until in self.announced)

    def forget(self, since: float, until: float) -> None:
        """Forget the outages that began between ``since`` and ``until``, because they were false alarms.

        ``counted_from`` and ``recorded_until`` move back, so that a real outage in that time can still be recorded.
        """

        def is_inside(at: float) -> bool:
            return since <= at < until

        false_ends = [end for start, end in self.announced if is_inside(start)]
        self.spans = [(start, end) for start, end in self.spans if not is_inside(start)]
        self.announced = [(start, end) for start, end in self.announced if not is_inside(start)]
        self.short_outages = [end for end in self.short_outages if not is_inside(end) and end not in false_ends]
        # Move back to ``since``, but not to before the end of a real outage that was announced.
        real_ends = [end for _, end in self.announced]
        real_until = max([since, *real_ends])
        self.counted_from = min(self.counted_from, real_until)
        self.recorded_until = min(self.recorded_until, real_until)

    def restart(self, at: float) -> None:
        """Count downtime only from ``at`` on."""
        self.spans = []
        self.counted_from = at

    def had_short_outage(self, at: float) -> bool:
        """Return whether a short outage ended between ten minutes and 30 days ago.

        A more recent one does not lengthen ``page_after`` yet, because it may have been the start of this outage.
        """
        return any(DOWNTIME_WINDOW_SECONDS <= at - end <= SHORT_OUTAGE_MEMORY_SECONDS for end in self.short_outages)
