"""Remember how much usually arrives at one source, and whether a lack of requests would mean anything (pure)."""

import msgspec

from cfa.detectors.traffic.counts.history import CountHistory
from cfa.detectors.traffic.failures.source import RELABEL_SECONDS, SourceTraffic
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.stops.baseline import Baseline
from cfa.detectors.traffic.stops.volume import KEPT_SECONDS, SETTLE_SECONDS, SourceVolume
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.spans import clip
from fivenines_core.model.time_units import DAY_SECONDS, MINUTE_SECONDS, WEEK_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp

DISTRUST_SECONDS = 3_600.0
"""After a slow delivery, a silence means nothing for so long."""
MIN_DELIVERIES = 3
"""Before so many, nobody knows how often the source delivers."""


class Flow(msgspec.Struct, kw_only=True):
    """The flow of requests at one source."""

    volume: SourceVolume
    began_at: Timestamp = NEVER
    """Its first tick. What it knows of earlier times, from the ledger, has 4xx among the successes."""
    ticked_at: Timestamp = NEVER
    watched_since: Timestamp = NEVER
    """Since when it has been read, with no known reason to get no requests."""
    ordinary_since: Timestamp = NEVER
    """Since when it has been watched, and the service has had neither an outage nor a stop."""
    settled_until: Timestamp = NEVER
    """The end of its latest stop. What began before that has been dealt with."""
    accepted_until: Timestamp = NEVER
    """The end of its latest stop that was closed without a recovery."""
    baseline: Baseline | None = None
    """Its latest ordinary minutes that are old enough not to be the start of a stop."""
    delivered_at: Timestamp = NEVER
    """The latest tick in which requests were counted."""
    misled_at: Timestamp = NEVER
    """When a silence last turned out to be a slow delivery, as from a log with a large buffer."""
    shutdowns: list[tuple[Timestamp, Timestamp]] = []
    """The long times of the last week in which it could not be read."""
    probe_rate: float = 0.0
    """The most requests a second that may be left of our own probes in its counts."""

    def follow(self, source: SourceTraffic, now: float, *, is_caller_away: bool, is_ordinary: bool) -> None:
        """Take in a tick. ``is_ordinary`` is false during an outage or a stop, which must not become the usual volume."""
        history = source.tracked.history
        self.began_at = self.began_at or now
        read_at = source.writers.read_at if source.writers.are_scraped else now
        # Either the source cannot be read, or fivenines itself has missed some ticks.
        was_unwatched = now - min(read_at, self.ticked_at) > thresholds.UNREAD_SECONDS
        # A new ``part`` setting discards the counts so far.
        if is_caller_away or was_unwatched or now - source.split_at <= RELABEL_SECONDS:
            self.watched_since = now
        self.ticked_at = now
        self.ordinary_since = max(self.ordinary_since, self.watched_since) if is_ordinary else now
        if read_at and now - read_at >= thresholds.SHUTDOWN_SECONDS:
            self._note_shutdown(read_at, now)
        if source.requested_at == now:
            self._note_delivery(history, now)
        self.volume.follow(history, self.ordinary_since, now)
        # Renew the baseline whenever a further ordinary minute is old enough.
        until = now - SETTLE_SECONDS
        measured_until = self.baseline.until if self.baseline else NEVER
        if until - max(self.ordinary_since, measured_until) >= MINUTE_SECONDS:
            self.baseline = Baseline.measure(history, self.ordinary_since, until)

    def _note_shutdown(self, since: float, now: float) -> None:
        """Add or extend the current shutdown, and forget those that are older than a week."""
        earlier = clip(self.shutdowns, now - KEPT_SECONDS, since)
        self.shutdowns = [*earlier, (since, now)]

    def _note_delivery(self, history: CountHistory, now: float) -> None:
        """Notice if new counts show requests in a time that had long seemed to be silent."""
        silent_since = max(self.delivered_at, self.watched_since) + TICK_SECONDS
        overdue_until = now - thresholds.MAX_RHYTHM_SECONDS
        if silent_since < overdue_until and history.served_between(silent_since, overdue_until):
            self.misled_at = now
        self.delivered_at = now

    def can_trust_silence(self, source: SourceTraffic, seconds: float, now: float) -> bool:
        """Return whether the requests of the latest seconds would surely have been counted."""
        return (
            max(self.watched_since, source.writers.backlog_at) <= now - seconds
            and self.misled_at < now - DISTRUST_SECONDS
            and len(source.sample_lengths) >= MIN_DELIVERIES
        )

    def is_often_shut_down(self, now: float) -> bool:
        """Return whether it could not be read at about this time yesterday, or a week ago."""
        margin = thresholds.SAME_TIME_SECONDS
        return any(clip(self.shutdowns, now - ago - margin, now - ago + margin) for ago in (DAY_SECONDS, WEEK_SECONDS))

    def accept_what_is_left(self, history: CountHistory, since: float, until: float) -> None:
        """Take the requests that a stop has left for normal, so that only a further loss is found."""
        self.baseline = Baseline.left_by_stop(history, since, until)
        self.volume.lower_to(self.baseline.served)
        self.accepted_until = until
