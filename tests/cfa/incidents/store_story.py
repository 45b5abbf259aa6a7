"""A store in virtual time that canaries, servers and customers all watch, and a shop that keeps its sessions there."""

import random
from collections import Counter
from collections.abc import Callable
from itertools import product
from typing import NamedTuple

from cfa.incidents.silence import Mute
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START, ZONES

ROUTERS = [f"{zone}-router-{number}" for zone in ZONES for number in (1, 2)]
UPGRADED = "az3-router-1"
OPERATIONS = (OperationClass.WRITE, OperationClass.STRONG_READ)
SOURCES = (Source.CANARY, Source.SERVER, Source.CUSTOMER)
FOREVER = 10_000


class Request(NamedTuple):
    """A request to the store."""

    table: str
    router: str
    operation: OperationClass


class Fault(NamedTuple):
    """Fails a ``share`` of the requests that it ``hits``."""

    hits: Callable[[Request], bool]
    share: float
    start: int
    end: int
    unseen_by: Source | None = None


def bad_version(share=0.2, start=20, end=FOREVER) -> Fault:
    """Return a fault of the writes through the one router that runs version 2."""
    return Fault(lambda request: (request.router, request.operation) == (UPGRADED, "write"), share, start, end)


def bad_table(table, share=1.0, start=20, end=FOREVER) -> Fault:
    """Return a fault of one table."""
    return Fault(lambda request: request.table == table, share, start, end)


def bad_router(router, start, end) -> Fault:
    """Return a fault of one router."""
    return Fault(lambda request: request.router == router, 1.0, start, end)


def bad_zone(zone, start, end=FOREVER) -> Fault:
    """Return a fault of all routers of a zone."""
    return Fault(lambda request: request.router.startswith(zone), 1.0, start, end)


def busy_traffic(_operation: OperationClass, _rng: random.Random) -> list[str]:
    """Return the router of each request that a busy table gets in one second."""
    return ROUTERS * 3


def light_traffic(operation: OperationClass, rng: random.Random) -> list[str]:
    """Do the same for a table with one write and two reads a second, which is near the demo's traffic."""
    return rng.choices(ROUTERS, k=1 if operation is OperationClass.WRITE else 2)


class StoreStory(Story):
    """The sources report in ``order``, each ``lag`` seconds later than the one before. Canaries probe only ``canary``."""

    def __init__(self, *faults, order=SOURCES, lag=0, seed=1, shop=None, **sections):
        canary = {"zones": ZONES, "cadence_seconds": 1, "endpoints": [{"name": "standard", "host": "store.example"}]}
        services = {"shop": {"needs": "store", "every": "5s", "page_after": "15s", **(shop or {})}}
        cfa = {"objectives": {"default": 0.9999, "tables": {"orders": 0.99999}}}
        super().__init__(services, locations=ZONES, canary=canary, cfa=cfa, **sections)
        self.faults = list(faults)
        self.traffic = busy_traffic
        self.shop_broken_from = FOREVER
        self._delays = {source: position * lag for position, source in enumerate(order)}
        self._seed = seed

    def play(self, until: int) -> list[str]:
        """Go on until this second, and return what each page so far has named."""
        while self.second < until:
            for source, delay in self._delays.items():
                if source is Source.CANARY:
                    self._probe(self.second - delay)
                else:
                    self._count(source, self.second - delay)
            self.second += 1
        return [" ".join(*page.incident.scope.items()) for page in self.pages()]

    def pages(self, destination="log"):
        """Return the messages that have woken somebody."""
        return [sent for sent in self.to(destination) if sent.notify == "trigger"]

    def acknowledge(self) -> None:
        """Acknowledge the latest page."""
        self.act("acknowledge", self.pages()[-1].incident.id)

    def silence(self, seconds=FOREVER, **scope) -> None:
        """Silence a scope from now on."""
        now = START + self.second
        mute = Mute(id=f"s-{scope}", kind="silence", scope=scope, starts_at=now, ends_at=now + seconds, author="ada")
        self.act("mute", mute.id, mute)

    def _fails(self, request: Request, second: int, rng: random.Random, source=Source.CANARY) -> bool:
        active = [fault for fault in self.faults if fault.start <= second < fault.end and source != fault.unseen_by]
        return any(fault.hits(request) and rng.random() < fault.share for fault in active)

    def _shop_fails(self, second: int, rng: random.Random) -> bool:
        """A login writes a session and reads it, and tries each at three routers."""
        if second >= self.shop_broken_from:
            return True
        return any(
            all(self._fails(Request("sessions", router, operation), second, rng) for router in rng.sample(ROUTERS, 3))
            for operation in OPERATIONS
        )

    def _probe(self, second: int) -> None:
        rng = random.Random(f"probes {self._seed} {second}")
        for zone in ZONES:
            readings = self.readings(second, zone, lambda _: self._shop_fails(second, rng))
            for router, operation in product(ROUTERS, OPERATIONS):
                request = Request("canary", router, operation)
                readings.append(_probe_result(request, zone, second, self._fails(request, second, rng)))
            self.deliver(zone, readings)

    def _count(self, source: Source, second: int) -> None:
        rng = random.Random(f"requests {self._seed} {second}")  # servers and customers count the same requests
        readings = []
        for table, operation in product(("orders", "sessions"), OPERATIONS):
            requests = [Request(table, router, operation) for router in self.traffic(operation, rng)]
            failed = [self._fails(request, second, rng, source) for request in requests]
            counts = Counter(Outcome.SERVER_FAULT if fails else Outcome.SUCCESS for fails in failed)
            series = Series(source=source, host=str(source), zone="az1", operation=operation, resource=table)
            readings.append(Reading(series=series, at=int(START) + second, counts=counts))
        now = START + self.second + 0.5
        entry = FeedEntry(
            cursor=self._cursor, received_at=now, host=str(source), zone="az1", source=source, readings=tuple(readings)
        )
        self._plan(self.evaluator.step(entry))


def _probe_result(request: Request, zone: str, second: int, fails: bool) -> Reading:
    columns = {
        "resource": request.table,
        "address": request.router,
        "operation": request.operation,
        "check": "standard",
        "connection": Connection.FRESH,
        "address_zone": request.router.partition("-")[0],
        "software_version": "2" if request.router == UPGRADED else "1",
    }
    at = int(START) + second
    series = Series(source=Source.CANARY, host=f"{zone}-canary-1", zone=zone, **columns)
    if not fails:
        return Reading(series=series, at=at, counts={Outcome.SUCCESS: 1})
    failure = Observation(at=at + 0.25, outcome=Outcome.SERVER_FAULT, reason="http_500", **columns)
    return Reading(series=series, at=at, counts={Outcome.SERVER_FAULT: 1}, failures=(failure,))
