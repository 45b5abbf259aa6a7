"""Upgrade the snapshots of versions 5 to 12 (pure)."""

from typing import Any

from cfa.detectors.rules import archive, no_canaries
from cfa.engine.check_upgrade import move_check_incidents
from cfa.engine.evaluator_state import EvaluatorState
from cfa.statistics.cube import AttemptPath
from fivenines_core.model.subject import service_of
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.observation import Vantage

LEGACY_COUNTER_DETECTORS = {"masked": ("", Vantage.SERVER), "uncovered": ("customers", Vantage.CUSTOMER)}
"""The two request-counter detectors of versions up to 7: snapshot key → (incident key, source of the counts)."""


def upgrade(state: dict[str, Any]) -> dict[str, Any]:
    """Upgrade a snapshot to the current layout.

    Components that were added later start empty. Mutes stored by version 8 or earlier lack ``repeat`` and get its
    default.
    """
    for name in ("refused", "expiring", "stale", "versions", "checks", "jobs", "fleet"):
        state.setdefault(name, {})
    last_report_at = max(state["heard_at"].values(), default=NEVER)
    state["scalars"].setdefault("feed_at", min(state["scalars"]["at"], last_report_at))
    state["checks"] = _upgrade_checks(state)
    if state["version"] <= 5:
        state = _upgrade_from_v5(state)
    if state["version"] <= 6:
        state = _upgrade_from_v6(state)
    return _group_by_detector(state)


def finish_upgrade(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Hand what another detector kept in that version to the one that keeps it now, once ``state`` is loaded."""
    if state["version"] <= 7:
        _adopt_legacy_incidents(evaluator, state)
    if state["version"] <= 10:
        move_check_incidents(evaluator)
    if state["version"] <= 11:
        evaluator.fleet.adopt(evaluator.observers.zones, evaluator.observers.last_seen_at)


def _group_by_detector(state: dict[str, Any]) -> dict[str, Any]:
    """Give each detector one key, and leave out those that never had work."""
    state["rules"] = {name: state.pop(name) for name in ("others", "durability", "refused", "expiring", "stale")}
    scan = {name: state.pop(name) for name in ("open", "closed", "candidates")} | state["scalars"]
    if scan["failed_at"] is not None or scan["open"] or state["recused"]:
        state["scan"] = scan
    counters = state.pop("counters", None)
    state["probed"] = counters["asked"] if counters else []
    if counters and counters["fleet"]["tables"]:
        state["counters"] = counters
    return state


def _upgrade_checks(state: dict[str, Any]) -> dict[str, Any]:
    """Give each kind of alert its own state, which versions up to 12 keep in one row for each service."""
    checks = state["checks"]
    monitors = {}
    for name, row in checks.get("monitors", {}).items():
        results, test, history, alerts, suspects, failures, recent_results, isolated, *late = row
        for alert in alerts.values():
            if alert.get("is_return"):
                alert["returns"] = {"since": alert["unbroken_since"] or alert["started_at"]}
        location_alerts = {alert["location"]: alert for alert in alerts.values() if alert["kind"] == "location"}
        # These four rows are the fields of MonitorState, in their order.
        votes = [results, history, suspects, failures]
        outage_rule = [alerts.get("outage"), recent_results, *late]
        location_rule = [location_alerts]
        chronic_rule = [alerts.get("chronic"), test, isolated]
        monitors[name] = [votes, outage_rule, location_rule, chronic_rule]
    # The hosts are sorted by their latest report, so that each location gets that of its latest host.
    hosts = dict(sorted(state["heard_at"].items(), key=lambda item: item[1]))
    attendance = {
        "reported_at": checks.get("reported_at") or max(hosts.values(), default=0.0),
        "watched_since": checks.get("watched_since", 0.0),
        "hosts": hosts,
        "locations": {state["zones"][host]: at for host, at in hosts.items()},
    }
    watched = {"estimated_until": attendance["reported_at"]}
    return {**checks, "monitors": monitors, "attendance": attendance, "watched": watched}


def _upgrade_from_v5(state: dict[str, Any]) -> dict[str, Any]:
    """Move the incidents that version 5 stores with each detector into the shared ``others`` component."""
    keys = {
        "masked": LEGACY_COUNTER_DETECTORS["masked"][0],
        "durability": archive.KEY,
        "blindness": no_canaries.KEY,
        "uncovered": LEGACY_COUNTER_DETECTORS["uncovered"][0],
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
    tables: dict[str, set[str | None]] = {}
    for path in (AttemptPath(*values) for values in state["cube"]["paths"]):
        tables.setdefault(path.table, set()).add(service_of(path.table, path.operation))
    # A check's table is its service. A table that DynamoDB probes use too stays a table.
    services = {table for table, owners in tables.items() if owners == {table}}
    nodes = [
        ["service" if family == "table" and values[0] in services else family, values]
        for family, values in state["cube"]["nodes"]
    ]
    alerts = [*state["open"], *state["closed"], *(candidate["case"] for _, candidate in state["candidates"])]
    for alert in alerts:
        alert["kind"] = nodes[alert["node"]][0]
    for owner in [*alerts, *state["desk"]["dossiers"]]:
        incident = owner["incident"]
        if incident is not None and incident["scope"].get("table") in services:
            incident["scope"] = {"service": incident["scope"]["table"]}
    return state | {"cube": state["cube"] | {"nodes": nodes}}


def _adopt_legacy_incidents(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Hand the open incidents of the two counter detectors of version 7 and earlier to the current detector."""
    for name, (key, vantage) in LEGACY_COUNTER_DETECTORS.items():
        incident = evaluator.rules.tickets.open.pop(key, None)
        if incident is not None:
            tables = [values[0] for family, values in state[name]["nodes"] if family == "table"]
            evaluator.require_counters().adopt(incident, vantage, tables)
