"""Serialise the evaluator's state to a snapshot and restore it, upgrading snapshots of older versions (pure).

The engine saves a snapshot every minute or two, so that after a restart it only has to replay the newest results. The
format is versioned msgpack with arrays as bytes; pickle is not used.

The stored keys never change, so some differ from the attribute names: ``desk`` is the incident triage, ``recused`` the
untrusted canary hosts, and ``heard_at`` their last report times. ``cube`` is the index of scopes (zones, services,
tables, ...), and each of its ``nodes`` is one scope.
"""

from collections import Counter
from typing import Any

import msgspec

from cfa.detectors.counters.policy import TICK_SECONDS
from cfa.detectors.rules import archive, no_canaries
from cfa.detectors.store.alert import ProbeAlert
from cfa.detectors.store.candidates import CandidateScope
from cfa.engine.check_upgrade import move_check_incidents
from cfa.engine.evaluator_state import EvaluatorState
from cfa.engine.renamed_snapshot import rename_services
from cfa.statistics.cube import AttemptPath
from cfa.statistics.observers import UntrustedHost
from cfa.statistics.set_back import shift_timestamps
from fivenines_core.model.placement import Placement
from fivenines_core.model.subject import service_of
from fivenines_core.wire.observation import Vantage

VERSION = 13
OLDER_VERSIONS = (5, 6, 7, 8, 9, 10, 11, 12)
"""Older snapshot versions that can still be read."""
LEGACY_COUNTER_DETECTORS = {"masked": ("", Vantage.SERVER), "uncovered": ("customers", Vantage.CUSTOMER)}
"""The two request-counter detectors of versions up to 7: snapshot key → (incident key, source of the counts)."""
SCALARS = (
    "at",
    "feed_at",
    "evaluated_at",
    "canary_at",
    "failed_at",
    "episode_at",
    "is_blind",
    "looked_at_sequence",
)


def _components(evaluator: EvaluatorState) -> dict[str, Any]:
    """Return the components that have their own ``state`` and ``load`` methods, by their key in a snapshot."""
    return {
        **{name: getattr(evaluator.statistics, name) for name in ("windows", "matrix", "evidence", "attempts")},
        **{name: getattr(evaluator, name) for name in ("servers", "versions", "checks", "jobs", "fleet")},
        "joins": evaluator.request_outcomes,
        "others": evaluator.rule_incidents,
        "durability": evaluator.stalled_archive,
        "refused": evaluator.refused_canaries,
        "expiring": evaluator.expiring_certificates,
        "stale": evaluator.stale_replicas,
        "desk": evaluator.triage,
    }


def dump(evaluator: EvaluatorState) -> bytes:
    """Serialise all state that can affect a later decision."""
    statistics, canaries, observers = evaluator.statistics, evaluator.canaries, evaluator.observers
    return msgspec.msgpack.encode(
        {
            "version": VERSION,
            "scalars": {name: getattr(evaluator, name) for name in SCALARS},
            "cube": statistics.cube.state(),
            **{name: component.state() for name, component in _components(evaluator).items()},
            "last_bad_at": statistics.last_bad_at,
            "open": canaries.open,
            "closed": canaries.closed,
            "candidates": list(canaries.candidates.items()),
            "recused": list(observers.untrusted.values()),
            "zones": observers.zones,
            "heard_at": observers.last_seen_at,
            "returned_at": observers.returned_at,
            "counters": evaluator.counters.state(),
            "slow": evaluator.slow and evaluator.slow.state(),
        }
    )


