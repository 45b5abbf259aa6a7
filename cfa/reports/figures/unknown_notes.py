"""Say in a report which times are unknown, and which an operator has vouched for (pure)."""

from collections.abc import Iterable, Iterator

from cfa.reports.model.period import Period
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model import unknown_wording
from fivenines_core.model.formatting import duration, join_first_names
from fivenines_core.model.gap_wording import time_range
from fivenines_core.model.spans import clip, length


def unknown_notes(lines: Iterable[ServiceUptime], calculator: UptimeCalculator, period: Period) -> Iterator[str]:
    """Yield the notes for a customer. Restarts and unknown times that change no result are named only if they are long."""
    for line in lines:
        allowed_seconds = line.downtime_allowed_seconds or 0.0
        if line.is_unknown_decisive or length(unknown_wording.spans_of(line.unknown)) > allowed_seconds:
            for service, times in unknown_wording.by_service(line.unknown).items():
                yield from unknown_wording.sentences(calculator.inventory.title_of(service), times, period.zone)
        if line.restart_seconds > allowed_seconds:
            yield (
                f"Restarts and other breaks of up to ten minutes left {duration(line.restart_seconds)} unmonitored. "
                "Nothing points to an outage in them, so they do not affect the result."
            )
        yield from vouched_notes({each.about.service for each in line.single_lines}, calculator, period)


def vouched_notes(services: Iterable[str], calculator: UptimeCalculator, period: Period) -> Iterator[str]:
    """Yield a note for each service whose result rests on an operator's word."""
    for service in sorted(services):
        if spans := clip(calculator.vouched_times(service), period.start, period.end):
            times = join_first_names([time_range(span, period.zone) for span in spans])
            title = calculator.inventory.title_of(service)
            yield f"An operator has vouched that {title} worked from {times}, which was not measured in full."
