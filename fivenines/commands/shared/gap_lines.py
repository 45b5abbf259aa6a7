"""Name the gaps of a service or a tenant in the terminal, each with the words that record it as downtime (shell)."""

from collections.abc import Callable, Iterator, Sequence

from fivenines.commands.display.plain_lines import wrapped
from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_wording import describe_gaps
from fivenines_core.model.spans import Span, length

MAX_LISTED = 20
"""The most gaps that a command shows when listing them is its purpose. Others show only the ``MAX_NAMED`` longest."""


def gap_lines(
    name: str,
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
    yield from wrapped(f"{describe_gaps(name, gaps, zone, left_out)} {remedy}")
    yield from longest_times(gaps, words_for, most)


def longest_times(spans: Sequence[Span], words_for: Callable[[Span], str], most: int) -> Iterator[str]:
    """Yield what to type for each of the ``most`` longest times, and count the rest."""
    longest_first = sorted(spans, key=lambda span: -length([span]))
    for span in sorted(longest_first[:most]):
        yield f"  {words_for(span)}"
    if rest := longest_first[most:]:
        yield f"  and {len(rest):,} more, of {duration(length(rest))} in all"
