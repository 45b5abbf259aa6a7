"""The downtime of a service or a part is the share of its requests that failed, summed over time, paged or not."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.model import CHECKS, CLIENTS, PARTS, RARE_PART, SERVERS, WHOLE
from tests.worlds.traffic.truth import Failure, Span, TrafficTruth
from tests.worlds.world import Service

TOLERANCE = 0.1
MIN_REQUESTS, INTERVAL = 30, 300
DEAD_AFTER = 10
"""A quiet part is down once so many of its requests have failed in a row."""


def wrong_downtime(truth: TrafficTruth, service: Service) -> Iterator[Violation]:
    """Compare the downtime that fivenines shows at the end with the log of the requests."""
    shown = truth.record.downtime.get(service.name)
    end = truth.world.seconds
    if shown is None or any(each.end + truth.seconds_to_notice(each) > end for each in truth.faults(service.name)):
        return
    yield from _compare(truth, service, WHOLE, shown.seconds, ("missing_downtime", _rule_against_more(truth, service)))
    if service.traffic.label:
        for part in _parts_with_a_promise(truth, service):
            rules = _rule_against_less(truth, service, part), "false_part_downtime"
            yield from _compare(truth, service, part, shown_for_part(truth, service, part), rules)


def shown_for_part(truth: TrafficTruth, service: Service, part: str) -> float:
    """Return the downtime that fivenines shows for a part."""
    shown = truth.record.part_downtime.get(service.name, {})
    return shown.get(service.traffic.part_name(service.name, part), 0.0)


def _parts_with_a_promise(truth: TrafficTruth, service: Service) -> list[str]:
    """Return the parts that make 30 requests in five minutes, and the rare one if it dies."""
    source, first_interval = service.traffic.sources[0], Span(0, INTERVAL)
    parts = [each for each in PARTS if truth.counted(service, source, each, first_interval).requests >= MIN_REQUESTS]
    rare = [each for each in truth.faults(service.name) if each.part == RARE_PART]
    if any(each.end - each.at > each.seconds_for(DEAD_AFTER) for each in rare):
        parts.append(RARE_PART)
    return parts


def _compare(
    truth: TrafficTruth, service: Service, part: str, shown: float, rules: tuple[str, str]
) -> Iterator[Violation]:
    against_less, against_more = rules
    least, most = downtime_bounds(truth, service, part)
    subject = f"{service.name}/{part}" if part else service.name
    text = f"{subject} is charged {shown:.1f} s instead of {least:.1f} to {most:.1f} s"
    if least > 0 and not truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.has_clock_step):
        yield from truth.check(shown >= least, Violation(truth.world.seconds, against_less, text, service.name))
    yield from truth.check(shown <= most, Violation(truth.world.seconds, against_more, text, service.name))


def _rule_against_less(truth: TrafficTruth, service: Service, part: str) -> str:
    """Name a part's circumstances, so that each of them is counted."""
    failures = _failures_of(truth, service, part)
    if part == RARE_PART:
        return "quiet_part_downtime"
    if any(not each.is_of_checks and not each.is_counted_by_part for each in failures):
        return "balancer_downtime"
    if not any(each.is_serious for each in truth.faults(service.name) if each.part in (WHOLE, part)):
        return "unpaged_downtime"
    return "missing_part_downtime"


def _rule_against_more(truth: TrafficTruth, service: Service) -> str:
    """Name the circumstances, so that each of them is counted."""
    failures = truth.faults(service.name)
    if service.traffic.uptime_from:
        return "uptime_from"
    if any(act.is_excluded and act.part for act in truth.acts_about(service.name, "maintenance")):
        return "excluded_part_downtime"
    if _excluded(truth, service.name):
        return "excluded_downtime"
    if any(each.is_lone_client for each in failures):
        return "lone_client_downtime"
    if len({source for each in failures for source in each.sources}) > 1:
        return "charged_once"
    return "false_downtime"


def _counting_sources(service: Service) -> frozenset[str]:
    return frozenset(service.traffic.uptime_from or (CHECKS, SERVERS, CLIENTS))


def _failures_of(truth: TrafficTruth, service: Service, part: str) -> list[Failure]:
    """Return the failures that count for a part or the whole service, each with its share of those requests."""
    counting = _counting_sources(service)
    failures = [each for each in truth.faults(service.name) if each.sources & counting and not each.is_lone_client]
    if part == WHOLE:
        return failures
    return [replace(each, share=each.part_share) for each in failures if each.part in (WHOLE, part)]


def downtime_bounds(truth: TrafficTruth, service: Service, part: str) -> tuple[float, float]:
    """Return the least and the most downtime that is right."""
    failures = _failures_of(truth, service, part)
    shares = failed_shares(truth, service, part)
    sample = truth.sample_seconds(service)
    excluded = _excluded(truth, service.name)
    gaps = [_widened(gap, truth.source_delay(service)) for gap in _lossy_gaps(truth, service)]
    truth.allows(Allowance.UNCOUNTED_REQUESTS, gaps)
    truth.allows(Allowance.COUNT_ACROSS_A_WINDOW, excluded)
    perhaps_excluded = [_widened(each, sample) for each in excluded + _excluded(truth, service.needs)]
    least = _sum_outside(shares, gaps + perhaps_excluded)
    most = _sum_outside(shares, [_widened(each, -sample) for each in excluded])
    most += sum(_overweight_of_storm(truth, each) + _overhang(truth, each) for each in failures)
    margin = Allowance.SMALL_DOWNTIME.seconds + sum(service.every for each in failures if each.is_of_checks)
    is_mostly_rare = service.traffic.parts.get(RARE_PART, 0.0) > 1
    if part == RARE_PART or is_mostly_rare:  # its first and its last failed request lie within the failure
        margin += 2 * service.traffic.rare_every
    return least - max(TOLERANCE * least, margin), most + max(TOLERANCE * most, margin)


