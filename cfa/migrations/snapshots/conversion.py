"""Upgrade the snapshots of versions 5 to 18 (pure).

A snapshot is the evaluator's saved state, here decoded into plain dictionaries and lists. It is rearranged in that
form. Incidents that another detector now owns are moved in a loaded evaluator. The stored keys that need explaining are:

* ``scalars``: single values, such as the current time ``at`` and the time of the latest feed entry, ``feed_at``.
* ``heard_at`` and ``zones``: the time of each canary host's latest report, and the host's location.
* ``recused``: the canary hosts that are not trusted, because they proved faulty themselves.
* ``cube``: the index of scopes. Each of its ``nodes`` is one scope, stored as its kind (``family``) and its values.
  Each of its ``paths`` is a combination of canary host, check, resource and so on that a probe has used.
* ``open``, ``closed`` and ``candidates``: the alerts of the ``scan``, the detector for probes of DynamoDB tables.
* ``others``, ``durability``, ``refused``, ``expiring`` and ``stale``: the state of the detector now called ``rules``.
* ``desk``: the incident triage, with one of its ``dossiers`` for each incident.
* ``fleet``: the detector for the canaries' own locations. Within ``counters``, it is the set of request counters.
"""

from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.detectors.fleet.location import CanaryHost, Location
from cfa.detectors.rules import archive, no_canaries
from cfa.engine import snapshots
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.incident import Incident
from cfa.migrations.readers.incidents import upgrade_incidents_in
from cfa.migrations.snapshots.sections import upgrade_sections
from cfa.migrations.snapshots.traffic_alerts import name_series, upgrade_monitor
from cfa.statistics.cube import AttemptPath
from cfa.statistics.request_windows import RequestWindows
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Source
from fivenines_core.wire.marks import NEVER
lazy from cfa.engine.dynamodb_wiring import adopt_counter_incident, move_service_rows
lazy from cfa.migrations.snapshots.check_incidents import move_check_incidents
lazy from cfa.migrations.snapshots.part_incidents import move_part_incidents
lazy from cfa.migrations.snapshots.slow_incidents import move_slow_incidents
lazy from cfa.migrations.snapshots.traffic_counts import as_version_15, upgrade_service

FIRST_VERSION = 5
LEGACY_COUNTER_DETECTORS = {"masked": ("", Source.SERVER), "uncovered": ("customers", Source.CUSTOMER)}
"""The two request-counter detectors of versions up to 7: snapshot key → (incident key, source of the counts)."""


