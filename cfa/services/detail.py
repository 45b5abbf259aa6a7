"""Build the detail view of one service: recent probe results, and availability by check, zone and address (pure).

The view also lists the service's components that report request counters. A component's ``vantage`` is the source of
its counts: ``canary``, ``server`` or ``customer``. A service is identified by its ``number`` in the catalogue.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

import msgspec
import numpy as np

from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.messages.titles import title_of
from cfa.services.board import ServiceBoard
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.window_counts import subject_counts, windows_view
from cfa.statistics.cube import NO_NODE, scope_of
from cfa.statistics.current_cells import current_cells
from cfa.statistics.objective import cell_verdict
from cfa.statistics.windows import BAD
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.api_services import (
    Blip,
    Check,
    CheckResult,
    ServiceComponent,
    ServiceDetail,
    ZoneCell,
)
from fivenines_core.wire.api_status import Cell

MAX_LISTED_BLIPS = 20
RESULTS = ("unknown", "ok", "failing")
"""The states of a check at one location. Among its addresses, the later state wins."""


def service_detail(
    evaluator: Evaluator,
    catalogue: ServiceCatalogue,
    board: ServiceBoard,
    number: int,
    limit: int | None = None,
    *,
    blips: Sequence[Incident] = (),
) -> ServiceDetail:
    """Return the body of ``GET /v1/services/NAME``, with at most ``limit`` counted components: the worst."""
    row, cells = board.row(number), [cell for cell, owner in catalogue.of_cell.items() if owner == number]
    matrix = evaluator.statistics.matrix.view(board.at, 1 - row.objective, cells)
    subjects = [subject for subject, owner in enumerate(catalogue.of_subject) if owner == number]
    components = [*_probed_components(evaluator, catalogue, number), *_counted_components(evaluator, subjects, limit)]
    removed = evaluator.config.removed
    return ServiceDetail(
        **msgspec.structs.asdict(row),
        at=board.at,
        windows=windows_view(board.counts[:, number]),
        matrix=msgspec.convert(current_cells(matrix, evaluator.config), list[Cell]),
        parts=[component for component in components if f"endpoint={component.scope.get('endpoint')}" not in removed],
        parts_omitted=len(subjects) - len(subjects[:limit]),
        zones=list(_zones(evaluator, catalogue, number, board.at)) if row.kind == "store" else [],
        checks=list(_checks(evaluator, row.name, board.at)),
        time_zone=evaluator.config.inventory.time_zone,
        blips=[_blip(blip, evaluator.config.inventory) for blip in blips[:MAX_LISTED_BLIPS]],
        blips_total=len(blips),
    )


def _blip(blip: Incident, inventory: Inventory) -> Blip:
    return Blip(
        id=blip.id,
        title=title_of(blip, inventory),
        first_failure_at=blip.first_failure_at,
        closed_at=blip.closed_at,
        duration_seconds=blip.duration_seconds,
        downtime_seconds=blip.affected[0].downtime_seconds if blip.affected else None,
    )


def _zones(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int, at: float) -> Iterator[ZoneCell]:
    """Yield the last minute's probes by endpoint and by the zone that served them, where that is known."""
    statistics, end = evaluator.statistics, (int(at) // 10 + 1) * 10
    for scope_number in _own_scopes(evaluator, catalogue, number):
        if statistics.cube.nodes[scope_number][0] == "zone_endpoint":
            good, bad, _ = statistics.windows.counts_by_step([scope_number], range(end - 60, end, 60))[0].tolist()
            verdict = str(cell_verdict(good, bad, statistics.allowed(scope_number)))
            yield ZoneCell(**scope_of(statistics.cube.nodes[scope_number]), good=good, bad=bad, verdict=verdict)


def _checks(evaluator: Evaluator, name: str, at: float) -> Iterator[Check]:
    """Yield each configured check with its latest result from each location, at its worst address."""
    service = evaluator.config.inventory.services.get(name)
    results = evaluator.checks.monitor(name).results if evaluator.checks.status(name, at) else None
    latest: dict[str, dict[str, tuple[int, float]]] = defaultdict(dict)
    if results is not None:
        for (check_id, _), target in results.targets():
            for location, vote in target.votes.items():
                is_recent = at - vote.last_at <= results.timing(check_id).unknown_seconds
                result = (RESULTS.index("failing" if vote.is_down else "ok") if is_recent else 0, vote.last_at)
                latest[check_id][location] = max(result, latest[check_id].get(location, result))
    for check in service.checks.values() if service else ():
        run = evaluator.checks.journey_runs.latest(check.id)
        yield Check(
            id=check.id,
            request=check.request,
            certificate_expires_at=evaluator.rules.certificates.dates.expires_at(check.id),
            interval_seconds=check.interval_seconds,
            timeout_seconds=check.timeout_seconds,
            locations=list(evaluator.config.inventory.locations_of(check)),
            results=[
                CheckResult(location=location, state=RESULTS[rank], at=last_at)
                for location, (rank, last_at) in sorted(latest[check.id].items())
            ],
            latest_run=run or msgspec.UNSET,
        )


def _own_scopes(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int) -> list[int]:
    """Return the scopes that the service's probes count towards, except those shared with another service."""
    scope_index, is_own_path = evaluator.statistics.cube, np.array(catalogue.of_path) == number
    scopes_by_path = scope_index.membership[: len(is_own_path)]
    own_scopes = np.unique(scopes_by_path[is_own_path])
    own_scopes = own_scopes[~np.isin(own_scopes, scopes_by_path[~is_own_path]) & (own_scopes != NO_NODE)]
    return sorted(own_scopes.tolist(), key=scope_index.nodes.__getitem__)


def _probed_components(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int) -> Iterator[ServiceComponent]:
    """Yield the service's own probed endpoints, addresses, tables and zones."""
    scope_index = evaluator.statistics.cube
    zone_kind = "zone" if catalogue.numbers.get(catalogue.store) == number else "zone_service"
    for scope_number in _own_scopes(evaluator, catalogue, number):
        if scope_index.nodes[scope_number][0] in ("endpoint", "router", "table", zone_kind):
            scope = {key: value for key, value in scope_of(scope_index.nodes[scope_number]).items() if key != "service"}
            counts = np.maximum(evaluator.statistics.windows.sums[:, scope_number, :, :2].sum(axis=1), 0)
            yield ServiceComponent(scope=scope, vantage="canary", windows=windows_view(counts))


def _counted_components(evaluator: Evaluator, subjects: list[int], limit: int | None) -> Iterator[ServiceComponent]:
    """Yield the components that have request counters, once for each source of counts; with a limit, the worst."""
    if evaluator.counters is None:
        return
    table_index, counts = evaluator.counters.counter_set.table_index, subject_counts(evaluator.counters.counter_set)
    worst_first = np.lexsort(-counts[::-1, subjects, BAD])
    rows = [subjects[index] for index in worst_first[:limit].tolist()]
    for row in sorted(rows, key=lambda row: (table_index.tables[row], row)):
        yield ServiceComponent(
            scope={"table": table_index.tables[row]},
            vantage=str(table_index.counted_by(row)),
            windows=windows_view(counts[:, row]),
        )
