"""Word the gaps of a report's lines, and what they could change (pure).

A line has only the gaps that matter to it: its ``gaps`` could change a result, and its ``long_gaps`` could not.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering import wording
from cfa.uptime.service_gaps import could_miss
from cfa.uptime.timeline import Uptime
from fivenines_core.model.gap_wording import named_gaps, no_requests, refused_requests, shared_gaps
from fivenines_core.model.part_wording import common_label, plural_label
from fivenines_core.model.spans import Span, length, union
from fivenines_core.wire.part import Part

MAX_SERVICES = 3
MAX_TENANTS = 3


def gaps_in_brief(gaps: Sequence[Span]) -> str:
    """Return ``a gap of 1 h 25 min`` or ``3 gaps of 4 h in all``."""
    total = wording.duration(length(gaps))
    return f"a gap of {total}" if len(gaps) == 1 else f"{len(gaps):,} gaps of {total} in all"


def doubt_about(verdicts: Sequence[Uptime], line: ServiceUptime) -> str:
    """Return the words to put after some verdicts, or "" if the gaps of a line could change none of them."""
    gaps = line.gaps
    if not gaps or not any(could_miss(each, line.possible_gap_seconds) for each in verdicts):
        return ""
    if any(each.uptime_verdict == "missed" for each in verdicts):  # no gap can undo a miss
        return f"{gaps_in_brief(gaps)} could make more of them miss"
    return f"{gaps_in_brief(gaps)} could change that"


def gaps_outcome(report: Report) -> str:
    """Return the clause on gaps for a headline or a subject, or "" if none could change a result."""
    lines = [line for line in report.uptime if line.gaps]
    if not lines:
        return "unknown time could change a result" if any(line.is_unknown_decisive for line in report.uptime) else ""
    requests = "counted requests" if any(line.left_out_gaps for line in lines) else "requests"
    return f"{gaps_in_brief(_gaps_of(lines))} without {requests} could change {_at_stake(lines, report)}"


def gap_lines(report: Report) -> Iterator[tuple[str, str]]:
    """Yield the operator's labelled lines on gaps. The parts of a service share its gaps, and so share a line."""
    by_service = defaultdict(list)
    for line in report.uptime:
        if named_gaps(line):
            by_service[line.about.service].append(line)
    # The gaps that could change a result come first.
    services = sorted(by_service, key=lambda service: not any(line.gaps for line in by_service[service]))
    for service in services[:MAX_SERVICES]:
        lines = by_service[service]
        subject = "The service as a whole" if report.judges_tenants else report.title_of(service)
        label = "Gap" if len(_gaps_of(lines)) == 1 else "Gaps"
        advice = f"Ask the team whether it was an outage, which {_effect(lines, report)}."
        yield label, f"{_described(subject, lines, report)} {advice}"
    if more := services[MAX_SERVICES:]:
        yield "Other services with gaps", f"{len(more):,}"


def gap_note(line: ServiceUptime, report: Report) -> str:
    """Return what a customer reads of a line's gaps, or "" if it has none."""
    if not named_gaps(line):
        return ""
    if line.members:
        subject = "At least one of the services"
    elif isinstance(line.about, Part):
        subject = "The service as a whole"
    else:
        subject = "The service"
    return f"{_described(subject, [line], report)} If it was an outage, it {_effect([line], report)}."


def _gaps_of(lines: Iterable[ServiceUptime]) -> list[Span]:
    return union(gap for line in lines for gap in named_gaps(line))


def _described(subject: str, lines: Sequence[ServiceUptime], report: Report) -> str:
    sentences = [*_what_happened(subject, lines, report), _how_counted(lines, report)]
    possible_seconds = max(line.possible_gap_seconds for line in lines)
    # The reader would wonder how a gap that is shorter than the remaining budget could cause a miss.
    if any(could_miss(line, line.possible_gap_seconds) and not could_miss(line, length(line.gaps)) for line in lines):
        sentences.append(f"As downtime, it could count for up to {wording.duration(possible_seconds)}.")
    return " ".join(sentences)


def _what_happened(subject: str, lines: Sequence[ServiceUptime], report: Report) -> Iterator[str]:
    """Yield a sentence on the gaps of whole services, which the ``subject`` names, and one on those of each tenant."""
    singles = [each for line in lines for each in line.single_lines]
    if shared := union(gap for line in singles for gap in shared_gaps(line)):
        left_out = union(gap for line in lines for gap in line.left_out_gaps)
        yield no_requests(subject, shared, report.time_zone, left_out)
    refused = [line for line in singles if line.refused_gaps]
    for line in refused[:MAX_TENANTS]:
        tenant = line.service if len({each.about.service for each in singles}) > 1 else line.about.name
        yield refused_requests(tenant, line.refused_gaps, report.time_zone)
    if more := refused[MAX_TENANTS:]:
        yield f"The same happened to {len(more):,} more."


def _effect(lines: Sequence[ServiceUptime], report: Report) -> str:
    if decisive := [line for line in lines if line.gaps]:
        return f"could change {_at_stake(decisive, report)}"
    # An operator's report may also list customers, whose credits the same gap could change.
    return f"would add to the downtime, but not change {'this result' if report.contract else 'the missed objective'}"


def _how_counted(lines: Sequence[ServiceUptime], report: Report) -> str:
    unwatched_seconds = round(max(line.unwatched_gap_seconds for line in lines))
    # A contract by intervals takes even unwatched time to be up, if it has a figure at all.
    is_by_intervals = report.contract is not None and report.contract.counting.interval is not None
    if not unwatched_seconds or (is_by_intervals and any(line.uptime is not None for line in lines)):
        return "That time is not counted as downtime."
    if unwatched_seconds >= round(length(_gaps_of(lines))):
        return "That time was not watched, and is left out of the uptime."
    unwatched = wording.duration(unwatched_seconds)
    return f"That time is not counted as downtime, and the {unwatched} of it that was not watched is left out of the uptime."


def _at_stake(lines: Sequence[ServiceUptime], report: Report) -> str:
    """Name what the gaps of some lines could change.

    A line has gaps only if they matter. If they cannot make it miss, they could change its credit or, without a
    contract, the verdict of one of its parts.
    """
    is_only_line = len(report.uptime) == 1
    if any(could_miss(line, line.possible_gap_seconds) for line in lines):
        return "the result" if is_only_line else "a result"
    if report.contract:
        return "the credit" if is_only_line else "a credit"
    services = {line.service for line in lines}
    label = common_label(part.label for part in report.parts if part.service in services)
    return f"the result for some {plural_label(wording.part_noun(label))}"
