"""Work out the cost of every interval of a service or part, with any choice of its excuses (pure).

The intervals near a failure are the *rows* of a :class:`cfa.contracts.intervals.Grid`. Their costs take three steps:

1. Each source's failed share becomes seconds of the row: a tenth of five minutes is 30 seconds. The outages that hit
   everybody, such as those of the checks, are seconds already.
2. The highest of these are the row's *failed seconds*.
3. The contract turns those into downtime. With the threshold ``down_at``, a row costs all its length or nothing.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cfa.contracts.costs import downtime_seconds, failed_seconds
from cfa.contracts.counted_time import CountedTime
from cfa.contracts.intervals import RowCounts, counts_in, downtime_for_everybody, grid_of, grid_of_outages
from cfa.contracts.volumes import IntervalVolume
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.pieces import pieces_of
from cfa.uptime.requests.downtime import Array, merged, overlap_seconds, spans_of
from cfa.uptime.source_requests import SourceRequests
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import clip, length
from fivenines_core.wire.interval import INTERVAL_SECONDS


class Costs(NamedTuple):
    """Each array has an entry for each row. The counts are those of the row's worst source of requests."""

    requests: Array
    failed: Array
    unexcused: Array
    """The failed requests that have no excuse."""
    everybody_seconds: Array
    """The seconds of the outages that hit every customer."""
    failed_seconds: Array
    """The failed share by the worst of all sources, as seconds."""
    measured_seconds: Array
    """The same, by recorded outages and exact counts alone."""
    seconds: Array
    """The downtime under the contract. It is 0 outside the counted time."""
    estimated: Array
    """The portion of ``seconds`` that is an estimate."""
    period_requests: int = 0
    """With ``interval: period``, all requests of the counted time."""


class _Source(NamedTuple):
    """One source's requests in each row, the failed ones without an excuse, and what those cost as ``seconds``."""

    counts: RowCounts
    unexcused: Array
    seconds: Array
    is_exact: Array
    period_requests: int = 0


