"""Say which missed verdicts and credits rest on one doubtful kind of failed request (pure).

For example, if most of a tenant's failures are callers that gave up waiting, the operator should know that before
paying a credit. The note names the kind, and the ``--excluded`` matcher that would leave it out.
"""

import shlex
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache

from cfa.reports.model.report import Report
from fivenines.log_report.counted_log import CountedLog
from fivenines.log_report.doubtful_kinds import DoubtfulKind
from fivenines.log_report.kind_tally import WHOLE_SERVICE, KindTally, Majority
from fivenines_core.model.formatting import join_names
from fivenines_core.model.spans import length
from fivenines_core.wire.part import Part
from fivenines_core.wire.traffic import OTHER

NOTES_MAX = 4
NAMES_MAX = 4
THE_SERVICE = "the service"


def what_results_rest_on(
    reports: Sequence[Report], tally: KindTally, log: CountedLog, known_robot: str | None
) -> Iterator[str]:
    """Yield a note for each kind on which a result rests, beginning with the kind that has the most failures.

    If the report already points out a suspected robot, ``known_robot`` is the matcher of its route. That route gets no
    second note.
    """
    majorities_in = cache(tally.majorities)
    part_numbers = {name: number for number, name in enumerate(log.parts) if name != OTHER}
    part_numbers[THE_SERVICE] = WHOLE_SERVICE
    by_kind: defaultdict[DoubtfulKind, dict[str, Majority]] = defaultdict(dict)
    for report in reports:
        for name in _missed_in(report, log):
            if name not in part_numbers:
                continue
            majority = majorities_in((report.span.start, report.span.end)).get(part_numbers[name])
            if majority and majority.kind.matcher != known_robot:
                by_kind[majority.kind][name] = majority
    ranked = sorted(by_kind.items(), key=lambda item: -max(each.failures for each in item[1].values()))
    for kind, by_name in ranked[:NOTES_MAX]:
        yield _note(kind, by_name)


def _missed_in(report: Report, log: CountedLog) -> Iterator[str]:
    """Yield the service and the tenants whose failed requests have made them miss their target or earn a credit."""
    lines = [line for line in report.uptime if line.uptime_verdict == "missed" or line.credit]
    missed = {each.about: each.downtime_seconds for line in lines for each in line.single_lines}
    for part in report.parts:
        if part.uptime_verdict == "missed":
            missed[Part(part.service, part.part)] = part.downtime_seconds
    for name, downtime_seconds in missed.items():
        # If most of the downtime was given with --downtime, the result rests on that, and not on failed requests.
        given_seconds = length(log.downtime_in(report.span, [name]))
        if 2 * given_seconds <= (downtime_seconds or 0.0):
            yield name.name if isinstance(name, Part) else THE_SERVICE


def _note(kind: DoubtfulKind, by_name: Mapping[str, Majority]) -> str:
    names = sorted(by_name, key=lambda name: -by_name[name].failures)
    if more := names[NAMES_MAX:]:
        names[NAMES_MAX:] = [f"{len(more):,} more"]
    # The service's failures include those of its tenants.
    summed = [by_name[THE_SERVICE]] if THE_SERVICE in by_name else by_name.values()
    failures = sum(each.failures for each in summed)
    all_failures = sum(each.all_failures for each in summed)
    return (
        f"The result for {join_names(names)} rests on {kind.requests}: they are {failures:,} of {all_failures:,} "
        f"failures. {kind.reason} --excluded {shlex.quote(kind.matcher)} leaves them out, but {kind.risk}."
    )
