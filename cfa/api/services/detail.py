"""Build the detail view of one service: recent probe results, and availability by check, zone and address (pure).

The view also lists the service's components that report request counters. A component's ``vantage`` is the source of
its counts: ``canary``, ``server`` or ``customer``. A service is identified by its ``number`` in the catalogue.
"""

from collections.abc import Iterator
from typing import Any

import numpy as np

from cfa.api.services.board import ServiceBoard, subject_counts, windows_view
from cfa.api.services.catalogue import ServiceCatalogue
from cfa.detectors.counters.table_index import VANTAGES
from cfa.engine.evaluator import Evaluator
from cfa.statistics.cube import NO_NODE, scope_of


def service_detail(
    evaluator: Evaluator, catalogue: ServiceCatalogue, board: ServiceBoard, number: int
) -> dict[str, Any]:
    """Return the body of ``GET /v1/services/NAME``."""
    row, cells = board.row(number), [cell for cell, owner in catalogue.of_cell.items() if owner == number]
    matrix = evaluator.statistics.matrix.view(board.at, 1 - row["objective"], cells)
    components = [*_probed_components(evaluator, catalogue, number), *_counted_components(evaluator, catalogue, number)]
    removed = evaluator.config.removed
    return row | {
        "at": board.at,
        "windows": windows_view(board.counts[:, number]),
        "matrix": [cell for cell in matrix if f"endpoint={cell['endpoint']}" not in removed],
        "parts": [
            component for component in components if f"endpoint={component['scope'].get('endpoint')}" not in removed
        ],
    }


def _probed_components(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int) -> Iterator[dict[str, Any]]:
    """Yield the service's probed endpoints, addresses and zones, except those shared with another service."""
    scope_index, is_own_path = evaluator.statistics.cube, np.array(catalogue.of_path) == number
    scopes_by_path = scope_index.membership[: len(is_own_path)]
    own_scopes = np.unique(scopes_by_path[is_own_path])
    own_scopes = own_scopes[~np.isin(own_scopes, scopes_by_path[~is_own_path]) & (own_scopes != NO_NODE)]
    zone_kind = "zone" if catalogue.numbers.get(catalogue.store) == number else "zone_service"
    for scope_number in sorted(own_scopes.tolist(), key=scope_index.nodes.__getitem__):
        if scope_index.nodes[scope_number][0] in ("endpoint", "router", zone_kind):
            scope = {key: value for key, value in scope_of(scope_index.nodes[scope_number]).items() if key != "service"}
            counts = np.maximum(evaluator.statistics.windows.sums[:, scope_number, :, :2].sum(axis=1), 0)
            yield {"scope": scope, "vantage": "canary", "windows": windows_view(counts)}


def _counted_components(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int) -> Iterator[dict[str, Any]]:
    """Yield the service's components that have request counters, once for each source of counts."""
    table_index, counts = evaluator.counters.counter_set.table_index, subject_counts(evaluator.counters.counter_set)
    rows = [subject for subject, owner in enumerate(catalogue.of_subject) if owner == number]
    for row in sorted(rows, key=table_index.tables.__getitem__):
        yield {
            "scope": {"table": table_index.tables[row]},
            "vantage": str(VANTAGES[table_index.vantage[row]]),
            "windows": windows_view(counts[:, row]),
        }
