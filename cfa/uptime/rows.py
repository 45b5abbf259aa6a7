"""List a line's downtime as rows: one for each outage, and one for each time of scattered failures (pure).

An :class:`Episode` is one outage here, with all that the checks and the requests have shown of it. Its downtime has two
components: the *pieces* of the checks' recorded outages, and the :class:`Charges` that the ledger's counts add to them.

The charges come in three :class:`Stages`: with nothing excused (``everything``), with planned work excused
(``unplanned``), and with the exclusions excused too (``unexcused``). The differences are the excused downtime.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from math import ceil, floor
from typing import Literal, NamedTuple

import numpy as np

from cfa.uptime.charges import Charges
from cfa.uptime.episodes import MIN_FAILURES, SIMILAR_FRACTION, Episode, episodes_of
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.pieces import Piece
from cfa.uptime.requests.downtime import Downtime, spans_of
from cfa.uptime.requests.worst import worst_source
from cfa.uptime.stages import Stages
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.grouping import group_by
from fivenines_core.model.spans import Span, clip, length, subtract, union
from fivenines_core.wire.recorded_times import RecordedTime
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

RowKind = Literal["outage", "blip", "estimated", "counted", "recorded"]
UNKNOWN_SHARE = "some requests failed"


@dataclass(frozen=True, slots=True, kw_only=True)
class DowntimeRow:
    """The part of one outage that lies in a period. A service's rows add up to its downtime.

    The kind ``counted`` is a run of five-minute intervals with scattered failed requests. ``estimated`` has no incident
    and is mostly an estimate: from failed probes, unless its ``summary`` says otherwise. A ``blip`` is a failure of checks
    that was too short to page. ``parts`` are the tenants or routes that it hit, if it is known to have spared the others.

    An operator has entered a row that is ``recorded``. Its ``summary`` says who and why, and customers get only its
    ``public_reason``. Any other outage has a public reason if an operator has explained it.
    """

    service: str
    kind: RowKind
    began_at: float
    ended_at: float
    downtime_seconds: float
    planned_downtime_seconds: float
    excluded_downtime_seconds: float = 0.0
    incident: str | None = None
    summary: str = ""
    is_ongoing: bool = False
    seen_by: tuple[EvidenceSource, ...] = ()
    parts: tuple[str, ...] = ()
    estimated_downtime_seconds: float = 0.0
    failed_requests: int = 0
    public_reason: str = ""

    def as_recorded(self, record: RecordedTime) -> DowntimeRow:
        """Return the row as that of an operator's record."""
        summary = f"recorded by {record.by}: {record.reason}"
        return replace(self, kind="recorded", summary=summary, public_reason=record.public_reason, seen_by=())

    def explained_by(self, records: Iterable[RecordedTime]) -> DowntimeRow:
        """Return the row with the public reasons of the records in its time added, each on a line."""
        during = [each.public_reason for each in records if each.start < self.ended_at and self.began_at < each.end]
        if not during:
            return self
        return replace(self, public_reason="\n".join(dict.fromkeys(filter(None, [self.public_reason, *during]))))


class Seconds(NamedTuple):
    """Seconds of downtime."""

    unexcused: float
    planned: float
    excluded: float

    @classmethod
    def of(cls, by_stage: Iterable[float], pieces: Iterable[Piece] = (), digits: int = 6) -> Seconds:
        """Split downtime by how it is excused, given its seconds in the three stages and its checks' ``pieces``.

        Stages of 100, 70 and 60 seconds give 60 unexcused, 30 planned and 10 excluded. Each piece adds to one of these.
        """
        everything, unplanned, unexcused = by_stage
        planned = everything - unplanned
        excluded = unplanned - unexcused
        for piece in pieces:
            if piece.excuse is None:
                unexcused += piece.stretch.seconds
            elif piece.excuse.is_planned_work:
                planned += piece.stretch.seconds
            else:
                excluded += piece.stretch.seconds
        return cls(*(max(0.0, round(seconds, digits)) for seconds in (unexcused, planned, excluded)))


