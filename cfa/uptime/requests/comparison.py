"""Find the events of lines that have several sources, and what their requests add to their checks (pure).

Many lines are compared in one go, by laying their times end to end (:mod:`cfa.uptime.requests.end_to_end`).
"""

from collections.abc import Sequence
from itertools import zip_longest
from typing import NamedTuple

from cfa.uptime.requests.downtime import NO_DOWNTIME, Downtime
from cfa.uptime.requests.end_to_end import EndToEnd
from cfa.uptime.requests.sections import Sections, event_edges_of
from cfa.uptime.requests.worst import most_measured_first, worst_of_ranked
from fivenines_core.model.spans import Span


class LineSources(NamedTuple):
    """One line's downtime by its ``checks``, and by each source of ``requests``, of which it has at least one."""

    checks: Downtime
    requests: Sequence[Downtime]
    dated: Sequence[Downtime]
    """That of its requests again, as far as it may make an event."""
    undated: Sequence[Span]
    """The times that have no events. They include the ``late`` ones, over which a late count was spread."""
    late: Sequence[Span]


class ComparedSources(NamedTuple):
    """A line's ``sections``, and the downtime that its worst source of requests has ``added`` in them."""

    sections: Sections
    added: Downtime


def compare(lines: Sequence[LineSources]) -> list[ComparedSources]:
    """Return the result for each line."""
    ranked = [line._replace(requests=most_measured_first(line.requests)) for line in lines]
    if len(ranked) <= 1:
        return list(map(_compare_one, ranked))
    spans = [each.span for line in ranked for each in (line.checks, *line.requests) if each]
    spans += [span for line in ranked for span in line.late]
    layout = EndToEnd(len(ranked), min(start for start, _ in spans), max(end for _, end in spans))

    def joined(by_line: Sequence[Sequence[Downtime]]) -> list[Downtime]:
        """Join the first source of every line, then the second, and so on."""
        return list(map(layout.downtime, zip_longest(*by_line, fillvalue=NO_DOWNTIME)))

    together = _compare_one(
        LineSources(
            checks=layout.downtime([line.checks for line in ranked]),
            requests=joined([line.requests for line in ranked]),
            dated=joined([line.dated for line in ranked]),
            undated=layout.spans(line.undated for line in ranked),
            late=layout.spans(line.late for line in ranked),
        )
    )
    results = zip(ranked, layout.split_times(together.sections.event_edges), layout.split(together.added), strict=True)
    return [ComparedSources(Sections(edges, line.late), added) for line, edges, added in results]


def _compare_one(line: LineSources) -> ComparedSources:
    sections = Sections(event_edges_of([line.checks, *line.dated], line.undated), line.late)
    return ComparedSources(sections, worst_of_ranked(line.requests, sections, line.checks))
