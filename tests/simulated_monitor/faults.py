"""Faults of virtual services, the responses that they cause, and the messages that people get (pure).

Times are seconds since the start of the world.
"""

import random
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

RESPONSE_SECONDS = 0.15
CONNECT_ATTEMPT_SECONDS = (0, 1, 3, 7, 15, 31)
"""When TCP sends and repeats a connection request."""

FaultKind = Literal["error", "hang"]
MessageKind = Literal["page", "update", "resolved", "ticket"]


class Fault(NamedTuple):
    """A period in which a service responds with HTTP 502 (``error``) or not at all (``hang``).

    A ``service`` of None is the monitor's uplink, without which every service fails. ``ratio`` is the fraction of
    requests that fail.
    """

    start: float
    end: float
    service: int | None
    kind: FaultKind
    ratio: float = 1.0


class Response(NamedTuple):
    """The result of one request: when it ended, and how it failed (None if it succeeded)."""

    ended_at: float
    failure: FaultKind | None


@dataclass(frozen=True, slots=True)
class Message:
    """One notification that a person gets. ``states`` has each service's own state in the incident."""

    at: float
    kind: MessageKind
    services: tuple[int, ...]
    incident: str = ""
    reason: str = ""
    states: dict[int, str] = field(default_factory=dict)


class Network:
    """Answers requests according to a list of faults. Each service has its own random numbers."""

    _BUCKET_SECONDS = 600

    def __init__(self, faults: Iterable[Fault], seed: int = 0) -> None:
        self._seed = seed
        self._random: dict[int, random.Random] = {}
        self._faults: dict[int, list[Fault]] = defaultdict(list)
        for fault in faults:
            for bucket in range(int(fault.start // self._BUCKET_SECONDS), int(fault.end // self._BUCKET_SECONDS) + 1):
                self._faults[bucket].append(fault)

    def request(self, service: int, at: float, timeout_seconds: float) -> Response:
        """Return the response to a request on a new connection."""
        for delay in CONNECT_ATTEMPT_SECONDS:
            if delay + RESPONSE_SECONDS > timeout_seconds:
                break
            failure = self._failure(service, at + delay)
            if failure != "hang":
                return Response(at + delay + RESPONSE_SECONDS, failure)
        return Response(at + timeout_seconds, "hang")

    def _failure(self, service: int, at: float) -> FaultKind | None:
        failure: FaultKind | None = None
        for fault in self._faults.get(int(at // self._BUCKET_SECONDS), ()):
            applies = fault.service in (service, None) and fault.start <= at < fault.end
            if applies and failure != "hang" and (fault.ratio == 1 or self._draw(service) < fault.ratio):
                failure = fault.kind
        return failure

    def _draw(self, service: int) -> float:
        if service not in self._random:
            self._random[service] = random.Random(f"{self._seed}/{service}")
        return self._random[service].random()
