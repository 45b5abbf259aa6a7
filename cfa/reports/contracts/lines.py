"""Give the timeline of any service or part in one period, and its figure under any contract (pure)."""

from collections.abc import Mapping, Sequence
from functools import cache, partial
from typing import NamedTuple

from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.counted_time import CountedTime
from cfa.contracts.figure import Figure, figure_of
from cfa.contracts.limits import Limits, limits_of
from cfa.contracts.volumes import Volumes
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.gap_edges import Gaps
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_calculator import PartCalculator
from cfa.uptime.service_gaps import gaps_of, idle_times, with_tenants_gaps
from cfa.uptime.timeline import Timeline
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, clip, intersect, length, subtract, union
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService
from fivenines_core.wire.traffic import EvidenceSource


class Figures[AnyFigure: (Figure, CombinedFigure)](NamedTuple):
    """The ``figure`` that counts.

    A whole service may have excuses for single parts, which other customers must not see. ``common`` is then the figure
    without those, from which they are told what was planned or excluded.
    """

    figure: AnyFigure
    common: AnyFigure | None


def member_figures(together: Figures[CombinedFigure], name: ServiceOrPart) -> Figures[Figure]:
    """Return the figures of one of the lines that are combined."""
    figure, common = together
    return Figures(figure.members[name], common.members[name] if common else None)


