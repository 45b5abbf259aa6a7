"""Name a service's gaps in the terminal, each with the words that record it as downtime (shell)."""

import shlex
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import datetime
from typing import Protocol
from zoneinfo import ZoneInfo

from fivenines.commands.display.plain_lines import wrapped
from fivenines.commands.shared.times import format_time
from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_wording import MAX_NAMED, no_requests
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.spans import Span, length, union
from fivenines_core.wire.part import ServiceOrPart

MAX_LISTED = 20
"""The most gaps that a command shows when listing them is its purpose. Others show only the ``MAX_NAMED`` longest."""
_REMEDY = (
    "A gap does not count as downtime. If the service was down, record that with the command below. "
    "If it was only idle, write idle instead of record."
)


class _WithGaps(Protocol):
    @property
    def about(self) -> ServiceOrPart: ...

    @property
    def gaps(self) -> Sequence[Span]: ...


def gaps_by_service(lines: Iterable[_WithGaps]) -> dict[str, list[Span]]:
    """Return the gaps of each service that has any, since the lines of its parts and customers share them."""
    gaps: defaultdict[str, set[Span]] = defaultdict(set)
    for line in lines:
        gaps[line.about.service].update(line.gaps)
    return {service: union(own) for service, own in gaps.items() if own}


def gaps_with_commands(service: str, gaps: Sequence[Span], zone: str, most: int = MAX_NAMED) -> Iterator[str]:
    """Yield the lines that name a service's gaps, each with the command that records it."""

    def command(gap: Span) -> str:
        start, end = (format_time(at, ZoneInfo(zone)) for at in gap)
        # On one line it would be too wide, and the screen of `status` would break it where a shell cannot.
        first_line = f"fivenines downtime record {shlex.quote(one_line(service))} --reason 'no requests'"
        return f"{first_line} \\\n    --from {start} --to {end}"

    yield from gap_lines(service, gaps, zone, remedy=_REMEDY, words_for=command, most=most)
    if most < len(gaps) and most < MAX_LISTED:
        month = f"{datetime.fromtimestamp(gaps[0][0], ZoneInfo(zone)):%Y-%m}"
        yield f"To list more: fivenines incidents outages --service {service} --month {month}"


def gap_lines(
    service: str, gaps: Sequence[Span], zone: str, *, remedy: str, words_for: Callable[[Span], str], most: int
) -> Iterator[str]:
    """Yield a sentence on all gaps, the ``remedy``, and what to type for each of the ``most`` longest."""
    if not gaps:
        return
    yield from wrapped(f"{no_requests(service, gaps, zone)} {remedy}")
    longest_first = sorted(gaps, key=lambda gap: -length([gap]))
    for gap in sorted(longest_first[:most]):
        yield f"  {words_for(gap)}"
    if rest := longest_first[most:]:
        yield f"  and {len(rest):,} more, of {duration(length(rest))} in all"
