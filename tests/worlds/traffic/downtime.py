"""A service's downtime is the share of its requests that failed, summed over time, and is charged once."""

from collections.abc import Iterator

from tests.worlds.rules.allowances import Allowance
from tests.worlds.rules.truth import Violation
from tests.worlds.traffic.model import CHECKS, CLIENTS, SERVERS
from tests.worlds.traffic.truth import ALLOWED_SHARE, Failure, Span, TrafficTruth
from tests.worlds.world import Service

TOLERANCE = 0.2


def wrong_downtime(truth: TrafficTruth, service: Service) -> Iterator[Violation]:
    """Compare the downtime that fivenines shows at the end with the log of the requests."""
    shown = truth.record.downtime.get(service.name)
    end = truth.world.seconds
    if shown is None or any(each.end + truth.seconds_to_notice(each) > end for each in truth.faults(service.name)):
        return
    least, most = downtime_bounds(truth, service)
    text = f"{service.name} is charged {shown.seconds:.1f} s instead of {least:.1f} to {most:.1f} s"
    if least > 0 and not truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.has_clock_step):
        yield from truth.check(shown.seconds >= least, Violation(end, "missing_downtime", text, service.name))
    yield from truth.check(
        shown.seconds <= most, Violation(end, _rule_against_more(truth, service), text, service.name)
    )


def _rule_against_more(truth: TrafficTruth, service: Service) -> str:
    """Name the circumstances, so that each of them is counted."""
    failures = truth.faults(service.name)
    if service.traffic.uptime_from:
        return "uptime_from"
    if _excluded(truth, service.name):
        return "excluded_downtime"
    if any(each.is_lone_client for each in failures):
        return "lone_client_downtime"
    if len({source for each in failures for source in each.sources}) > 1:
        return "charged_once"
    return "false_downtime"


def downtime_bounds(truth: TrafficTruth, service: Service) -> tuple[float, float]:
    """Return the least and the most downtime that is right."""
    counting = frozenset(service.traffic.uptime_from or (CHECKS, SERVERS, CLIENTS))
    failures = [each for each in truth.all_faults[service.name] if each.sources & counting and not each.is_lone_client]
    shares = [_failed_share(truth, failures, second) for second in range(int(truth.world.seconds))]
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
    return least - max(TOLERANCE * least, margin), most + max(TOLERANCE * most, margin)


def _lossy_gaps(truth: TrafficTruth, service: Service) -> list[Span]:
    """Return the gaps that may lose downtime. After a mere delay, a metrics page still has every request."""
    sources = {source for each in truth.faults(service.name) for source in each.sources}
    gaps = truth.gaps(service, sources)
    is_charged_by_counts = sources - {CHECKS} and not service.traffic.uptime_from
    if service.traffic.prometheus_every or not is_charged_by_counts or _excluded(truth, service.name):
        return gaps
    delays = [Span(each.at, each.end) for each in truth.world.events if each.kind in ("pause", "unreadable")]
    return [] if all(gap in delays for gap in gaps) else gaps


def _failed_share(truth: TrafficTruth, failures: list[Failure], second: int) -> float:
    """Return the share that failed in a second, by the worst source. Without a request, it is the probability."""
    ongoing = [each for each in failures if each.at <= second < each.end]
    if all(each.share <= ALLOWED_SHARE for each in ongoing):  # the log may also hold a lone client's failures
        return sum(each.share for each in ongoing)
    if any(each.is_of_checks for each in ongoing):
        return 1.0
    by_source = truth.record.counts[ongoing[0].service.name]
    counts = [by_source[source][second] for each in ongoing for source in each.sources]
    shares = [count.failed / count.requests for count in counts if count.requests]
    return max(shares or [each.share for each in ongoing])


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
    return [Span(act.at, act.end) for act in truth.acts_about(name, "maintenance") if act.is_excluded]


def _widened(span: Span, seconds: float) -> Span:
    return Span(span.at - seconds, span.end + seconds)


def _sum_outside(shares: list[float], spans: list[Span]) -> float:
    return sum(share for second, share in enumerate(shares) if not any(each.at <= second < each.end for each in spans))
