"""Find the kinds of request on which missed verdicts and credits rest (pure).

A result *rests* on a kind if most of its downtime goes without it. An estimate chooses the suspects. The logs are then
judged again without each, so that the figure which is promised for an option is the one that it gives.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from math import ceil, floor
from typing import NamedTuple

from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ReportedDowntime
from cfa.uptime.timeline import Uptime
from collector.logs.interval_sums import Sums
from fivenines.log_report.counted_log import WHOLE_LOG, CountedLog
from fivenines.log_report.intervals import Intervals, difference
from fivenines.log_report.kind_tally import WHOLE_SERVICE, KindTally, Suspect
from fivenines_core.model.spans import length
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import Part, ServiceOrPart
from fivenines_core.wire.traffic import OTHER

KINDS_MAX = 4
"""Each takes a further reading of the logs."""
LEAST_SHARE_TO_TRY = 1 / 3
LEAST_SHARE_UNTRIED = 2 / 3
"""The estimate is rough. It must be clear if the logs cannot be judged again, and may be less than half if they can."""
LONG_OUTAGE_SECONDS = 300
THE_SERVICE = "the service"


class JudgedLog(NamedTuple):
    """A log with the operator's report, followed by any statements."""

    log: CountedLog
    reports: Sequence[Report]

    def sums(self) -> Sums:
        """Return the sums of the time that the reports cover."""
        start = min(report.span.start for report in self.reports)
        end = max(report.span.end for report in self.reports)
        return self.log.sums.between(start, end)


type JudgeWithout = Callable[[str], JudgedLog | None]
"""A function that judges the logs without the requests of a matcher. It returns None if nothing is left to judge."""


class Doubt(NamedTuple):
    """A kind, and the ``names`` of the service and the tenants whose results rest on it.

    ``suspect`` has the counts of the first of them, and ``remaining`` its figures without that kind, if they are known.
    """

    suspect: Suspect
    names: list[str]
    remaining: Uptime | None = None
    may_hide_outage: bool = False
    is_tried: bool = False
    """True if the logs were judged again without the kind."""


class _Result(NamedTuple):
    about: ServiceOrPart
    period: Period
    figures: Uptime
    is_missed: bool

    @property
    def seconds(self) -> float:
        return self.figures.downtime_seconds or 0.0


def find_doubts(judged: JudgedLog, tally: KindTally, judge_without: JudgeWithout | None) -> Iterator[Doubt]:
    """Yield what the results rest on, beginning with that of the service. Each result gets at most one kind."""
    results = _results(judged)
    least_share = LEAST_SHARE_TO_TRY if judge_without else LEAST_SHARE_UNTRIED
    explained: set[str] = set()
    tried = 0
    for suspects in _suspects(judged.log, results, tally, least_share).values():
        unexplained = {name: suspect for name, suspect in suspects.items() if name not in explained}
        if not unexplained or tried == KINDS_MAX:
            continue
        tried += 1
        doubt = _try(unexplained, judged, judge_without) if judge_without else _untried(unexplained)
        if doubt is None:
            continue
        explained.update(doubt.names)
        may_hide = doubt.may_hide_outage or _may_replace_successes(doubt.suspect, tally, judged.sums())
        yield doubt._replace(may_hide_outage=may_hide)


def _untried(suspects: Mapping[str, Suspect]) -> Doubt:
    """Return the doubt about one kind, whose ``suspects`` are by the name of a result, from the estimate alone."""
    return Doubt(next(iter(suspects.values())), list(suspects))


def _try(suspects: Mapping[str, Suspect], judged: JudgedLog, judge_without: JudgeWithout) -> Doubt | None:
    """Judge the logs without one kind, and return the doubt about the results that then lose most of their downtime."""
    without = judge_without(next(iter(suspects.values())).kind.matcher)
    if without is None:
        return None
    before, after = _results(judged), _results(without)
    names = [name for name in suspects if name not in after or 2 * after[name].seconds < before[name].seconds]
    if not names:
        return None
    first = suspects[names[0]]
    remaining = after[names[0]].figures if names[0] in after else None
    may_hide = may_hide_outage(judged, without, is_dead=first.is_dead) or _have_own_slump(judged, without)
    return Doubt(first, names, remaining, may_hide, is_tried=True)


def _have_own_slump(judged: JudgedLog, without: JudgedLog) -> bool:
    """Return whether the requests that are left out have a slump among themselves.

    The outage of a rarely used route is too small to make one in the service.
    """
    everything = judged.sums()
    others = without.log.sums.between(everything.start[0], everything.start[-1] + INTERVAL_SECONDS)
    return any(Intervals(difference(everything, others)).slumps())


