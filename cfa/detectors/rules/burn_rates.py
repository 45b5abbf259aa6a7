"""Apply the optional burn-rate rules to the burn rates of each service's accounts (pure).

The burn rates come from the ledger, not from the feed: :mod:`cfa.services.burn_rates` passes them in.

These rules only add to a service's own alert. An outage stays in a rule's short window for a while after its end, so a
rule is not due while people have been told of the service within that window.
"""

from collections.abc import Iterator
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.config.burn_rates import AccountName, BurnRates, ByWindow, Rule
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, AlarmState, Detection, IncidentDetails, apply_detection, close_incident
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.incidents.source import DetectorKind
from cfa.incidents.triage import Triage
from fivenines_core.model.formatting import duration
from fivenines_core.wire.incident import BUDGET_BURN
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.title import with_name

WAIT_SECONDS = 150.0
"""A rule must be met for this long, or for half its short window. The service's own page, which says more, comes first."""


class _Watch(msgspec.Struct):
    """The incident of one account, and the times that decide whether a rule is due."""

    incident: Incident | None = None
    """Its open incident, or else its latest."""
    due_since: dict[str, Timestamp] = {}
    """By severity, since when a rule has been met that nobody was told of."""
    told_until: dict[str, Timestamp] = {}
    """By severity, the latest time at which an open incident has made such a message needless."""

    @property
    def open_incident(self) -> Incident | None:
        return self.incident if self.incident and self.incident.state == "open" else None


class BurnRateDetector:
    """Keeps at most one open incident for each account."""

    stored_type = dict[ServiceName, dict[AccountName, _Watch]]

    def __init__(self, config: CfaConfig, triage: Triage) -> None:
        self._config = config
        self._triage = triage
        self._watches: dict[str, dict[AccountName, _Watch]] = {}

    def evaluate(self, rates: BurnRates, at: float) -> list[IncidentEvent]:
        """Return the events of the incidents that open, page or close."""
        for service, account in rates:
            self._watches.setdefault(service, {}).setdefault(account, _Watch())
        for triaged in self._triage.incidents.values():
            self._record_notified(triaged.incident, at)
        events = []
        for service, account, watch in list(self._all()):
            if (service, account) in rates:
                events += self._follow(service, account, watch, rates[service, account], at)
                continue
            del self._watches[service][account]
            if watch.open_incident:
                events.append(close_incident(watch.open_incident, at, NO_LONGER_WATCHED))
        self._watches = {service: watches for service, watches in self._watches.items() if watches}
        return events

    def _all(self) -> Iterator[tuple[str, AccountName, _Watch]]:
        for service, watches in self._watches.items():
            for account, watch in watches.items():
                yield service, account, watch

    def _record_notified(self, incident: Incident, at: float) -> None:
        """Note an incident at its services' accounts. A page stands for both, and a ticket only for its own."""
        for service in incident.services:
            entry = incident.affected_service(service)
            if entry and not entry.was_due:  # it was only named in another service's page
                continue
            until = (entry.until if entry else None) or incident.closed_at or at
            for account, watch in self._watches.get(service, {}).items():
                if incident.severity == "page":
                    watch.told_until["page"] = max(until, watch.told_until.get("page", NEVER))
                if incident.severity != "watch" and incident.category == account and not incident.scope.location:
                    watch.told_until["ticket"] = max(until, watch.told_until.get("ticket", NEVER))

    def _follow(
        self, service: str, account: AccountName, watch: _Watch, rates: ByWindow, at: float
    ) -> list[IncidentEvent]:
        old = watch.open_incident
        events = []
        if old and all(_is_cleared(rule, rates) for rule in self._rules_of(old.severity)):
            events = [close_incident(old, at, RECOVERED)]
        elif rule := self._due_rule(watch, rates, at):
            details = _details(
                service, account, rule, rates, old.first_failure_at if old else watch.due_since[rule.severity]
            )
            detection = Detection(AlarmSignal(rule.severity), BUDGET_BURN, at, details, key=f"{account}-burn")
            _, events = apply_detection(old, AlarmState.ALARM if old else AlarmState.OK, detection)
        if events:
            watch.incident = events[-1].incident
            self._record_notified(watch.incident, at)
        return events

    def _rules_of(self, severity: str) -> list[Rule]:
        return [rule for rule in self._config.burn_rates if rule.severity == severity]

    def _due_rule(self, watch: _Watch, rates: ByWindow, at: float) -> Rule | None:
        """Return the most urgent rule that is met, and has been for long enough."""
        for severity in ("page", "ticket"):
            # The ledger may spread an outage's failed requests over their whole interval.
            untold_seconds = at - watch.told_until.get(severity, NEVER) - INTERVAL_SECONDS
            met = [rule for rule in self._rules_of(severity) if _is_met(rule, rates)]
            rule = next((rule for rule in met if untold_seconds > rule.short_seconds), None)
            if rule:
                waited = at - watch.due_since.setdefault(severity, at)
                return rule if waited >= min(WAIT_SECONDS, rule.short_seconds / 2) else None
            watch.due_since.pop(severity, None)
        return None

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident for an operator. If the burn goes on, it returns after the rule's short window."""
        for _, _, watch in self._all():
            if watch.open_incident and watch.open_incident.id == incident_id:
                event = close_incident(watch.open_incident, at, reason)
                watch.incident = event.incident
                return [event]
        return []

    def incidents(self) -> list[Incident]:
        """Return each account's open or latest incident."""
        return [watch.incident for _, _, watch in self._all() if watch.incident]

    def state(self) -> dict[str, dict[AccountName, _Watch]]:
        """Return the state to store in a snapshot."""
        return self._watches

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        self._watches = msgspec.convert(state, self.stored_type)


def _is_met(rule: Rule, rates: ByWindow) -> bool:
    both = (rates[rule.long_seconds], rates[rule.short_seconds])
    return all(rate is not None and rate >= rule.burn_rate for rate in both)


def _is_cleared(rule: Rule, rates: ByWindow) -> bool:
    """Return whether a rule is known not to be met. With an unknown burn rate, it may be neither met nor cleared."""
    both = (rates[rule.long_seconds], rates[rule.short_seconds])
    return any(rate is not None and rate < rule.burn_rate for rate in both)


def _details(service: str, account: AccountName, rule: Rule, rates: ByWindow, since: float) -> IncidentDetails:
    problem = f"{account} burn rate of {rates[rule.long_seconds]:,.1f} over {duration(rule.long_seconds)}"
    return IncidentDetails(
        source=DetectorKind.RULE,
        scope=Scope(service=service),
        category=account,
        operations=("read",),
        side="server",
        first_failure_at=since,
        summary=with_name(service, problem),
        services=(service,),
    )
