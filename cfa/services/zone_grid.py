"""Count the store's probes of the last minute by zone and endpoint (pure).

A probe counts for the zones that served it. One that reached no server, as when a name does not resolve, counts for the
zone of its canary.
"""

from collections import Counter
from collections.abc import Iterable, Iterator

from cfa.engine.evaluator import Evaluator
from cfa.services.window_counts import GOOD_AND_BAD
from cfa.statistics.objective import cell_verdict
from fivenines_core.model.resources import service_of
from fivenines_core.wire.api_services import ZoneCell

SLOT_SECONDS = 10
"""The finest counts are kept in slots of this length."""


def zone_grid(evaluator: Evaluator, scopes: Iterable[int], at: float) -> Iterator[ZoneCell]:
    """Yield the cells, given the numbers of the store's ``scopes``. There are none if no server's zone is known."""
    statistics = evaluator.statistics
    end = (int(at) // SLOT_SECONDS + 1) * SLOT_SECONDS
    last_minute = range(end - 60, end, 60)  # a single step, so there is a single row of counts below
    good: Counter[tuple[str, ...]] = Counter()
    bad: Counter[tuple[str, ...]] = Counter()
    allowed_failure_ratios = {}
    for scope_number in scopes:
        kind, cell = statistics.cube.nodes[scope_number]
        if kind == "zone_endpoint":
            (counts,) = statistics.windows.counts_by_step([scope_number], last_minute)
            good[cell], bad[cell] = counts[GOOD_AND_BAD].tolist()
            allowed_failure_ratios[cell] = statistics.allowed(scope_number)
    if not allowed_failure_ratios:
        return

    for cell, successes, failures in _probes_without_zone(evaluator, last_minute.start):
        good[cell] += successes
        bad[cell] += failures

    for cell in sorted(good):
        zone, check = cell
        allowed = allowed_failure_ratios.get(cell, statistics.objective.allowed())
        verdict = cell_verdict(good[cell], bad[cell], allowed)
        yield ZoneCell(zone=zone, check=check, good=good[cell], bad=bad[cell], verdict=str(verdict))


def _probes_without_zone(evaluator: Evaluator, since: float) -> Iterator[tuple[tuple[str, ...], int, int]]:
    """Yield the cell, successes and failures of the store's scheduled probes that no known zone has served."""
    cube = evaluator.statistics.cube
    rows = evaluator.observers.trusted_rows(cube, evaluator.statistics.attempts.rows())
    rows = rows.compress((rows["at"] >= since) & ~rows["confirm"])
    for path_index, good, bad in rows[["place", "good", "bad"]].tolist():
        path = cube.paths[path_index]
        is_served = path.address_zone or path.node_zone
        if not is_served and path.check and service_of(path.resource, path.operation) is None:
            yield (path.observer_zone, path.check), good, bad
