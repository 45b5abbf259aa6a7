"""The judgement's state as bytes and back: versioned msgpack, arrays as bytes, no pickle (pure)."""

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
"""The versions of which a snapshot is read, too."""
COUNTED = {"masked": ("", Vantage.SERVER), "uncovered": ("customers", Vantage.CUSTOMER)}
"""The detectors of counters until version 7: the key of their incidents, and whose counts they judged."""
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
    """What has a ``state`` and a ``load`` of its own, by its name in a snapshot."""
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
    """All that decides anything later on."""
    intake, canaries, witnesses = judgement.intake, judgement.canaries, judgement.witnesses
    return msgspec.msgpack.encode(
        {
            "version": VERSION,
            "scalars": {name: getattr(judgement, name) for name in SCALARS},
            "cube": intake.cube.state(),
            **{name: part.state() for name, part in _parts(judgement).items()},
            "last_bad_at": intake.last_bad_at,
            "open": canaries.open,
            "closed": canaries.closed,
            "candidates": list(canaries.candidates.items()),
            "recused": list(witnesses.recused.values()),
            "zones": witnesses.zones,
            "heard_at": witnesses.heard_at,
            "returned_at": witnesses.returned_at,
            "counters": judgement.counters.state(),
            "slow": judgement.slow and judgement.slow.state(),
        }
    )


def load(judgement: EvaluatorState, data: bytes) -> None:
    """Fills a new judgement; raises ``ValueError`` on another version or damaged bytes."""
    try:
        state = msgspec.msgpack.decode(data)
        version = state.get("version") if isinstance(state, dict) else None
        if version not in (VERSION, *BEFORE):
            raise ValueError(f"a snapshot of version {VERSION} is needed, or of {' or '.join(map(str, BEFORE))}")
        _load(judgement, _upgraded(state))
    except (msgspec.DecodeError, KeyError, TypeError) as error:
        raise ValueError(f"damaged snapshot: {error}") from error


def set_back(judgement: EvaluatorState, seconds: int) -> None:
    """Makes all that the judgement remembers so much earlier."""
    state = msgspec.msgpack.decode(dump(judgement))
    rings = {name: state.pop(name) for name in ("windows", "matrix")}
    _load(judgement, earlier(state, seconds) | rings)
    for one in judgement.counted:
        one.fleet.set_back(-(-seconds // TICK_SECONDS) * TICK_SECONDS)
    judgement.intake.windows.set_back(seconds)
    judgement.intake.matrix.set_back(seconds)
    judgement.versions.set_back(seconds)


def _upgraded(state: dict[str, Any]) -> dict[str, Any]:
    """A snapshot as it would be today. Parts that came later are empty; until version 8 no mute repeats, which is the default."""
    state = {"refused": {}, "expiring": {}, "stale": {}, "versions": {}} | state
    state = state if state["version"] > 5 else _with_others(state)
    return state if state["version"] > 6 else _with_services(state)


def _with_others(state: dict[str, Any]) -> dict[str, Any]:
    """In version 5 each detector has its own incident, at most one, and those that ended lately."""
    keys = {
        "masked": COUNTED["masked"][0],
        "durability": archive.KEY,
        "blindness": no_canaries.KEY,
        "uncovered": COUNTED["uncovered"][0],
    }
    known = {key: state[name]["incident"] for name, key in keys.items()}
    closed = [one for name in keys for one in state[name]["closed"]]
    return state | {"others": {"open": {key: one for key, one in known.items() if one is not None}, "closed": closed}}


def _with_services(state: dict[str, Any]) -> dict[str, Any]:
    """Until version 6 the service of a check is a table: its node, cases and incidents get their name, or what is open would page again."""
    tables: dict[str, set[str | None]] = {}
    for path in (Path(*values) for values in state["cube"]["paths"]):
        tables.setdefault(path.table, set()).add(service_of(path.table, path.operation))
    services = {table for table, owners in tables.items() if owners == {table}}
    nodes = [
        ["service" if family == "table" and values[0] in services else family, values]
        for family, values in state["cube"]["nodes"]
    ]
    cases = [*state["open"], *state["closed"], *(candidate["case"] for _, candidate in state["candidates"])]
    for case in cases:
        case["kind"] = nodes[case["node"]][0]
    for owner in [*cases, *state["desk"]["dossiers"]]:
        incident = owner["incident"]
        if incident is not None and incident["scope"].get("table") in services:
            incident["scope"] = {"service": incident["scope"]["table"]}
    return state | {"cube": state["cube"] | {"nodes": nodes}}


def _load(judgement: EvaluatorState, state: dict[str, Any]) -> None:
    intake, canaries, witnesses = judgement.intake, judgement.canaries, judgement.witnesses
    for name in SCALARS:
        setattr(judgement, name, state["scalars"][name])
    intake.cube.load(state["cube"]["nodes"], state["cube"]["paths"])
    for name, part in _parts(judgement).items():
        part.load(state[name])
    intake.last_bad_at = state["last_bad_at"]
    intake.reserve()
    canaries.open = msgspec.convert(state["open"], list[Case], dec_hook=_counter)
    canaries.closed = msgspec.convert(state["closed"], list[Case], dec_hook=_counter)
    candidates = msgspec.convert(state["candidates"], list[tuple[int, Candidate]], dec_hook=_counter)
    canaries.candidates = dict(candidates)
    witnesses.recused = {r.host: r for r in msgspec.convert(state["recused"], list[Recused])}
    witnesses.zones, witnesses.heard_at = state["zones"], state["heard_at"]
    witnesses.returned_at = state["returned_at"]
    if "counters" in state:
        judgement.counters.load(state["counters"])
        if judgement.slow and state["slow"]:
            judgement.slow.load(state["slow"])
    else:
        _adopt(judgement, state)


def _adopt(judgement: EvaluatorState, state: dict[str, Any]) -> None:
    """Until version 7 two detectors judged the counters: what they had open goes on."""
    for name, (key, vantage) in COUNTED.items():
        incident = judgement.others.open.pop(key, None)
        if incident is not None:
            tables = [values[0] for family, values in state[name]["nodes"] if family == "table"]
            judgement.counters.adopt(incident, vantage, tables)


def _counter(kind: type, value: Any) -> Any:
    """A counter arrives as a plain dict."""
    if getattr(kind, "__origin__", kind) is Counter:
        return Counter(value)
    raise NotImplementedError(f"{kind} in a snapshot")
