"""Compute the timeline and the uptime of each part of a service; every view takes them from here (pure).

A part's evidence is that of its service, with the part's own failed requests in place of everybody's. So the outages
of checks, planned work and watched time apply to it as they do to the service.

Two kinds of failed requests count for every part, even an idle one (:mod:`cfa.uptime.requests.everybody`). A *total
outage* is a run of failures of the whole service. *Lost* requests failed at a load balancer, and never reached the
source that tells the parts apart. A source is identified by its ``number``, a key of ``TRAFFIC_SOURCES``.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from copy import replace
from dataclasses import dataclass, fields
from heapq import nlargest
from math import inf

from cfa.incidents.silence import matches
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.requests.counts import PartAtHost, Requests
from cfa.uptime.requests.rules import NOTHING_SHARED, Shared
from cfa.uptime.requests.runs import REACH_SECONDS, SURROUNDING_SECONDS
from cfa.uptime.source_requests import SourceRequests
from cfa.uptime.timeline import Timeline, Uptime, timelines_of, worst_first
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, clip, seconds_between, union
from fivenines_core.wire.part import Part, parts_among
from fivenines_core.wire.traffic import EvidenceSource

UNCOUNTED = Requests()
"""The requests of a part that a source has not counted."""
BATCH_PARTS = 20
BATCH_DETAILED_INTERVALS = 1_000
"""Parts are computed in batches, which end at so many parts, or at so many intervals to work out slot by slot.

A larger batch would be no quicker, and the alarm engine would have to wait for it.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class PartUptime(Uptime):
    """A part's figures for one period. ``label`` says what it is, such as ``tenant``.

    ``requests`` and ``failed_requests`` are as the source with the most failures counted them. Only the ledger's
    exclusions are taken off.
    """

    service: str
    label: str
    part: str
    objective: float
    requests: int
    failed_requests: int


def divided_services(inventory: Inventory) -> list[str]:
    """Return the services that have a ``part`` setting."""
    with_label = (name for name, service in inventory.services.items() if any(service.part_labels.values()))
    return [name for name in with_label if inventory.has_traffic_alert(name)]


def worst_part_first(line: PartUptime) -> tuple[bool, float, float, float, str]:
    """Return a key that sorts the worst part first. With an objective of 100 %, only the downtime tells them apart."""
    uptime = -inf if line.uptime is None else line.uptime
    return *worst_first(line), -(line.downtime_seconds or 0.0), uptime, line.part


