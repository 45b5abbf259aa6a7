"""Serialise the evaluator's state to a snapshot and restore it (pure).

The engine saves a snapshot every minute or two, so that after a restart it only has to replay the newest results. The
format is versioned msgpack with arrays as bytes; pickle is not used.

Each component declares the type of its state (``stored_type``). That is how its times are found when the clock is set
back, and its names when a service is renamed.

The stored keys never change, so some differ from the attribute names: ``desk`` is the incident triage, ``recused`` the
untrusted canary hosts, and ``heard_at`` their last report times. ``cube`` is the index of scopes (zones, services,
tables, ...), and each of its ``nodes`` is one scope.
"""

from typing import Any, TypedDict

import msgspec

from cfa.engine.evaluator_state import EvaluatorState
from cfa.engine.renamed_snapshot import rename_services
from cfa.statistics.observers import UntrustedHost
from cfa.statistics.set_back import shift_timestamps
from fivenines_core.model.placement import Placement
from fivenines_core.wire.marked_values import stored_fields
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp

VERSION = 13
OLDER_VERSIONS = (5, 6, 7, 8, 9, 10, 11, 12)
"""Older snapshot versions that :mod:`cfa.engine.older_snapshots` converts. This module knows only the current one."""


class _Progress(TypedDict):
    at: Timestamp
    feed_at: Timestamp
    canary_at: Timestamp | None
    is_blind: bool


class _OwnState(TypedDict):
    """The parts of a snapshot that belong to no component."""

    scalars: _Progress
    last_bad_at: Timestamp | None
    probed: list[ServiceName]
    recused: list[UntrustedHost]
    heard_at: dict[str, Timestamp]
    returned_at: dict[str, Timestamp]


def _components(evaluator: EvaluatorState) -> dict[str, Any]:
    """Return the components that have their own ``state`` and ``load`` methods, by their key in a snapshot."""
    statistics = evaluator.statistics
    return {
        "windows": statistics.windows,
        "matrix": statistics.matrix,
        "evidence": statistics.evidence,
        "attempts": statistics.attempts,
        "servers": evaluator.servers,
        "versions": evaluator.versions,
        **evaluator.detectors,
        "joins": evaluator.request_outcomes,
        "desk": evaluator.triage,
    }


def stored_types(evaluator: EvaluatorState) -> dict[str, Any]:
    """Return the type of each part of the evaluator's snapshot that can hold times or names, by its key."""
    of_components = {name: component.stored_type for name, component in _components(evaluator).items()}
    return stored_fields(_OwnState) | of_components


def dump(evaluator: EvaluatorState) -> bytes:
    """Serialise all state that can affect a later decision."""
    statistics = evaluator.statistics
    observers = evaluator.observers
    return msgspec.msgpack.encode(
        {
            "version": VERSION,
            "scalars": _Progress(
                at=evaluator.at, feed_at=evaluator.feed_at, canary_at=evaluator.canary_at, is_blind=evaluator.is_blind
            ),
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
        if version == VERSION:
            _load_for_configuration(evaluator, state)
        elif version in OLDER_VERSIONS:
            from cfa.engine import older_snapshots  # noqa: PLC0415 -- needed only once, at an upgrade

            state = older_snapshots.upgrade(state)
            _load_for_configuration(evaluator, state)
            older_snapshots.finish_upgrade(evaluator, state)
        else:
            older = " or ".join(str(each) for each in OLDER_VERSIONS)
            raise ValueError(f"a snapshot of version {VERSION} is needed, or of {older}")
    except (msgspec.DecodeError, KeyError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error


def _load_for_configuration(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Load the state under today's names, without the locations that were removed or that ``from`` now leaves out."""
    if "scan" in state:
        evaluator.require_tables()
    if "counters" in state:
        evaluator.require_counters()
    inventory = evaluator.config.inventory
    _load_state(evaluator, rename_services(state, stored_types(evaluator), inventory.renames))
    placement = Placement(inventory)

    def is_gone(check: str, location: str) -> bool:
        return location in evaluator.fleet.removed_locations or placement.excludes(check, location)

    for detector in (evaluator.checks, *evaluator.rules.endpoint_rules):
        detector.forget_locations(is_gone)


def set_back(evaluator: EvaluatorState, seconds: int) -> None:
    """Shift every time in the evaluator's state back by ``seconds``."""
    state = msgspec.msgpack.decode(dump(evaluator))
    watched = state["checks"]["watched"]
    for name, stored_type in stored_types(evaluator).items():
        state[name] = shift_timestamps(state[name], stored_type, seconds)
    # The watched time stays where the ledger has it. Only what now lies in the future is cut off.
    state["checks"]["watched"] = watched
    _load_state(evaluator, state)
    evaluator.checks.recorder.watched.keep(NEVER, evaluator.feed_at)

    # These keep their counts in slots of time, which they move themselves.
    for detector in evaluator.counter_detectors:
        detector.set_back(seconds)
    evaluator.statistics.windows.set_back(seconds)
    evaluator.statistics.matrix.set_back(seconds)
    evaluator.versions.set_back(seconds)


def _load_state(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    progress: _Progress = state["scalars"]
    evaluator.at = progress["at"]
    evaluator.feed_at = progress["feed_at"]
    evaluator.canary_at = progress["canary_at"]
    evaluator.is_blind = progress["is_blind"]
    evaluator.probed_tables.update(state["probed"])

    statistics = evaluator.statistics
    statistics.cube.load(state["cube"]["nodes"], state["cube"]["paths"])
    for name, component in _components(evaluator).items():
        # The first latency limit may have been configured after the snapshot was taken.
        is_new = name == "slow" and not state.get("slow")
        if not is_new:
            component.load(state[name])
    statistics.last_bad_at = state["last_bad_at"]
    statistics.reserve()

    observers = evaluator.observers
    observers.untrusted = {each.host: each for each in msgspec.convert(state["recused"], list[UntrustedHost])}
    observers.zones = state["zones"]
    observers.last_seen_at = state["heard_at"]
    observers.returned_at = state["returned_at"]
