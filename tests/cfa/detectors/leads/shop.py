"""A shop whose access log goes through the collector's counting and the alarm engine, in virtual time."""

import random
import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from msgspec import structs

from collector.ingest.submission import ScrapeSubmission, build_feed_entry
from collector.logs.live_lines import PushedLines
from fivenines_core.wire.series import ScrapeState
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START
from tests.collector.logs.stored_log import LATE_SECONDS

ENDPOINTS = (
    ("GET", "/search"),
    ("GET", "/items/*"),
    ("POST", "/checkout"),
    ("GET", "/"),
    ("GET", "/cart"),
    ("POST", "/cart"),
    ("GET", "/v2/orders/*"),
    ("PUT", "/v2/orders/*"),
    ("POST", "/v2/orders/*/refund"),
    ("POST", "/login"),
    ("GET", "/users/*"),
    ("PUT", "/users/*"),
    ("DELETE", "/sessions/*"),
)
RARE_ENDPOINTS = tuple(("GET", f"/help/{first}{second}") for first in "abcdef" for second in "abcdefghij")
ADDRESSES = [f"198.51.100.{number}" for number in range(200)]
ROBOT = "203.0.113.9"
SECRET = "private"
"""It is in every query string, and in every segment that a route masks."""


class Fault(NamedTuple):
    """A ``share`` fails of the requests that have all values in ``where``. A robot sends such requests on top."""

    where: tuple[tuple[str, str], ...]
    share: float
    robot_per_second: float = 0.0


def broken(share: float = 1.0, **where: str) -> Fault:
    return Fault(tuple(where.items()), share)


def robot(route: str, per_second: float, share: float = 1.0) -> Fault:
    return Fault((("route", route), ("address", ROBOT)), share, per_second)


class Traffic(NamedTuple):
    """The first ``endpoints`` and ``hosts`` get the most requests. Each shipper delivers ``every`` so many seconds."""

    per_second: float = 20
    endpoints: Sequence[tuple[str, str]] = ENDPOINTS
    hosts: Sequence[str] = ("acme.test", "birch.test", "cedar.test")
    upstreams: Sequence[str] = ("10.0.1.1:8080", "10.0.1.2:8080", "10.0.1.3:8080")
    shippers: Sequence[str] = ("web1",)
    every: int = 5


class Shop(Story):
    """``caused`` counts the failures of each fault."""

    def __init__(self, traffic: Traffic | None = None, seed: int = 0, **log_settings) -> None:
        super().__init__({"shop": {"url": None, "clients": {"log": "pushed", **log_settings}}})
        self.traffic = traffic or Traffic()
        self.caused = Counter[Fault]()
        self.background_share = 0.002
        self.feed = []
        (self._log,) = self.config.collector.logs
        self._lines = PushedLines(self._log, {}, (), LATE_SECONDS)
        self._random = random.Random(seed)
        self._poisson = np.random.default_rng(seed).poisson
        self._waiting = defaultdict(list)

    def serve(self, seconds: int, *faults: Fault) -> None:
        """Let time pass with these faults."""
        for _ in range(seconds):
            at = time.strftime("%d/%b/%Y:%H:%M:%S +0000", time.gmtime(START + self.second))
            requests = list(self._requests(self.traffic.per_second))
            for fault in faults:
                requests += [each | dict(fault.where, method="GET") for each in self._requests(fault.robot_per_second)]
            for request in requests:
                self._waiting[request["shipper"]].append(self._line(request, at, self._status(request, faults)))
            self._ship(START + self.second + 0.9)
            self.second += 1

    def next_page(self, *faults: Fault) -> str | None:
        """Serve until there is a further page, but for at most ten minutes."""
        before = self.kinds().count("trigger")
        for _ in range(600):
            self.serve(1, *faults)
            if self.kinds().count("trigger") > before:
                return self.texts("trigger")[before]
        return None

    def acknowledge(self) -> None:
        """Acknowledge the latest incident."""
        self.act("acknowledge", self.sent[-1].incident.id)

    def texts(self, kind: str) -> list[str]:
        """Return the messages of one kind."""
        return [self.text(sent) for sent in self.to() if sent.notify == kind]

    def _requests(self, per_second: float) -> Iterator[dict[str, str]]:
        count = self._poisson(per_second)
        endpoints = self._skewed(self.traffic.endpoints, count)
        hosts = self._skewed(self.traffic.hosts, count)
        for (method, route), host, address in zip(endpoints, hosts, self._skewed(ADDRESSES, count), strict=True):
            yield {
                "method": method,
                "route": route,
                "host": host,
                "address": address,
                "upstream": self._random.choice(self.traffic.upstreams),
                "shipper": self._random.choice(self.traffic.shippers),
            }

    def _skewed(self, values: Sequence, count: int) -> list:
        return self._random.choices(values, [1 / (rank + 1) for rank in range(len(values))], k=count)

    def _status(self, request: dict[str, str], faults: Sequence[Fault]) -> int:
        for fault in faults:
            if all(request[field] == value for field, value in fault.where) and self._random.random() < fault.share:
                self.caused[fault] += 1
                return 502
        return 500 if self._random.random() < self.background_share else 200

    def _line(self, request: dict[str, str], at: str, status: int) -> str:
        number = self._random.getrandbits(128)
        path = request["route"].replace("*", f"{SECRET}{number % 100_000}")
        return (
            f'{request["host"]} {request["address"]} - - [{at}] "{request["method"]} {path}?key={SECRET} HTTP/1.1" '
            f'{status} 73 "-" "app" 0.020 {request["upstream"]} {number:032x}\n'
        )

    def _ship(self, now: float) -> None:
        for number, shipper in enumerate(self.traffic.shippers):
            if (self.second + 2 * number) % self.traffic.every == 0 and shipper in self._waiting:
                batch = "".join(self._waiting.pop(shipper)).encode()
                self._submit(self._lines.count(batch, now, shipper).submission, now)
        if self.second % 5 == 0:
            state = ScrapeState(target=self._log.name, zone="", role="client", is_log=True, up=True, at=now)
            self._submit(ScrapeSubmission(zone="", targets=(state,)), now)

    def _submit(self, submission: ScrapeSubmission, now: float) -> None:
        self._cursor += 1
        stored = build_feed_entry(submission, cursor=self._cursor, received_at=now)
        self.feed.append(structs.replace(stored, tallies=submission.tallies))
        self._plan(self.evaluator.step(self.feed[-1]))
