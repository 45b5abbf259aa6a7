"""Build the detail view of one service: recent probe results, and availability by check, zone and address (pure).

The view has a *line* for each check, zone, address or route with counts of its own; the API calls them ``parts``. A
line's ``source`` says who counted: ``canary``, ``server`` or ``customer``.

A service is identified by its ``number`` in the catalogue, which also maps the evaluator's indexes to services. A
*scope* (or ``node``) is something whose probes are counted, such as a zone or a check; the ``cube`` lists all
scopes. A *path* is the host, check, resource and so on that a probe used, and counts towards several scopes. A *cell*
of the status matrix is a check and operation, probed from one zone.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from math import ceil

import msgspec
import numpy as np

from cfa.budgets.availability import span_of
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.messages.titles import title_of
from cfa.services.board import ServiceBoard
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.request_lines import as_components, request_lines
from cfa.services.window_counts import GOOD_AND_BAD, windows_view
from cfa.services.zone_grid import zone_grid
from cfa.statistics.cube import NO_NODE, scope_of
from cfa.statistics.current_cells import current_cells
from cfa.uptime.burn_down import budget_spent_by_day
from cfa.uptime.gap_edges import overlapping
from cfa.uptime.service_gaps import could_miss, unexplained_gaps
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import length
from fivenines_core.wire.api_services import Blip, Check, CheckResult, ServiceComponent, ServiceDetail
from fivenines_core.wire.api_status import Cell
from fivenines_core.wire.scope import Scope

MAX_LISTED_BLIPS = 20
RESULTS = ("unknown", "ok", "failing")
"""The states of a check at one location. If its addresses differ, the state that comes later here is shown."""


def service_detail(
    evaluator: Evaluator,
    catalogue: ServiceCatalogue,
    board: ServiceBoard,
    number: int,
    limit: int | None = None,
    *,
    blips: Sequence[Incident] = (),
) -> ServiceDetail:
    """Return the body of ``GET /v1/services/NAME``.

    Of the lines with request counters, only the worst ``limit`` are listed. ``blips`` are the service's outages
    that ended too soon to page.
    """
    row = board.row(number)  # the service's entry in the list of services, which the detail view extends
    # ``of_cell`` gives the number of the service that owns each cell.
    cells = [cell for cell, owner in catalogue.of_cell.items() if owner == number]
    allowed_failure_ratio = 1 - row.objective
    matrix = evaluator.statistics.matrix.view(board.at, allowed_failure_ratio, cells)
    counted = request_lines(evaluator, catalogue, row.name, board.at)
    worst_counted = as_components(counted[:limit], evaluator.statistics.objective)
    lines = [*_probed_lines(evaluator, catalogue, number), *worst_counted]
    # ``removed`` has a key such as "endpoint=NAME" for everything that was taken out of the configuration.
    removed = evaluator.config.removed
    current_lines = [each for each in lines if f"endpoint={each.scope.check}" not in removed]
    zones = zone_grid(evaluator, _own_scopes(evaluator, catalogue, number), board.at) if row.kind == "store" else ()
    figures = board.figures(number)
    start, _ = span_of(board.calculator, row.name)
    spent = [] if row.downtime_seconds is None else budget_spent_by_day(figures.timeline, start, ceil(board.at))
    detail = ServiceDetail(
        **msgspec.structs.asdict(row),
        at=board.at,
        windows=windows_view(board.counts.shown[:, number]),
        matrix=msgspec.convert(current_cells(matrix, evaluator.config), list[Cell]),
        parts=current_lines,
        parts_omitted=len(counted) - len(counted[:limit]),
        locked_out=evaluator.traffic.locked_out_parts(row.name) if evaluator.traffic else [],
        zones=list(zones),
        checks=list(_checks(evaluator, row.name, board.at)),
        time_zone=evaluator.config.inventory.time_zone,
        blips=[_blip(blip, evaluator.config.inventory) for blip in blips[:MAX_LISTED_BLIPS]],
        blips_total=len(blips),
        budget_spent_seconds=spent,
    )
    return _with_gaps(detail, board)


def _with_gaps(detail: ServiceDetail, board: ServiceBoard) -> ServiceDetail:
    """Name all gaps if they could use up the budget, and otherwise those that are longer than all of it."""
    calculator = board.calculator
    if detail.downtime_seconds is None or not calculator.counts_traffic(detail.name):
        return detail
    start, end = span_of(calculator, detail.name)
    timeline = calculator.timeline(detail.name)
    figures = timeline.uptime(start, end, detail.objective)
    period = (start, ceil(board.at))
    gaps = unexplained_gaps(calculator, timeline, period, calculator.inventory.time_zone)
    decisive = list(gaps.likely) if could_miss(figures, length(gaps.longest)) else []
    long = [] if decisive else gaps.longer_than(figures.downtime_allowed_seconds or 0.0)
    left_out = overlapping(decisive or long, gaps.left_out)
    return msgspec.structs.replace(detail, gaps=decisive, long_gaps=long, left_out_gaps=left_out)


def _blip(blip: Incident, inventory: Inventory) -> Blip:
    """Return the summary of a blip. A blip is about a single service, so ``affected`` has at most one entry."""
    return Blip(
        id=blip.id,
        title=title_of(blip, inventory),
        first_failure_at=blip.first_failure_at,
        closed_at=blip.closed_at,
        duration_seconds=blip.duration_seconds,
        downtime_seconds=blip.affected[0].downtime_seconds if blip.affected else None,
    )


def _latest_results(evaluator: Evaluator, service: str, at: float) -> dict[str, dict[str, CheckResult]]:
    """Return the latest result of each of a service's checks from each location, at its worst address."""
    latest: dict[str, dict[str, CheckResult]] = defaultdict(dict)
    has_results = evaluator.alerts.current.status(service, at) is not None
    if not has_results:
        return latest
    results = evaluator.alerts.monitors.of(service).results
    # A target is one address of one check, and a vote is one location's latest view of that target.
    for key, target in results.targets():
        for location, vote in target.votes.items():
            is_stale = at - vote.last_at > results.timing(key.check).unknown_seconds
            if is_stale:
                state = "unknown"
            else:
                state = "failing" if vote.is_down else "ok"
            result = CheckResult(location=location, state=state, at=vote.last_at)
            worst_so_far = latest[key.check].get(location, result)
            latest[key.check][location] = _worse_of(result, worst_so_far)
    return latest