def _may_replace_successes(suspect: Suspect, tally: KindTally, sums: Sums) -> bool:
    """Return whether a suspect has a burst, or half of the failures in a slump, in the service or in any tenant."""
    own = tally.failures_of(suspect, sums)
    intervals = Intervals(sums)
    if suspect.is_dead:
        # Robots come in bursts, and at night they seem to make a slump. But a broken release under new paths, a new
        # host or a new user agent has never worked either, and its failures are the successes that are missing.
        return intervals.have_lost_successes_to(own)
    for slump in intervals.slumps():
        is_of_part = (own.part == slump.part) | (slump.part == WHOLE_SERVICE)
        if 2 * own.failed[is_of_part & (slump.start <= own.start) & (own.start < slump.end)].sum() >= slump.failed:
            return True
    return intervals.have_burst_of(own)


def _results(judged: JudgedLog) -> dict[str, _Result]:
    """Return the figures of the service and of each tenant. Those of a contract replace fivenines' own."""
    results = []
    for report in judged.reports:
        for part in report.parts:
            is_missed = part.uptime_verdict == "missed"
            results.append(_Result(Part(part.service, part.part), report.span, part, is_missed))
        for line in report.uptime:
            is_missed = line.uptime_verdict == "missed" or bool(line.credit)
            results += [_Result(each.about, report.span, each, is_missed) for each in line.single_lines]
    has_tenants = judged.log.parts != [WHOLE_LOG]
    return {each.about.name if has_tenants and isinstance(each.about, Part) else THE_SERVICE: each for each in results}


def _suspects(
    log: CountedLog, results: dict[str, _Result], tally: KindTally, least_share: float
) -> dict[str, dict[str, Suspect]]:
    """Return the suspects by their matcher and the name of a missed result, in the order in which to try them."""
    part_numbers = {name: number for number, name in enumerate(log.parts) if name != OTHER}
    part_numbers[THE_SERVICE] = WHOLE_SERVICE
    intervals_in = cache(lambda period: Intervals(log.sums.between(period.start, period.end)))
    by_matcher: dict[str, dict[str, Suspect]] = {}
    for name in sorted(results, key=lambda name: (name != THE_SERVICE, -results[name].seconds)):
        result = results[name]
        # If most of the downtime was given with --downtime, the result rests on that, and not on failed requests.
        is_given = 2 * length(log.downtime_in(result.period, [result.about])) > result.seconds
        if not result.is_missed or is_given or name not in part_numbers:
            continue
        weigh = partial(intervals_in(result.period).failure_costs, part_numbers[name])
        suspects = tally.suspects(part_numbers[name], least_share, weigh)
        for suspect in sorted(suspects, key=_likeliest_first):
            by_matcher.setdefault(suspect.kind.matcher, {})[name] = suspect
    return by_matcher


def _likeliest_first(suspect: Suspect) -> tuple[bool, bool, float, bool]:
    """Return a sort key. A dead host is the cause, even if the route that is called there has as many failures or more."""
    return (
        suspect.kind.must_be_dead and suspect.has_worked,
        suspect.has_worked,
        -round(suspect.share, 2),
        not suspect.kind.must_be_dead,
    )


def may_hide_outage(judged: JudgedLog, without: JudgedLog, *, is_dead: bool) -> bool:
    """Return whether most of a long outage goes with some requests, although little shows that the service worked.

    They are *dead* if they are for something that has never worked.
    """
    remaining_rows = [row for report in without.reports for row in report.downtime]
    for row in (row for report in judged.reports for row in report.downtime):
        if row.downtime_seconds < LONG_OUTAGE_SECONDS or 2 * _seconds_in(row, remaining_rows) >= row.downtime_seconds:
            continue
        # The intervals at its ends also have the requests before and after it.
        start = ceil(row.began_at / INTERVAL_SECONDS) * INTERVAL_SECONDS
        end = floor(row.ended_at / INTERVAL_SECONDS) * INTERVAL_SECONDS
        everything, others = judged.log.sums.between(start, end), without.log.sums.between(start, end)
        # A few successes do not show that it worked, since a proxy may serve some files itself.
        failing_intervals = set(everything.start[everything.failed > 0])
        has_worked = 2 * len(failing_intervals & set(others.start[others.good > 0])) >= len(failing_intervals)
        # Dead requests say nothing about the service, unless others have failed with them.
        if not has_worked and (others.failed.any() or not is_dead):
            return True
    return False


def _seconds_in(outage: ReportedDowntime, rows: Sequence[ReportedDowntime]) -> float:
    """Return the downtime of the rows that are about the same service or tenant as an outage, and overlap it."""
    overlapping = (row for row in rows if row.began_at < outage.ended_at and outage.began_at < row.ended_at)
    return sum(row.downtime_seconds for row in overlapping if row.service == outage.service)
