"""Word the times of which nobody knows whether a service worked, the same way in every view (pure)."""

from collections.abc import Iterable, Iterator, Sequence

from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.gap_wording import MAX_NAMED, time_range
from fivenines_core.model.grouping import group_by
from fivenines_core.model.spans import Span, length, union
from fivenines_core.wire.progress import UnknownReason, UnknownTime

REASONS: dict[UnknownReason, str] = {
    "not_yet_watched": "it was not monitored",
    "not_watched": "it was not monitored",
    "owed": "its requests have not been read yet",
    "unreadable": "its requests could not all be read",
    "unscraped": "Prometheus could not scrape one of its servers",
    "missing_lines": "the log of one of its servers is missing",
    "damaged": "one of its log files is damaged",
    "lost_route": "the proxy had no route for some of its requests",
    "outside_logs": "the logs do not cover that time",
    "spread": "its failures were counted late, without their times",
}


def spans_of(unknown: Iterable[UnknownTime]) -> list[Span]:
    """Return the times that are unknown for any service or reason."""
    return union((each.start, each.end) for each in unknown)


def seconds_of(unknown: Iterable[UnknownTime]) -> float:
    """Return how long any service is unknown."""
    return length(spans_of(unknown))


def in_brief(unknown: Sequence[UnknownTime], time_zone: str) -> str:
    """Name the longest time, as in ``it was not monitored from 3 Dec 10:00 to 12:00 UTC``."""
    longest = max(unknown, key=lambda each: each.seconds)
    more = ", among other times" if len(unknown) > 1 else ""
    return f"{REASONS[longest.reason]} from {time_range((longest.start, longest.end), time_zone)}{more}"


def sentences(subject: str, unknown: Iterable[UnknownTime], time_zone: str) -> Iterator[str]:
    """Yield a sentence for each reason among one service's unknown times. Of many times, it names the longest."""
    for reason, times in group_by(unknown, lambda each: each.reason).items():
        spans = spans_of(times)
        longest = sorted(sorted(spans, key=lambda span: -length([span]))[:MAX_NAMED])
        named = join_names(time_range(span, time_zone) for span in longest)
        when = f"from {named}" if len(spans) <= MAX_NAMED else f"at {len(spans):,} times, the longest from {named}"
        yield f"{duration(length(spans))} of {subject} is unknown, because {REASONS[reason]}: {when}."


def by_service(unknown: Iterable[UnknownTime]) -> dict[str, list[UnknownTime]]:
    """Return each service's unknown times in order. Many lines may have the same ones."""
    return group_by(sorted(set(unknown), key=lambda each: (each.service, each.start)), lambda each: each.service)
