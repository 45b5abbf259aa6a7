"""Say what has become of the lines of the files that were read (shell).

A document shows a note without those of its sentences that have an option. So a remedy is a sentence of its own.
"""

from collections.abc import Iterable, Iterator

import numpy as np
from numpy.typing import NDArray

from cfa.reports.model.period import Period
from collector.logs.server_gaps import describe_gaps
from collector.logs.verdicts import COUNTED, Verdict
from fivenines.log_report.reading import LogReading
from fivenines.log_report.wording import unreadable_lines
from fivenines_core.model.formatting import duration, join_first_names, join_names, plural
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER

_LEFT_OUT = {
    Verdict.CALLERS_FAULT: "4xx",
    Verdict.LEFT_AT_ONCE: "the caller left within a second",
    Verdict.EXCLUDED: "excluded by a rule",
    Verdict.HEALTH_CHECK: "health checks",
    Verdict.NO_REQUEST: "TCP connections, WebSockets or the proxy's own",
    Verdict.NO_BACKEND: "for no backend of HAProxy",
    Verdict.NO_ROUTE: "for no route of the proxy",
    Verdict.FORMER_ROUTE: "for a removed route",
    Verdict.OWN_PROBE: "probes of fivenines",
}


def account_of_lines(reading: LogReading) -> list[str]:
    """Return how many lines were read, and how they count, as a table."""
    return [_what_was_read(reading), *(f"  {kind:<12}{count}" for kind, count in _counts(reading).items())]


def account_in_sentences(reading: LogReading) -> str:
    """Return the same for the report."""
    counts = (f"{kind.capitalize()}: {count}." for kind, count in _counts(reading).items())
    return " ".join([f"{_what_was_read(reading)}.", *counts])


def _what_was_read(reading: LogReading) -> str:
    files = plural(len(reading.files.paths), "file")
    lines = plural(reading.tally.lines, "line")
    return f"Read {lines} from {files}, in {join_names(reading.judge.format_names)}"


def _counts(reading: LogReading) -> dict[str, str]:
    failures = {
        "5xx or no response": reading.tally.of(Verdict.FAILED),
        "the caller gave up": reading.tally.of(Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED),
        "the proxy had lost their route": reading.tally.of(Verdict.LOST_ROUTE),
        "too slow": reading.tally.of(Verdict.TOO_SLOW),
    }
    return {
        "good": f"{reading.tally.of(Verdict.GOOD):,}",
        "failed": _with_reasons(failures),
        "left out": _with_reasons({text: reading.tally.of(each) for each, text in _LEFT_OUT.items()}),
        "unreadable": f"{reading.tally.unreadable:,}",
        "other lines": f"{reading.tally.of(Verdict.NOTE):,}",
    }


def _with_reasons(counts: dict[str, int]) -> str:
    reasons = "; ".join(f"{reason}: {count:,}" for reason, count in counts.items() if count)
    return f"{sum(counts.values()):,} ({reasons})" if reasons else "0"


def remarks(reading: LogReading, period: Period, zone: str, now: float) -> Iterator[str]:
    """Yield notes on files and requests that were left out, and on the time ``zone`` of times without an offset."""
    for copy, original in reading.files.copies.items():
        yield f"{copy} is not counted, because its lines are in {original} too."
    for overlap in reading.overlaps:
        yield f"{overlap.path} repeats {overlap.requests:,} lines of {overlap.original}, which count once."
    if reading.judge.has_local_times:
        yield f"The log's times have no offset, and are taken to be in {zone}. Set that with --time-zone."
    yield from _left_out_by_time(reading, period, now)


def _left_out_by_time(reading: LogReading, period: Period, now: float) -> Iterator[str]:
    sums = reading.sums
    dropped = reading.tally.of(*COUNTED) - sums.requests()
    outside = sums.requests(end=now) - sums.requests(period.start, min(period.end, now))
    if sums.first_at < period.start:  # where the log begins makes no difference to a later period
        outside += dropped
    elif dropped:
        first = f"{period.local(sums.first_at):%d %b %Y %H:%M}"
        yield f"The log is taken to begin on {first}. Earlier requests are left out: {dropped:,}."
    if outside:
        yield f"Requests outside {period.name}, which this report does not cover: {outside:,}."
    if ahead := sums.requests(start=now):
        yield f"Requests that are dated in the future are left out: {ahead:,}. Check the server's clock, and --time-zone."


def caveats(reading: LogReading, period: Period) -> Iterator[str]:
    """Yield what the reader should know before trusting the figures."""
    span = period.start, period.end
    for note in unreadable_lines(reading.unreadable.count_in(span)):
        yield f"{note} One is in {reading.unreadable.place_in(span)}."
    if damaged := sorted(map(str, reading.lost_lines.damage.places)):
        yield f"Damaged files, with NUL bytes or nothing in place of lines: {join_first_names(damaged)}."
    yield from describe_gaps(reading.lost_lines.servers.gaps(), span, period.zone)
    services = [name for name, times in reading.compose_services.items() if _count_in(period, times)]
    if len(services) > 1:
        yield (
            f"{join_names(sorted(services))} have each logged requests. If one passes them on to another, they may "
            "count twice. Then give --log the output of `docker compose logs SERVICE` for the outer one."
        )
    if former := _count_in(period, reading.former_route_times):
        yield (
            f"Requests for a route that the proxy had lacked for over a day are left out: {former:,}. "
            "Unless it came back, it is taken to have been removed."
        )
    if reading.unnamed_seconds and period.start <= reading.sums.first_at:
        yield (
            f"The first {duration(reading.unnamed_seconds)} of the logs are left out, since requests with a part begin "
            "only after them, apart from any strays. Without --part, they count."
        )
    if unprintable := _count_in(period, reading.unprintable_part_times):
        yield (
            "Requests whose part has an invisible character, such as a no-break space or the joiner in an emoji, count "
            f"as other: {unprintable:,}. Correct the name in the log, or cut the character off with --part-pattern."
        )
    if reading.judge.places.has_overflowed and reading.judge.parts.get(OTHER) in reading.sums.between(*span).part:
        yield (
            f"The logs have over {HIGHEST_PARTS_MAX:,} parts, and those that were read last count as other. "
            "Use --part-pattern to match only real ones."
        )


def _count_in(period: Period, times: Iterable[NDArray[np.float64]]) -> int:
    return sum(int(np.count_nonzero((period.start <= some) & (some < period.end))) for some in times)
