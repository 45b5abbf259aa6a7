"""Choose the unknown times that an operator is asked to settle, and join those that services shared (pure).

To *settle* a time is to record it as downtime, or to vouch that the service worked. Owed time settles itself.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from math import inf
from typing import NamedTuple, Protocol

from msgspec.structs import replace

from fivenines_core.model.formatting import duration, join_first_names
from fivenines_core.model.gap_events import GapEvent, gap_events
from fivenines_core.model.gap_wording import day_and_time, time_range
from fivenines_core.model.grouping import group_by
from fivenines_core.model.spans import Span, length
from fivenines_core.model.unknown_wording import REASONS, by_service, in_brief, sentences, spans_of
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow
from fivenines_core.wire.progress import UnknownTime


class WithUnknown(Protocol):
    """The figures of a service, a part, a week or a contract's line."""

    @property
    def uptime_verdict(self) -> str | None:
        """``met``, ``missed`` or ``not_enough_watched``."""

    @property
    def downtime_allowed_seconds(self) -> float | None:
        """The downtime that the whole period allows."""

    @property
    def most_downtime_seconds(self) -> float | None:
        """None if nothing was watched."""

    @property
    def unknown(self) -> Sequence[UnknownTime]:
        """The times of which nobody knows whether it worked."""


def since_first_watched(line: WithUnknown) -> list[UnknownTime]:
    """Return a line's unknown times, apart from those that a new service has by its nature."""
    return [each for each in line.unknown if each.reason != "not_yet_watched"]


def _before_first_watched(line: WithUnknown) -> list[Span]:
    return spans_of(each for each in line.unknown if each.reason == "not_yet_watched")


def blocking_times(line: WithUnknown) -> list[UnknownTime]:
    """Return the times that keep a line from its verdict, and would do so even if its service were not new."""
    most_seconds = inf if line.most_downtime_seconds is None else line.most_downtime_seconds
    could_miss = most_seconds - length(_before_first_watched(line)) > (line.downtime_allowed_seconds or 0.0)
    return since_first_watched(line) if could_miss and line.uptime_verdict == "not_enough_watched" else []


def verdict_text(line: WithUnknown, time_zone: str) -> str:
    """Return ``met``, ``missed``, or ``no verdict`` with the time and its reason. A new service only has none *yet*."""
    if line.uptime_verdict in ("met", "missed"):
        return line.uptime_verdict
    if blocking := blocking_times(line):
        return f"no verdict, because {in_brief(blocking, time_zone)}"
    if before := _before_first_watched(line):
        _, first_watched_at = before[-1]
        return f"no verdict yet, because it was not monitored before {day_and_time(first_watched_at, time_zone)}"
    return "no verdict yet"


def decisive_times(row: CustomerRow, line: CustomerLine) -> Sequence[UnknownTime]:
    """Return the times that could change a line's verdict or credit.

    A new service is no cause for a warning, until a statement with its figures waits.
    """
    has_statement = row.state != "running" and line.uptime is not None
    if _before_first_watched(line) and not has_statement:
        return blocking_times(line)
    return line.unknown if line.is_unknown_decisive else ()


def of_customers(rows: Iterable[CustomerRow], reading_past: Collection[str]) -> set[UnknownTime]:
    """Return the decisive times of all customers. The services in ``reading_past`` have a notice of their own."""
    times = {time for row in rows for line in row.lines for time in decisive_times(row, line)}
    return {time for time in times if time.service not in reading_past}


def all_sentences(unknown: Iterable[UnknownTime], time_zone: str) -> Iterator[str]:
    """Yield a sentence for each service and reason."""
    for service, times in by_service(unknown).items():
        yield from sentences(service, times, time_zone)


def owed_sentences(unknown: Iterable[UnknownTime], time_zone: str) -> list[str]:
    """Describe the times that need nothing but patience."""
    owed = all_sentences((each for each in unknown if each.reason == "owed"), time_zone)
    return [f"{sentence} This settles itself when they have been read." for sentence in owed]


class UnknownEvent(NamedTuple):
    """A time that one action settles for all its services, and the ``times`` that it consists of."""

    event: GapEvent
    times: list[UnknownTime]

    def reasons(self) -> Iterator[str]:
        """Yield a sentence for each reason, which begins with the services that it applies to."""
        for reason, times in group_by(self.times, lambda each: REASONS[each.reason]).items():
            services = list(by_service(times))
            unknown_because = "is unknown, because" if len(services) == 1 else "are unknown, each because"
            yield f"{join_first_names(services)} {unknown_because} {reason}."

    def described(self, time_zone: str) -> str:
        """Return its time, its length and its reasons."""
        span = self.event.span
        return " ".join([f"{time_range(span, time_zone)} ({duration(length([span]))}):", *self.reasons()])


class ToSettle(NamedTuple):
    """The ``longest`` events in order of time, and the times of the others. Settling the longest is often enough."""

    longest: list[UnknownEvent]
    others: list[Span]

    @property
    def rest(self) -> str:
        """The words that end the list, or "" if it is complete."""
        return f"and {len(self.others):,} more, of {duration(length(self.others))} in all" if self.others else ""


def to_settle(unknown: Iterable[UnknownTime], most: int) -> ToSettle:
    """Return the events that need an operator. Only the ``most`` longest are named."""
    times = by_service(each for each in unknown if each.reason != "owed")
    events = gap_events({service: _spans_to_settle(own) for service, own in times.items()})
    events.sort(key=lambda event: -length([event.span]))
    longest = []
    for event in sorted(events[:most], key=lambda event: event.span):
        within = []
        for service, (start, end) in event.gaps.items():
            within += [each for each in times[service] if start <= each.start < end]
        longest.append(UnknownEvent(event, within))
    return ToSettle(longest, [event.span for event in events[most:]])


def _spans_to_settle(times: Sequence[UnknownTime]) -> list[Span]:
    """Return one service's times. All before it was first watched is one, although a contract's hours cut it up."""
    before = [each for each in times if each.reason == "not_yet_watched"]
    if before:
        times = [*times, replace(before[0], end=max(each.end for each in before))]
    return spans_of(times)
