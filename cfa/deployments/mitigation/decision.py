"""Decide whether to call a mitigation hook for an incident, and when to undo it (pure).

A hook is a configured command or URL, for example one that drains a zone. It is matched to an incident by the
incident's scope, the labels that say what is failing.

In case of doubt nothing is done, and every decision has a named reason. Two safety rules apply. If more than one zone
looks bad, the monitoring itself may be at fault, so no capacity is removed. And nothing is done on the report of a
single observer (canary host).
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from cfa.config.mitigation import Hook, MitigationConfig
from cfa.incidents.incident import Incident
from fivenines_core.model.time_units import HOUR_SECONDS

MIN_OBSERVERS = 2
STEADY_SECONDS = 5.0
"""An action counts as effective once the canaries have seen no further failure for this long."""


class MitigationReason(StrEnum):
    """The outcome of a mitigation decision: act, or the reason for not acting.

    * ``OVER``: the incident is closed.
    * ``TAKEN``: the action was already taken for this incident.
    * ``BLIND``: the alarm engine has too little data to be trusted.
    * ``LONE_WITNESS``: too few trusted observers saw failures.
    * ``MANY_ZONES``: several zones, or the whole region, look bad.
    * ``REDUNDANCY``: too many zones are already out of service.
    * ``VELOCITY``: the hourly limit on actions is reached.
    * ``YOUNG``: the incident is so recent that it may still end by itself.
    """

    ACT = "act"
    DRY_RUN = "dry_run"
    OFF = "off"
    OVER = "over"
    NOT_A_PAGE = "not_a_page"
    NOT_AVAILABILITY = "not_availability"
    NO_HOOK = "no_hook_for_scope"
    TAKEN = "already_taken"
    BLIND = "monitoring_blind"
    MUTED = "muted"
    LONE_WITNESS = "lone_witness"
    MANY_ZONES = "more_than_one_zone"
    REDUNDANCY = "redundancy_spent"
    VELOCITY = "velocity_limit"
    YOUNG = "too_young"


class UndoReason(StrEnum):
    """The outcome of an undo decision: undo, or the reason for not undoing.

    ``HURT_AGAIN``: another page is open for the same scope. ``FINAL``: the hook is never undone.
    """

    UNDO = "undo"
    OPEN = "incident_open"
    JUST_OVER = "just_over"
    HURT_AGAIN = "hurt_again"
    UNHEALTHY = "unhealthy"
    FINAL = "not_undone"


@dataclass(frozen=True, slots=True, kw_only=True)
class MitigationRecord:
    """The record of one mitigation action. Times are UTC epoch seconds.

    ``done_at`` is set if the hook succeeded and ``error`` if it failed. The last three fields show whether the action
    helped: ``failures`` is the incident's highest failure count so far, and ``steady_since`` is when it last grew. Once
    it has stopped growing, ``recovered_at`` is set.
    """

    key: str
    hook: str
    incident: str
    scope: dict[str, str]
    decided_at: float
    dry_run: bool
    done_at: float | None = None
    error: str | None = None
    undone_at: float | None = None
    failures: int = 0
    steady_since: float | None = None
    recovered_at: float | None = None

    @property
    def in_force(self) -> bool:
        """True if the action was, or may have been, carried out and has not been undone."""
        return not self.dry_run and self.undone_at is None


@dataclass(frozen=True, slots=True, kw_only=True)
class MitigationInputs:
    """The inputs of a decision at the time ``at``.

    ``incidents`` holds the open and recently closed incidents, and ``taken`` the actions so far. ``blind`` is true if
    the alarm engine has too little data to evaluate the service.
    """

    at: float
    incidents: Sequence[Incident]
    blind: bool
    zone_of_router: dict[str, str]
    taken: Sequence[MitigationRecord]


@dataclass(frozen=True, slots=True)
class MitigationDecision:
    """The decision for one incident. ``hook`` is None if no hook matches its scope."""

    hook: Hook | None
    reason: MitigationReason


def scope_kind(scope: dict[str, str]) -> str:
    """Return a scope's kind, such as ``zone``, ``zone_endpoint`` or ``partition``, or else its joined keys."""
    keys = "+".join(sorted(scope))
    return {"endpoint+zone": "zone_endpoint", "partition+table": "partition"}.get(keys, keys)


def idempotency_key(incident: Incident, hook: Hook) -> str:
    """Return a key that is the same for every attempt at an action, so that the hook can ignore repeats."""
    return f"{incident.id}/{hook.name}"


def decide(config: MitigationConfig, incident: Incident, inputs: MitigationInputs) -> MitigationDecision:
    """Decide what to do about ``incident`` now. The first objection that applies is the reason."""
    hook = next((candidate for candidate in config.hooks if candidate.on == scope_kind(incident.scope)), None)
    return MitigationDecision(hook, _reason(config, hook, incident, inputs))


