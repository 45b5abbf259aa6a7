"""Base class for detectors that report one kind of canary warning, such as an expiring certificate (pure).

The checks of one owner share a ticket, which is an incident that does not page. A check stays in the
ticket until it has recovered at every location that warned, those warnings expire or an operator resolves the ticket.
A ticket from which a warning has expired does not close as a recovery.

A DynamoDB endpoint counts as a check here. A warning's *owner* is its service if each service gets its own ticket,
and otherwise the empty string.
"""

from collections.abc import Mapping
from typing import Any, ClassVar

import msgspec

from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import AlarmSignal, Detection, IncidentDetails
from cfa.incidents.removal import NO_RECENT_RESULTS
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.placement import IsGone
from fivenines_core.wire.marks import Timestamp


class ProbeWarning(msgspec.Struct):
    """One location's warning about one check, first reported at ``since`` and last updated at ``at``."""

    since: Timestamp
    at: Timestamp

    @property
    def owner(self) -> str:
        """The service whose own ticket has this warning, or nothing if all share one."""
        return ""


class WarningTicketDetector[T: ProbeWarning]:
    """A detector that opens, updates and closes tickets from the current warnings of all checks.

    A subclass fills ``warnings`` (by check, then by location), implements :meth:`_details` and sets the class
    attributes. ``key`` identifies the detector. ``reason`` and ``over`` are the reason codes for opening and for
    closing the ticket, and ``kind`` is the warning's class. A warning counts once it has lasted ``settle_seconds``, and
    expires after ``forget_seconds`` without an update, or after three intervals of its check if that is longer.
    """

    key: ClassVar[str]
    reason: ClassVar[str]
    over: ClassVar[str]
    settle_seconds: ClassVar[float] = 0.0
    forget_seconds: ClassVar[float]
    kind: ClassVar[type[ProbeWarning]]

    def __init__(self, region: str, inventory: Inventory) -> None:
        self._region, self._locations = region, set(inventory.locations)
        self._lifetimes = {
            check.id: 3 * check.interval_seconds
            for service in inventory.services.values()
            for check in service.checks.values()
            if 3 * check.interval_seconds > self.forget_seconds
        }
        self.warnings: dict[str, dict[str, T]] = {}
        self._lapsed: set[str] = set()
        """The owners of the warnings that were dropped without a good result since their ticket opened."""
        self.dismissed: set[str] = set()
        """The checks that an operator resolved by hand, which are ignored until they recover."""

    def _warning(self, check: str, location: str) -> T | None:
        """Return a location's warning, if it has one."""
        return self.warnings.get(check, {}).get(location)

    def _warn(self, check: str, location: str, warning: T) -> None:
        by_location = self.warnings.setdefault(check, {})
        # If the warning has changed its owner, the former owner's ticket must not close as a recovery.
        former = by_location.get(location)
        if former is not None and former.owner != warning.owner:
            self._lapsed.add(former.owner)
        by_location[location] = warning

    def _drop_warning(self, check: str, location: str) -> None:
        del self.warnings[check][location]
        if not self.warnings[check]:
            del self.warnings[check]
            self.dismissed.discard(check)

    def forget_locations(self, is_gone: IsGone) -> None:
        """Drop the warnings for which ``is_gone`` is true. Nothing has shown that they are over."""
        for check, by_location in list(self.warnings.items()):
            for location in [name for name in by_location if is_gone(check, name)]:
                self._lapse(check, location)

    def _lapse(self, check: str, location: str) -> None:
        """Drop a warning without proof that it is over, so that its ticket will not close as a recovery."""
        if check not in self.dismissed:
            self._lapsed.add(self.warnings[check][location].owner)
        self._drop_warning(check, location)

    def evaluate(self, at: float, incidents: Mapping[str, Incident]) -> dict[str, Detection]:
        """Return the detections for tickets that open, change or close, by their key among the open ``incidents``."""
        tickets = {key: each for key, each in incidents.items() if key.startswith(self.key)}
        # An owner stays with its open ticket, which may have its former name.
        key_by_owner = {owner: key for key, ticket in tickets.items() for owner in _owners(ticket)}
        # The warnings that count, by ticket, check and location.
        active: dict[str, dict[str, dict[str, T]]] = {key: {} for key in tickets}
        for check, by_location in sorted(self.warnings.items()):
            for location, warning in sorted(by_location.items()):
                if at - warning.at >= self._lifetimes.get(check, self.forget_seconds):
                    self._lapse(check, location)
                elif at - warning.since >= self.settle_seconds and check not in self.dismissed:
                    key = key_by_owner.get(warning.owner, self.key + warning.owner)
                    active.setdefault(key, {}).setdefault(check, {})[location] = warning
        self._lapsed.intersection_update(key_by_owner)  # a lapse matters only while its owner has an open ticket
        detections = {}
        for key, warnings in active.items():
            if detection := self._detect(warnings, tickets.get(key), at):
                detections[key] = detection
        return detections

    def _detect(self, active: dict[str, dict[str, T]], old: Incident | None, at: float) -> Detection | None:
        if old is not None and not active:
            reason = NO_RECENT_RESULTS if self._lapsed & _owners(old) else self.over
            return Detection(AlarmSignal.CLEAR, reason, at, key=self.key)
        details = self._details(active)
        if old is None:
            return Detection(AlarmSignal.TICKET, self.reason, at, details, self.key)
        is_news = details.get("examples") != old.examples
        return Detection(AlarmSignal.NEWS, "scope_changed", at, details, self.key) if is_news else None

    def _details(self, warnings: dict[str, dict[str, T]]) -> IncidentDetails:
        """Return the ticket's scope, summary and other details for these warnings."""
        raise NotImplementedError

    def mark_resolved(self, ticket: Incident) -> None:
        """Dismiss a ticket's warnings after a manual close, until a check recovers and then warns again."""
        owners = _owners(ticket)
        self.dismissed |= {name for name, own in self.warnings.items() if any(w.owner in owners for w in own.values())}

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {"by_location": self.warnings, "answered": sorted(self.dismissed), "lapsed_of": sorted(self._lapsed)}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.warnings = msgspec.convert(state["by_location"], dict[str, dict[str, self.kind]])  # type: ignore[name-defined]
        self.dismissed = set(state["answered"])
        self._lapsed = set(state["lapsed_of"])


def _owners(ticket: Incident) -> set[str]:
    """Return the owners whose warnings belong in a ticket: the shared owner "", and its services."""
    return {"", *ticket.blast_radius.resources}
