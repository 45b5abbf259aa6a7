"""Find the times of a contract's period whose requests have not been read (pure).

They are judged together with the gaps. But nobody knows that they had no requests, so they are named apart.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from cfa.contracts.figure import Figure
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.service_gaps import idle_times
from cfa.uptime.unread import ProgressByService, counted_sources, skipped_at_the_end, unread_times, unscraped_times
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import intersect, length, subtract, union
from fivenines_core.model.unread import not_read, spans_by_service, spans_of
from fivenines_core.wire.part import ServiceOrPart
from fivenines_core.wire.progress import ServiceSource, UnreadTime


def sources_of(contract: ContractPeriod, inventory: Inventory) -> set[ServiceSource]:
    """Return the sources of requests that count for any of a contract's lines."""
    services = {name.service for name in contract.customer.covered}
    return counted_sources(inventory, services, contract.customer.sla.counting.uptime_from)


def unread_sources(contract: ContractPeriod, progress: ProgressByService, inventory: Inventory) -> set[ServiceSource]:
    """Return those of a contract's sources that have not been read for its whole period."""
    period = (contract.period.start, contract.period.end)
    return {each for each in sources_of(contract, inventory) if unread_times(progress, inventory, [each], period)}


def unread_of_line(name: ServiceOrPart, figure: Figure, contract: ContractPeriod, lines: Lines) -> list[UnreadTime]:
    """Return the unread times of a line that its contract counts, and that are neither downtime, excused nor idle."""
    calculator = lines.calculator
    watched = calculator.record.watched
    period = (contract.period.start, contract.period.end)
    sources = counted_sources(calculator.inventory, [name.service], contract.customer.sla.counting.uptime_from)
    unread = unscraped_times(watched, calculator.inventory, sources, period)
    if calculator.at >= contract.period.end:  # the latest seconds of a running period are always unread
        unread += unread_times(watched.progress, calculator.inventory, sources, period)
        unread += skipped_at_the_end(watched, calculator.inventory, sources, period)
    counted = intersect(subtract(union(unread), idle_times(calculator, name.service)), contract.time.spans)
    return [UnreadTime(name.service, start, end) for start, end in figure.unexplained(counted)]


def with_unread(
    line: ServiceUptime, unread: Sequence[UnreadTime], contract: ContractPeriod, *, could_change: bool
) -> ServiceUptime:
    """Name the unread times if they are decisive, or longer than the allowed downtime.

    ``could_change`` says whether they would change the verdict or the credit as downtime, together with the gaps.
    """
    if not unread:
        return line
    # Unread successes would lower the failed share of a whole period.
    could_improve = contract.customer.sla.counting.interval == "period" and line.uptime_verdict == "missed"
    is_decisive = could_change or could_improve
    is_long = length(spans_of(unread)) > (line.downtime_allowed_seconds or 0.0)
    return replace(line, unread=tuple(unread), is_unread_decisive=is_decisive) if is_decisive or is_long else line


def unread_notes(lines: Iterable[ServiceUptime], inventory: Inventory, zone: str) -> Iterator[str]:
    """Yield what a customer reads of each service's unread times."""
    for service, spans in spans_by_service(time for line in lines for time in line.unread).items():
        yield f"{not_read(inventory.title_of(service), spans, zone)} The downtime may lack failures of that time."
