"""Put a customer's last finished period on their status page, as their report has it (pure).

A report that was sent decides, even if its figures have moved since. The credit is left out, because anybody who has a
page's address can read it.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from cfa.api.public.entries import moment
from cfa.customers.contract_pages.summary import COMBINED_TITLE
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.rendering.wording import period_name
from fivenines_core.model import unknown_wording
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire import public_status as public
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow, SentVersion
from fivenines_core.wire.part import Part


def as_sent(contract: ContractPeriod, sent: SentVersion, inventory: Inventory) -> public.LastPeriod:
    """Return the figures of a report that was sent."""
    return replace(
        _period(contract, tuple(_lines(sent.lines, contract, inventory))), reported_at=moment(sent.released_at)
    )


def as_drafted(
    contract: ContractPeriod, row: CustomerRow, inventory: Inventory, *, is_in_doubt: bool
) -> public.LastPeriod | None:
    """Return the figures of a report that has not been sent, or None if nothing was watched."""
    if all(line.uptime is None for line in row.lines):
        return None
    lines = tuple(_lines(row.lines, contract, inventory))
    # A draft that is in doubt may yet turn from met to missed, for example when a gap is recorded as downtime.
    if is_in_doubt:
        lines = tuple(replace(line, verdict=None) for line in lines)
    return _period(contract, lines)


def _period(contract: ContractPeriod, lines: tuple[public.ReportedLine, ...]) -> public.LastPeriod:
    period = contract.period
    target = contract.customer.sla.target
    return public.LastPeriod(name=period.name, title=period_name(period), target=target, lines=lines)


def _lines(
    lines: Sequence[CustomerLine], contract: ContractPeriod, inventory: Inventory
) -> Iterator[public.ReportedLine]:
    """Yield the lines with their present titles."""
    for line in lines:
        yield public.ReportedLine(
            title=_title(line, lines, inventory),
            uptime=line.uptime,
            uptime_estimated=line.uptime_estimated,
            has_only_failures=line.has_only_failures,
            downtime_seconds=line.downtime_seconds,
            verdict=None if line.uptime_verdict == "not_enough_watched" else line.uptime_verdict,
            unknown=tuple(_unknown(line, contract.period.zone, inventory)) if line.is_unknown_decisive else (),
        )


def _unknown(line: CustomerLine, zone: str, inventory: Inventory) -> Iterator[str]:
    for service, times in unknown_wording.by_service(line.unknown).items():
        yield from unknown_wording.sentences(inventory.title_of(inventory.renames.name(service)), times, zone)


def _title(line: CustomerLine, lines: Sequence[CustomerLine], inventory: Inventory) -> str:
    """Return the service's title. A part's name is added only if its service has several lines."""
    if line.members:
        return COMBINED_TITLE
    about = line.about
    title = inventory.title_of(inventory.renames.name(about.service))
    of_same_service = [each for each in lines if each.about.service == about.service]
    return f"{title} ({about.name})" if isinstance(about, Part) and len(of_same_service) > 1 else title