def load(evaluator: EvaluatorState, data: bytes) -> None:
    """Load a snapshot into a new evaluator. Raises ``ValueError`` on an unsupported version or damaged bytes."""
    try:
        state = msgspec.msgpack.decode(data)
        version = state.get("version") if isinstance(state, dict) else None
        if version not in (VERSION, *OLDER_VERSIONS):
            raise ValueError(
                f"a snapshot of version {VERSION} is needed, or of {' or '.join(map(str, OLDER_VERSIONS))}"
            )
        _load_state(evaluator, rename_services(_upgrade(state), evaluator.config.inventory.renames))
        _forget_locations(evaluator)
        if version <= 10:
            move_check_incidents(evaluator)
        if version <= 11:
            evaluator.fleet.adopt(evaluator.observers.zones, evaluator.observers.last_seen_at)
    except (msgspec.DecodeError, KeyError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error


def _forget_locations(evaluator: EvaluatorState) -> None:
    """Drop the results of locations that were removed since the snapshot, or that a check's ``from`` now leaves out."""
    placement, removed = Placement(evaluator.config.inventory), evaluator.fleet.removed_locations
    warnings = (evaluator.refused_canaries, evaluator.expiring_certificates, evaluator.stale_replicas)
    for detector in (evaluator.checks, *warnings):
        detector.forget_locations(lambda check, location: location in removed or placement.excludes(check, location))


def set_back(evaluator: EvaluatorState, seconds: int) -> None:
    """Shift every time in the evaluator's state back by ``seconds``."""
    state = msgspec.msgpack.decode(dump(evaluator))
    ring_buffers = {name: state.pop(name) for name in ("windows", "matrix")}
    shifted = shift_timestamps(state, seconds)
    shifted["jobs"]["jobs"] = state["jobs"]["jobs"]  # schedules follow the calendar
    shifted["checks"]["watched"] = state["checks"]["watched"]  # the past stays where the ledger has it
    _load_state(evaluator, shifted | ring_buffers)
    evaluator.checks.recorder.watched.keep(0.0, evaluator.feed_at)
    for detector in evaluator.counter_detectors:
        detector.counter_set.set_back(-(-seconds // TICK_SECONDS) * TICK_SECONDS)
    evaluator.statistics.windows.set_back(seconds)
    evaluator.statistics.matrix.set_back(seconds)
    evaluator.versions.set_back(seconds)


def _upgrade(state: dict[str, Any]) -> dict[str, Any]:
    """Upgrade a snapshot to the current layout.

    Components that were added later start empty. Mutes stored by version 8 or earlier lack ``repeat`` and get its
    default.
    """
    state = {name: {} for name in ("refused", "expiring", "stale", "versions", "checks", "jobs", "fleet")} | state
    state["scalars"].setdefault("feed_at", min(state["scalars"]["at"], max(state["heard_at"].values(), default=0.0)))
    if state["version"] <= 12:
        state["checks"] = _upgrade_checks(state)
    state = state if state["version"] > 5 else _upgrade_from_v5(state)
    return state if state["version"] > 6 else _upgrade_from_v6(state)


def _upgrade_checks(state: dict[str, Any]) -> dict[str, Any]:
    """Give each kind of alert its own state, which versions up to 12 keep in one row for each service."""
    checks, monitors = state["checks"], {}
    for name, row in checks.get("monitors", {}).items():
        results, test, history, alerts, suspects, failures, recent_results, isolated, *late = row
        for alert in alerts.values():
            if alert.get("is_return"):
                alert["returns"] = {"since": alert["unbroken_since"] or alert["started_at"]}
        monitors[name] = [
            [results, history, suspects, failures],
            [alerts.get("outage"), recent_results, *late],
            [{alert["location"]: alert for alert in alerts.values() if alert["kind"] == "location"}],
            [alerts.get("chronic"), test, isolated],
        ]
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


def _load_state(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    statistics, canaries, observers = evaluator.statistics, evaluator.canaries, evaluator.observers
    for name in SCALARS:
        setattr(evaluator, name, state["scalars"][name])
    statistics.cube.load(state["cube"]["nodes"], state["cube"]["paths"])
    for name, component in _components(evaluator).items():
        component.load(state[name])
    statistics.last_bad_at = state["last_bad_at"]
    statistics.reserve()
    canaries.open = msgspec.convert(state["open"], list[ProbeAlert], dec_hook=_decode_counter)
    canaries.closed = msgspec.convert(state["closed"], list[ProbeAlert], dec_hook=_decode_counter)
    candidates = msgspec.convert(state["candidates"], list[tuple[int, CandidateScope]], dec_hook=_decode_counter)
    canaries.candidates = dict(candidates)
    observers.untrusted = {r.host: r for r in msgspec.convert(state["recused"], list[UntrustedHost])}
    observers.zones, observers.last_seen_at = state["zones"], state["heard_at"]
    observers.returned_at = state["returned_at"]
    if "counters" in state:
        evaluator.counters.load(state["counters"])
        if evaluator.slow and state["slow"]:
            evaluator.slow.load(state["slow"])
    else:
        _adopt_legacy_incidents(evaluator, state)


def _adopt_legacy_incidents(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Hand the open incidents of the two counter detectors of version 7 and earlier to the current detector."""
    for name, (key, vantage) in LEGACY_COUNTER_DETECTORS.items():
        incident = evaluator.rule_incidents.open.pop(key, None)
        if incident is not None:
            tables = [values[0] for family, values in state[name]["nodes"] if family == "table"]
            evaluator.counters.adopt(incident, vantage, tables)


def _decode_counter(kind: type, value: Any) -> Any:
    """Decode a ``Counter``, which msgpack stores as a plain dict."""
    if getattr(kind, "__origin__", kind) is Counter:
        return Counter(value)
    raise NotImplementedError(f"{kind} in a snapshot")
