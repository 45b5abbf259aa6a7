"""The detector for simple rules, each of which says what is wrong now and keeps no incident itself (pure)."""

from typing import Any, TypedDict

from cfa.config import CfaConfig
from cfa.detectors.rules.archive import ArchiveReport, StalledArchiveDetector
from cfa.detectors.rules.expiring_certificates import CertificateExpiryDetector, CertificateWarning
from cfa.detectors.rules.refused_canaries import RejectedCanariesDetector
from cfa.detectors.rules.stale_replicas import StaleReplicaDetector
from cfa.detectors.rules.warning_ticket import ProbeWarning, WarningTicketDetector
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, Detection
from cfa.incidents.open_incidents import OpenIncidents, StoredIncidents
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.wire.categories import Source
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.series import FeedEntry

type Rule = StalledArchiveDetector | WarningTicketDetector[Any]


class _StoredArchive(TypedDict):
    said: list[ArchiveReport]
    """Each storage node's latest report on its archive."""
    well_since: Timestamp | None
    """Since when no archive has been stalled."""


class _StoredWarnings(TypedDict):
    by_location: dict[str, dict[str, ProbeWarning]]


class _StoredCertificates(TypedDict):
    by_location: dict[str, dict[str, CertificateWarning]]


class _StoredRules(TypedDict):
    """The parts of the state that hold times or names."""

    others: StoredIncidents
    """The tickets of all the rules."""
    durability: _StoredArchive
    refused: _StoredWarnings
    expiring: _StoredCertificates
    stale: _StoredWarnings


class RuleDetector:
    """Evaluates the rules in order, and keeps their ``tickets``. A rule that raises does not stop the others."""

    stored_type = _StoredRules

    def __init__(self, config: CfaConfig, faults: FaultBarrier) -> None:
        self._faults = faults
        self.tickets = OpenIncidents()
        self._archive = StalledArchiveDetector(config.region, config.durability)
        self._refused = RejectedCanariesDetector(config.region, config.inventory)
        self.certificates = CertificateExpiryDetector(config.region, config.inventory)
        self._stale = StaleReplicaDetector(config.region, config.inventory)
        self.warning_rules = (self._refused, self.certificates, self._stale)
        self._rules: dict[str, Rule] = {
            "durability": self._archive,
            "refused": self._refused,
            "expiring": self.certificates,
            "stale": self._stale,
        }
        """The rules by their key in a snapshot."""

    def ingest(self, entry: FeedEntry, *, is_trusted: bool) -> None:
        """Pass an entry to the rules that it concerns.

        ``is_trusted`` is false if the canary host that sent it seems to be broken (:mod:`cfa.statistics.observers`).
        """
        if entry.source is Source.SERVER:
            self._faults.run(self._archive.key, self._archive.ingest, entry)
        elif entry.source is Source.CANARY:
            # A refusal or a certificate is the server's own answer, so it counts even from an untrusted host.
            rules = self.warning_rules if is_trusted else (self._refused, self.certificates)
            for rule in rules:
                self._faults.run(rule.key, rule.ingest, entry)

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """Return the events of the tickets that open, change or close."""
        events: list[IncidentEvent] = []
        for rule in self._rules.values():
            events += self._faults.run(rule.key, self._evaluate, rule, at)  # a rule that raises gives no events
        return events

    def _evaluate(self, rule: Rule, at: float) -> list[IncidentEvent]:
        if isinstance(rule, WarningTicketDetector):
            detections = rule.evaluate(at, self.tickets.open)
            return [event for key, each in detections.items() for event in self.tickets.record(each, key)]
        detection = rule.evaluate(at, self.tickets.open.get(rule.key))
        return self.tickets.record(detection) if detection else []

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close a ticket on request, and let its rule dismiss what it was about."""
        for key, ticket in self.tickets.open.items():
            if ticket.id == incident_id:
                # A ticket's key is that of its rule, followed by the owner's name if each owner gets a ticket.
                for rule in self._rules.values():
                    if key.startswith(rule.key):
                        rule.mark_resolved(ticket)
                return self.tickets.record(Detection(AlarmSignal.CLEAR, reason, at, key=key))
        return []

    def incidents(self) -> list[Incident]:
        """Return the open and the recently closed tickets."""
        return [*self.tickets.open.values(), *self.tickets.closed]

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {"others": self.tickets.state()} | {name: rule.state() for name, rule in self._rules.items()}

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.tickets.load(state["others"])
        for name, rule in self._rules.items():
            rule.load(state[name])