def upgrade_snapshot(data: bytes, config: CfaConfig) -> tuple[bytes, list[Incident]]:
    """Return a snapshot in today's version, and the open incidents of services' alerts if any had to be moved there.

    One of today's version, or of an unknown one, is returned as it is. Raises ``ValueError`` if it is damaged.
    """
    try:
        state = msgspec.msgpack.decode(data)
        version = state["version"]
        if version not in range(FIRST_VERSION, snapshots.VERSION):
            return data, []
        has_part_incidents = any(
            (state.get(name) or {}).get("inherited", {}).get("open") for name in ("counters", "slow")
        )
        state = _rearrange(state, config.inventory)
        upgrade_sections(state)
        state["burn_rates"] = {}
        upgrade_incidents_in(state, has_entry_ids=version >= 17)
        if version <= 16:
            _note_log_files(state["checks"]["watched"], config.inventory)
        _gather_losses(state["checks"]["watched"], config.inventory)
        state["requests"] = RequestWindows().state()
        moved = []
        if version < 14 or has_part_incidents or _has_slow_incident(state):
            evaluator = EvaluatorState(config)
            snapshots.load(evaluator, msgspec.msgpack.encode(state | {"version": snapshots.VERSION}))
            _move_between_detectors(evaluator, state)
            move_slow_incidents(evaluator)
            moved = [group.incident for group in evaluator.alerts.groups.registry.state.open.values()]
            state = msgspec.msgpack.decode(snapshots.dump(evaluator))
        if state.get("counters") or state.get("slow"):
            move_service_rows(state, config)
    except (msgspec.DecodeError, LookupError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error
    return msgspec.msgpack.encode(state | {"version": snapshots.VERSION}), moved


def _has_slow_incident(state: dict[str, Any]) -> bool:
    incidents = [triaged["incident"] for triaged in state["desk"]["dossiers"]]
    return any((incident.get("state"), incident.get("category")) == ("open", "latency") for incident in incidents)


def _rearrange(state: dict[str, Any], inventory: Inventory) -> dict[str, Any]:
    """Upgrade a snapshot to the current layout.

    Sections that were added later start empty. Mutes stored by version 8 or earlier lack ``repeat`` and get its
    default.
    """
    if state["version"] >= 17:  # these lack only fields whose defaults are right for them, such as ``progress``
        return state
    state["scalars"].setdefault("gap_ended_at", NEVER)
    if state["version"] == 14:
        _upgrade_from_v14(state, inventory)
    if state["version"] >= 14:
        for service in state.get("traffic", {}).get("services", {}).values():
            upgrade_service(service)
        for monitor in state["checks"]["monitors"].values():
            name_series(monitor)
    # Otherwise, 13 and later lack only fields whose defaults are right for them, such as ``known_failures``.
    if state["version"] >= 13:
        return state
    for name in ("refused", "expiring", "stale", "versions", "checks", "jobs", "fleet"):
        state.setdefault(name, {})
    last_report_at = max(state["heard_at"].values(), default=NEVER)
    # If the time of the latest feed entry was not stored, the latest report of a canary stands in for it.
    state["scalars"].setdefault("feed_at", min(state["scalars"]["at"], last_report_at))
    state["checks"] = _upgrade_checks(state)
    if state["version"] <= 5:
        state = _upgrade_from_v5(state)
    if state["version"] <= 6:
        state = _upgrade_from_v6(state)
    return _group_by_detector(state)


def _move_between_detectors(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Move incidents and locations to the detectors that now own them, once ``state`` is loaded into ``evaluator``."""
    if state["version"] <= 7:
        _adopt_legacy_incidents(evaluator, state)
    if state["version"] <= 10:
        move_check_incidents(evaluator)
    if state["version"] <= 11:
        _add_locations(evaluator)
    move_part_incidents(evaluator)


def _add_locations(evaluator: EvaluatorState) -> None:
    """Give the detector for locations each known canary host's location, and the time of its latest report."""
    for host, at in sorted(evaluator.observers.last_seen_at.items(), key=lambda item: item[1]):
        name = evaluator.observers.zones[host]
        if name in evaluator.config.inventory.locations:
            evaluator.fleet.locations[name] = Location(at, seen_at=at, resumed_at=at, hosts={host: CanaryHost(at)})


def _note_log_files(watched: dict[str, Any], inventory: Inventory) -> None:
    """Complete a record of releases up to 0.5.0, which does not say whether a log was read from files or pushed."""
    for name, at in watched.get("logged_until", {}).items():
        service = inventory.services.get(inventory.renames.name(name))
        if service and service.has_log_files:
            watched.setdefault("followed_until", {})[name] = at


def _gather_losses(watched: dict[str, Any], inventory: Inventory) -> None:
    """Convert the record of releases up to 0.7.0, which had a field for each way in which a source can lose time."""
    lost = watched.setdefault("lost", {})
    for field, reason in (("skipped", "unreadable"), ("unscraped", "unscraped")):
        for name, by_source in watched.pop(field, {}).items():
            for source, spans in by_source.items():
                lost.setdefault(name, []).append({"source": source, "reason": reason, "part": "", "spans": spans})
    # They did not say which of a service's logs was unreadable.
    for name, spans in watched.get("unreadable", {}).items():
        service = inventory.services.get(inventory.renames.name(name))
        for source in sorted(service.logged_sources if service else ()):
            lost.setdefault(name, []).append({"source": source, "reason": "unreadable", "part": "", "spans": spans})
    # They kept the progress of a removed source, and not when it was removed.
    for name, by_target in watched.get("progress", {}).items():
        service = inventory.services.get(inventory.renames.name(name))
        configured = service.part_labels if service else ()
        watched["progress"][name] = {target: each for target, each in by_target.items() if each["source"] in configured}


def _upgrade_from_v14(state: dict[str, Any], inventory: Inventory) -> None:
    """Convert the services' traffic and its alerts, which version 14 was the first to have."""
    checks = state["checks"]
    # For each service, the failures that its alert was about. Only those are carried over.
    main_failures = {}
    for name, monitor in checks["monitors"].items():
        main_failures[name] = upgrade_monitor(monitor, checks["groups"], state["scalars"]["at"])
    services = state.get("traffic", {}).get("services", {})
    for name, service in services.items():
        settings = inventory.services.get(inventory.renames.name(name))
        allowed = 1.0 - settings.objective if settings else 1.0  # a removed service's failures end at the first tick
        services[name] = as_version_15(service, main_failures.get(name, ()), allowed)


def _group_by_detector(state: dict[str, Any]) -> dict[str, Any]:
    """Gather each detector's state under one key. ``scan`` and ``counters`` are left out if they were never used."""
    state["rules"] = {name: state.pop(name) for name in ("others", "durability", "refused", "expiring", "stale")}
    scan = {name: state.pop(name) for name in ("open", "closed", "candidates")} | state["scalars"]
    has_seen_failure = scan["failed_at"] is not None
    if has_seen_failure or scan["open"] or state["recused"]:
        state["scan"] = scan
    counters = state.pop("counters", None)
    # The list of resources that canaries probe used to be stored within ``counters``, as ``asked``.
    state["probed"] = counters["asked"] if counters else []
    if counters and counters["fleet"]["tables"]:
        state["counters"] = counters
    return state


def _upgrade_checks(state: dict[str, Any]) -> dict[str, Any]:
    """Return the state of the detector for checks in the current layout.

    Versions up to 12 store one flat list for each service. It is split into four: the evidence that all alerts share,
    and the state of the rule for each kind of alert (outage, location, and chronic for a lasting low failure rate).
    """
    checks = state["checks"]
    monitors = {}
    for name, row in checks.get("monitors", {}).items():
        # Only ``alerts`` is converted; the other fields just move. ``test`` is the statistical test for chronic
        # failures. ``late`` is a list of the row's last field, or is empty if the row is too old to have that field.
        results, test, history, alerts, suspects, failures, recent_results, isolated, *late = row
        for alert in alerts.values():
            # A return is an outage that came back soon after it was resolved. The old flag ``is_return`` becomes the
            # record ``returns``.
            if alert.get("is_return"):
                alert["returns"] = {"since": alert["unbroken_since"] or alert["started_at"]}
        location_alerts = {alert["location"]: alert for alert in alerts.values() if alert["kind"] == "location"}
        # These four rows are the fields of MonitorState, in their order.
        votes = [results, history, suspects, failures]
        outage_rule = [alerts.get("outage"), recent_results, *late]
        location_rule = [location_alerts]
        chronic_rule = [alerts.get("chronic"), test, isolated]
        monitors[name] = [votes, outage_rule, location_rule, chronic_rule]
    # ``attendance`` records when each canary host and location last reported. The hosts are sorted by that time, so
    # that in "locations" the latest report among a location's hosts overwrites the earlier ones.
    heard_at = state["heard_at"]
    hosts = {host: heard_at[host] for host in sorted(heard_at, key=heard_at.get)}
    attendance = {
        "reported_at": checks.get("reported_at") or max(hosts.values(), default=0.0),
        "watched_since": checks.get("watched_since", 0.0),
        "hosts": hosts,
        "locations": {state["zones"][host]: at for host, at in hosts.items()},
    }
    # These versions did not record when services were being watched, so the watched time until now is an estimate.
    watched = {"estimated_until": attendance["reported_at"]}
    return {**checks, "monitors": monitors, "attendance": attendance, "watched": watched}


def _upgrade_from_v5(state: dict[str, Any]) -> dict[str, Any]:
    """Move the incidents that version 5 stores with each detector into the shared ``others`` section."""
    masked_key, _ = LEGACY_COUNTER_DETECTORS["masked"]
    uncovered_key, _ = LEGACY_COUNTER_DETECTORS["uncovered"]
    # Each old detector's key in the snapshot → the key of its open incident in ``others``.
    keys = {
        "masked": masked_key,
        "durability": archive.KEY,
        "blindness": no_canaries.KEY,
        "uncovered": uncovered_key,
    }
    open_by_key = {key: state[name]["incident"] for name, key in keys.items()}
    closed = [incident for name in keys for incident in state[name]["closed"]]
    return state | {
        "others": {
            "open": {key: incident for key, incident in open_by_key.items() if incident is not None},
            "closed": closed,
        }
    }


def _upgrade_from_v6(state: dict[str, Any]) -> dict[str, Any]:
    """Change the scope kind of service checks from ``table``, which versions up to 6 use, to ``service``.

    This applies to the scope index, the alerts and the incidents. Otherwise an open incident would no longer match its
    scope, and would page again.
    """
    # A path's ``resource`` is either a DynamoDB table or, for a check, the service's name. ``service_of`` returns None
    # for the first, and the name for the second. A name becomes a service only if no DynamoDB probe has used it too.
    services_by_resource: dict[str, set[str | None]] = {}
    for path in (AttemptPath(*values) for values in state["cube"]["paths"]):
        services_by_resource.setdefault(path.resource, set()).add(service_of(path.resource, path.operation))
    services = {name for name, owners in services_by_resource.items() if owners == {name}}
    # A scope of the kind "table" has a single value, the name.
    nodes = [
        ["service" if family == "table" and values[0] in services else family, values]
        for family, values in state["cube"]["nodes"]
    ]
    candidate_alerts = [candidate["case"] for _, candidate in state["candidates"]]
    alerts = [*state["open"], *state["closed"], *candidate_alerts]
    for alert in alerts:
        scope_kind, _ = nodes[alert["node"]]
        alert["kind"] = scope_kind
    for alert_or_dossier in [*alerts, *state["desk"]["dossiers"]]:
        incident = alert_or_dossier["incident"]
        if incident is not None and incident["scope"].get("table") in services:
            incident["scope"] = {"service": incident["scope"]["table"]}
    return state | {"cube": state["cube"] | {"nodes": nodes}}


def _adopt_legacy_incidents(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Hand the open incidents of the two counter detectors of version 7 and earlier to the current detector."""
    for name, (key, source) in LEGACY_COUNTER_DETECTORS.items():
        # The snapshot's ``others`` has been loaded as the tickets of ``rules``, so the incident is taken from there.
        incident = evaluator.rules.tickets.open.pop(key, None)
        if incident is not None:
            # A scope of the kind "table" has a single value, the name.
            tables = [values[0] for family, values in state[name]["nodes"] if family == "table"]
            adopt_counter_incident(evaluator.require_counters(), incident, source, tables)
