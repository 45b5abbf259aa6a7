"""Hold what the gateway hands out, assignments and confirmation requests, and wake the polls that wait (shell).

A *confirmation request* asks canaries to repeat a probe that has just failed elsewhere.
"""

import time
from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass
from itertools import islice

from collector.api.confirmation_requests import CELLS_MAX, OLD_SECONDS, PAGE_SIZE
from collector.gateway.grants import Grant, Grants
from fivenines_core.io.tasks import Signal
from fivenines_core.wire.assignment import AssignedProbe, Assignment
from fivenines_core.wire.confirmation import ConfirmationRequest, ConfirmationRequests


@dataclass(frozen=True, slots=True)
class Workload:
    """A location's assignment, and the names of the checks and endpoints in it."""

    assignment: Assignment
    checks: frozenset[str]


class AssignmentBoard:
    """The workload of each joined location. A reload replaces them here, so that no connection is closed for it.

    ``zones`` are the locations that are configured rather than joined.
    """

    def __init__(self) -> None:
        self.workloads: Mapping[str, Workload] = {}
        self.zones: tuple[str, ...] = ()
        self.grants = Grants()
        self.changed = Signal()

    def publish(self, workloads: Mapping[str, Workload], zones: tuple[str, ...]) -> None:
        """Replace all workloads."""
        self.workloads, self.zones = workloads, zones
        assigned = {location: workload.assignment.targets for location, workload in workloads.items()}
        self.grants = self.grants.reassigned(assigned, time.time())
        self.changed.fire()

    def honour(self, grants: Iterable[Grant]) -> None:
        """Add what an earlier run, or the other gateway of a pair, has given to the locations."""
        self.grants = self.grants.including(grants, time.time())

    def targets_of(self, location: str) -> set[AssignedProbe]:
        """Return what the location may report on."""
        return {grant.target for grant in self.grants.of(location, time.time())}


class ConfirmationRelay:
    """The collector's recent confirmation requests, which one poll fetches for all canaries.

    Canaries follow the relay's own cursor, so a restart of the collector does not concern them.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._recent: deque[tuple[int, float, ConfirmationRequest]] = deque(maxlen=CELLS_MAX)
        self.cursor = int(time.time() * 1000)
        self.changed = Signal()

    def add(self, requests: Collection[ConfirmationRequest]) -> None:
        """Add requests that have just arrived."""
        for request in requests:
            self.cursor += 1
            self._recent.append((self.cursor, self._clock(), request))
        if requests:
            self.changed.fire()

    def list_after(self, cursor: int, checks: Collection[str]) -> ConfirmationRequests:
        """Return the first page of the recent requests after ``cursor`` that concern one of ``checks``."""
        oldest = self._clock() - OLD_SECONDS
        matching: deque[tuple[int, ConfirmationRequest]] = deque()
        for number, added_at, request in reversed(self._recent):
            if number <= cursor or added_at < oldest:
                break
            if request.check in checks:
                matching.appendleft((number, request))
        page_by_number = dict(islice(matching, PAGE_SIZE))
        # The next poll continues after this page if more requests match, and otherwise after all that have arrived.
        next_cursor = max(page_by_number) if len(matching) > PAGE_SIZE else self.cursor
        return ConfirmationRequests(after=next_cursor, asks=tuple(page_by_number.values()))
