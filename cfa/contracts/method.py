"""Word a contract's definition of downtime for its customer, so that they can follow it and get our figure (pure)."""

import datetime as dt
from collections.abc import Collection, Iterator, Sequence

from fivenines_core.model.contracts import Counting, Interval
from fivenines_core.model.formatting import join_names
from fivenines_core.wire.traffic import EvidenceSource

BY_CHECKS = "Downtime is the time in which the checks failed. A partial outage counts with the share that failed."
RECORDED = (
    "Recorded downtime is an outage that the operator has entered by hand. It counts as a time in which everything "
    "failed, regardless of what was measured."
)
_NOUNS: dict[Interval | None, str] = {"1m": "minute", "5m": "five-minute interval", "1h": "hour", "period": "period"}


def interval_rule(
    counting: Counting, sources: Collection[EvidenceSource], *, has_recorded: bool = False
) -> Iterator[str]:
    """Yield the sentences for a contract with an ``interval``. They mention recorded downtime only if it has some."""
    noun = _NOUNS[counting.interval]
    counts_requests = any(source != "checks" for source in sources)
    if counts_requests:
        yield _rule_for_requests(counting, noun, counts_checks="checks" in sources, has_recorded=has_recorded)
    else:
        yield _rule_for_checks(counting, noun)
    if counts_requests and "checks" in sources:
        yield (
            f"An outage that hits everybody, such as one that the checks find, counts with the share of the {noun} that "
            "it covers, however few requests there were. The higher of the two shares applies."
        )
    if counts_requests and has_recorded:
        yield (
            f"Recorded downtime counts with the share of the {noun} that it covers, if that is higher than the share "
            "of failed requests."
        )
    if counting.down_at and counting.min_outage_seconds:
        yield (
            f"Down {noun}s count only in an unbroken series of at least {_in_words(counting.min_outage_seconds)}. "
            "The series may begin before the time that counts, or end after it."
        )
    yield "Whatever failed during planned work or in excluded time counts as having worked."
    yield "Uptime is 1 − downtime ÷ the whole time that counts."


def _rule_for_requests(counting: Counting, noun: str, *, counts_checks: bool, has_recorded: bool) -> str:
    too_few = f"with fewer than {counting.min_requests:,} requests" if counting.min_requests > 1 else "without requests"
    if counting.interval == "period":
        rule = "Downtime is the counted time that has passed, multiplied by the share of its requests that failed."
    elif counting.down_at:
        rule = f"Any {noun} on the clock is down if {_threshold(counting)} of its requests failed, and is otherwise up."
    else:
        rule = f"Each {noun} on the clock counts as downtime with the share of its requests that failed."
    exceptions = []
    if counts_checks:
        exceptions.append("an outage hits everybody")
    if has_recorded:
        exceptions.append("it has recorded downtime")
    exception = f", unless {' or '.join(exceptions)}" if exceptions else ""
    return f"{rule} Any {noun} {too_few} is up{exception}."


def _rule_for_checks(counting: Counting, noun: str) -> str:
    if counting.down_at:
        return f"Any {noun} on the clock is down if the checks failed for {_threshold(counting)} of it."
    return BY_CHECKS


def _threshold(counting: Counting) -> str:
    threshold = counting.down_at
    assert threshold is not None
    if threshold.share == 1:
        return "all"
    return f"{'more than' if threshold.must_exceed else 'at least'} {threshold.share * 100:.10g} %"


def limits(counting: Counting, seconds: float, holidays: Sequence[dt.date], zone: str) -> Iterator[str]:
    """Yield the sentences on what any contract leaves out. ``seconds`` and ``holidays`` are those of the period."""
    if counting.min_outage_seconds and counting.down_at is None:
        yield _too_short(counting.min_outage_seconds)
    if counting.hours or holidays or counting.interval:
        time = f"{counting.hours} ({zone})" if counting.hours else "every hour of the day"
        if holidays:
            time += f", except on {join_names(f'{day.day} {day:%b}' for day in holidays)}"
        yield f"The time that counts is {time}. In this period, that is {seconds / 60:,.0f} minutes."
    if counting.max_maintenance_seconds == 0:
        yield "Planned work excuses no downtime under this contract."
    elif counting.max_maintenance_seconds is not None:
        allowance = _in_words(counting.max_maintenance_seconds)
        yield f"Planned work is an excuse until it has taken {allowance} of the time that counts."


def _too_short(least_seconds: float) -> str:
    if least_seconds % 1:  # outages are known to the second, so "over 5m" is stored as a little more than five minutes
        return f"An outage of {_in_words(least_seconds // 1)} or less does not count."
    return f"An outage of less than {_in_words(least_seconds)} does not count."


def _in_words(seconds: float) -> str:
    """Return a duration in the largest unit that divides it, such as ``4 hours`` or ``90 minutes``."""
    units = ((3_600, "hour"), (60, "minute"))
    size, unit = next((each for each in units if seconds % each[0] == 0), (1, "second"))
    return f"1 {unit}" if seconds == size else f"{seconds / size:,g} {unit}s"
