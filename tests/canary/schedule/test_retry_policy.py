"""The retry policy of one check, in virtual time: its schedule, and its bounds under random failures."""

import heapq
import itertools
import math
import random
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any

import pytest

from canary.schedule.retry_policy import RetryPolicy, RetrySettings, Trigger

ADDRESS = "192.0.2.1:443"
INTERVALS = (1.0, 2.0, 5.0, 10.0, 30.0, 45.0, 60.0, 300.0, 3600.0)
WAITS = ((2.0,), (3.0, 30.0), (45.0,), (300.0,))
Service = Callable[[float], tuple[bool, float]]
"""Returns whether a probe that starts at this time fails, and how long it takes."""


@dataclass(frozen=True)
class Probe:
    """One request that was sent."""

    at: float
    is_planned: bool
    is_bad: bool


def settings(interval: float = 3600.0, waits: tuple[float, ...] = (3.0, 30.0), **others: Any) -> RetrySettings:
    return RetrySettings(interval_seconds=interval, waits=waits, **others)


def down_until(end: float, seconds: float = 0.01) -> Service:
    return lambda at: (at < end, seconds if at < end else 0.01)


def run(
    check: RetrySettings, service: Service, seconds: float, requests: Iterable[tuple[float, Trigger]] = ()
) -> list[Probe]:
    """Return all probes of a check whose first planned one starts at 0."""
    policy, probes, now = RetryPolicy(check), list[Probe](), 0.0
    order, addresses = itertools.count(), [f"192.0.2.{n + 1}:443" for n in range(check.address_count)]
    cadence = check.interval_seconds / check.address_count
    events: list[tuple[float, int, Any]] = [(at, next(order), trigger) for at, trigger in requests]
    events += [(n * cadence, next(order), addresses[n % len(addresses)]) for n in range(math.ceil(seconds / cadence))]
    heapq.heapify(events)

    def start(address: str | None, *, is_planned: bool) -> None:
        is_bad, duration = service(now)
        probes.append(Probe(now, is_planned, is_bad))
        heapq.heappush(events, (now + duration, next(order), (address or ADDRESS, probes[-1])))

    while (now := max(now, min(policy.next_due(), events[0][0] if events else math.inf))) < seconds:
        if not events or events[0][0] > now:
            for address in policy.due(now):
                start(address, is_planned=False)
        elif isinstance(event := heapq.heappop(events)[2], Trigger):
            policy.request(event, ADDRESS, now)
        elif isinstance(event, str):
            start(event, is_planned=True)
        else:
            address, probe = event
            policy.record_result(address, is_bad=probe.is_bad, started=probe.at, ended=now, is_planned=probe.is_planned)
    return probes


def extra(probes: list[Probe]) -> list[float]:
    return [probe.at for probe in probes if not probe.is_planned]


def most_within(probes: list[Probe], seconds: float) -> int:
    starts, first, most = [probe.at for probe in probes], 0, 0
    for last, at in enumerate(starts):
        while at - starts[first] >= seconds - 1e-6:
            first += 1
        most = max(most, last - first + 1)
    return most


def failed_once(policy: RetryPolicy, address: str | None = ADDRESS) -> RetryPolicy:
    policy.record_result(address, is_bad=True, started=0.0, ended=0.0, is_planned=True)
    return policy


def test_a_rare_check_is_confirmed_then_backed_off_and_its_recovery_confirmed() -> None:
    expected = [0.25, 3, 6, 12, 30, 60, 90, 120, 150, 160]
    assert extra(run(settings(), down_until(140), 600)) == pytest.approx(expected, abs=0.1)


def test_the_last_retry_falls_on_the_page_at_any_interval() -> None:
    assert extra(run(settings(60.0, (20.0,), retries=1), down_until(50), 59)) == pytest.approx([20], abs=0.1)


def test_a_healthy_check_gets_no_extra_request() -> None:
    assert extra(run(settings(10.0), down_until(0), 600)) == []


def test_a_frequent_check_is_retried_only_to_confirm_and_to_page() -> None:
    assert extra(run(settings(1.0), down_until(200), 300)) == pytest.approx([0.25, 3, 30, 120], abs=0.1)


@pytest.mark.parametrize(("interval", "expected"), [(60.0, [0.25, 3.0]), (3600.0, [0.25, 30.0])])
def test_a_writing_check_spends_its_retries_on_confirmation_and_page(interval: float, expected: list[float]) -> None:
    probes = run(settings(interval, may_write=True), down_until(math.inf), interval)
    assert extra(probes) == pytest.approx(expected, abs=0.1)


@pytest.mark.parametrize("off", [{"retries": 0}, {"is_enabled": False}])
def test_retries_can_be_turned_off(off: dict[str, Any]) -> None:
    assert extra(run(settings(60.0, **off), down_until(100), 300)) == []


