"""One ticket about all endpoints of which canaries say the same, each until it is over or an operator has answered it (pure)."""

from typing import Any, ClassVar, Generic, TypeVar

import msgspec

from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import Details, Detection, Signal


class Said(msgspec.Struct):
    """What is said of an endpoint: since when, and when last."""

    since: float
    at: float


T = TypeVar("T", bound=Said)


class EndpointTicket(Generic[T]):
    """:meth:`take` of a subclass keeps ``said`` by endpoint."""

    key: ClassVar[str]
    reason: ClassVar[str]
    over: ClassVar[str]
    settle_seconds: ClassVar[float] = 0.0
    forget_seconds: ClassVar[float]
    kind: ClassVar[type[Said]]

    def __init__(self, region: str) -> None:
        self._region = region
        self.said: dict[str, T] = {}
        self.answered: set[str] = set()
        """Endpoints that an operator has answered; until they are well."""

    def _is_well(self, endpoint: str) -> None:
        del self.said[endpoint]
        self.answered.discard(endpoint)

    def evaluate(self, at: float, old: Incident | None) -> Detection | None:
        """Whether it has begun, is about other endpoints, or is over. ``old``: its open incident."""
        self.said = {name: one for name, one in self.said.items() if at - one.at < self.forget_seconds}
        told = {
            name: one
            for name, one in sorted(self.said.items())
            if at - one.since >= self.settle_seconds and name not in self.answered
        }
        if not told:
            return Detection(Signal.CLEAR, self.over, at, key=self.key) if old is not None else None
        details = self._details(told)
        if old is None:
            return Detection(Signal.TICKET, self.reason, at, details, self.key)
        is_news = details["summary"] != old.summary
        return Detection(Signal.NEWS, "scope_changed", at, details, self.key) if is_news else None

    def _details(self, told: dict[str, T]) -> Details:
        raise NotImplementedError

    def resolved(self) -> None:
        """Over, until one of them is well and it is said anew."""
        self.answered = set(self.said)

    def state(self) -> dict[str, Any]:
        """For the snapshot."""
        return {"said": self.said, "answered": sorted(self.answered)}

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        said = state.get("said", state.get("refused", {}))  # as refusals were called until version 7
        self.said = {name: msgspec.convert(one, self.kind) for name, one in said.items()}  # type: ignore[misc]
        self.answered = set(state.get("answered", ()))
