"""Build the lines of a service's detail view that show real requests: by tenant, route or table (pure).

A part's counts are those that the detector for traffic keeps, so they reach back a day. ``GET /v1/services/NAME/parts``
has its 30 days.
"""

from collections.abc import Iterator
from typing import NamedTuple

from cfa.engine.evaluator import Evaluator
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.window_counts import GOOD_AND_BAD, SHOWN_WINDOWS, WINDOW_SECONDS, windows_view
from cfa.statistics.objective import Objective
from cfa.statistics.request_windows import SOURCES
from cfa.statistics.windows import BAD, Counts
from fivenines_core.wire.api_services import ServiceComponent
from fivenines_core.wire.categories import Source
from fivenines_core.wire.part import SUM_OF_PARTS, Part
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import NAME_OF_SOURCE

UP_TO_A_DAY = WINDOW_SECONDS[: SHOWN_WINDOWS["1d"] + 1]


class CountedLine(NamedTuple):
    """The requests to a part or table as one source counts them. ``counts[window]`` holds good and bad."""

    resource: str
    source: Source
    counts: Counts


def request_lines(evaluator: Evaluator, catalogue: ServiceCatalogue, name: str, at: float) -> list[CountedLine]:
    """Return a service's lines. Those with most failures in the shortest window come first, and ties go by the next."""
    lines = [*_lines_of_traffic(evaluator, name, at), *_lines_of_tables(evaluator, catalogue, name)]
    return sorted(lines, key=lambda line: (-line.counts[:, BAD]).tolist())


def _lines_of_traffic(evaluator: Evaluator, name: str, at: float) -> Iterator[CountedLine]:
    """Yield for each source a line for each part, or a single line if the source does not divide its requests."""
    row = evaluator.requests.rows.get(name)
    if row is None:
        return
    for index, source in enumerate(SOURCES):
        totals = evaluator.requests.windows.sums[:, row, index, GOOD_AND_BAD]
        history = evaluator.traffic.history_of(name, NAME_OF_SOURCE[source]) if evaluator.traffic else None
        if history and history.columns.keys() - {SUM_OF_PARTS}:
            counts = history.good_and_bad([at - seconds for seconds in UP_TO_A_DAY])
            for part, column in history.columns.items():
                yield CountedLine(str(Part(name, part)), source, counts[:, column])
        elif totals.any():
            yield CountedLine(str(Part(name, SUM_OF_PARTS)), source, totals)


def _lines_of_tables(evaluator: Evaluator, catalogue: ServiceCatalogue, name: str) -> Iterator[CountedLine]:
    if evaluator.counters is None:
        return
    index = evaluator.counters.counter_set.table_index
    counts = evaluator.counters.counter_set.counts_by_subject()
    for subject, owner in enumerate(catalogue.of_table):
        if owner == catalogue.numbers[name]:
            yield CountedLine(index.tables[subject], index.counted_by(subject), counts[:, subject])


def as_components(lines: list[CountedLine], objective: Objective) -> Iterator[ServiceComponent]:
    """Yield the lines as the API shows them, in the order of their names."""
    for line in sorted(lines, key=lambda line: line.resource):
        yield ServiceComponent(
            scope=Scope(resource=line.resource),
            source=str(line.source),
            windows=windows_view(line.counts),
            objective=round(1 - objective.allowed(line.resource), 15),
        )
