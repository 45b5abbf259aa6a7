"""Define the faults that a failure drill can inject into a canary process, and compute their effects (pure).

* ``canary_sick`` cuts one canary host off from the network.
* ``skew`` shifts one canary host's clock by ``seconds``.
* ``partition``, ``delay`` and ``drop`` block, slow down or randomly lose the messages between a canary host and a
  router (a front-end server of the database). A lost message, in either direction, appears as no response.

The JSON format is the same as for the faults of the bundled database.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from fivenines_core.model.settings import Frozen

Kind = Literal["canary_sick", "skew", "partition", "delay", "drop"]
_REQUIRED_AND_OPTIONAL_FIELDS: dict[str, tuple[frozenset[str], frozenset[str]]] = {
    "canary_sick": (frozenset({"canary"}), frozenset()),
    "skew": (frozenset({"canary", "seconds"}), frozenset()),
    "partition": (frozenset({"source", "target"}), frozenset({"one_way"})),
    "delay": (frozenset({"source", "target", "ms"}), frozenset({"one_way"})),
    "drop": (frozenset({"source", "target", "probability"}), frozenset({"one_way", "seed"})),
}


class RolePlace(Frozen):
    """All components with a role in one zone, or in the entire region if ``zone`` is omitted."""

    zone: str | None = None
    role: Literal["router", "node", "memds", "canary"] | None = None


class Fault(BaseModel):
    """One fault to inject into a canary process. Null fields count as omitted."""

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True, defer_build=True)

    kind: Kind
    canary: str | None = None
    source: str | RolePlace | None = Field(None, alias="from")
    target: str | RolePlace | None = Field(None, alias="to")
    one_way: bool = False
    ms: float | None = Field(None, ge=0)
    probability: float | None = Field(None, ge=0, le=1)
    seed: int | None = None
    seconds: float | None = None

    @model_validator(mode="before")
    @classmethod
    def _without_nulls(cls, value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        return {name: field for name, field in value.items() if field is not None}

    @model_validator(mode="after")
    def _check_fields_for_kind(self) -> Self:
        present = set(self.model_dump(exclude_defaults=True, exclude={"kind"}))
        needed, allowed = _REQUIRED_AND_OPTIONAL_FIELDS[self.kind]
        if present - needed - allowed or needed - present:
            raise ValueError(
                f"a {self.kind} fault needs: {', '.join(sorted(needed))}; optional: {', '.join(allowed) or '-'}"
            )
        return self


class Installation(Frozen):
    """The body of ``POST /faults``: a fault and the id to install it under."""

    id: str = Field(min_length=1, max_length=200)
    fault: Fault


@dataclass(frozen=True, slots=True)
class Party:
    """A router or canary host, with its zone and role taken from the configuration and never guessed from the name."""

    name: str
    zone: str | None
    role: Literal["router", "canary"]


@dataclass(frozen=True, slots=True)
class NetworkEffect:
    """The delay or loss that injected faults cause for one message."""

    delay_seconds: float = 0.0
    lost: bool = False


NO_EFFECT = NetworkEffect()


def is_sick(faults: Iterable[Fault], host: str) -> bool:
    """Return True if a ``canary_sick`` fault has cut this host off from the network."""
    return any(fault.kind == "canary_sick" and fault.canary == host for fault in faults)


def skew_seconds(faults: Iterable[Fault], host: str) -> float:
    """Return the total clock skew injected into this host."""
    return sum(fault.seconds or 0.0 for fault in faults if fault.kind == "skew" and fault.canary == host)


def network_effect(faults: Iterable[Fault], sender: Party, receiver: Party, draw: Callable[[], float]) -> NetworkEffect:
    """Return the faults' combined effect on a message. ``draw`` supplies a number in [0, 1) for each drop fault."""
    delay, lost = 0.0, False
    for fault in faults:
        if not _applies_to(fault, sender, receiver):
            continue
        if fault.kind == "delay":
            delay += (fault.ms or 0.0) / 1000
        elif fault.kind == "partition" or (fault.kind == "drop" and draw() < (fault.probability or 0.0)):
            lost = True
    return NetworkEffect(delay, lost) if delay or lost else NO_EFFECT


def _applies_to(fault: Fault, sender: Party, receiver: Party) -> bool:
    if fault.source is None or fault.target is None:
        return False
    forward = _matches(fault.source, sender) and _matches(fault.target, receiver)
    reverse = not fault.one_way and _matches(fault.source, receiver) and _matches(fault.target, sender)
    return forward or reverse


def _matches(selector: str | RolePlace, party: Party) -> bool:
    if isinstance(selector, RolePlace):
        return selector.zone in (None, party.zone) and selector.role in (None, party.role)
    return selector == party.name
