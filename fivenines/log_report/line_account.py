"""Say what has become of the lines of the files that were read (shell)."""

from collections.abc import Iterator

from cfa.reports.model.period import Period
from collector.logs.verdicts import COUNTED, FAILURES, Verdict
from fivenines.log_report.reading import LogReading
from fivenines.log_report.remedies import describe_untimed
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX

_LEFT_OUT = {
    Verdict.CALLERS_FAULT: "4xx",
    Verdict.LEFT_AT_ONCE: "the caller left within a second",
    Verdict.EXCLUDED: "--excluded",
    Verdict.NO_REQUEST: "TCP connections or WebSockets",
    Verdict.OWN_PROBE: "probes of fivenines",
}


def account_of_lines(reading: LogReading) -> list[str]:
    """Return how many lines were read, and how they count."""
    files = "1 file" if reading.files == 1 else f"{reading.files:,} files"
    lines = "1 line" if reading.lines == 1 else f"{reading.lines:,} lines"
    failures = {
        "5xx or no response": reading.lines_with(Verdict.FAILED),
        "the caller gave up": reading.lines_with(Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED),
        "--fails-after": reading.lines_with(Verdict.TOO_SLOW),
    }
    return [
        f"Read {lines} from {files}, in {join_names(each.name for each in reading.parser.seen)}",
        f"  good        {reading.lines_with(Verdict.GOOD):,}",
        f"  failed      {_with_reasons(failures)}",
        f"  left out    {_with_reasons({text: reading.lines_with(each) for each, text in _LEFT_OUT.items()})}",
        f"  unreadable  {reading.unreadable_lines:,}",
    ]


def _with_reasons(counts: dict[str, int]) -> str:
    reasons = "; ".join(f"{reason}: {count:,}" for reason, count in counts.items() if count)
    return f"{sum(counts.values()):,} ({reasons})" if reasons else "0"


def caveats(reading: LogReading, period: Period, zone: str, now: float) -> Iterator[str]:
    """Yield what the reader should know before trusting the figures. ``zone`` is that of times without an offset."""
    if untimed := reading.lines_with(Verdict.GAVE_UP_UNTIMED):
        share = describe_untimed(untimed, reading.lines_with(*FAILURES))
        yield f"""{share} To leave them out, add --excluded 'status="499"'."""
    if reading.unnamed_seconds:
        yield f"The first {duration(reading.unnamed_seconds)} are left out, since no request in them has a part. Without --part, they count."
    if reading.judge.times.has_assumed_zone:
        yield f"The log's times have no offset, and are taken to be in {zone}. --time-zone sets that."
    if reading.judge.places.has_overflowed:
        yield f"Parts beyond the first {HIGHEST_PARTS_MAX:,} count as other. Use --part-pattern to match only real ones."
    if reading.sums.first_at < period.start or reading.sums.last_at >= min(period.end, now):
        inside = reading.sums.between(period.start, min(period.end, now))
        outside = reading.lines_with(*COUNTED) - int(inside.good.sum() + inside.failed.sum())
        if outside:
            yield f"The report leaves out the requests that lie outside its period or in the future: {outside:,}."
