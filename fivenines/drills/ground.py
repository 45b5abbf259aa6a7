"""Where a drill is run: what it needs of the world, be it the stack on this machine or a simulated one (pure)."""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Protocol

from cluster.config.topology import Topology
from cluster.faults.fault import Fault
from fivenines.drills.figures import Pages


class Control(Protocol):
    """Puts faults in force; :class:`fivenines.embedded.control.ControlClient` does. Raises ControlError when it refuses."""

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """``id``, and ``in_force_at`` (UTC epoch seconds)."""
        ...

    async def remove(self, identity: str) -> dict[str, Any]:
        """Take one away."""
        ...

    async def faults(self) -> list[dict[str, Any]]:
        """What is in force."""
        ...


class Judgement(Protocol):
    """What an on-call engineer can ask; :class:`fivenines.clients.alarm_engine.JudgementClient` does."""

    def status(self) -> dict[str, Any]:
        """``GET /v1/status``."""
        ...

    def incidents(self, state: str = "all", since: float | None = None) -> list[dict[str, Any]]:
        """``GET /v1/incidents``, newest first."""
        ...

    def pages(self, since: float) -> list[dict[str, Any]]:
        """``GET /v1/pages``."""
        ...

    def gate(self, query: dict[str, Any]) -> dict[str, Any]:
        """``GET /v1/gate``."""
        ...

    def mitigation(self) -> dict[str, Any]:
        """``GET /v1/mitigations``."""
        ...

    def mitigations(self) -> list[dict[str, Any]]:
        """What was done about incidents by itself, newest first."""
        ...


class Zones(Protocol):
    """What the store's zones say of themselves; :class:`fivenines.embedded.zone_states.ZoneStates` asks them."""

    @property
    def count(self) -> int:
        """How many there are."""
        ...

    async def states(self) -> list[dict[str, Any] | None]:
        """Of every zone; None of one that does not answer."""
        ...

    async def metrics(self, names: tuple[str, ...]) -> Pages:
        """At least the samples of these names, from every router, storage node and zone that answers."""
        ...

    async def scrub(self) -> str:
        """``clean`` when all replicas were compared and nothing differs; or what does."""
        ...

    async def scrub_regions(self) -> list[dict[str, Any]]:
        """The comparisons of all global tables with the other regions, now. Raises ControlError when a zone does not answer."""
        ...


class Customer(Protocol):
    """Asks the store as a customer does; :class:`fivenines.drills.witness_client.WitnessClient` does."""

    async def ask(self, url: str, operation: str, parameters: dict[str, Any]) -> Any:
        """One attempt at one router; a :class:`fivenines.drills.witness_client.Answer`."""
        ...


@dataclass(frozen=True, slots=True)
class Ground:
    """One world. ``customer``: makes one for as long as a block runs; ``first_endpoint``: whose plain HTTP it asks.

    ``look_seconds``: how often a drill looks at the judgement. ``others``: the other regions, but for a witness.
    """

    control: Control
    judgement: Judgement
    zones: Zones
    topology: Topology
    first_endpoint: str
    customer: Callable[[], AbstractAsyncContextManager[Customer]]
    look_seconds: float = 0.25
    region: str = "local"
    others: tuple["Ground", ...] = ()
