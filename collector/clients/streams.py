"""Compute how many new requests each incoming metric point stands for, counting none twice (pure).

A stream is one metric with one set of labels, and a point is its value at one time. If a cumulative counter reports 100
and then 130, the second point stands for 30 requests. A delta point already holds that difference. Points can be resent
or late, so a point that is no newer than the last counted one is ignored as ``repeated``.

A stream's first value is ambiguous. A failure counter that first appears at 5 may show five failures just now, or five
last week. The value is counted only if all of it accrued while the collector was watching. Otherwise it is only the
baseline for the next point. To help decide, streams are grouped by source, the program that reports them: if a
long-known source gains a new stream, that stream began at zero.

Each stream's last point is stored in the ledger in the same transaction as its counts
(:class:`collector.ingest.submission.ClientSubmission`), so a restarted collector resumes where it stopped.

References: the OpenTelemetry metrics data model, "Single-Writer" and "Resets and Gaps"; Grafana Mimir, "Configure
high-availability deduplication".
"""

from collections.abc import Hashable, Iterable
from dataclasses import dataclass
from functools import lru_cache
from hashlib import blake2b

from collector.clients.report_times import ReportTimes
from collector.ingest.growth import was_reset
from collector.ingest.submission import LastPoint
from collector.migrations.streams import pop_former_point
from fivenines_core.wire.series import seconds_covered

Values = tuple[int, ...]
"""The number of requests, followed by the buckets if it is a histogram."""
COUNT = 0
BUCKET_COUNTS = slice(1, None)
"""The positions in ``Values``."""

SECOND_NS = 10**9
FORGET_NS = 3_600 * SECOND_NS
"""A stream that has been silent this long may be evicted to make room for another."""
RESUME_MAX_AGE_NS = 86_400 * SECOND_NS
"""Streams silent for longer are not resumed after a restart, since their increase cannot be assigned to a time."""
FIRST_REPORT_NS = 600 * SECOND_NS
"""The longest expected time from a program's start to its first report. Programs report every few minutes."""
USUAL_REPORT_NS = 60 * SECOND_NS
"""The default time between two reports, in OpenTelemetry as in Prometheus."""
REPLICA_SILENT_NS = 60 * SECOND_NS
"""Of several redundant Prometheus servers only one is followed. If it is silent this long, another takes over."""
DIP_GRACE_NS = 60 * SECOND_NS
"""The time that a counter which has dropped slightly is given to recover."""
PERSIST_INTERVAL_NS = 3_600 * SECOND_NS
"""A stream's last point is stored this often even without an increase, so that it is resumed after a restart."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamPoint:
    """The ``values`` of a stream at ``at_ns`` (epoch nanoseconds). They are counts that only grow until a reset.

    * ``stream``: the stream's identity.
    * ``source``: the identity shared by a program's streams that differ only in request and outcome labels.
    * ``start_ns``: the time at which the values were zero, or 0 if not given.
    * ``is_unbroken``: True if the start time is part of ``stream``, so that a restart begins a new stream. A lower
      value is then not a reset, but comes from another program with the same name.
    * ``delta``: True if the values count from the previous point, not from the start.
    * ``settles_ns``: the time that a source needs to report all its existing streams. A stream that appears later than
      this after the source's first one is known to have begun at zero.
    * ``replica``: the Prometheus server that sent the point, if several report on one program.
    * ``program``: the identity shared by all streams that are reported together, whatever their start times.
    * ``program_start_ns``: the earliest ``start_ns`` of those streams.
    """

    stream: Hashable
    source: Hashable
    at_ns: int
    values: Values
    start_ns: int = 0
    is_unbroken: bool = False
    delta: bool = False
    settles_ns: int = 0
    replica: str = ""
    program: Hashable = None
    program_start_ns: int = 0


def digest_of(stream: Hashable) -> bytes:
    """Return a 16-byte digest of a stream's identity. Its full labels would take too much memory and ledger space."""
    return blake2b(repr(stream).encode("utf-8", "surrogatepass"), digest_size=16).digest()


@lru_cache(maxsize=10_000)
def _digest_of_source(source: Hashable) -> bytes:
    return digest_of(("source", source))


