"""Name a service's gaps in the terminal, each with the words that record it as downtime (shell)."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence

from fivenines.commands.display.plain_lines import wrapped
from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_wording import GapLine, named_gaps, no_requests
from fivenines_core.model.spans import Span, length, union

MAX_LISTED = 20
"""The most gaps that a command shows when listing them is its purpose. Others show only the ``MAX_NAMED`` longest."""


def gaps_by_service(lines: Iterable[GapLine]) -> dict[str, list[Span]]:
    """Return the gaps of each service that has any, since the lines of its parts and customers share them."""
    gaps: defaultdict[str, set[Span]] = defaultdict(set)
    for line in lines:
        gaps[line.about.service].update(named_gaps(line))
    return {service: union(own) for service, own in gaps.items() if own}


def gap_lines(
    service: str,
    gaps: Sequence[Span],
    zone: str,
    *,
    remedy: str,
    words_for: Callable[[Span], str],
    most: int,
    left_out: Sequence[Span] = (),
) -> Iterator[str]:
    """Yield a sentence on all gaps, the ``remedy``, and what to type for each of the ``most`` longest."""
    if not gaps:
        return
    yield from wrapped(f"{no_requests(service, gaps, zone, left_out)} {remedy}")
    yield from longest_times(gaps, words_for, most)


def longest_times(spans: Sequence[Span], words_for: Callable[[Span], str], most: int) -> Iterator[str]:
    """Yield what to type for each of the ``most`` longest times, and count the rest."""
    longest_first = sorted(spans, key=lambda span: -length([span]))
    for span in sorted(longest_first[:most]):
        yield f"  {words_for(span)}"
    if rest := longest_first[most:]:
        yield f"  and {len(rest):,} more, of {duration(length(rest))} in all"
