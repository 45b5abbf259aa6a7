"""Sum the evaluator's rolling counts of probes and requests by service (pure)."""

from collections.abc import Mapping
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import WINDOWS
from cfa.services.catalogue import ServiceCatalogue
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import availability
from cfa.statistics.request_windows import SOURCES
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.wire.api_status import WindowCounts
from fivenines_core.wire.categories import Source
lazy from cfa.engine.evaluator import Evaluator

WINDOW_SECONDS = [seconds for _, seconds in WINDOWS]
SHOWN_WINDOWS = {name: index for index, (name, _) in enumerate(WINDOWS) if name in ("5m", "1h", "1d", "30d")}
"""The index of each window that the API shows, by its name."""
SHORTEST = SHOWN_WINDOWS["5m"]
LONGEST = SHOWN_WINDOWS["30d"]
GOOD_AND_BAD = slice(GOOD, BAD + 1)
"""The two columns of counts that make up availability. A third holds the excluded ones."""
_READS = SIDES.index("read")
_WRITES = SIDES.index("write")


def _with_availability(good: int, bad: int) -> WindowCounts:
    return WindowCounts(good=good, bad=bad, availability=availability(good, bad))


def windows_view(counts: Counts) -> dict[str, WindowCounts]:
    """Return good, bad and availability for each shown window that ``counts[window]`` has good and bad for."""
    rows = counts.tolist()
    return {name: _with_availability(*rows[window]) for name, window in SHOWN_WINDOWS.items() if window < len(rows)}


def counts_in_window(counts: Counts, window: int, number: int) -> WindowCounts:
    """Return one service's counts in one window, from ``counts[window, service]``."""
    return _with_availability(*counts[window, number].tolist())


def keys_and_values(owners: Mapping[int, int]) -> tuple[Counts, Counts]:
    """Return one of the catalogue's indexes as two arrays."""
    return np.fromiter(owners, np.int64), np.fromiter(owners.values(), np.int64)


def _sum_by_service(counts: Counts, owners: Counts, size: int) -> Counts:
    """Sum ``counts[window, row]`` by service. ``owners[row]`` is the number of the row's service."""
    sums = np.zeros((len(counts), size, 2), np.int64)
    for window, kind in np.ndindex(len(counts), 2):  # ``add.at`` is many times faster in a single dimension
        np.add.at(sums[window, :, kind], owners, counts[window, :, kind])
    # Retracted results are subtracted from the counts, which must never be shown as negative.
    return np.maximum(sums, 0)


def probe_counts(sums: Counts, catalogue: ServiceCatalogue) -> Counts:
    """Return good and bad probes by ``[window, service]``, from ``sums[window, scope, read or write, outcome]``."""
    scopes, owners = keys_and_values(catalogue.of_node)
    by_scope = sums[:, scopes, _READS, GOOD_AND_BAD] + sums[:, scopes, _WRITES, GOOD_AND_BAD]
    return _sum_by_service(by_scope, owners, len(catalogue.numbers))


def _request_counts(evaluator: Evaluator, catalogue: ServiceCatalogue) -> tuple[Counts, Counts]:
    """Return each service's requests as servers count them, and as clients do."""
    requests = evaluator.requests
    owners = np.array([catalogue.numbers[name] for name in requests.rows], np.int64)
    sums = requests.windows.sums[:, : len(owners), :, GOOD_AND_BAD]
    of_servers = _sum_by_service(sums[:, :, SOURCES.index(Source.SERVER)], owners, len(catalogue.numbers))
    of_clients = _sum_by_service(sums[:, :, SOURCES.index(Source.CUSTOMER)], owners, len(catalogue.numbers))
    if evaluator.counters:  # the store and ``dynamodb:`` services are the sums of their tables
        counts = evaluator.counters.counter_set.counts_by_subject()
        is_server = evaluator.counters.counter_set.table_index.is_server
        owners = np.array(catalogue.of_table, np.int64)
        of_servers += _sum_by_service(counts[:, is_server], owners[is_server], len(catalogue.numbers))
        of_clients += _sum_by_service(counts[:, ~is_server], owners[~is_server], len(catalogue.numbers))
    return of_servers, of_clients


def _has_counts(counts: Counts) -> NDArray[np.bool_]:
    """Return for each service whether it has any counts in the last 30 days."""
    has_counts: NDArray[np.bool_] = counts[LONGEST].any(axis=1)
    return has_counts


def _choose(is_first: NDArray[np.bool_], first: Counts, second: Counts) -> Counts:
    """Return each service's counts from ``first`` or from ``second``."""
    return np.where(is_first[:, np.newaxis], first, second)


class ServiceCounts(NamedTuple):
    """Good and bad counts by ``[window, service]``. ``shown`` are the probes if it has any, and else its ``requests``."""

    shown: Counts
    requests: Counts
    is_probed: NDArray[np.bool_]
    requests_by_source: dict[str, Counts]
    only_counted: list[int]
    """The services that have only their traffic now, whether or not they once had checks."""


def _only_counted(evaluator: Evaluator, catalogue: ServiceCatalogue, probes: Counts) -> list[int]:
    services = evaluator.config.inventory.services.values()
    names = [each.name for each in services if each.part_labels and not each.checks and not each.has_tables]
    numbers = [catalogue.numbers[name] for name in names if name in catalogue.numbers]
    # A canary's own file may have checks that this configuration lacks.
    return [number for number in numbers if not probes[SHORTEST, number].any()]


def service_counts(evaluator: Evaluator, catalogue: ServiceCatalogue) -> ServiceCounts:
    """Return the counts of every service in the catalogue."""
    probes = probe_counts(evaluator.statistics.windows.sums, catalogue)
    of_servers, of_clients = _request_counts(evaluator, catalogue)
    requests = _choose(_has_counts(of_servers), of_servers, of_clients)  # both count the same requests
    only_counted = _only_counted(evaluator, catalogue, probes)
    is_probed = _has_counts(probes)
    is_probed[only_counted] = False
    return ServiceCounts(
        shown=_choose(is_probed, probes, requests),
        requests=requests,
        is_probed=is_probed,
        requests_by_source={"servers": of_servers, "clients": of_clients},
        only_counted=only_counted,
    )