class Lines:
    """The services and parts of a period, with all that has been read for them from the ledger.

    ``calculator`` has the counts of whole services, and ``counts`` those of their parts. ``volumes`` has all requests
    of the lines whose contracts count by the hour or by the period, and ``tenant_gaps`` the gaps of single parts. Where
    a private method takes ``sources``, None means those that count for the service's own uptime.
    """

    def __init__(
        self,
        calculator: UptimeCalculator,
        counts: PartCounts,
        volumes: Volumes,
        period: Period,
        tenant_gaps: Mapping[Part, Gaps] = frozendict(),
    ) -> None:
        self.calculator = calculator
        self.counts = counts
        self._volumes = volumes
        self._tenant_gaps = tenant_gaps
        self._span = (period.start, period.end)
        # These are cached, because a thousand customers may share a service.
        self._parts = cache(self._part_calculator)
        self._service_evidence = cache(calculator.evidence)
        self._of_service = cache(self._service_figures)
        self._silence = cache(self._longest_silence)
        self._gaps = cache(partial(gaps_of, calculator, period=self._span, zone=period.zone))

    def parts(self) -> list[Part]:
        """Return the parts that had requests."""
        return [Part(service, name) for service in self.counts.services for name in self._parts(service, None).parts()]

    def timeline(self, line: ServiceOrPart) -> Timeline:
        """Return the timeline of fivenines' own figure."""
        return Timeline(self._evidence(line, None))

    def figures(self, line: ServiceOrPart, contract: ContractPeriod) -> Figures[Figure]:
        """Return the figures of one line alone under a contract."""
        return self._figures([line], contract)[line]

    def combined_figures(self, contract: ContractPeriod) -> Figures[CombinedFigure]:
        """Return the figures of all the customer's lines together."""
        counting = contract.customer.sla.counting
        members = self._figures(contract.customer.covered, contract)
        figure = CombinedFigure({name: each.figure for name, each in members.items()}, counting, contract.time)
        if not any(each.common for each in members.values()):
            return Figures(figure, None)
        common = {name: each.common or each.figure for name, each in members.items()}
        return Figures(figure, CombinedFigure(common, counting, contract.time))

    def sources(self, line: ServiceOrPart, counting: Counting) -> Sequence[EvidenceSource]:
        """Return the sources that a contract counts for a service or part."""
        return counting.uptime_from or self.calculator.sources_of(line.service)

    def has_requests(self, line: ServiceOrPart) -> bool | None:
        """Return whether a part had requests, or None for a whole service."""
        if isinstance(line, WholeService):
            return None
        return line.service in self.counts.services and self._parts(line.service, None).has_requests(line.name)

    def requests(self, part: Part, counting: Counting) -> int | None:
        """Return the requests of the whole period at a part's busiest source, or None if none of them counts."""
        by_source = self.counts.all_requests_of(part)
        sources = self.sources(part, counting)
        return max((count for number, count in by_source.items() if TRAFFIC_SOURCES[number] in sources), default=None)

    def gaps(self, line: ServiceOrPart, contract: ContractPeriod) -> Gaps:
        """Return the gaps of a line's service, and those of a part alone, in the time that a contract counts."""
        counting = contract.customer.sla.counting
        gaps = self._gaps(line.service, sources=tuple(self.sources(line, counting)))
        if isinstance(line, Part) and line in self._tenant_gaps and self.requests(line, counting) is not None:
            gaps = with_tenants_gaps(gaps, self._tenant_gaps[line], self.calculator, line)
        return gaps.within(contract.time.spans)

    def longest_silence(self, line: ServiceOrPart, contract: ContractPeriod) -> Span | None:
        """Return the longest time that a contract takes to be up, only because the whole service had no requests."""
        counting = contract.customer.sla.counting
        return self._silence(line.service, counting, contract.time) if counting.interval else None

    def _longest_silence(self, service: str, counting: Counting, time: CountedTime) -> Span | None:
        sources = self.sources(WholeService(service), counting)
        counted = self.calculator.counts_of_requests(service, sources)
        if not counted:
            return None
        with_requests = union(span for counts in counted for span in counts.watched)
        evidence = self.calculator.evidence(service, sources)
        watched = intersect(time.spans, union([*evidence.watched_time, *evidence.read_time]))
        # A silence that is a gap has the same times here as in the list of gaps.
        with_requests = subtract(with_requests, self._gaps(service, sources=tuple(sources)).likely)
        silences = subtract(clip(watched, time.start, self.calculator.at), with_requests)
        # An operator has explained a silence that has idle time. If its rest is unusual, that is a gap.
        idle = idle_times(self.calculator, service)
        silences = subtract((each for each in silences if not clip(idle, *each)), evidence.recorded_downtime)
        silences = subtract(silences, evidence.unknown_in(time.spans).spans)
        return max(silences, key=lambda span: length([span]), default=None)

    def _part_calculator(self, service: str, sources: tuple[EvidenceSource, ...] | None) -> PartCalculator:
        return PartCalculator(self.calculator, self.counts, service, self._span, sources)

    def _evidence(self, line: ServiceOrPart, sources: tuple[EvidenceSource, ...] | None) -> UptimeEvidence:
        if isinstance(line, WholeService):
            return self._service_evidence(line.service, sources or tuple(self.calculator.sources_of(line.service)))
        if line.service not in self.counts.services:  # its service has left the configuration
            return UptimeEvidence(service=str(line))
        return self._parts(line.service, sources).evidence(line.name)

    def _figures(
        self, together: Sequence[ServiceOrPart], contract: ContractPeriod
    ) -> dict[ServiceOrPart, Figures[Figure]]:
        """Return the figures of some lines that share the contract's limits."""
        counting = contract.customer.sla.counting
        time = contract.time
        evidence = {line: self._evidence(line, counting.uptime_from) for line in together}
        limits = limits_of(list(evidence.values()), counting, time)
        figures: dict[ServiceOrPart, Figures[Figure]] = {}
        for line in together:
            if isinstance(line, WholeService):
                figures[line] = self._of_service(line, counting, time, limits)
            else:
                figures[line] = Figures(self._figure(line, evidence[line], counting, time, limits), None)
        return figures

    def _service_figures(
        self, service: WholeService, counting: Counting, time: CountedTime, limits: Limits
    ) -> Figures[Figure]:
        evidence = self._evidence(service, counting.uptime_from)
        figure = self._figure(service, evidence, counting, time, limits)
        common = evidence.common()
        return Figures(figure, self._figure(service, common, counting, time, limits) if common else None)

    def _figure(
        self, line: ServiceOrPart, evidence: UptimeEvidence, counting: Counting, time: CountedTime, limits: Limits
    ) -> Figure:
        volumes = self._volumes.of(line) if counting.needs_healthy_counts else {}
        return figure_of(evidence, counting, time, limits=limits, volumes=volumes, now=self.calculator.at)
