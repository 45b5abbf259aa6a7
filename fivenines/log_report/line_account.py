"""Say what has become of the lines of the files that were read (shell)."""

from collections.abc import Iterator

from cfa.reports.model.period import Period
from collector.logs.server_gaps import describe_gaps
from collector.logs.verdicts import COUNTED, Verdict
from fivenines.log_report.reading import LogReading
from fivenines.log_report.wording import unreadable_lines
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX

_LEFT_OUT = {
    Verdict.CALLERS_FAULT: "4xx",
    Verdict.LEFT_AT_ONCE: "the caller left within a second",
    Verdict.EXCLUDED: "--excluded",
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
    files = "1 file" if len(reading.files.paths) == 1 else f"{len(reading.files.paths):,} files"
    lines = "1 line" if reading.tally.lines == 1 else f"{reading.tally.lines:,} lines"
    return f"Read {lines} from {files}, in {join_names(reading.judge.format_names)}"


def _counts(reading: LogReading) -> dict[str, str]:
    failures = {
        "5xx or no response": reading.tally.of(Verdict.FAILED),
        "the caller gave up": reading.tally.of(Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED),
        "the proxy had lost their route": reading.tally.of(Verdict.LOST_ROUTE),
        "--fails-after": reading.tally.of(Verdict.TOO_SLOW),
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
    if reading.judge.has_local_times:
        yield f"The log's times have no offset, and are taken to be in {zone}. --time-zone sets that."
    yield from _left_out_by_time(reading, period, now)


def _left_out_by_time(reading: LogReading, period: Period, now: float) -> Iterator[str]:
    sums = reading.sums
    if dropped := reading.tally.of(*COUNTED) - sums.requests():
        first = f"{period.local(sums.first_at):%d %b %Y %H:%M}"
        yield f"The log is taken to begin on {first}. Earlier requests are left out: {dropped:,}."
    if outside := sums.requests(end=now) - sums.requests(period.start, min(period.end, now)):
        yield f"Requests outside {period.name}, which this report does not cover: {outside:,}."
    if ahead := sums.requests(start=now):
        yield f"Requests that are dated in the future are left out: {ahead:,}. Check the server's clock, and --time-zone."


def caveats(reading: LogReading, period: Period) -> Iterator[str]:
    """Yield what the reader should know before trusting the figures."""
    yield from unreadable_lines(reading.unreadable.count_in(period))
    yield from describe_gaps(reading.servers.gaps(), (period.start, period.end), period.zone)
    if len(reading.compose_services) > 1:
        yield (
            f"{join_names(sorted(reading.compose_services))} have each logged requests. If one passes them on to another, "
            "they count twice; then read the output of `docker compose logs SERVICE` for the outer one."
        )
    if former := reading.tally.of(Verdict.FORMER_ROUTE):
        yield (
            f"Requests for a route that the proxy had lacked for over a day are left out, as if it had been removed: "
            f"{former:,}. If a service was dead for longer, give that time with --downtime."
        )
    if reading.unnamed_seconds:
        yield (
            f"The first {duration(reading.unnamed_seconds)} are left out, since requests with a part begin only after "
            "them, apart from any strays. Without --part, they count."
        )
    if reading.judge.places.has_overflowed:
        yield f"Parts beyond the first {HIGHEST_PARTS_MAX:,} count as other. Use --part-pattern to match only real ones."
