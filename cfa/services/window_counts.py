"""Sum the evaluator's rolling counts of probes and requests by service (pure)."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import WINDOWS
from cfa.engine.evaluator import Evaluator
from cfa.services.catalogue import ServiceCatalogue
from cfa.statistics.objective import availability
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.wire.api_status import WindowCounts

if TYPE_CHECKING:
    from cfa.detectors.counters.counter_set import CounterSet

SHOWN_WINDOWS = {name: w for w, (name, _) in enumerate(WINDOWS) if name in ("5m", "1h", "1d", "30d")}
WINDOW_SECONDS = [seconds for _, seconds in WINDOWS]


def windows_view(counts: Counts) -> dict[str, WindowCounts]:
    """Return good, bad and availability for each shown window. ``counts[window]`` holds good and bad."""
    pairs = zip(SHOWN_WINDOWS, counts[list(SHOWN_WINDOWS.values())].tolist(), strict=True)
    return {name: WindowCounts(good=good, bad=bad, availability=availability(good, bad)) for name, (good, bad) in pairs}


def subject_counts(counter_set: "CounterSet") -> Counts:
    """Return good and bad request counts, reads plus writes, indexed by ``[window, subject]``.

    A subject is one table as counted by one source: the servers or the customers.
    """
    rows = np.stack(
        [counter_set.tables.rings.sums[kind][:, : counter_set.tables.rows] for kind in (GOOD, BAD)], axis=-1
    )
    return np.cumsum(rows[:, 0::2] + rows[:, 1::2], axis=0)


def keys_and_values(owners: Mapping[int, int]) -> tuple[Counts, Counts]:
    """Return one of the catalogue's indexes as two arrays."""
    return np.fromiter(owners, np.int64), np.fromiter(owners.values(), np.int64)


def _sum_by_service(counts: Counts, owners: Counts, size: int) -> Counts:
    """Sum ``counts[window, row]`` by service. ``owners[row]`` is the number of the row's service."""
    sums = np.zeros((len(counts), size, 2), np.int64)
    np.add.at(sums.swapaxes(0, 1), owners, counts.swapaxes(0, 1))
    return np.maximum(sums, 0)


def probe_counts(sums: Counts, catalogue: ServiceCatalogue) -> Counts:
    """Return the good and bad probe counts, reads plus writes, indexed by ``[window, service]``."""
    nodes, owners = keys_and_values(catalogue.of_node)
    return _sum_by_service(sums[:, nodes, 0, :2] + sums[:, nodes, 1, :2], owners, len(catalogue.numbers))


def counter_counts(counter_set: "CounterSet", catalogue: ServiceCatalogue) -> Counts:
    """Return each service's request counts, from servers if any, else from customers: both count the same requests."""
    counts, owners = subject_counts(counter_set), np.array(catalogue.of_subject, np.int64)
    is_server = counter_set.table_index.is_server
    servers, customers = (
        _sum_by_service(counts[:, mask], owners[mask], len(catalogue.numbers)) for mask in (is_server, ~is_server)
    )
    return np.where(servers[-1].any(axis=1)[:, None], servers, customers)


class ServiceCounts(NamedTuple):
    """Good and bad counts by ``[window, service]``. ``shown`` are the probes if it has any, and else its ``requests``."""

    shown: Counts
    requests: Counts
    is_probed: NDArray[np.bool_]


def service_counts(evaluator: Evaluator, catalogue: ServiceCatalogue) -> ServiceCounts:
    """Return the counts of every service in the catalogue."""
    probes = probe_counts(evaluator.statistics.windows.sums, catalogue)
    requests = (
        counter_counts(evaluator.counters.counter_set, catalogue) if evaluator.counters else np.zeros_like(probes)
    )
    is_probed = probes[-1].any(axis=1)
    return ServiceCounts(np.where(is_probed[:, None], probes, requests), requests, is_probed)
