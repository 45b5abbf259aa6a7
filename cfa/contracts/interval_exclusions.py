"""Work out how much downtime each exclusion takes out of the rows of a grid (pure)."""

from collections.abc import Callable, Iterator, Sequence

from cfa.contracts.interval_costs import Costs
from cfa.contracts.intervals import Grid
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.masks import masks_of
from cfa.uptime.requests.downtime import overlap_seconds
from cfa.uptime.timeline import ExclusionRow
from fivenines_core.model.spans import clip, union


def exclusion_rows(
    evidence: UptimeEvidence, grid: Grid, costs_with: Callable[[Sequence[Excuse]], Costs]
) -> Iterator[tuple[Excuse, ExclusionRow]]:
    """Yield each exclusion that lowers the costs, with its row. One for a part is listed only for that part."""
    applied = evidence.planned_work  # a new list, to which each exclusion is added in turn
    for excuse in evidence.excuses:
        masked = union((mask.start, mask.end) for mask in masks_of(excuse, evidence.outages, evidence.failing_times))
        if excuse.is_planned_work or excuse.names_parts or not overlap_seconds(masked, *grid).any():
            continue
        # The exclusions are applied one after another, and each is worth the difference that it makes.
        before = costs_with(applied)
        applied.append(excuse)
        saved = before.seconds - costs_with(applied).seconds
        if (seconds := round(float(saved.sum()), 3)) > 0:
            # The rest of an outage may now be shorter than ``min_outage``, and cost nothing either. Those seconds are
            # credited to the exclusion, but its listed times stay within those that it covers.
            changed = (float(grid.start[saved > 0][0]), float(grid.end[saved > 0][-1]))
            yield excuse, ExclusionRow.of(evidence.service, excuse, clip(masked, *changed) or masked, seconds)
