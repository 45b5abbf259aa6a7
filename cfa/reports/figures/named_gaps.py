"""Put the gaps that a reader must know of into a report's line (pure)."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from cfa.reports.model.report import ServiceUptime
from cfa.uptime.gap_edges import Gaps, overlapping
from cfa.uptime.service_gaps import could_miss
from cfa.uptime.timeline import Uptime
from fivenines_core.model.spans import Span, length, subtract


def with_named_gaps(line: ServiceUptime, gaps: Gaps, watched: Sequence[Span], *, are_decisive: bool) -> ServiceUptime:
    """Name all gaps if they could change a result, and otherwise those that are longer than the allowed downtime."""
    decisive = gaps.likely if are_decisive else ()
    long = () if are_decisive else gaps.longer_than(line.downtime_allowed_seconds or 0.0)
    return replace(
        line,
        gaps=tuple(decisive),
        long_gaps=tuple(long),
        left_out_gaps=tuple(overlapping(decisive or long, gaps.left_out)),
        refused_gaps=tuple(overlapping(gaps.refused, decisive or long)),
        possible_gap_seconds=length(gaps.longest) if are_decisive else 0.0,
        unwatched_gap_seconds=length(subtract(decisive, watched)),
    )


def with_own_gaps(
    line: ServiceUptime, gaps: Gaps, watched: Sequence[Span], parts: Iterable[Uptime] = ()
) -> ServiceUptime:
    """Name the gaps of a line without a contract. They may also be decisive for one of its ``parts``."""
    if not gaps.likely:
        return line
    seconds = length(gaps.longest)
    return with_named_gaps(line, gaps, watched, are_decisive=any(could_miss(each, seconds) for each in (line, *parts)))
