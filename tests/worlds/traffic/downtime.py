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
SLOT, MINUTE = 10, 60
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
    true = _true_downtime(truth, service, part)
    error = allowed_error(truth, service, true)
    subject = f"{service.name}/{part}" if part else service.name
    text = f"{subject} is charged {shown:.1f} s instead of {true:.1f} ± {error:.1f} s"
    # A time of day that passes twice can be down only once.
    if true > error and not truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.has_clock_step):
        yield from truth.check(shown >= true - error, Violation(truth.world.seconds, against_less, text, service.name))
    yield from truth.check(shown <= true + error, Violation(truth.world.seconds, against_more, text, service.name))


def allowed_error(truth: TrafficTruth, service: Service, true_seconds: float) -> float:
    """Return how far a figure may be from the truth."""
    return max(TOLERANCE * true_seconds, Allowance.COUNTED_DOWNTIME.seconds, truth.sample_seconds(service))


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


def _true_downtime(truth: TrafficTruth, service: Service, part: str) -> float:
    """Return the downtime outside planned work. Work on a needed service counts as that while it is down."""
    planned = _excluded(truth, service.name)
    for window in _excluded(truth, service.needs):
        causes = [
            each
            for each in truth.faults(service.needs)
            if each.is_wide and each.at < window.end and window.at < each.end
        ]
        planned += [Span(max(window.at, each.at), min(window.end, each.end)) for each in causes]
    # The manual's rules take planned work off the checks to the second, and off requests in whole slots.
    planned_slots = [_whole_slots(each, truth.world.epoch) for each in planned]
    of_checks = [Span(each.at, each.end) for each in _failures_of(truth, service, part) if each.is_of_checks]
    unused = list(_unused_edges(truth, service, part))
    seconds = 0.0
    for second, share in enumerate(failed_shares(truth, service, part)):
        excused = planned if _is_within(second, of_checks) else planned_slots + unused
        if not _is_within(second, excused):
            seconds += share
    return seconds + sum(_silence_after(truth, each, part) for each in _failures_of(truth, service, part))


def _unused_edges(truth: TrafficTruth, service: Service, part: str) -> Iterator[Span]:
    """Yield the times of a rare caller's failure before its first request and after its last. Nobody experienced them."""
    is_mostly_rare = service.traffic.parts.get(RARE_PART, 0.0) > 1
    if service.traffic.rare_every <= MINUTE or not (part == RARE_PART or is_mostly_rare):
        return
    for failure in _failures_of(truth, service, part):
        if failure.is_of_checks:
            continue
        counts = truth.record.counts[service.name, min(failure.sources), part][: int(failure.end)]
        if used := [second for second, count in enumerate(counts) if count.requests and second >= failure.at]:
            yield Span(failure.at, used[0])
            yield Span(used[-1] + 1, failure.end)


def _silence_after(truth: TrafficTruth, failure: Failure, part: str) -> float:
    """Return the downtime after the callers have given up. By the manual, their last slot stands for up to a minute."""
    for pause in truth.world.happenings(("idle",), failure.service.name):
        if pause.at == failure.end and pause.part in (WHOLE, part) and not failure.is_of_checks:
            rest_of_interval = -(truth.world.epoch + pause.at) % INTERVAL
            last_slot = _whole_slots(Span(pause.at - 1, pause.at), truth.world.epoch)
            counts = [truth.counted(failure.service, source, part, last_slot) for source in failure.sources]
            share = max(failed / requests if requests else failure.share for requests, failed in counts)
            return share * min(MINUTE - SLOT, pause.seconds, rest_of_interval)
    return 0.0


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
    # While the centre is paused, nothing probes. Unwatched time is no downtime, unless requests were counted in it.
    if any(each.at <= span.at < each.end for each in truth.world.happenings(("pause",), "centre")):
        ongoing = [each for each in ongoing if not each.is_of_checks]
    of_checks = 0.0
    if any(each.is_of_checks for each in ongoing):
        errors = [each for each in truth.world.happenings(("error",), service.name) if each.at <= span.at < each.end]
        of_checks = max(1 - each.spared_addresses / service.addresses for each in errors)
    sources = _counting_sources(service).intersection(service.traffic.sources)
    if any(each.is_lone_client and each.at <= span.at < each.end for each in truth.faults(service.name)):
        sources -= {CLIENTS}
    shares = []
    for source in sources:
        requests, failed = truth.counted(service, source, part, span)
        failed -= sum(truth.counted(service, source, each, span).failed for each in excluded_parts)
        if requests:
            shares.append(failed / requests)
    of_requests = shares or [each.share for each in ongoing if not each.is_of_checks]
    return max([of_checks, *of_requests])


def _excluded(truth: TrafficTruth, name: str | None) -> list[Span]:
    windows = truth.acts_about(name, "maintenance")
    return [Span(act.at, act.end) for act in windows if act.is_excluded and not act.part]


def _whole_slots(span: Span, epoch: float) -> Span:
    return Span(span.at - (epoch + span.at) % SLOT, span.end + -(epoch + span.end) % SLOT)


def _is_within(second: int, spans: list[Span]) -> bool:
    return any(each.at <= second < each.end for each in spans)
