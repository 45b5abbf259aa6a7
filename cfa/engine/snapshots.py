"""Serialise the evaluator's state to a snapshot and restore it, upgrading snapshots of older versions (pure).

The format is versioned msgpack with arrays as bytes; pickle is not used.
"""

from collections import Counter
from typing import Any

import msgspec

from cfa.detectors.counters.policy import TICK_SECONDS
from cfa.detectors.rules import archive, no_canaries
from cfa.detectors.store.alert import Case
from cfa.detectors.store.candidates import Candidate
from cfa.detectors.store.observers import Recused
from cfa.engine.evaluator_state import EvaluatorState
from cfa.statistics.cube import Path
from cfa.statistics.set_back import earlier
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.series import service_of

VERSION = 10
BEFORE = (5, 6, 7, 8, 9)
"""Older snapshot versions that can still be read."""
COUNTED = {"masked": ("", Vantage.SERVER), "uncovered": ("customers", Vantage.CUSTOMER)}
"""The counter detectors up to version 7, each with its incident key and the source of the counts it evaluated."""
SCALARS = (
    "at",
    "evaluated_at",
    "canary_at",
    "failed_at",
    "episode_at",
    "is_blind",
    "looked_at_sequence",
)


def _parts(judgement: EvaluatorState) -> dict[str, Any]:
    """Return the components that have their own ``state`` and ``load`` methods, by their key in a snapshot."""
    return {
        **{name: getattr(judgement.intake, name) for name in ("windows", "matrix", "evidence", "attempts")},
        **{name: getattr(judgement, name) for name in ("servers", "joins", "others", "versions")},
        "durability": judgement.stalled_archive,
        "refused": judgement.refused_canaries,
        "expiring": judgement.expiring_certificates,
        "stale": judgement.stale_replicas,
        "desk": judgement.triage,
    }


def dump(judgement: EvaluatorState) -> bytes:
    """Serialise all state that can affect a later decision."""
    intake, canaries, observers = judgement.intake, judgement.canaries, judgement.witnesses
    return msgspec.msgpack.encode(
        {
            "version": VERSION,
            "scalars": {name: getattr(judgement, name) for name in SCALARS},
            "cube": intake.cube.state(),
            **{name: component.state() for name, component in _parts(judgement).items()},
            "last_bad_at": intake.last_bad_at,
            "open": canaries.open,
            "closed": canaries.closed,
            "candidates": list(canaries.candidates.items()),
            "recused": list(observers.recused.values()),
            "zones": observers.zones,
            "heard_at": observers.heard_at,
            "returned_at": observers.returned_at,
            "counters": judgement.counters.state(),
            "slow": judgement.slow and judgement.slow.state(),
        }
    )


def load(judgement: EvaluatorState, data: bytes) -> None:
    """Load a snapshot into a new evaluator. Raises ``ValueError`` on an unsupported version or damaged bytes."""
    try:
        state = msgspec.msgpack.decode(data)
        version = state.get("version") if isinstance(state, dict) else None
        if version not in (VERSION, *BEFORE):
            raise ValueError(f"a snapshot of version {VERSION} is needed, or of {' or '.join(map(str, BEFORE))}")
        _load(judgement, _upgraded(state))
    except (msgspec.DecodeError, KeyError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error


def set_back(judgement: EvaluatorState, seconds: int) -> None:
    """Shift every time in the evaluator's state back by ``seconds``."""
    state = msgspec.msgpack.decode(dump(judgement))
    rings = {name: state.pop(name) for name in ("windows", "matrix")}
    _load(judgement, earlier(state, seconds) | rings)
    for detector in judgement.counted:
        detector.fleet.set_back(-(-seconds // TICK_SECONDS) * TICK_SECONDS)
    judgement.intake.windows.set_back(seconds)
    judgement.intake.matrix.set_back(seconds)
    judgement.versions.set_back(seconds)


def _upgraded(state: dict[str, Any]) -> dict[str, Any]:
    """Upgrade a snapshot to the current layout.

    Components that were added later start empty. Up to version 8 no mute repeats, which is the default anyway.
    """
    state = {"refused": {}, "expiring": {}, "stale": {}, "versions": {}} | state
    state = state if state["version"] > 5 else _with_others(state)
    return state if state["version"] > 6 else _with_services(state)


def _with_others(state: dict[str, Any]) -> dict[str, Any]:
    """Gather under ``others`` the incidents that version 5 keeps per detector: one open at most, and recent ones."""
    keys = {
        "masked": COUNTED["masked"][0],
        "durability": archive.KEY,
        "blindness": no_canaries.KEY,
        "uncovered": COUNTED["uncovered"][0],
    }
    open_by_key = {key: state[name]["incident"] for name, key in keys.items()}
    closed = [incident for name in keys for incident in state[name]["closed"]]
    return state | {
        "others": {
            "open": {key: incident for key, incident in open_by_key.items() if incident is not None},
            "closed": closed,
        }
    }


def _with_services(state: dict[str, Any]) -> dict[str, Any]:
    """Rename to ``service`` the nodes, alerts and incidents of checks, which up to version 6 are stored as ``table``.

    Without this, their open incidents would page again.
    """
    tables: dict[str, set[str | None]] = {}
    for path in (Path(*values) for values in state["cube"]["paths"]):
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


def _load(judgement: EvaluatorState, state: dict[str, Any]) -> None:
    intake, canaries, observers = judgement.intake, judgement.canaries, judgement.witnesses
    for name in SCALARS:
        setattr(judgement, name, state["scalars"][name])
    intake.cube.load(state["cube"]["nodes"], state["cube"]["paths"])
    for name, component in _parts(judgement).items():
        component.load(state[name])
    intake.last_bad_at = state["last_bad_at"]
    intake.reserve()
    canaries.open = msgspec.convert(state["open"], list[Case], dec_hook=_counter)
    canaries.closed = msgspec.convert(state["closed"], list[Case], dec_hook=_counter)
    candidates = msgspec.convert(state["candidates"], list[tuple[int, Candidate]], dec_hook=_counter)
    canaries.candidates = dict(candidates)
    observers.recused = {r.host: r for r in msgspec.convert(state["recused"], list[Recused])}
    observers.zones, observers.heard_at = state["zones"], state["heard_at"]
    observers.returned_at = state["returned_at"]
    if "counters" in state:
        judgement.counters.load(state["counters"])
        if judgement.slow and state["slow"]:
            judgement.slow.load(state["slow"])
    else:
        _adopt(judgement, state)


def _adopt(judgement: EvaluatorState, state: dict[str, Any]) -> None:
    """Hand the open incidents of the two counter detectors of version 7 and earlier to the current detector."""
    for name, (key, vantage) in COUNTED.items():
        incident = judgement.others.open.pop(key, None)
        if incident is not None:
            tables = [values[0] for family, values in state[name]["nodes"] if family == "table"]
            judgement.counters.adopt(incident, vantage, tables)


def _counter(kind: type, value: Any) -> Any:
    """Decode a ``Counter``, which msgpack stores as a plain dict."""
    if getattr(kind, "__origin__", kind) is Counter:
        return Counter(value)
    raise NotImplementedError(f"{kind} in a snapshot")
