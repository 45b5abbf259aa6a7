"""Base class for detectors that report one kind of canary warning, such as an expiring certificate (pure).

All endpoints with that warning share a single ticket, which is an incident that does not page. An endpoint stays in the
ticket until it recovers, its warning expires or an operator resolves the ticket.
"""

from typing import Any, ClassVar, Generic, TypeVar

import msgspec

from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import AlarmSignal, Detection, IncidentDetails
from fivenines_core.model.inventory import Inventory


class EndpointWarning(msgspec.Struct):
    """A warning about one endpoint, first reported at ``since`` and last updated at ``at``."""

    since: float
    at: float


T = TypeVar("T", bound=EndpointWarning)


class EndpointTicketDetector(Generic[T]):
    """A detector that opens, updates and closes one ticket from the current warnings of all endpoints.

    A subclass fills ``warnings``, implements :meth:`_details` and sets the class attributes. ``key`` identifies the
    detector. ``reason`` and ``over`` are the reason codes for opening and for closing the ticket, and ``kind`` is the
    warning's class. A warning counts once it has lasted ``settle_seconds``, and expires after ``forget_seconds``
    without an update, or after three intervals of its check if that is longer.
    """

    key: ClassVar[str]
    reason: ClassVar[str]
    over: ClassVar[str]
    settle_seconds: ClassVar[float] = 0.0
    forget_seconds: ClassVar[float]
    kind: ClassVar[type[EndpointWarning]]

    def __init__(self, region: str, inventory: Inventory) -> None:
        self._region = region
        self._lifetimes = {
            check.id: 3 * check.interval_seconds
            for service in inventory.services.values()
            for check in service.checks.values()
            if 3 * check.interval_seconds > self.forget_seconds
        }
        self.warnings: dict[str, T] = {}
        self.dismissed: set[str] = set()
        """The endpoints that an operator resolved by hand, which are ignored until they recover."""

    def _mark_healthy(self, endpoint: str) -> None:
        del self.warnings[endpoint]
        self.dismissed.discard(endpoint)

    def evaluate(self, at: float, old: Incident | None) -> Detection | None:
        """Return a detection if the ticket should open, change or close; ``old`` is the open incident."""
        self.warnings = {
            name: warning
            for name, warning in self.warnings.items()
            if at - warning.at < self._lifetimes.get(name, self.forget_seconds)
        }
        active = {
            name: warning
            for name, warning in sorted(self.warnings.items())
            if at - warning.since >= self.settle_seconds and name not in self.dismissed
        }
        if not active:
            return Detection(AlarmSignal.CLEAR, self.over, at, key=self.key) if old is not None else None
        details = self._details(active)
        if old is None:
            return Detection(AlarmSignal.TICKET, self.reason, at, details, self.key)
        is_news = details.get("examples") != old.examples
        return Detection(AlarmSignal.NEWS, "scope_changed", at, details, self.key) if is_news else None

    def _details(self, active: dict[str, T]) -> IncidentDetails:
        """Return the ticket's scope, summary and other details for these warnings."""
        raise NotImplementedError

    def mark_resolved(self) -> None:
        """Dismiss the current warnings after a manual close, until an endpoint recovers and then warns again."""
        self.dismissed = set(self.warnings)

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {"said": self.warnings, "answered": sorted(self.dismissed)}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        saved = state.get("said", state.get("refused", {}))  # snapshots up to version 7 use the key "refused"
        self.warnings = {name: msgspec.convert(warning, self.kind) for name, warning in saved.items()}  # type: ignore[misc]
        self.dismissed = set(state.get("answered", ()))