def _lossy_gaps(truth: TrafficTruth, service: Service) -> list[Span]:
    """Return the gaps that may lose downtime. After a delay or a restart, a metrics page still has every request."""
    sources = {source for each in truth.faults(service.name) for source in each.sources}
    gaps = truth.gaps(service, sources)
    counted_starts = {each.at for each in truth.faults(service.name) if not each.is_of_checks}
    are_all_counted = all(each.at in counted_starts for each in truth.faults(service.name))
    is_charged_by_counts = are_all_counted and not service.traffic.uptime_from
    if service.traffic.prometheus_every or not is_charged_by_counts or _excluded(truth, service.name):
        return gaps
    return gaps if truth.world.happenings(("reset",), service.name) else []


def failed_shares(truth: TrafficTruth, service: Service, part: str) -> list[float]:
    """Return the share that failed in each second. It is taken over each span in which nothing changes."""
    end = int(truth.world.seconds)
    edges = {int(at) for each in truth.world.events for at in (each.at, each.end) if 0 < at < end}
    shares = []
    for since, until in pairwise(sorted({0, end, *edges})):
        shares += [_failed_share(truth, service, part, Span(since, until))] * (until - since)
    return shares


def _failed_share(truth: TrafficTruth, service: Service, part: str, span: Span) -> float:
    """Return the share that failed by the worst source. Without a request, it is the probability."""
    windows = [act for act in truth.acts_about(service.name, "maintenance") if act.at < span.at + 1 <= act.end]
    excluded_parts = [act.part for act in windows if act.is_excluded and act.part and part in (WHOLE, act.part)]
    ongoing = [each for each in _failures_of(truth, service, part) if each.at <= span.at < each.end]
    if any(each.is_of_checks for each in ongoing):
        return 1.0
    sources = _counting_sources(service).intersection(service.traffic.sources)
    if any(each.is_lone_client and each.at <= span.at < each.end for each in truth.faults(service.name)):
        sources -= {CLIENTS}
    shares = []
    for source in sources:
        requests, failed = truth.counted(service, source, part, span)
        failed -= sum(truth.counted(service, source, each, span).failed for each in excluded_parts)
        if requests:
            shares.append(failed / requests)
    return max(shares or [each.share for each in ongoing], default=0.0)


def _overweight_of_storm(truth: TrafficTruth, failure: Failure) -> float:
    """Return what the two counts at the ends of a retry storm can add, unless checks show when it began and ended."""
    if not truth.allows(Allowance.STORM_IN_A_COUNT, failure.storm > 1 and not _is_timed_by_checks(truth, failure)):
        return 0.0
    # Its share of a count's requests exceeds its share of that count's time by at most this.
    excess = (failure.storm**0.5 - 1) / (failure.storm**0.5 + 1)
    return failure.share * excess * sum(truth.blur(failure.service, at) for at in (failure.at, failure.end))


def _overhang(truth: TrafficTruth, failure: Failure) -> float:
    """Return what is added because a count's failures are spread over all the time that it covers."""
    one_count = failure.share * truth.sample_seconds(failure.service)
    # Samples that Prometheus took before the clock was set back are dated by their arrival, so miss the checks' outage.
    steps = truth.world.happenings(("clock",), "") if failure.service.traffic.prometheus_every else []
    delay = truth.source_delay(failure.service)
    if truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, any(failure.at <= each.at <= failure.end + delay for each in steps)):
        return failure.share * delay
    pauses = truth.world.happenings(("idle",), failure.service.name)
    if truth.allows(Allowance.COUNT_BEFORE_A_PAUSE, any(each.at == failure.end for each in pauses)):
        return one_count
    if truth.allows(Allowance.STAGGERED_SOURCES, len(failure.sources) > 1 and not _is_timed_by_checks(truth, failure)):
        return one_count / 2
    return 0.0


def _is_timed_by_checks(truth: TrafficTruth, failure: Failure) -> bool:
    return any(each.is_of_checks and each.at == failure.at for each in truth.faults(failure.service.name))


def _excluded(truth: TrafficTruth, name: str | None) -> list[Span]:
    windows = truth.acts_about(name, "maintenance")
    return [Span(act.at, act.end) for act in windows if act.is_excluded and not act.part]


def _widened(span: Span, seconds: float) -> Span:
    return Span(span.at - seconds, span.end + seconds)


def _sum_outside(shares: list[float], spans: list[Span]) -> float:
    return sum(share for second, share in enumerate(shares) if not any(each.at <= second < each.end for each in spans))