class Rows:
    """The rows of one service or part. ``outage_times`` are the times in which failed requests are not scattered."""

    def __init__(self, evidence: UptimeEvidence, stages: Stages[Charges]) -> None:
        self._evidence = evidence
        self._stages = stages
        requests = worst_source(stages.everything.compared.values(), stages.everything.sections)
        self._episodes = episodes_of(evidence.outages, evidence.failing_times, requests, stages.everything.failed_in)
        self.outage_times = union(span for episode in self._episodes for span in episode.spans)

    def of_outages(self, pieces: Iterable[Piece], start: float, end: float) -> Iterator[DowntimeRow]:
        """Yield the outages of a period, given its ``pieces``."""
        by_outage = group_by(pieces, lambda piece: piece.outage.id)
        for episode in self._episodes:
            own = [piece for outage in episode.of_checks for piece in by_outage.get(outage.id, ())]
            spans = clip(episode.spans, start, end)
            if own or self._stages.everything.of_requests.within(spans):
                yield self._of_episode(episode, own, spans)

    def of_probes(self, start: float, end: float) -> Iterator[DowntimeRow]:
        """Yield a row for each run of intervals with failed probes, in the times for which no checks were recorded."""
        for span in union(each.span for each in self._stages.everything.of_probes.stretches([(start, end)])):
            seconds = Seconds.of(stage.of_probes.seconds_in([span]) for stage in self._stages)
            yield self._row("estimated", span, seconds, estimated_seconds=seconds.unexcused)

    def of_scattered(self, start: float, end: float) -> Iterator[DowntimeRow]:
        """Yield a row for each run of intervals with scattered failures."""
        times = subtract([(start, end)], self.outage_times)
        by_stage = [stage.of_requests.within(times) for stage in self._stages]
        intervals = np.unique(np.concatenate([downtime.intervals for downtime in by_stage]))
        spans = clip(spans_of(intervals), start, end)
        if not spans:
            return
        everything, unplanned, unexcused = by_stage
        starts, ends = np.array(spans).T
        sums = [downtime.seconds_in(starts, ends).tolist() for downtime in by_stage]
        for span, *seconds_by_stage in zip(spans, *sums, strict=True):
            counting = unexcused.between(*span)
            # The row is dated by the downtime that counts, or else by the excused downtime.
            dated = counting or everything.between(*span) or unplanned.between(*span)
            failed = sum(self._stages.unexcused.failed_in(*time) for time in clip(times, *span))
            yield self._row("counted", dated.span, Seconds.of(seconds_by_stage), counting.estimated_seconds, failed)

    def _row(
        self, kind: RowKind, span: Span, seconds: Seconds, estimated_seconds: float, failed: int = 0
    ) -> DowntimeRow:
        began_at, ended_at = span
        return DowntimeRow(
            service=self._evidence.service,
            kind=kind,
            began_at=began_at,
            ended_at=ended_at,
            downtime_seconds=seconds.unexcused,
            planned_downtime_seconds=seconds.planned,
            excluded_downtime_seconds=seconds.excluded,
            estimated_downtime_seconds=round(estimated_seconds, 6),
            failed_requests=failed,
        )

    def _of_episode(self, episode: Episode, pieces: Sequence[Piece], spans: Sequence[Span]) -> DowntimeRow:
        """Sum one outage. Its times are those of its unexcused part, if it has one."""
        by_stage = [stage.of_requests.within(spans) for stage in self._stages]
        everything, _, unexcused = by_stage
        seconds = Seconds.of((downtime.total_seconds for downtime in by_stage), pieces)
        times = _times([piece for piece in pieces if not piece.is_excused], unexcused) or _times(pieces, everything)
        span = (times[0][0], times[-1][1])
        failed = sum(self._stages.unexcused.failed_in(*time) for time in spans)
        described = self._stages.unexcused if seconds.unexcused else self._stages.everything
        row = replace(
            self._row(_kind(episode, everything), span, seconds, unexcused.estimated_seconds, failed),
            incident=episode.incident,
            summary=_summary_of_checks(episode, everything) or _summary_of_requests(described, span),
            is_ongoing=episode.is_ongoing,
            seen_by=self._seen_by(episode),
            parts=episode.parts,
        )
        return row.as_recorded(episode.by_operator) if episode.by_operator else row

    def _seen_by(self, episode: Episode) -> tuple[EvidenceSource, ...]:
        sources: set[EvidenceSource] = {time.source for time in episode.of_requests}
        if episode.of_checks:
            sources.add("checks")
        if not sources:  # the engine has recorded nothing of it, so only the counts show who saw it
            charged = zip(self._evidence.requests, self._stages.everything.by_source, strict=True)
            sources = {requests.source for requests, result in charged if result.downtime.within(episode.spans)}
        return tuple(source for source in ALL_SOURCES if source in sources)


def _times(pieces: Iterable[Piece], requests: Downtime) -> list[Span]:
    return union([*(piece.stretch.span for piece in pieces), *requests.spans()])


def _kind(episode: Episode, requests: Downtime) -> RowKind:
    if episode.is_blip:
        return "blip"
    is_recorded = episode.of_checks or episode.of_requests
    is_mostly_measured = requests.estimated_seconds <= requests.total_seconds / 2
    return "outage" if is_recorded or is_mostly_measured else "estimated"


def _summary_of_checks(episode: Episode, beyond_checks: Downtime) -> str:
    """Return how the checks failed, if they saw at least half of an outage, or else "".

    ``beyond_checks`` is the downtime that the requests add to theirs.
    """
    # Blips that have joined a real outage do not describe it.
    outages = [outage for outage in episode.of_checks if outage.is_blip == episode.is_blip]
    has_seen_half = sum(each.seconds for each in outages) >= beyond_checks.total_seconds
    if not outages or not (episode.is_blip or has_seen_half):
        return ""
    return max(outages, key=lambda outage: outage.seconds).summary


def _summary_of_requests(charges: Charges, span: Span) -> str:
    """Return how many requests failed in an outage, by the source that has the most downtime in it."""
    failing = [each for each in charges.by_source if each.downtime.between(*span)]
    if not failing:
        return ""
    worst = max(failing, key=lambda each: each.downtime.between(*span).total_seconds)
    # The share is None if the outage includes healthy intervals, whose numbers of requests are not kept.
    share = worst.failed_share(*_inner_slots(span))
    if share is None and charges.failed_in(*span) >= MIN_FAILURES:
        return UNKNOWN_SHARE

    # A tenant that was idle in a total outage has far more downtime than its own failures explain.
    estimated_share = worst.downtime.between(*span).estimated_seconds / length([span])
    if (share or 0.0) < SIMILAR_FRACTION * estimated_share:
        return "estimated from requests that failed for everybody"
    return f"{failed_percent(round(share, 6))} of requests failed" if share else UNKNOWN_SHARE


def _inner_slots(span: Span) -> Span:
    """Return an outage's whole slots, if it has any. Those at its ends also have the successes from before and after."""
    start, end = span
    first = ceil(start / SLOT_SECONDS) * SLOT_SECONDS
    last = floor(end / SLOT_SECONDS) * SLOT_SECONDS
    return (first, last) if first < last else span
