"""Serialise the evaluator's state to a snapshot and restore it (pure).

The *evaluator* holds the statistics and detectors that turn results into incidents. The engine saves a snapshot every
minute or two, so that after a restart it only has to replay the newest results. The format is versioned msgpack with
arrays as bytes; pickle is not used.

Each section declares the type of its state (``stored_type``), and that type marks which values are times and which
are names of services. So all times can be shifted when the clock is set back, and all names changed after a rename.

The stored keys never change, so some differ from the attribute names:

* ``desk`` is the incident triage, which holds silences and acknowledgements.
* ``recused`` are the canary hosts whose results are not trusted, and ``heard_at`` is each host's last report time.
* ``cube`` is the index of scopes (zones, services, tables, ...), and each of its ``nodes`` is one scope.
* ``joins`` are the outcomes that servers recorded for failed probes.
* ``scan`` is the detector for probes of DynamoDB tables, and ``slow`` the one for their slow responses.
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

VERSION = 19


class _Progress(TypedDict):
    """The evaluator's current time, and the times of the latest feed entry and of the latest report from any canary.

    ``is_blind`` is true while no canary has reported for too long.
    """

    at: Timestamp
    feed_at: Timestamp
    canary_at: Timestamp | None
    is_blind: bool
    gap_ended_at: Timestamp


class _OwnState(TypedDict):
    """The values of a snapshot that belong to no section."""

    scalars: _Progress
    last_bad_at: Timestamp | None
    probed: list[ServiceName]
    recused: list[UntrustedHost]
    heard_at: dict[str, Timestamp]
    returned_at: dict[str, Timestamp]


def _sections(evaluator: EvaluatorState) -> dict[str, Any]:
    """Return the sections that have their own ``state`` and ``load`` methods, by their key in a snapshot."""
    statistics = evaluator.statistics
    return {
        "windows": statistics.windows,
        "matrix": statistics.matrix,
        "evidence": statistics.evidence,
        "attempts": statistics.attempts,
        "requests": evaluator.requests,
        "servers": evaluator.servers,
        "versions": evaluator.versions,
        "deployments": evaluator.deployments,
        **evaluator.detectors,
        **({"traffic": evaluator.traffic} if evaluator.traffic else {}),
        **({"slowness": evaluator.slowness} if evaluator.slowness else {}),
        "joins": evaluator.request_outcomes,
        "desk": evaluator.triage,
    }


def stored_types(evaluator: EvaluatorState) -> dict[str, Any]:
    """Return the type of each section of the evaluator's snapshot that can hold times or names, by its key."""
    of_sections = {name: section.stored_type for name, section in _sections(evaluator).items()}
    return stored_fields(_OwnState) | of_sections


def dump(evaluator: EvaluatorState) -> bytes:
    """Serialise all state that can affect a later decision."""
    statistics = evaluator.statistics
    observers = evaluator.observers
    return msgspec.msgpack.encode(
        {
            "version": VERSION,
            "scalars": _Progress(
                at=evaluator.at,
                feed_at=evaluator.feed_at,
                canary_at=evaluator.canary_at,
                is_blind=evaluator.is_blind,
                gap_ended_at=evaluator.gap_ended_at,
            ),
            "cube": statistics.cube.state(),
            **{name: section.state() for name, section in _sections(evaluator).items()},
            "last_bad_at": statistics.last_bad_at,
            "probed": sorted(evaluator.probed_resources),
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
        if version != VERSION:
            raise ValueError(f"a snapshot of version {VERSION} is needed")
        _load_for_configuration(evaluator, state)
    except (msgspec.DecodeError, KeyError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error


def _load_for_configuration(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    """Load the state, and adapt it to the current configuration.

    Renamed services get their current names. A location's results for a check are forgotten if the location was
    removed, or if the check's ``from`` setting no longer lists it.
    """
    # These detectors are created only on demand, and must exist before their state can be loaded.
    if "scan" in state:
        evaluator.require_store_probes()
    if state.get("slowness", {}).get("responses"):  # it must end the alerts of limits that have been removed
        evaluator.require_slowness()
    if "traffic" in state:
        evaluator.require_traffic()
    if "counters" in state:
        evaluator.require_counters()
    inventory = evaluator.config.inventory
    _load_state(evaluator, rename_services(state, stored_types(evaluator), inventory.renames))
    placement = Placement(inventory)

    def is_gone(check: str, location: str) -> bool:
        return location in evaluator.fleet.removed_locations or placement.excludes(check, location)

    for detector in (evaluator.alerts, *evaluator.rules.warning_rules):
        detector.forget_locations(is_gone)


def set_back(evaluator: EvaluatorState, seconds: int) -> None:
    """Shift every time in the evaluator's state back by ``seconds``."""
    # The failed requests so far keep their times in the ledger. A failure that goes on gets a new failing time.
    for service in list(evaluator.recorder.open_times):
        evaluator.recorder.end_failing_times(service)
    state = msgspec.msgpack.decode(dump(evaluator))
    watched = state["checks"]["watched"]
    for name, stored_type in stored_types(evaluator).items():
        state[name] = shift_timestamps(state[name], stored_type, seconds)
    # The periods in which each service was watched are not shifted, because they must still match the counts in the
    # collector's database, which keep their times. ``keep`` below cuts off what now lies in the future.
    state["checks"]["watched"] = watched
    _load_state(evaluator, state)
    evaluator.recorder.watched.keep(NEVER, evaluator.feed_at)

    # These sections keep their counts in arrays with one slot for each period, which the shift above cannot move.
    for detector in evaluator.counter_detectors:
        detector.set_back(seconds)
    evaluator.statistics.windows.set_back(seconds)
    evaluator.requests.windows.set_back(seconds)
    evaluator.statistics.matrix.set_back(seconds)
    evaluator.versions.set_back(seconds)


def _load_state(evaluator: EvaluatorState, state: dict[str, Any]) -> None:
    progress: _Progress = state["scalars"]
    evaluator.at = progress["at"]
    evaluator.feed_at = progress["feed_at"]
    evaluator.canary_at = progress["canary_at"]
    evaluator.is_blind = progress["is_blind"]
    evaluator.gap_ended_at = progress["gap_ended_at"]
    evaluator.probed_resources.update(state["probed"])

    statistics = evaluator.statistics
    statistics.cube.load(state["cube"]["nodes"], state["cube"]["paths"])
    for name, section in _sections(evaluator).items():
        # The detector for slow responses exists only once a latency limit is configured. If the first limit was added
        # after the snapshot was taken, there is no state to load.
        is_new = name in ("slow", "slowness") and not state.get(name)
        if not is_new:
            section.load(state[name])
    statistics.last_bad_at = state["last_bad_at"]
    # Size the arrays for the loaded scopes, and apply the current configuration's objectives to them.
    statistics.reserve()

    observers = evaluator.observers
    observers.untrusted = {each.host: each for each in msgspec.convert(state["recused"], list[UntrustedHost])}
    observers.zones = state["zones"]
    observers.last_seen_at = state["heard_at"]
    observers.returned_at = state["returned_at"]