class PartCalculator:
    """The parts of one of the :func:`divided_services` in a period, which ``calculator`` and ``counts`` must cover.

    A contract may name ``sources`` other than those that count for the service.
    """

    def __init__(
        self,
        calculator: UptimeCalculator,
        counts: PartCounts,
        service: str,
        period: Span,
        sources: Sequence[EvidenceSource] | None = None,
    ) -> None:
        self.period = period
        self._calculator = calculator
        self._counts = counts
        self._settings = calculator.inventory.services[service]
        self._names = calculator.inventory.renames.all_names(service)
        self._sources = sources or calculator.sources_of(service)
        self._traffic = calculator.traffic(service)
        evidence = calculator.evidence(service, self._sources)

        start, end = period
        since = start - SURROUNDING_SECONDS
        until = end + SURROUNDING_SECONDS
        self._readable = clip(self._traffic.readable, start - REACH_SECONDS, min(end + REACH_SECONDS, counts.read_at))
        excluded = {excuse.incident for excuse in evidence.excuses if excuse.incident}

        def matters(failure: RecordedOutage | FailingTime) -> bool:
            # An excluded incident ends a run, which may have begun weeks before the period.
            return failure.incident in excluded or (since <= failure.ended_at and failure.started_at <= until)

        self._of_service = replace(
            evidence,
            outages=list(filter(matters, evidence.outages)),
            failing_times=list(filter(matters, evidence.failing_times)),
        )
        """The service's evidence in and around the period, from which each part's is derived."""
        self._needs_requests = sources != ("checks",) and not self._have_checks_failed()
        """True if a part without requests has no uptime. An outage of the checks, or a contract on them, gives it one."""

        # The balancer's counts may arrive before those by part, and its newest failures would then all look lost. So
        # the two are compared only up to the time that the counts by part have reached.
        counted_until = (calculator.record.parts_counted_until | calculator.shares.parts_counted_until).get(
            service, inf
        )
        self._of_everybody: dict[int, Shared] = {}
        """By the number of a source, the downtime that counts for every part."""
        self._hosts: dict[tuple[int, str], dict[PartAtHost, Requests]] = defaultdict(dict)
        """By source and part, the failures at single hosts, which an excuse may name."""
        for number in filter(self._traffic.knows_parts, self._traffic.sources):
            lone_client_masks = evidence.masks_of(excuses=[])
            lost = self._traffic.lost_for(number, self._sources, lone_client_masks, counted_until)
            self._of_everybody[number] = Shared(
                total_outages=counts.total_outages.get((service, number), ()), lost=lost.between(since, until)
            )
            for place, requests in self._traffic.sources[number].places.items():
                if place.host is not None:
                    self._hosts[number, place.part][place] = requests

        self._down_without_counts = {
            part for number in TRAFFIC_SOURCES for part in self._traffic.recorded_parts(number, period)
        }
        """The parts whose requests give them downtime in the period, although they may have no counts in it.

        Either their outage is on record and its counts have expired, or they sent no request in the period, and it
        lies within one of their runs of failures.
        """
        self._down_without_counts.update(counts.parts_in_a_silence(service, period))

    def parts(self) -> Collection[str]:
        """Return the parts that had requests in the period, or downtime of their own."""
        downtime = (each for each in self._calculator.record.recorded_times if each.kind == "downtime")
        recorded = [each for each in downtime if clip([(each.start, each.end)], *self.period)]
        of_parts = {part.name for part in parts_among(each.about for each in recorded) if part.service in self._names}
        return {*self._counts.parts_of(self._settings.name), *self._down_without_counts, *of_parts}

    def has_requests(self, part: str) -> bool:
        """Return whether a part's requests give it a figure for the period."""
        return bool(self._counts.sums_of(self._settings.name, part)) or part in self._down_without_counts

    def counted_by(self, part: str) -> list[str]:
        """Return who has counted a part's requests: servers, clients or both."""
        numbers = sorted(self._counts.sums_of(self._settings.name, part))
        return list(dict.fromkeys(TRAFFIC_SOURCES[number] for number in numbers))

    def timeline(self, part: str) -> Timeline:
        """Return a part's timeline, which is valid within the period."""
        return Timeline(self.evidence(part))

    def evidence(self, part: str) -> UptimeEvidence:
        """Return what is known about a part, in the period and the time around it."""
        has_requests = self.has_requests(part)
        about = Part(self._settings.name, part)
        recorded = self._calculator.recorded_times(about, "downtime")
        by_operators = union([*self._of_service.recorded_downtime, *((each.start, each.end) for each in recorded)])
        is_recorded = bool(clip(by_operators, *self.period))
        if not has_requests and not is_recorded and self._needs_requests:
            return UptimeEvidence(service=self._settings.name)  # a misspelt name must not show 100 %
        requests = list(self._requests_of(part)) if has_requests else []
        # An idle part would have an uptime of 0 if only its recorded downtime were watched.
        is_watched = bool(requests or is_recorded)
        evidence = replace(
            self._of_service,
            part=part,
            excuses=list(self._excuses_of(part)),
            requests=requests,
            traffic_time=self._of_service.traffic_time if is_watched else (),
            read_time=self._of_service.read_time if is_watched else (),
            failing_times=list(self.failing_times_of(part)),
            explanations=[*self._of_service.explanations, *self._calculator.recorded_times(about, "explanation")],
        )
        return evidence.with_recorded(recorded)

    def _requests_of(self, part: str) -> Iterator[SourceRequests]:
        """Yield a part's requests at each source that has counted some, or that has downtime for every part."""
        counted = self._counts.requests_of(self._settings.name, part)
        for number, source in TRAFFIC_SOURCES.items():
            requests = self._traffic.with_recorded(counted.get(number, UNCOUNTED), number, part, self._readable)
            shared = self._of_everybody.get(number, NOTHING_SHARED)
            if source not in self._sources:
                # This source's own failures do not count. It still shows which of a balancer's requests were lost.
                requests = UNCOUNTED
                shared = Shared(lost=shared.lost)
            if requests is not UNCOUNTED or shared.total_outages or shared.lost:
                yield SourceRequests(
                    source=source,
                    number=number,
                    service_names=self._names,
                    requests=requests,
                    readable=self._readable,
                    places=self._hosts.get((number, part), {}),
                    shared=shared,
                )

    def failing_times_of(self, part: str) -> Iterator[FailingTime]:
        """Yield the failing times of the whole service, and those that name this part.

        The latter are cut to the part's own times and name no parts, because they cover all that its evidence is about.
        """
        for time in self._of_service.failing_times:
            if not time.parts:
                yield time
            elif part in time.parts:
                start, end = time.parts[part]
                is_ongoing = time.is_ongoing and time.ended_at - end <= LATE_SECONDS
                yield replace(time, started_at=start, ended_at=end, is_ongoing=is_ongoing, parts={}, share=0.0)

    def _have_checks_failed(self) -> bool:
        outages = (outage for outage in self._of_service.outages if not outage.is_blip)
        is_recorded = any(seconds_between(outage.stretches, *self.period) for outage in outages)
        return is_recorded or self._of_service.estimated.seconds_in([self.period]) > 0

    def _excuses_of(self, part: str) -> Iterator[Excuse]:
        """Yield the excuses of the whole service, and those that name this part.

        A scope names parts under the key ``table``. That key is removed, so that the excuse covers all of this part.
        """
        for work in self._of_service.excuses:
            scope = dict(work.scope)
            pattern = scope.pop("table", None)
            if pattern is None or any(matches("table", pattern, str(Part(name, part))) for name in self._names):
                yield replace(work, scope=scope)

    def uptime(self, part: str) -> PartUptime:
        """Return a part's figures, judged against the service's objective."""
        return self._uptime_by(self.timeline(part), part)

    def uptimes(self) -> Iterator[PartUptime]:
        """Yield the figures of all parts, which are computed a few at a time."""
        for part, timeline in self.timelines():
            yield self._uptime_by(timeline, part)

    def timelines(self) -> Iterator[tuple[str, Timeline]]:
        """Yield all parts with their timelines, which are computed a few at a time."""
        for batch in self._batches():
            yield from zip(batch, timelines_of(list(batch.values())), strict=True)

    def _batches(self) -> Iterator[dict[str, UptimeEvidence]]:
        batch: dict[str, UptimeEvidence] = {}
        detailed_count = 0
        for part in sorted(self.parts()):
            batch[part] = self.evidence(part)
            detailed_count += sum(source.detailed_count for source in batch[part].requests)
            if len(batch) == BATCH_PARTS or detailed_count >= BATCH_DETAILED_INTERVALS:
                yield batch
                batch = {}
                detailed_count = 0
        yield batch

    def _uptime_by(self, timeline: Timeline, part: str) -> PartUptime:
        settings = self._settings
        figures = timeline.uptime(*self.period, settings.objective)
        # Thousands of parts would repeat their service's unknown times. One is enough to say why there is no verdict.
        figures = replace(figures, unknown=tuple(nlargest(1, figures.unknown, key=lambda each: each.seconds)))
        counted = self._counts.sums_of(settings.name, part)
        bad, good = max(((own.bad, own.good) for own in counted.values()), default=(0, 0))
        return PartUptime(
            **{field.name: getattr(figures, field.name) for field in fields(Uptime) if field.name != "failed_requests"},
            service=settings.name,
            label=self.label_of(part),
            part=part,
            objective=settings.objective,
            requests=good + bad,
            failed_requests=bad,
        )

    def label_of(self, part: str) -> str:
        """Return the label of a source that counts the part. Servers may count by route, and clients by tenant."""
        labels = self._settings.part_labels
        counted = self._counts.sums_of(self._settings.name, part)
        own = [labels.get(TRAFFIC_SOURCES[source]) for source in sorted(counted)]
        return next(label for label in (*own, *labels.values()) if label)


def part_uptimes(calculator: UptimeCalculator, counts: PartCounts, period: Span) -> Iterator[PartUptime]:
    """Yield the figures of all parts, service by service, and in each the worst first."""
    for service in sorted(counts.services):
        yield from sorted(PartCalculator(calculator, counts, service, period).uptimes(), key=worst_part_first)
