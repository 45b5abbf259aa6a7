"""Serialise the evaluator's state to a snapshot and restore it (pure).

The engine saves a snapshot every minute or two, so that after a restart it only has to replay the newest results. The
format is versioned msgpack with arrays as bytes; pickle is not used.

The stored keys never change, so some differ from the attribute names: ``desk`` is the incident triage, ``recused`` the
untrusted canary hosts, and ``heard_at`` their last report times. ``cube`` is the index of scopes (zones, services,
tables, ...), and each of its ``nodes`` is one scope.
"""

from typing import Any

import msgspec

from cfa.engine.evaluator_state import EvaluatorState
from cfa.engine.renamed_snapshot import rename_services
from cfa.statistics.observers import UntrustedHost
from cfa.statistics.set_back import shift_timestamps
from fivenines_core.model.placement import Placement

VERSION = 13
OLDER_VERSIONS = (5, 6, 7, 8, 9, 10, 11, 12)
"""Older snapshot versions that :mod:`cfa.engine.older_snapshots` converts. This module knows only the current one."""
SCALARS = ("at", "feed_at", "canary_at", "is_blind")


def _components(evaluator: EvaluatorState) -> dict[str, Any]:
    """Return the components that have their own ``state`` and ``load`` methods, by their key in a snapshot."""
    return {
        **{name: getattr(evaluator.statistics, name) for name in ("windows", "matrix", "evidence", "attempts")},
        "servers": evaluator.servers,
        "versions": evaluator.versions,
        **evaluator.detectors,
        "joins": evaluator.request_outcomes,
        "desk": evaluator.triage,
    }


def dump(evaluator: EvaluatorState) -> bytes:
    """Serialise all state that can affect a later decision."""
    statistics, observers = evaluator.statistics, evaluator.observers
    return msgspec.msgpack.encode(
        {
            "version": VERSION,
            "scalars": {name: getattr(evaluator, name) for name in SCALARS},
            "cube": statistics.cube.state(),
            **{name: component.state() for name, component in _components(evaluator).items()},
            "last_bad_at": statistics.last_bad_at,
            "probed": sorted(evaluator.probed_tables),
            "recused": list(observers.untrusted.values()),
            "zones": observers.zones,
            "heard_at": observers.last_seen_at,
            "returned_at": observers.returned_at,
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
        if version == VERSION:
            _load_for_configuration(evaluator, state)
        else:
            from cfa.engine import older_snapshots  # noqa: PLC0415

            _load_for_configuration(evaluator, state := older_snapshots.upgrade(state))
            older_snapshots.finish_upgrade(evaluator, state)
    except (msgspec.DecodeError, KeyError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error


def _load_for_configuration(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Load the state under today's names, without the locations that were removed or that ``from`` now leaves out."""
    _load_state(evaluator, rename_services(state, evaluator.config.inventory.renames))
    placement, removed = Placement(evaluator.config.inventory), evaluator.fleet.removed_locations
    for detector in (evaluator.checks, *evaluator.rules.endpoint_rules):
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
        detector.set_back(seconds)
    evaluator.statistics.windows.set_back(seconds)
    evaluator.statistics.matrix.set_back(seconds)
    evaluator.versions.set_back(seconds)


def _load_state(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    statistics, observers = evaluator.statistics, evaluator.observers
    for name in SCALARS:
        setattr(evaluator, name, state["scalars"][name])
    statistics.cube.load(state["cube"]["nodes"], state["cube"]["paths"])
    if "scan" in state:
        evaluator.require_tables()
    if "counters" in state:
        evaluator.require_counters()
    evaluator.probed_tables.update(state["probed"])
    for name, component in _components(evaluator).items():
        if name != "slow" or state.get("slow"):  # the first latency limit may be newer than the snapshot
            component.load(state[name])
    statistics.last_bad_at = state["last_bad_at"]
    statistics.reserve()
    observers.untrusted = {r.host: r for r in msgspec.convert(state["recused"], list[UntrustedHost])}
    observers.zones, observers.last_seen_at = state["zones"], state["heard_at"]
    observers.returned_at = state["returned_at"]
