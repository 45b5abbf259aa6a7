"""Draw one part's uptime over time (pure)."""

from collections.abc import Sequence

from msgspec.structs import replace

from cfa.services.history import build_graph, with_uptime
from cfa.uptime.part_calculator import PartCalculator
from fivenines_core.model.spans import Span
from fivenines_core.wire.api_history import OF_PART, Graph


def unread_graph(*, is_loading: bool) -> Graph:
    """Return the graph of a part whose counts are still being read, or cannot be read. It has no steps."""
    return Graph(source=OF_PART, loading=is_loading)


def part_graph(calculator: PartCalculator, part: str, starts: range, stopped: Sequence[Span] = ()) -> Graph:
    """Return a graph with only uptime and downtime. It is empty before the calculator's period."""
    empty = replace(build_graph(starts, outcomes=(), latencies=()), source=OF_PART)
    if not calculator.has_requests(part):
        return empty
    known_from, _ = calculator.period
    unknown = [None for start in starts if start < known_from]
    graph = with_uptime(empty, calculator.timeline(part), starts[len(unknown) :], stopped)
    return replace(
        graph, uptime=[*unknown, *(graph.uptime or ())], downtime_seconds=[*unknown, *(graph.downtime_seconds or ())]
    )