class IntervalCosts:
    """The rows of one service or part. They reach beyond the counted time, since an outage's length may depend on that."""

    def __init__(
        self,
        evidence: UptimeEvidence,
        counting: Counting,
        time: CountedTime,
        volumes: Mapping[int, IntervalVolume],
        now: float,
    ) -> None:
        self._evidence = evidence
        self._counting = counting
        self._time = time
        self._volumes = volumes
        self._pieces = pieces_of(evidence)
        self.elapsed_seconds = length(clip(time.spans, time.start, now))
        requests = [source.unexcused(evidence.masks_of([])) for source in evidence.requests]
        down = downtime_for_everybody(evidence, self._pieces, [])
        if requests or counting.down_at:
            self.grid = grid_of(requests, down.sources, counting.row_seconds, time.start)
        else:  # each second of an outage then costs the same in any interval, so the rows can have its true times
            self.grid = grid_of_outages(down.of_checks, self._pieces, counting.row_seconds)
        self.is_counted = are_inside(self.grid.start, time.spans)
        self._counts = [
            counts_in(self.grid, own, source.readable, volumes.get(source.number))
            for source, own in zip(evidence.requests, requests, strict=True)
        ]

    def with_excuses(self, excuses: Sequence[Excuse]) -> Costs:
        """Return the costs if only these of the excuses apply."""
        grid = self.grid
        sources = self._sources(excuses)
        worst = self._worst_of([each.seconds for each in sources], ties=[each.counts.failed for each in sources])
        everybody = downtime_for_everybody(self._evidence, self._pieces, excuses)
        everybody_seconds = np.max([each.seconds_in(*grid) for each in everybody.sources], axis=0)
        failed = self._highest([everybody_seconds, *(each.seconds for each in sources)])
        # ``measured`` rests only on recorded outages and exact counts. Any downtime beyond it is an estimate.
        measured = self._highest(
            [everybody.recorded.seconds_in(*grid), *(each.seconds * each.is_exact for each in sources)]
        )
        seconds = downtime_seconds(grid, failed, self._counting) * self.is_counted
        return Costs(
            requests=np.choose(worst, [each.counts.requests for each in sources]),
            failed=np.choose(worst, [each.counts.failed for each in sources]),
            unexcused=np.choose(worst, [each.unexcused for each in sources]),
            everybody_seconds=everybody_seconds,
            failed_seconds=failed,
            measured_seconds=measured,
            seconds=seconds,
            estimated=(seconds - downtime_seconds(grid, measured, self._counting)).clip(0),
            period_requests=sources[worst.max(initial=0)].period_requests,  # a period has one worst source in all rows
        )

    def _sources(self, excuses: Sequence[Excuse]) -> list[_Source]:
        if not self._evidence.requests:  # a source of zeros spares the caller a special case for checks alone
            nothing = np.zeros(len(self.grid.start))
            return [_Source(RowCounts(nothing, nothing), nothing, nothing, nothing)]
        sources = zip(self._evidence.requests, self._counts, strict=True)
        return [self._source(source, counts, excuses) for source, counts in sources]

    def _source(self, source: SourceRequests, counts: RowCounts, excuses: Sequence[Excuse]) -> _Source:
        unexcused = counts.failed
        if excuses:
            requests = source.unexcused(self._evidence.masks_of(excuses))
            unexcused = counts_in(self.grid, requests, source.readable).failed
        if self._counting.interval != "period":
            seconds = failed_seconds(self.grid, RowCounts(counts.requests, unexcused), self._counting)
            return _Source(counts, unexcused, seconds, self._is_exact(source))

        # The period is one interval, so each failed request costs the same.
        volume = self._volumes.get(source.number)
        total = int(volume.requests[are_inside(volume.starts, self._time.spans)].sum()) if volume else 0
        seconds_each = self.elapsed_seconds / total if total >= max(1, self._counting.min_requests) else 0.0
        return _Source(counts, unexcused, unexcused * seconds_each, self._is_exact(source), total)

    def _is_exact(self, source: SourceRequests) -> Array:
        """Return for each row whether the source shows that its failed requests belong to that very interval."""
        requests = source.requests
        # This gathers the starts of the ledger's intervals whose failures cannot be placed exactly. The first are those
        # whose slots were made up for a recorded outage.
        doubtful = [np.array(sorted(requests.real_fractions))]
        if self._counting.interval != "period":  # a late count was spread over several intervals
            doubtful.append(requests.slots.starts[requests.slots.is_late])
        if self._counting.row_seconds < INTERVAL_SECONDS:  # a sum of five minutes does not say which minute failed
            doubtful.append(requests.sums.starts[requests.sums.failed > 0])
        # The source may be counted too seldom for intervals of this length.
        if self._counting.is_blurred_by(self._evidence.sample_seconds.get(source.source, 0.0)):
            doubtful.append(requests.intervals)
        times = spans_of(merged(*doubtful))
        return np.asarray(overlap_seconds(times, *self.grid) == 0)

    def _highest(self, seconds: Sequence[Array]) -> Array:
        """Return each row's seconds by its worst source. That is their maximum, unless the period is one interval."""
        return np.asarray(np.choose(self._worst_of(seconds, ties=seconds), seconds))

    def _worst_of(self, seconds: Sequence[Array], ties: Sequence[Array]) -> Array:
        """Return for each row the index of the source with the most ``seconds``. Among equals, ``ties`` decides.

        Both arguments have one array for each source, and the higher value wins.
        """
        keys = np.array([seconds, ties])  # indexed by [seconds or ties, source, row]
        if self._counting.interval == "period":
            # All rows are one interval, so each is judged by the sums of the whole counted time.
            keys[:] = (keys * self.is_counted).sum(axis=2, keepdims=True)
        seconds_by_source, ties_by_source = keys
        has_most_seconds = seconds_by_source == seconds_by_source.max(axis=0)
        return np.asarray(np.where(has_most_seconds, ties_by_source, -1).argmax(axis=0))
