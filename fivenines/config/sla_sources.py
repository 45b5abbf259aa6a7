"""Check that the services of customers have the sources that their contracts count (pure)."""

from collections.abc import Iterator

from cfa.config import CfaConfig
from collector.config import CollectorConfig
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.contracts import SAMPLES_PER_INTERVAL, Sla
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService


def _covered_lines(cfa: CfaConfig) -> list[tuple[Sla, ServiceOrPart, MonitoredService]]:
    """Return the contract, the line and the line's service for the lines that customers have.

    All parts of a service have the same sources, so only the first part is returned for each contract and service.
    """
    covered: dict[tuple[str, str, bool], tuple[Sla, ServiceOrPart, MonitoredService]] = {}
    for customer in cfa.customers:
        for line in customer.covered:
            if service := cfa.inventory.services.get(line.service):
                kind_of_line = (customer.sla.name, service.name, isinstance(line, Part))
                covered.setdefault(kind_of_line, (customer.sla, line, service))
    return list(covered.values())


def source_problems(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield each ``uptime_from`` that names no source of a customer's line, whose uptime would then never be known."""
    for sla, line, service in _covered_lines(cfa):
        named = sla.counting.uptime_from
        sources = ["checks"] if service.checks else []
        # ``part_labels`` has every source of traffic. One without a label has no parts, and measures only the whole.
        sources += [source for source, label in service.part_labels.items() if label or isinstance(line, WholeService)]
        if named and sources and set(sources).isdisjoint(named):
            remedy = f"add {' or '.join(sources)} here, or give its customers another SLA"
            yield ("slas", sla.name, "uptime_from"), f"{line} has no results from {' or '.join(named)}; {remedy}"


def sample_warnings(cfa: CfaConfig, collector: CollectorConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield each source whose counts are too far apart for the intervals of a customer's contract."""
    scraped = {(each.service, each.counted_by) for each in collector.service_counters if each.source == "page"}
    for sla, name in dict.fromkeys((sla, service.name) for sla, _, service in _covered_lines(cfa)):
        service = cfa.inventory.services[name]
        counting = sla.counting
        for source, seconds in service.sample_seconds.items():
            if source not in (counting.uptime_from or service.uptime_from) or not counting.is_blurred_by(seconds):
                continue
            if (name, source) in scraped:
                cause = f"are scraped every {seconds:g} s"
                longest = counting.row_seconds / SAMPLES_PER_INTERVAL
                remedy = f"set collector.scrape_interval_seconds to at most {longest:g}"
            else:
                cause = f"are taken to report every {seconds:g} s, the default of Prometheus and OpenTelemetry"
                remedy = "for an exact figure, count their requests with scrape or log"
            effect = f"downtime by intervals of {counting.interval} is an estimate"
            yield ("slas", sla.name), f"the {source} of {name} {cause}, so {effect}; {remedy}"
