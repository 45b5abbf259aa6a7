"""Decide what each canary host probes and when, so that all probes are spread over time (pure).

Each host probes each cell once per cadence. The cell's *phase* says when, as a fraction of the cadence.

A check's phase is a hash of its name and location, so that no other check or location can move it.

The cells of tables are spread evenly. Those with the same cadence form a group. With C cells and H hosts, the cadence
is cut into C·H time slots, one for each cell and host, so that

* the region's H hosts probe one cell exactly cadence/H apart,
* one host probes a group's C cells cadence/C apart (within gcd(C, H) slots),
* no two probes of a group start at the same instant.

Everything follows from the configuration, so hosts never need to coordinate.
"""

import hashlib
from dataclasses import dataclass

import msgspec

from canary.config import CanaryConfig
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import Connection, OperationClass


@dataclass(frozen=True, slots=True)
class Host:
    """One canary host. ``rank`` is its index among all hosts of the region, with zones alternating.

    A host that has joined a centre knows no other hosts. ``offset`` is the fraction of a cadence by which its checks
    follow those of its zone's first host.
    """

    name: str
    zone: str
    rank: int
    is_joined: bool = False
    offset: float = 0.0


BURST_SECONDS = 0.01
"""Hashed phases are rounded to this step, because probes that start together share wake-ups and the CPU's caches."""


class Cell(msgspec.Struct, frozen=True, gc=False):
    """One recurring probe. ``index`` is its position among the cells of tables.

    ``check`` is the name of a check or of a DynamoDB endpoint. A check's ``index`` is 0, so that its cell stays the
    same when other checks change.
    """

    index: int
    check: str
    operation: OperationClass
    connection: Connection


class PartitionKey(msgspec.Struct, frozen=True, gc=False):
    """A partition key and the partition that it lies in, or None if the target does not report that."""

    pk: str
    partition: str | None


@dataclass(frozen=True, slots=True)
class CadenceGroup:
    """Cells that are probed at the same cadence."""

    cadence_seconds: float
    cells: tuple[Cell, ...]


def hosts(config: CanaryConfig) -> tuple[Host, ...]:
    """Return all hosts of the region, ordered by rank."""
    names = ((number, zone) for number in range(1, config.hosts_per_zone + 1) for zone in config.zones)
    return tuple(
        Host(f"{zone}-canary-{number}", zone, rank, offset=(number - 1) / config.hosts_per_zone)
        for rank, (number, zone) in enumerate(names)
    )


def cells(config: CanaryConfig) -> tuple[Cell, ...]:
    """Return a host's cells: those of tables, with endpoints alternating for even coverage, then the checks."""
    named = [
        (endpoint.name, OperationClass(operation), Connection(connection))
        for operation in (config.operations if config.endpoints else ())
        for connection in config.connections
        for endpoint in config.endpoints
        if endpoint.operations is None or operation in endpoint.operations
    ]
    checks = (Cell(0, check.name, OperationClass.CHECK, Connection(check.connection)) for check in config.checks)
    return (*(Cell(index, *names) for index, names in enumerate(named)), *checks)


def groups(config: CanaryConfig) -> tuple[CadenceGroup, ...]:
    """Group a host's cells by cadence, fastest first. A check probes each of its addresses once per cadence."""
    checks = {check.name: check for check in config.checks}
    by_cadence: dict[float, list[Cell]] = {}
    for cell in cells(config):
        if is_check(cell.operation):
            check = checks[cell.check]
            cadence = (check.cadence_seconds or config.cadence_seconds) / check.address_count
        else:
            minimum = config.fresh_cadence_seconds if cell.connection is Connection.FRESH else None
            cadence = max(config.cadence_of(cell.operation), minimum or 0.0)
        by_cadence.setdefault(cadence, []).append(cell)
    return tuple(CadenceGroup(cadence, tuple(by_cadence[cadence])) for cadence in sorted(by_cadence))


def quick_cells(config: CanaryConfig) -> int:
    """Return the number of table cells that are probed at the default cadence or faster.

    Startup is complete only once all of these have had a response.
    """
    return sum(
        not is_check(cell.operation) and config.cadence_of(cell.operation) <= config.cadence_seconds
        for cell in cells(config)
    )


def slots(cell_count: int, host_count: int, rank: int) -> tuple[int, ...]:
    """Return each cell's slot for the host with this rank, out of ``cell_count × host_count`` slots per cadence.

    With 3 cells and 2 hosts, the host of rank 0 gets the slots (0, 2, 4), and the host of rank 1 gets (3, 5, 1).
    """
    # The cadence has one block of ``cell_count`` slots per host. A cell has the same position in every block, and each
    # rank takes the next block, so no slot is used twice.
    all_cells = range(cell_count)
    ideal_slot = [cell * host_count for cell in all_cells]  # evenly spaced, for the host of rank 0
    # Several cells may want the same position in their blocks. Numbering them in that order gives each its own.
    by_wanted_position = sorted(all_cells, key=lambda cell: ideal_slot[cell] % cell_count)
    position = {cell: index for index, cell in enumerate(by_wanted_position)}
    block = [(ideal_slot[cell] // cell_count + rank) % host_count for cell in all_cells]
    return tuple(block[cell] * cell_count + position[cell] for cell in all_cells)


def phases(cell_count: int, host_count: int, rank: int) -> tuple[float, ...]:
    """Return the slots as fractions of the cadence, in [0, 1)."""
    total = cell_count * host_count
    return tuple(slot / total for slot in slots(cell_count, host_count, rank))


def phases_of(group: CadenceGroup, host: Host, host_count: int) -> tuple[float, ...]:
    """Return the phases of a group's cells on a host.

    Time slots need the list of all hosts, which a joined host lacks. So it hashes the phases of tables too.
    """
    slotted = [cell for cell in group.cells if not is_check(cell.operation) and not host.is_joined]
    spread = dict(zip(slotted, phases(len(slotted), host_count, host.rank), strict=True))
    return tuple(
        spread[cell] if cell in spread else _hashed_phase(cell, host, group.cadence_seconds) for cell in group.cells
    )


def _hashed_phase(cell: Cell, host: Host, cadence_seconds: float) -> float:
    """Return a phase that depends only on the cell's names and the host's place, in steps of ``BURST_SECONDS``."""
    name = f"{host.zone} {cell.check} {cell.operation} {cell.connection}"
    hashed_fraction = int.from_bytes(hashlib.sha256(name.encode()).digest()[:4]) / 2**32
    phase = (hashed_fraction + host.offset) % 1
    step = BURST_SECONDS / cadence_seconds
    return phase // step * step
