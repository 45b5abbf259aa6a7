"""Describe a service's sources for the API: each one's figures and graph, and whether it can be read now (pure).

A *target* is a metrics page, a Prometheus query or a log from which the request counts of servers or clients are read.
"""

from math import inf

from cfa.budgets.availability import span_of
from cfa.engine.evaluator import Evaluator
from cfa.services.history import uptime_by_step
from cfa.services.refusals import recent_refusals
from cfa.services.stops import stopped_times
from cfa.services.unreadable import unreadable_sources
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.sources import sources_of
from fivenines_core.wire.api_services import SourceFigures
from fivenines_core.wire.series import PUSHED_DOUBT_SECONDS, ScrapeState
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import SOURCE_OF_ROLE


def source_figures(evaluator: Evaluator, calculator: UptimeCalculator, service: str) -> list[SourceFigures]:
    """Return each source's figures in the service's window."""
    unreadable = unreadable_sources(evaluator, service, calculator.at)
    pending = evaluator.alerts.current.pending_sources(service)
    failing = _failing_sources(calculator, service) | pending.keys()
    window = span_of(calculator, service)
    figures = []
    for source in sources_of(calculator, service):
        part_labels = calculator.inventory.services[service].part_labels
        uptime = source.between(*window)
        targets = _targets_of(evaluator, service, source.name)
        are_read = [is_read for target in targets for is_read in _are_servers_read(target)]
        statuses = [target.statuses for target in targets if target.statuses]
        stopped = stopped_times(calculator, service, source.name)
        warnings = [warning for target in targets for warning in target.warnings]
        pushed = evaluator.servers.pushed.get(f"{service}/{source.name}")
        if pushed and calculator.at - pushed.at < PUSHED_DOUBT_SECONDS:
            warnings += pushed.warnings
        figures.append(
            SourceFigures(
                name=source.name,
                uptime=uptime.uptime,
                downtime_seconds=uptime.downtime_seconds,
                watched_seconds=uptime.watched_seconds,
                counts_for_uptime=source.counts_for_uptime,
                watched_until=max((until for _, until in source.timeline.watched), default=None),
                unreadable_since=unreadable.get(source.name),
                stopped_since=next((since for since, until in stopped if until == inf), None),
                targets=len(are_read),
                unreadable_targets=are_read.count(False),
                statuses=StatusCounts.summed(statuses) if statuses else None,
                warnings=tuple(dict.fromkeys(warnings)),
                pending_since=pending.get(source.name),
                is_failing=source.name in failing and source.name not in unreadable,
                part_label="" if source.name == "checks" else part_labels.get(source.name, ""),
                refusals=recent_refusals(evaluator, service, source.name, calculator.at),
            )
        )
    return figures


def source_lines(
    evaluator: Evaluator, calculator: UptimeCalculator, service: str, starts: range
) -> dict[str, list[float | None]]:
    """Return each source's uptime in the steps of a graph. A line ends where its source became unreadable."""
    unreadable = unreadable_sources(evaluator, service, calculator.at)
    lines: dict[str, list[float | None]] = {}
    for source in sources_of(calculator, service):
        read_until = unreadable.get(source.name, inf)
        stopped = stopped_times(calculator, service, source.name)
        steps = zip(starts, uptime_by_step(source.timeline, starts, stopped), strict=True)
        lines[source.name] = [step.uptime if start < read_until else None for start, step in steps]
    return lines


def _targets_of(evaluator: Evaluator, service: str, source: str) -> list[ScrapeState]:
    own = [each for each in evaluator.servers.targets.values() if each.service == service]
    return [each for each in own if SOURCE_OF_ROLE.get(each.role) == source and not each.is_of_durations]


def _are_servers_read(target: ScrapeState) -> list[bool]:
    """Return for each server behind a target whether it can be read. Only a Prometheus has ``instances``."""
    if target.up and target.instances and target.instances.total:
        unreadable = len(target.instances.unreadable)
        return [False] * unreadable + [True] * (target.instances.total - unreadable)
    return list(target.is_read_by_host.values())


def _failing_sources(calculator: UptimeCalculator, service: str) -> set[str]:
    """Return the sources with an outage on record that goes on."""
    of_checks = {"checks" for outage in calculator.record.outages.get(service, {}).values() if outage.is_ongoing}
    return of_checks | {
        time.source for time in calculator.record.failing_times.get(service, {}).values() if time.is_ongoing
    }
