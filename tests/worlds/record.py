"""The record of a run: what destinations and services received, and what people and processes really did."""

from dataclasses import dataclass, field
from typing import NamedTuple

from tests.worlds.world import FIRST_TARGET, RENAMED, World


class Request(NamedTuple):
    """A request that a destination took. ``clock`` is the time of day then, and ``is_answered`` False if it hung."""

    at: float
    destination: str
    body: bytes
    clock: float = 0.0
    is_answered: bool = True


class Refusal(NamedTuple):
    """A request that a destination answered with an error, and the seconds of its ``Retry-After``."""

    at: float
    destination: str
    retry_after: float = 0.0
    body: bytes = b""


class RunEnd(NamedTuple):
    """The end of a job's run, at the time at which the engine took its ping."""

    at: float
    service: str
    has_succeeded: bool


class Hit(NamedTuple):
    """A request that a service received. Its ``answer`` is ``ok``, ``error``, ``busy`` or ``hang``.

    ``revision`` counts the changes that its check has had.
    For a job, it is the start of a run that gets ``stuck``.
    """

    at: float
    service: str
    location: str
    answer: str
    target: str = FIRST_TARGET
    revision: int = 0


class Count(NamedTuple):
    """A number of real requests, and how many of them failed."""

    requests: int
    failed: int


class Act(NamedTuple):
    """An event of a person or of a process of fivenines, as it took place.

    ``services`` were failing on the incident's screen, and ``others`` were listed there too. What happened to the
    canary of a ``location`` has a kind that begins with ``canary_``. A reload has ``edited`` a service.
    A maintenance window may be ``is_excluded`` from uptime. A mute ``is_outgrown`` if it ends here because the outage
    spreads beyond its scope. One that was given to a ``team`` follows that team's services.
    An acknowledgement has a ``pager`` if it was given there, so that fivenines has to ask for it.
    A mute may cover only one ``part`` of a service's traffic.
    """

    at: float
    kind: str
    end: float
    incident: str = ""
    services: frozenset[str] = frozenset()
    others: frozenset[str] = frozenset()
    location: str = ""
    edited: str = ""
    is_excluded: bool = False
    is_outgrown: bool = False
    team: str = ""
    pager: str = ""
    part: str = ""


class Downtime(NamedTuple):
    """A service's downtime as the engine shows it. Each stretch has a start, an end and the share that failed.

    The times count from the world's start, but follow the steps of its clock.
    """

    seconds: float
    stretches: list[tuple[float, float, float]]
    watched_seconds: float | None = None
    uptime: float | None = None
    period_seconds: float = 0.0
    verdict: str | None = None
    """How the whole period compares with ``OBJECTIVE``."""


@dataclass
class Record:
    """Everything that the oracle may know. ``errors`` are the exceptions that fivenines raised or logged."""

    world: World
    requests: list[Request] = field(default_factory=list)
    acts: list[Act] = field(default_factory=list)
    hits: list[Hit] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    downtime: dict[str, Downtime] = field(default_factory=dict)
    refusals: list[Refusal] = field(default_factory=list)
    run_ends: list[RunEnd] = field(default_factory=list)
    part_downtime: dict[str, dict[str, float]] = field(default_factory=dict)
    """By service and part, the seconds that the engine shows."""
    counts: dict[tuple[str, str, str], list[Count]] = field(default_factory=dict)
    """By service, source and part, the real requests of each second. The part ``WHOLE`` has the service's."""
    slow: dict[tuple[str, str], list[int]] = field(default_factory=dict)
    """By service and source, the slow successes of each second."""

    def current_name(self, service: str) -> str:
        """Return what fivenines calls a service after the reloads so far."""
        is_renamed = any(act.kind == "rename" and act.edited == service for act in self.acts)
        return service + RENAMED if is_renamed else service
