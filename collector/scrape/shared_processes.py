"""Count a process once although several addresses of a name lead to it, as those of a load balancer do (shell).

The address at which a start time is first seen *owns* that process. Two pods may well have the same start time, so
when another address shows it, both are read in turn. If no counter falls from one page to the next, they are taken to
lead to the same process.
"""

import asyncio
from contextlib import suppress
from dataclasses import dataclass, field
from math import inf

import aiohttp

from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError, fetch
from collector.scrape.processes import ProcessSnapshot, StartTime
from collector.scrape.reading import BURST_SECONDS_MAX
from collector.scrape.replicas import BURST_PAGES, may_be_one_process
from collector.scrape.service_reader import ServiceReader

COMPARE_SECONDS = 10.0
"""Two addresses that seem to lead to one process are compared again this often. They may be two that worked alike."""
OWNED_SECONDS = 600.0
"""A process that its owner has not shown for this long passes to the next address that does."""


@dataclass(eq=False, slots=True)
class Address:
    """The reader of one address, and what comparing it with the others has shown."""

    reader: ServiceReader
    session: aiohttp.ClientSession
    own_processes: set[StartTime] = field(default_factory=set)
    """The processes that have proved to differ from the owner's with the same start time."""
    found_same_at: float = -inf
    """When it last proved to lead to the same process as another address."""
    is_readable: bool = True

    @property
    def is_duplicate(self) -> bool:
        """True if it has ever proved to lead to a process that another address owns."""
        return self.found_same_at > -inf


class SharedProcesses:
    """The owners of the processes behind one name. Times are monotonic."""

    def __init__(self) -> None:
        self._owners: dict[StartTime, tuple[Address, float]] = {}
        """The owner of each process, and when it last showed that process."""

    async def is_counted_elsewhere(self, address: Address, now: float, *, has_grown: bool) -> bool:
        """Return whether another address counts the process that this one has just shown, or has done so until now.

        ``has_grown`` says whether the page that this address has just shown had new requests.
        """
        self._owners = {start: (owner, at) for start, (owner, at) in self._owners.items() if now - at < OWNED_SECONDS}
        process = address.reader.last_snapshot
        if process is None or not _is_recognisable(process) or process.start in address.own_processes:
            return False
        owner, _ = self._owners.get(process.start, (address, now))
        if owner is address or not owner.is_readable:
            self._owners[process.start] = (address, now)
            # If the owner has just changed, this page is left out: the former owner has counted some of its increases.
            return owner.reader.server.address != address.reader.server.address
        if not has_grown:  # idle processes cannot be told apart
            return False
        if now - address.found_same_at < COMPARE_SECONDS:
            return True
        pages = await _read_in_turn(owner, address, process.start)
        if pages is None:  # the owner has just gone, so the last comparison decides
            self._owners[process.start] = (address, now)
            return address.is_duplicate
        if not may_be_one_process([process, *pages]):
            address.own_processes.add(process.start)
            return False
        address.found_same_at = now
        return True


def _is_recognisable(process: ProcessSnapshot) -> bool:
    """Return whether a page has a start time, and either its CPU time or a fraction of a second in that start time.

    Otherwise two pods that started together, and get their requests in turn, could have the very same page.
    """
    return bool(process.started_at) and (process.cpu_seconds > 0 or not process.started_at.is_integer())


async def _read_in_turn(owner: Address, address: Address, start: StartTime) -> list[ProcessSnapshot] | None:
    """Return a process's page from each address that shows it soon, or None if they cannot be compared."""
    # A session raises RuntimeError once its server has left.
    with suppress(TimeoutError, ScrapeError, NotMetricsError, RuntimeError):
        async with asyncio.timeout(BURST_SECONDS_MAX):
            of_owner = await _read_until(start, owner)
            # A balancer with many replicas may show only others. A single other process has replaced this one.
            if of_owner[-1].start != start and len({page.start for page in of_owner}) == 1:
                return None
            return [page for page in of_owner + await _read_until(start, address) if page.start == start]
    return None


async def _read_until(start: StartTime, address: Address) -> list[ProcessSnapshot]:
    pages: list[ProcessSnapshot] = []
    while len(pages) < BURST_PAGES:
        text, _ = await fetch(address.reader, address.session)
        pages.append(address.reader.parse(text))
        if pages[-1].start == start:
            break
    return pages
