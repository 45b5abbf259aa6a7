"""Hold the settings of a service on which its figures and statements depend, in the form that is stored (pure).

:mod:`cfa.uptime.terms` records them whenever they change. A setting that is not here always has its present value.
"""

from copy import replace
from typing import Self

import msgspec

from fivenines_core.model.inventory import LatencyObjective, MonitoredCheck, MonitoredService
from fivenines_core.model.job_schedule import JobSchedule
from fivenines_core.wire.traffic import EvidenceSource, TrafficSource


class SourceSettings(msgspec.Struct, frozen=True, kw_only=True):
    """How a source counts a service's requests. Only servers have ``probed_parts``."""

    part_label: str
    is_log: bool
    is_polled: bool
    sample_seconds: float | None
    failure_rule: str | None
    probed_parts: dict[str, str]


class RecordedSettings(msgspec.Struct, frozen=True, kw_only=True):
    """The fields are those of :class:`MonitoredService`, but what it keeps by source is together in ``sources``."""

    title: str
    uptime_from: tuple[EvidenceSource, ...]
    notifies: bool
    checks: dict[str, MonitoredCheck]
    quorum: int | None
    probes_per_second: float
    job: JobSchedule | None
    is_measured: bool
    has_tables: bool
    sources: dict[TrafficSource, SourceSettings]
    latency: LatencyObjective | None = None

    @classmethod
    def of(cls, service: MonitoredService) -> Self:
        """Return a service's settings."""
        sources = {
            source: SourceSettings(
                part_label=label,
                is_log=source in service.logged_sources,
                is_polled=source in service.polled_sources,
                sample_seconds=service.sample_seconds.get(source),
                failure_rule=service.failure_rules.get(source),
                probed_parts=dict(service.probed_parts) if source == "servers" else {},
            )
            for source, label in service.part_labels.items()
        }
        return cls(
            title=service.title,
            uptime_from=service.uptime_from,
            notifies=service.notifies,
            checks=dict(service.checks),
            quorum=service.quorum,
            probes_per_second=service.probes_per_second,
            job=service.job,
            is_measured=service.is_measured,
            has_tables=service.has_tables,
            sources=sources,
            latency=service.latency,
        )

    def applied_to(self, service: MonitoredService) -> MonitoredService:
        """Return a service with these settings. It keeps its title, so that a correction reaches every report."""
        sources = self.sources.items()
        return replace(
            service,
            uptime_from=self.uptime_from,
            notifies=self.notifies,
            checks=self.checks,
            quorum=self.quorum,
            probes_per_second=self.probes_per_second,
            job=self.job,
            is_measured=self.is_measured,
            has_tables=self.has_tables,
            latency=self.latency,
            part_labels={name: source.part_label for name, source in sources},
            logged_sources=frozenset(name for name, source in sources if source.is_log),
            polled_sources=frozenset(name for name, source in sources if source.is_polled),
            sample_seconds={name: source.sample_seconds for name, source in sources if source.sample_seconds},
            failure_rules={name: source.failure_rule for name, source in sources if source.failure_rule},
            probed_parts={check: part for _, source in sources for check, part in source.probed_parts.items()},
        )
