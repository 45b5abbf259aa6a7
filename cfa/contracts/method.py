"""Word a contract's definition of downtime for its customer, so that they can follow it and get our figure (pure)."""

import datetime as dt
from collections.abc import Collection, Iterator, Sequence

from fivenines_core.model.contracts import Counting, Interval
from fivenines_core.model.formatting import join_names
from fivenines_core.wire.traffic import EvidenceSource

BY_CHECKS = (
    "Downtime is the time in which our own tests of the service failed. If only some failed, only that share of the "
    "time counts."
)
RECORDED = "An outage that we have entered by hand counts as a time in which everything failed."
NOT_COUNTED = "Whatever failed during planned maintenance or in excluded time counts as having worked."
COMBINED = "Your services are judged together: at each moment, the one that did worst counts."
_NOUNS: dict[Interval | None, str] = {"1m": "minute", "5m": "five-minute interval", "1h": "hour", "period": "period"}


def interval_rule(
    counting: Counting, sources: Collection[EvidenceSource], *, has_recorded: bool = False
) -> Iterator[str]:
    """Yield the sentences for a contract with an ``interval``. They mention recorded downtime only if it has some."""
    noun = _NOUNS[counting.interval]
    counts_requests = any(source != "checks" for source in sources)
    if counts_requests:
        yield _rule_for_requests(counting, noun)
        yield _rule_for_idle_time(counting, noun, counts_checks="checks" in sources, has_recorded=has_recorded)
    else:
        yield _rule_for_checks(counting, noun)
    if counting.down_at and counting.min_outage_seconds:
        yield (
            f"Such {noun}s count only if they follow each other for at least {_in_words(counting.min_outage_seconds)}, "
            "even if some of them lie outside the time that counts."
        )
    yield "Uptime is the share of the time that was not downtime."


def _rule_for_requests(counting: Counting, noun: str) -> str:
    if counting.interval == "period":
        return (
            "Downtime is the time that has passed in the period, multiplied by the share of its requests that failed."
        )
    if counting.down_at:
        return f"Each {noun} in which {_threshold(counting)} of the requests failed counts as downtime in full."
    return f"Each {noun} counts as downtime in proportion: if a tenth of its requests failed, a tenth of it counts."


def _rule_for_idle_time(counting: Counting, noun: str, *, counts_checks: bool, has_recorded: bool) -> str:
    too_few = f"with fewer than {counting.min_requests:,} requests" if counting.min_requests > 1 else "without requests"
    outages = []
    if counts_checks:
        outages.append("hit all customers")
    if has_recorded:
        outages.append("we have entered by hand")
    if not outages:
        return f"Any {noun} {too_few} counts as available."
    if counting.interval == "period":
        return (
            f"Any period {too_few} counts as available. Outages that {' or that '.join(outages)} are not added to this "
            "downtime. They count in its place if they are longer in all."
        )
    return (
        f"Any {noun} {too_few} counts as available, except in an outage that {' or that '.join(outages)}. The share of "
        f"the {noun} that such an outage covers takes the place of the share of failed requests, if it is higher."
    )


def _rule_for_checks(counting: Counting, noun: str) -> str:
    if counting.down_at:
        failed = f"our own tests of the service failed for {_threshold(counting)} of it"
        return f"Each {noun} counts as downtime in full if {failed}."
    return BY_CHECKS


def _threshold(counting: Counting) -> str:
    threshold = counting.down_at
    assert threshold is not None
    if threshold.share == 1:
        return "all"
    return f"{'more than' if threshold.must_exceed else 'at least'} {threshold.share * 100:.10g} %"


def combined_rule(counting: Counting) -> Iterator[str]:
    """Yield the sentences on how the figures of several services become one."""
    yield f"{COMBINED} Their requests are not added up, and maintenance of one excuses no other."
    if counting.interval:
        yield (
            "Each interval has the highest failed share of any of them. Outages that our own tests have found, or that "
            "we have entered by hand, first become one: two in different halves of an interval cover all of it."
        )
    else:
        yield (
            "Each service's downtime is worked out by itself, and the highest then counts in each slot of ten seconds. "
            "Downtime that is known only for five minutes is spread evenly over them."
        )
    if counting.min_outage_seconds:
        yield "An outage lasts for as long as any of the services is down."
    yield "Time is monitored if any service is, but it is unknown if it is unknown for any of them."


def limits(counting: Counting, seconds: float, holidays: Sequence[dt.date], zone: str) -> Iterator[str]:
    """Yield the sentences on what any contract leaves out. ``seconds`` and ``holidays`` are those of the period."""
    if counting.min_outage_seconds and counting.down_at is None:
        yield _too_short(counting.min_outage_seconds)
    if not counting.hours and not holidays and counting.interval:
        yield f"Every hour of every day counts, which is {seconds / 60:,.0f} minutes in this period."
    if counting.hours or holidays:
        time = f"{counting.hours} ({zone})" if counting.hours else "every hour of every day"
        if holidays:
            time += f", except on {join_names(f'{day.day} {day:%b}' for day in holidays)}"
        yield f"The time that counts is {time}. In this period, that is {seconds / 60:,.0f} minutes."
    if counting.max_maintenance_seconds == 0:
        yield "Under this contract, downtime during planned maintenance counts too."
    elif counting.max_maintenance_seconds is not None:
        allowance = _in_words(counting.max_maintenance_seconds)
        yield f"Planned maintenance does not count as downtime, up to {allowance} in the period's agreed hours."


def _too_short(least_seconds: float) -> str:
    if least_seconds % 1:  # outages are known to the second, so "over 5m" is stored as a little more than five minutes
        return f"An outage of {_in_words(least_seconds // 1)} or less does not count."
    return f"An outage of less than {_in_words(least_seconds)} does not count."


def _in_words(seconds: float) -> str:
    """Return a duration in the largest unit that divides it, such as ``4 hours`` or ``90 minutes``."""
    units = ((3_600, "hour"), (60, "minute"))
    size, unit = next((each for each in units if seconds % each[0] == 0), (1, "second"))
    return f"1 {unit}" if seconds == size else f"{seconds / size:,g} {unit}s"
