"""Give the timeline of any service or part in one period, and its figure under any contract (pure)."""

from collections.abc import Sequence
from functools import cache, partial

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.figure import Figure, figure_of
from cfa.contracts.volumes import Volumes
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.period import Period
from cfa.uptime.book import UptimeBook
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_book import PartBook
from cfa.uptime.service_gaps import gaps_of
from cfa.uptime.timeline import Timeline
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, clip, intersect, length, subtract, union
from fivenines_core.model.status_page import is_part
from fivenines_core.model.subject import owner_of, part_of
from fivenines_core.wire.traffic import EvidenceSource


class Lines:
    """The services and parts of a period for which ``book``, ``counts`` and ``volumes`` have been read."""

    def __init__(self, book: UptimeBook, counts: PartCounts, volumes: Volumes, period: Period) -> None:
        self.book = book
        self.counts = counts
        self._volumes = volumes
        self._span = (period.start, period.end)
        # A thousand customers may share a service.
        self._parts = cache(self._part_book)
        self._of_service = cache(self._service_figures)
        self._silence = cache(self._longest_silence)
        self._gaps = cache(partial(gaps_of, book, period=self._span, zone=period.zone))

    def parts(self) -> list[str]:
        """Return the parts that had requests, with names such as ``api/acme``."""
        return [f"{name}/{part}" for name in self.counts.services for part in self._parts(name, None).parts()]

    def timeline(self, name: str) -> Timeline:
        """Return the timeline of fivenines' own figure."""
        return Timeline(self._evidence(name, None))

    def figure(self, name: str, contract: ContractPeriod) -> Figure:
        """Return the figure under a contract."""
        counting = contract.customer.sla.counting
        if is_part(name):
            return self._figure(name, self._evidence(name, counting.uptime_from), counting, contract.time)
        figure, _ = self._of_service(name, counting, contract.time)
        return figure

    def common_figure(self, name: str, contract: ContractPeriod) -> Figure | None:
        """Return a whole service's figure without the excuses of single parts, if there are any."""
        if is_part(name):
            return None
        _, common = self._of_service(name, contract.customer.sla.counting, contract.time)
        return common

    def sources(self, name: str, counting: Counting) -> Sequence[EvidenceSource]:
        """Return the sources that a contract counts for a service or part."""
        return counting.uptime_from or self.book.sources_of(owner_of(name))

    def has_requests(self, name: str) -> bool | None:
        """Return whether a part had requests, or None for a whole service."""
        if not is_part(name):
            return None
        return owner_of(name) in self.counts.services and self._parts(owner_of(name), None).has_requests(part_of(name))

    def requests(self, name: str, counting: Counting) -> int | None:
        """Return the requests of the whole period at a part's busiest source, or None if none of them counts."""
        by_source = self.counts.all_requests_of(owner_of(name), part_of(name))
        sources = self.sources(name, counting)
        return max((count for number, count in by_source.items() if TRAFFIC_SOURCES[number] in sources), default=None)

    def gaps(self, name: str, contract: ContractPeriod) -> list[Span]:
        """Return the gaps of a line's service, in the time that a contract counts."""
        sources = tuple(self.sources(name, contract.customer.sla.counting))
        return intersect(self._gaps(owner_of(name), sources=sources), contract.time.spans)

    def longest_silence(self, name: str, contract: ContractPeriod) -> Span | None:
        """Return the longest time that a contract takes to be up, only because the whole service had no requests."""
        counting = contract.customer.sla.counting
        return self._silence(owner_of(name), counting, contract.time) if counting.interval else None

    def _longest_silence(self, service: str, counting: Counting, time: CountedTime) -> Span | None:
        sources = self.sources(service, counting)
        counted = self.book.counts_of_requests(service, sources)
        if not counted:
            return None
        with_requests = union(span for counts in counted for span in counts.watched)
        evidence = self.book.evidence(service, sources)
        watched = intersect(time.spans, union([*evidence.watched_time, *evidence.read_time]))
        silences = subtract(clip(watched, time.start, self.book.at), with_requests)
        silences = subtract(silences, evidence.recorded_downtime)
        return max(silences, key=lambda span: length([span]), default=None)

    def _part_book(self, service: str, sources: tuple[EvidenceSource, ...] | None) -> PartBook:
        return PartBook(self.book, self.counts, service, self._span, sources)

    def _evidence(self, name: str, sources: tuple[EvidenceSource, ...] | None) -> UptimeEvidence:
        if not is_part(name):
            return self.book.evidence(name, sources or self.book.sources_of(name))
        if owner_of(name) not in self.counts.services:  # its service has left the configuration
            return UptimeEvidence(service=name)
        return self._parts(owner_of(name), sources).evidence(part_of(name))

    def _service_figures(self, service: str, counting: Counting, time: CountedTime) -> tuple[Figure, Figure | None]:
        evidence = self._evidence(service, counting.uptime_from)
        figure = self._figure(service, evidence, counting, time)
        common = evidence.common()
        return figure, self._figure(service, common, counting, time) if common else None

    def _figure(self, name: str, evidence: UptimeEvidence, counting: Counting, time: CountedTime) -> Figure:
        volumes = self._volumes.of(name) if counting.needs_healthy_counts else {}
        return figure_of(evidence, counting, time, volumes, self.book.at)