def _reason(
    config: MitigationConfig, hook: Hook | None, incident: Incident, inputs: MitigationInputs
) -> MitigationReason:
    if config.mode == "off":
        return MitigationReason.OFF
    if objection := _check_incident(incident):
        return objection
    if hook is None:
        return MitigationReason.NO_HOOK
    if any(taken.key == idempotency_key(incident, hook) for taken in inputs.taken):
        return MitigationReason.TAKEN
    if objection := _check_observers(incident, inputs) or _check_zones(config, hook, incident, inputs):
        return objection
    if _actions_in_last_hour(inputs) >= config.most_per_hour:
        return MitigationReason.VELOCITY
    if inputs.at - incident.opened_at < config.after_seconds:
        return MitigationReason.YOUNG
    return MitigationReason.DRY_RUN if config.mode == "dry_run" else MitigationReason.ACT


def _check_incident(incident: Incident) -> MitigationReason | None:
    if incident.state != "open":
        return MitigationReason.OVER
    if incident.severity != "page" or incident.paged_at is None:
        return MitigationReason.NOT_A_PAGE
    return MitigationReason.NOT_AVAILABILITY if incident.category != "availability" else None


def _check_observers(incident: Incident, inputs: MitigationInputs) -> MitigationReason | None:
    if inputs.blind:
        return MitigationReason.BLIND
    if incident.muted_by:
        return MitigationReason.MUTED
    # ``bad`` are the observers that saw failures.
    trusted = set(incident.witnesses.bad) - set(incident.witnesses.untrusted)
    return MitigationReason.LONE_WITNESS if len(trusted) < MIN_OBSERVERS else None


def _check_zones(
    config: MitigationConfig, hook: Hook, incident: Incident, inputs: MitigationInputs
) -> MitigationReason | None:
    """Return the reason why a hook must not remove capacity, or None if it may.

    At most one zone may be suspect, and not too many zones may be out of service already. A hook that rolls back a
    version removes no capacity, so it is always allowed.
    """
    if hook.on == "version":
        return None
    suspects = suspect_zones(inputs)
    if suspects is None or len(suspects) > 1:
        return MitigationReason.MANY_ZONES
    zone = zone_of(incident.scope, inputs.zone_of_router)
    # The incident's own zone is not counted, because another action there takes no further zone out of service.
    zones_acted_on = {zone_of(action.scope, inputs.zone_of_router) for action in inputs.taken if action.in_force}
    other_zones_out = zones_acted_on - {None, zone}
    if zone is not None and len(other_zones_out) >= config.zones_out_at_most:
        return MitigationReason.REDUNDANCY
    return None


def suspect_zones(inputs: MitigationInputs) -> set[str] | None:
    """Return the zones that open incidents name, either as failing or as the location of the observers.

    Return None if an incident about the whole region is paging.
    """
    zones: set[str] = set()
    for incident in inputs.incidents:
        if incident.state != "open" or incident.category != "availability":
            continue
        if "region" in incident.scope and incident.severity == "page":
            return None
        zone = incident.scope.get("observer_zone") or zone_of(incident.scope, inputs.zone_of_router)
        if zone is not None:
            zones.add(zone)
    return zones


def zone_of(scope: dict[str, str], zone_of_router: dict[str, str]) -> str | None:
    """Return the zone that a scope lies in, or None if it is not within one zone."""
    return scope.get("zone") or zone_of_router.get(scope.get("router", ""))


def _actions_in_last_hour(inputs: MitigationInputs) -> int:
    return sum(inputs.at - taken.decided_at < HOUR_SECONDS for taken in inputs.taken)


def decide_undo(
    config: MitigationConfig, action: MitigationRecord, inputs: MitigationInputs, *, healthy: bool | None
) -> UndoReason:
    """Decide whether to undo an action. ``healthy`` is the result of the hook's check, or None if not yet run."""
    hook = next((candidate for candidate in config.hooks if candidate.name == action.hook), None)
    if hook is None or not hook.undo:
        return UndoReason.FINAL
    incident = next((i for i in inputs.incidents if i.id == action.incident), None)
    if incident is not None and incident.state == "open":
        return UndoReason.OPEN
    over_at = incident.closed_at if incident is not None else None
    if over_at is not None and inputs.at - over_at < config.undo_after_seconds:
        return UndoReason.JUST_OVER
    if any(i.state == "open" and i.severity == "page" and i.scope == action.scope for i in inputs.incidents):
        return UndoReason.HURT_AGAIN
    return UndoReason.UNDO if healthy else UndoReason.UNHEALTHY


def track_recovery(action: MitigationRecord, inputs: MitigationInputs) -> MitigationRecord:
    """Return the updated action, marked as recovered once the incident's failures have stopped growing."""
    if action.done_at is None or action.recovered_at is not None or action.dry_run or inputs.blind:
        return action
    incident = next((i for i in inputs.incidents if i.id == action.incident), None)
    if incident is None:
        return action
    failures = incident.evidence.failures
    if action.steady_since is None or failures > action.failures:
        return replace(action, failures=max(failures, action.failures), steady_since=inputs.at)
    if inputs.at - action.steady_since >= STEADY_SECONDS or incident.state == "closed":
        return replace(action, recovered_at=max(action.steady_since, action.done_at))
    return action