class StreamTracker:
    """Tracks the last point of each stream, and the time since which each source has been known.

    ``born_ns`` is the start time of this collector process. ``known`` holds the points stored before that start, oldest
    first. ``unwritten`` collects points that must be stored although they produced no counts; the caller clears it
    after storing them.
    """

    def __init__(self, max_streams: int, *, born_ns: int, known: Iterable[LastPoint] = ()) -> None:
        known = [point for point in known if point.at_ns > born_ns - RESUME_MAX_AGE_NS]
        self._max_streams = max_streams
        self._last_points = {point.stream: point for point in known if point.values}
        self._sources = {point.stream: point for point in known if not point.values}
        """Each source, stored as a point without values. New streams that appear after its ``start_ns`` begin at zero."""
        self._started_ns = born_ns
        self._offline_since_ns = known[-1].at_ns if known else born_ns
        """No collector was listening between this time and the start of this process."""
        self._watching_since_ns = known[0].at_ns if known else born_ns
        """The earliest time at which a collector is known to have been receiving points."""
        self._followed_replicas: dict[bytes, str] = {}
        self._report_times = ReportTimes(max_streams)
        self.unwritten: list[LastPoint] = []

    def __len__(self) -> int:
        return len(self._last_points)

    def apply(self, point: StreamPoint) -> Values | str:
        """Record a point and return its increase, or a code: ``repeated``, ``baseline``, ``too_many_streams``."""
        stream = digest_of(point.stream)
        # The stream is taken out and put back last, so that the streams stay in the order of their latest points.
        last = self._last_points.pop(stream, None) or pop_former_point(self._last_points, point.stream, digest_of)
        if last is None and not self._make_room(point.at_ns):
            return "too_many_streams"
        settled_ns = 0 if point.delta else self._source_settled_ns(point)
        # The increase is None if the point cannot be counted: an ambiguous first value, an old point, one from another
        # replica, or a *dip*, which is a value below the last one that does not show a restart.
        if last is None:
            increase = point.values if point.delta or self._counts_from_zero(point, settled_ns) else None
        elif point.at_ns <= last.at_ns or not self._is_followed(stream, point, last):
            increase = None
        else:
            increase = point.values if point.delta else _difference(last, point)
        # A dip is ignored like a repeated point, unless it has lasted long enough to become the new baseline.
        if last is not None and increase is None and not _stays_lower(last, point):
            self._last_points[stream] = last
            return "repeated"
        accepted = LastPoint(stream, point.at_ns, point.start_ns, point.values)
        self._last_points[stream] = accepted
        program = _digest_of_source(point.program)
        if last is not None:
            # After a restart, only the stored points tell when the program last reported.
            self._report_times.record(program, last.at_ns)
        self._report_times.record(program, point.at_ns)
        if point.replica:
            self._followed_replicas[stream] = point.replica
        # A point with counts is stored together with them. Of the others, only baselines and one an hour are stored.
        is_in_new_hour = last is not None and last.at_ns // PERSIST_INTERVAL_NS != point.at_ns // PERSIST_INTERVAL_NS
        if increase is None or is_in_new_hour:
            self.unwritten.append(accepted)
        return "baseline" if increase is None else increase

    def covered_seconds(self, point: StreamPoint) -> int:
        """Return the seconds over which a point's increase accrued, or 1 if unknown. Call this before :meth:`apply`.

        They count from the stream's last point or else the program's last report, but not from before the program
        began.
        """
        last = None if point.delta else self.last_point(point)
        previous_ns = last.at_ns if last else self._report_times.before(_digest_of_source(point.program), point.at_ns)
        since_ns = max(previous_ns, point.program_start_ns)
        if not point.delta and previous_ns <= self._offline_since_ns < point.at_ns:
            # This is the first point since the collector restarted. Points without an increase are seldom stored, so
            # the stored one may be an hour old. The program is assumed to have reported until shortly before the stop.
            since_ns = max(since_ns, self._offline_since_ns - USUAL_REPORT_NS)
        return seconds_covered(since_ns // SECOND_NS, point.at_ns // SECOND_NS) if since_ns else 1

    def last_point(self, point: StreamPoint) -> LastPoint | None:
        """Return the point with which this one will be compared. Call this before :meth:`apply`."""
        return self._last_points.get(digest_of(point.stream))

    def newest(self) -> LastPoint:
        """Return the most recently accepted point, which is to be stored with its increase."""
        return next(reversed(self._last_points.values()))

    def _counts_from_zero(self, point: StreamPoint, settled_ns: int) -> bool:
        """Return True if everything that a new stream has counted accrued while the collector was watching."""
        if point.start_ns == point.at_ns:
            return False  # in OpenTelemetry this marks a resumed sequence with an unknown start
        if point.at_ns > settled_ns:
            return True  # the source had reported all its streams before, so this one has only just begun
        self._watching_since_ns = min(self._watching_since_ns, point.at_ns)
        # The source is new too. Its values count if it started after watching began, and reported soon. A program that
        # started while the collector was down could not report until the collector was back.
        began_ns = self._started_ns if self._offline_since_ns < point.start_ns < self._started_ns else point.start_ns
        return point.start_ns > self._watching_since_ns and point.at_ns - began_ns <= FIRST_REPORT_NS

    def _source_settled_ns(self, point: StreamPoint) -> int:
        """Return the time after which a new stream of the point's source is known to begin at zero."""
        source = _digest_of_source(point.source)
        record = self._sources.get(source)
        # The first point fixes that time, which the record holds as its ``start_ns``. After that, the record is only
        # renewed once an hour, so that a source that still reports is neither evicted nor too old to resume.
        if record is None or record.at_ns // PERSIST_INTERVAL_NS < point.at_ns // PERSIST_INTERVAL_NS:
            settled_ns = point.at_ns + point.settles_ns if record is None else record.start_ns
            self._sources.pop(source, None)
            if len(self._sources) >= self._max_streams:
                del self._sources[next(iter(self._sources))]
            record = LastPoint(source, point.at_ns, start_ns=settled_ns, values=())
            self._sources[source] = record
            self.unwritten.append(record)
        return record.start_ns

    def _is_followed(self, stream: bytes, point: StreamPoint, last: LastPoint) -> bool:
        """Return True if the point comes from the replica being followed, or that replica has gone silent.

        Two replicas read a counter at slightly different times, so their interleaved values would go up and down.
        """
        is_followed = not point.replica or self._followed_replicas.get(stream) == point.replica
        return is_followed or point.at_ns > last.at_ns + REPLICA_SILENT_NS

    def _make_room(self, at_ns: int) -> bool:
        """Return True if there is space for a new stream, evicting the oldest one if it has long been silent."""
        if len(self._last_points) < self._max_streams:
            return True
        oldest = next(iter(self._last_points))
        if self._last_points[oldest].at_ns >= at_ns - FORGET_NS:
            return False
        del self._last_points[oldest]
        self._followed_replicas.pop(oldest, None)
        return True


def _difference(last: LastPoint, point: StreamPoint) -> Values | None:
    """Return the increase since ``last``, or None if the counter dropped. After a restart, the full values count."""
    if not point.is_unbroken and _has_restarted(last, point):
        return point.values
    increase = tuple(now - before for now, before in zip(point.values, last.values, strict=False))
    if increase[COUNT] < 0:
        return None
    buckets_consistent = len(last.values) == len(point.values) and min(increase) >= 0
    # The requests still count if the histogram's buckets cannot be compared.
    return increase if buckets_consistent else (increase[COUNT],)


def _has_restarted(last: LastPoint, point: StreamPoint) -> bool:
    """Return True if a newer start time or a large drop shows that the counter restarted.

    The program's clock may run ahead, so a start time in the future counts as a restart only once.
    """
    return point.start_ns > max(last.at_ns, last.start_ns) or was_reset(last.values[COUNT], point.values[COUNT])


def _stays_lower(last: LastPoint, point: StreamPoint) -> bool:
    """Return True if a counter has stayed below its last value long enough for the lower value to be the baseline."""
    return not point.is_unbroken and point.at_ns > last.at_ns + DIP_GRACE_NS
