"""Find the services that were silent together with others (shell).

A quiet service has no gap of its own when its proxy is dead, since it is often without requests for that long.
"""

from collections.abc import Collection
from math import ceil

from cfa.services.ledgers import LedgerSource
from cfa.services.reading import read_intervals
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of


def on_the_same_logs(inventory: Inventory, names: Collection[str]) -> set[str]:
    """Return the other services that read any of these services' log files."""
    services = inventory.services.values()
    files = {file for service in services if service.name in names for file in service.log_files}
    return {service.name for service in services if service.name not in names and service.log_files & files}


async def without_requests(calculator: UptimeCalculator, ledger: LedgerSource, start: float, end: float) -> list[str]:
    """Return the services whose logs have no request in a time. ``calculator`` must hold no counts yet.

    The intervals at its edges are left out, because they also have the requests from before and after it.
    """
    since = ceil(start / INTERVAL_SECONDS) * INTERVAL_SECONDS
    until = interval_of(end)
    if since >= until:
        return []
    await read_intervals(calculator, ledger, since, until)
    return [
        name
        for name, service in calculator.inventory.services.items()
        if not any(counts.watched for counts in calculator.counts_of_requests(name, tuple(service.logged_sources)))
    ]
