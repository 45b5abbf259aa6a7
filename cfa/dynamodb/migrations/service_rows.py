"""Take the services' parts out of the stored counts of the detector for tables (pure).

Up to version 18, a snapshot counted each tenant and route like a table. The stored keys are those of
:meth:`cfa.dynamodb.tables.request_failures.RequestFailureDetector.state`.
"""

from collections.abc import Callable, Iterator

import numpy as np

from cfa.config import CfaConfig
from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables import columns
from cfa.dynamodb.tables.layout import BOTH_SIDES, ROWS_PER_PAIR, SERVICE_ROWS, group_rollup, row_of, subject_of
from cfa.dynamodb.tables.policy import SEGMENTS
from cfa.dynamodb.tables.rings import SegmentedWindows, SlotChunk
from cfa.dynamodb.tables.table_index import VANTAGES, TableIndex
from cfa.migrations.readers.incidents import Stored
from cfa.statistics.objective import Objective
from cfa.statistics.packing import pack, unpack
from cfa.statistics.request_windows import RequestWindows
from cfa.statistics.windows import KINDS, Counts
from fivenines_core.model.resources import owner_of, service_of


def move_service_rows(state: Stored, config: CfaConfig) -> None:
    """Sum the parts' requests by service, and leave only tables to the detectors, or drop those that have none."""
    inventory = config.inventory
    watched = state["checks"]["watched"]
    once_watched = {*watched.get("traffic", ()), *watched.get("services", ())}  # includes the removed services

    def is_part(resource: str) -> bool:
        name = service_of(resource) or ""
        service = inventory.services.get(inventory.renames.name(name))
        return not service.has_tables if service else name in once_watched

    if state.get("counters"):
        state["requests"] = _requests_of_services(state["counters"], is_part)
        _keep_tables(state, "counters", is_part, config.table_groups)
    if state.get("slow"):
        _keep_tables(state, "slow", is_part, group_pattern=None)


def _requests_of_services(section: Stored, is_part: Callable[[str], bool]) -> Stored:
    """Return the state of the services' windows. The requests of an old slot count at the slot's start."""
    fleet = section["fleet"]
    rows_by_owner: dict[tuple[str, int], list[int]] = {}
    for subject, (resource, vantage) in enumerate(zip(fleet["tables"], fleet["vantages"], strict=True)):
        if is_part(resource):
            rows = rows_by_owner.setdefault((owner_of(resource), vantage), [])
            rows.extend(row_of(subject, side) for side in BOTH_SIDES)
    requests = RequestWindows()
    if fleet["at"] is not None:
        requests.windows.advance(max([fleet["at"], *(at for at, _ in fleet["waiting"])]))
    for at, counts in _slots(fleet):
        for (service, vantage), rows in rows_by_owner.items():
            requests.add(service, VANTAGES[vantage], at, counts[:, rows].sum(axis=1))
    reporters = {(host, owner_of(resource)) for host, resource in section["tell_attempts"] if is_part(resource)}
    return requests.state() | {"attempt_reporters": sorted(reporters)}


def _slots(fleet: Stored) -> Iterator[tuple[int, Counts]]:
    """Yield the start of each slot with its counts by ``[kind, row]``, also of those that wait for a tick."""
    rings = _rings_of(fleet["blocks"][0], ROWS_PER_PAIR * len(fleet["tables"]))
    for segment, slots in zip(SEGMENTS, rings.slots, strict=True):
        for slot, chunks in slots.items():
            yield slot * segment.width, _unpacked(chunks, rings.capacity)
    for at, kinds in fleet["waiting"]:
        yield at, _waiting_counts(kinds, rings.capacity)


def _rings_of(block: Stored, rows: int) -> SegmentedWindows:
    rings = SegmentedWindows()
    rings.load(block["rings"], rows)
    return rings


def _unpacked(chunks: list[SlotChunk], rows: int) -> Counts:
    counts = np.zeros((KINDS, rows), np.int64)
    for chunk in chunks:
        for kind, column in enumerate(chunk.columns):
            if column is not None:
                column.add_to(counts[kind])
    return counts


def _waiting_counts(kinds: list[Stored | None], rows: int) -> Counts:
    counts = np.zeros((KINDS, rows), np.int64)
    for kind, packed in enumerate(kinds):
        if packed is not None:
            by_row = unpack(packed)[:-1]  # without the spare element
            counts[kind, : len(by_row)] = by_row
    return counts


def _keep_tables(state: Stored, key: str, is_part: Callable[[str], bool], group_pattern: str | None) -> None:
    """Remove the parts from a section of the snapshot, and give the rows that remain their new numbers."""
    section = state[key]
    fleet = section["fleet"]
    alerts = section["incidents"]
    # An open alert keeps its rows in any case, so that its incident can still end.
    in_alerts = {subject for alert in alerts["open"] for subject in subject_of(unpack(alert["rows"])).tolist()}
    subjects = [n for n, resource in enumerate(fleet["tables"]) if n in in_alerts or not is_part(resource)]
    if not subjects:
        del state[key]
        return

    old = _index_of(fleet, group_pattern)
    fleet["tables"] = [old.tables[subject] for subject in subjects]
    fleet["vantages"] = [old.vantage[subject] for subject in subjects]
    groups = [old.groups.index(group) for group in _index_of(fleet, group_pattern).groups]
    rows = np.array([row_of(subject, side) for subject in subjects for side in BOTH_SIDES])
    rollups = np.array([*range(SERVICE_ROWS), *(group_rollup(group, side) for group in groups for side in BOTH_SIDES)])
    for block, kept in zip(fleet["blocks"], (rows, rollups), strict=True):
        _keep_rows(block, kept)
    for slot in fleet["waiting"]:
        counts = _waiting_counts(slot[1], ROWS_PER_PAIR * len(old.tables))
        slot[1] = [pack(np.append(by_row[rows], 0)) for by_row in counts]  # with the spare element

    alerts["closed"] = [alert for alert in alerts["closed"] if np.isin(unpack(alert["rows"]), rows).all()]
    for alert in (*alerts["open"], *alerts["closed"]):
        alert["rows"] = pack(np.searchsorted(rows, unpack(alert["rows"])))
    section["tell_attempts"] = [[host, table] for host, table in section["tell_attempts"] if not is_part(table)]


def _index_of(fleet: Stored, group_pattern: str | None) -> TableIndex:
    index = TableIndex(Objective(1.0, {}), group_pattern)  # the objective has no bearing on the numbers
    index.restore(fleet["tables"], fleet["vantages"], np.empty(0, np.int64))
    return index


def _keep_rows(block: Stored, kept: Rows) -> None:
    """Reduce a stored block's evidence and counts to these rows, in their order."""
    allowed, hot, *by_row = map(unpack, block["arrays"])
    arrays = [allowed, np.flatnonzero(np.isin(kept, hot)), *(array[kept] for array in by_row)]
    block["arrays"] = [pack(array) for array in arrays]
    rings = _rings_of(block, len(by_row[0]))
    for slots in rings.slots:
        for chunks in slots.values():
            counts = _unpacked(chunks, rings.capacity)[:, kept]
            chunks[:] = [SlotChunk(chunks[0].number, tuple(map(columns.pack, counts)))]
    block["rings"] = rings.state()