def test_a_pause_holds_back_every_extra_request() -> None:
    policy = failed_once(RetryPolicy(settings()))
    policy.pause(60.0)
    policy.request(Trigger.OTHER_LOCATION, "192.0.2.2:443", 1.0)
    assert (policy.next_due(), policy.due(59.9), policy.due(60.0)) == (60.0, (), (ADDRESS,))


def test_a_healthy_address_says_nothing_about_the_one_that_fails() -> None:
    policy = failed_once(RetryPolicy(settings(address_count=2)))
    policy.record_result("192.0.2.2:443", is_bad=False, started=0.1, ended=0.2, is_planned=True)
    assert policy.due(0.25) == (ADDRESS,)


@pytest.mark.parametrize("failed_at", [None, "192.0.2.9:443"])
def test_retries_end_when_the_name_resolves_to_a_healthy_address(failed_at: str | None) -> None:
    policy = failed_once(RetryPolicy(settings()), failed_at)
    for _ in range(3):
        at = policy.next_due()
        (aimed_at,) = policy.due(at)
        policy.record_result(ADDRESS, is_bad=False, started=at, ended=at, is_planned=False, aimed_at=aimed_at)
    assert policy.is_idle


def test_a_retry_without_a_result_is_repeated() -> None:
    policy = failed_once(RetryPolicy(settings(waits=(45.0,))))
    policy.due(0.25)
    policy.record_no_result(ADDRESS, 0.5)
    assert policy.next_due() == 1.5


@pytest.mark.parametrize("trigger", [Trigger.RELATED_CHECK, Trigger.OTHER_LOCATION])
def test_confirmation_requests_leave_enough_retries_to_page(trigger: Trigger) -> None:
    requests = [(float(at), trigger) for at in range(1, 101)]
    probes = run(settings(100.0), lambda at: (at >= 100, 0.01), 200, requests)
    first = next(probe.at for probe in probes if probe.is_bad)
    assert all(any(0 <= at - first - wait < 0.1 for at in extra(probes)) for wait in (0.25, 3, 30))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(60))
def test_the_rate_is_bounded_whatever_fails_and_whoever_asks(seed: int) -> None:
    rng = random.Random(seed)
    interval, timeout, ratio = rng.choice(INTERVALS), rng.uniform(0.01, 60), rng.choice((0.1, 0.5, 0.9, 1.0))
    count, retries = rng.choice((1, 1, 3)), rng.choice((None, None, 1, 5))
    check = settings(interval, rng.choice(WAITS), address_count=count, may_write=seed % 4 == 0, retries=retries)
    triggers = (Trigger.OTHER_LOCATION, Trigger.RELATED_CHECK)
    requests = [(rng.uniform(0, 400), rng.choice(triggers)) for _ in range(rng.choice((0, 20, 400)))]
    probes = run(check, lambda _: (rng.random() < ratio, rng.choice((0.01, 0.01, timeout))), 400, requests)
    assert most_within(probes, 1.0) <= 4
    assert most_within(probes, 60.0) <= max(10, 600 * count / interval)
    if retries or check.may_write:
        assert len(extra(probes)) <= (retries or 2) * (sum(probe.is_planned for probe in probes) + 1)


@pytest.mark.parametrize("seed", range(60))
def test_a_single_failure_costs_at_most_three_requests(seed: int) -> None:
    rng = random.Random(seed)
    failing, succeeding = (rng.choice((0.01, 1.5, rng.uniform(0, 60))) for _ in range(2))
    check = settings(rng.choice(INTERVALS), rng.choice(WAITS))
    assert len(extra(run(check, lambda at: (at == 0, succeeding if at else failing), 400))) <= 3


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(100))
def test_an_outage_is_probed_at_each_page_moment_and_its_recovery_is_seen(seed: int) -> None:
    rng = random.Random(seed)
    check, end = settings(rng.choice(INTERVALS), rng.choice(WAITS)), rng.choice((6.0, 40.0, rng.uniform(1, 400)))
    timeout = rng.choice((0.01, 2.0, rng.uniform(0, 60)))
    probes = run(check, down_until(end, timeout), end + 200)
    starts, first_retry = [probe.at for probe in probes], timeout + 0.25
    assert min(extra(probes)) == pytest.approx(first_retry)
    for wait in (*check.waits, 120.0):
        if max(wait, first_retry) < end:
            assert any(wait <= at <= max(wait, first_retry) + 0.05 for at in starts)
    while_down = [at for at in starts if at >= first_retry - 1e-6]
    assert all(later - at <= 30.001 for at, later in itertools.pairwise(while_down) if at < end)
    last_failure = max(probe.at for probe in probes if probe.is_bad)
    recovered = min(at for at in starts if at >= last_failure + 1)
    assert recovered <= max(end + 30.1, first_retry + 0.05)
    assert any(at >= recovered + 8 for at in starts)
    assert max(extra(probes)) < end + 130