def _worse_of(first: CheckResult, second: CheckResult) -> CheckResult:
    """Return the result whose state comes later in ``RESULTS``, or the newer one if their states are the same."""
    return max(first, second, key=lambda result: (RESULTS.index(result.state), result.at))


def _checks(evaluator: Evaluator, name: str, at: float) -> Iterator[Check]:
    """Yield each of a service's configured checks, with its latest results."""
    service = evaluator.config.inventory.services.get(name)
    if service is None:
        return
    latest = _latest_results(evaluator, name, at)
    for check in service.checks.values():
        # Only a journey, a check that consists of several steps, has runs.
        run = evaluator.checks.journey_runs.latest(check.id)
        yield Check(
            id=check.id,
            request=check.request,
            certificate_expires_at=evaluator.rules.certificates.dates.expires_at(check.id),
            interval_seconds=check.interval_seconds,
            timeout_seconds=check.timeout_seconds,
            locations=list(evaluator.config.inventory.locations_of(check)),
            results=sorted(latest[check.id].values(), key=lambda result: result.location),
            latest_run=run or msgspec.UNSET,
        )


def _own_scopes(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int) -> list[int]:
    """Return the scopes that the service's probes count towards, except those shared with another service."""
    cube = evaluator.statistics.cube
    is_own_path = np.array(catalogue.of_path) == number
    # ``membership`` has a row for each path, which lists the path's scopes and is padded with NO_NODE.
    scopes_by_path = cube.membership[: len(is_own_path)]
    of_own_paths = np.unique(scopes_by_path[is_own_path])
    is_shared = np.isin(of_own_paths, scopes_by_path[~is_own_path])
    own_scopes: list[int] = of_own_paths[~is_shared & (of_own_paths != NO_NODE)].tolist()
    return sorted(own_scopes, key=lambda scope_number: cube.nodes[scope_number])


def _probed_lines(evaluator: Evaluator, catalogue: ServiceCatalogue, number: int) -> Iterator[ServiceComponent]:
    """Yield the service's own probed checks, addresses, resources and zones."""
    # The store is the catch-all service for database tables.
    is_store = catalogue.numbers.get(catalogue.store) == number
    # These are the stored names of checks, addresses and resources. A "zone_service" is one service within one zone.
    shown_kinds = ("endpoint", "router", "table", "zone" if is_store else "zone_service")
    for scope_number in _own_scopes(evaluator, catalogue, number):
        node = evaluator.statistics.cube.nodes[scope_number]
        kind, _ = node
        if kind not in shown_kinds:
            continue
        scope = {key: value for key, value in scope_of(node).items() if key != "service"}
        # ``sums`` is indexed by [window, scope, side, kind of count]. The two sides, reads and writes, are added up.
        by_window_and_side = evaluator.statistics.windows.sums[:, scope_number, :, GOOD_AND_BAD]
        # Retracted results are subtracted from the counts, which must never be shown as negative.
        counts = np.maximum(by_window_and_side.sum(axis=1), 0)
        yield ServiceComponent(scope=Scope(scope), source="canary", windows=windows_view(counts))
