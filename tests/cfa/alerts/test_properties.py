"""The promises about alerts on services, tested on random worlds in virtual time.

One seed is one bug report: ``simulate(random_scenario(SEED))`` repeats a run exactly.
"""

import random
from dataclasses import replace
from itertools import pairwise

import pytest

from fivenines_core.model.inventory import MonitoredCheck
from fivenines_core.model.page_after import possible_waits
from fivenines_core.wire.incident import LEARNED_LATE
from tests.simulated_monitor.faults import Fault, Message
from tests.simulated_monitor.scenario import Restart, Scenario, Silence, service_name
from tests.simulated_monitor.world import Run, simulate

INTERVALS = ((1, 2, 5), (2, 10, 30), (30, 60, 120), (300, 900, 3600))
"""The intervals of one world are alike, so that a world of several hours has no check that runs every second."""
TIMEOUTS = (1, 2, 10, 30, 60)
WAITS = (
    {},
    {"objective": "99.9 %"},
    {"objective": "99.999 %"},
    {"page_after": "10s"},
    {"page_after": "45s"},
    {"page_after": "2m"},
    {"page_after": "5m"},
)
FLAPPING_SECONDS = 1_800
PAGES_FOR_ONE = ("stays_down", "silence_ended", "outlasted_cause")
"""The reasons of a page for one service that also names the other failing services of its incident."""
FLUSH_SECONDS = 0.1
"""A canary's flushes are 50 ms apart, so another service's failure can hold a result back for that long."""


def timing(scenario: Scenario, service: int) -> tuple[MonitoredCheck, tuple[float, ...]]:
    """Return a service's check, and the values of ``page_after`` that may be in force."""
    monitored = (
        replace(scenario, services=(scenario.services[service],)).config().cfa.inventory.services[service_name(0)]
    )
    (check,) = monitored.checks.values()
    return check, possible_waits(monitored)


def random_faults(rng: random.Random, scenario: Scenario, service: int, start: float) -> list[Fault]:
    """Return a single short outage, a long one, or a long one and another that follows it sooner or later."""
    check, waits = timing(scenario, service)
    cycle = check.interval_seconds + check.timeout_seconds

    def outage(at: float, seconds: float) -> Fault:
        return Fault(at, at + seconds, service, rng.choice(("error", "hang")))

    shape = rng.choices(("short", "long", "return", "again"), (3, 5, 2, 1))[0]
    if shape == "short":
        return [outage(start, waits[0] * rng.uniform(0.3, 0.999))]
    first = outage(start, waits[0] + cycle + rng.choice((rng.uniform(0.1, 2), rng.uniform(2, 700))))
    if shape == "long":
        return [first]
    gap = rng.uniform(20, 300) if shape == "return" else FLAPPING_SECONDS + 2 * cycle + 300
    return [first, outage(first.end + gap, waits[-1] + cycle + rng.uniform(0.1, 200))]


def random_scenario(seed: int) -> Scenario:
    """Return two to five failing services at one to five locations, with restarts and silences."""
    rng = random.Random(seed)
    intervals = INTERVALS[seed % len(INTERVALS)]
    services = tuple(
        {"every": f"{rng.choice(intervals)}s", "within": f"{rng.choice(TIMEOUTS)}s", **rng.choice(WAITS)}
        for _ in range(rng.randint(2, 5))
    )
    scenario = Scenario(services=services, seconds=0, locations=rng.randint(1, 5), seed=seed)
    common_start, faults = rng.uniform(20, 20 + intervals[-1]), []
    for service in range(len(services)):
        faults += random_faults(rng, scenario, service, common_start + rng.uniform(0, rng.choice((8, 200))))

    def period(*longest: float) -> tuple[float, float]:
        fault = rng.choice(faults)
        start = rng.uniform(fault.start - 10, fault.end + 10)
        return start, start + rng.uniform(1, rng.choice(longest))

    restarts = [
        Restart(*period(10, 60, 700), component, rng.randrange(scenario.locations))
        for component in ("canary", "collector", "engine")
        if rng.random() < 0.4
    ]
    if rng.random() < 0.15:  # the whole machine
        start, end = period(10, 60, 700)
        restarts = [Restart(start, end, "canary", location) for location in range(scenario.locations)]
        restarts += [Restart(start, end, "collector"), Restart(start, end, "engine")]
    silences = [Silence(*period(30, 900), service) for service in range(len(services)) if rng.random() < 0.2]
    seconds = max(event.end for event in (*faults, *restarts, *silences)) + intervals[-1] + 2 * TIMEOUTS[-1]
    return replace(scenario, seconds=seconds, faults=tuple(faults), restarts=tuple(restarts), silences=tuple(silences))


def news(run: Run, service: int) -> list[tuple[str, Message]]:
    """Return the messages that page for a service (``failing``) or announce its recovery (``recovered``).

    An update counts if it changes the service's state, because grouping may merge its page into another service's.
    """
    changes: list[tuple[str, Message]] = []
    for message in run.messages:
        if message.kind == "ticket" or service not in message.services:
            continue
        state, known = message.states.get(service), changes[-1][0] if changes else "recovered"
        if message.kind == "resolved" and state != "pending":
            state = "recovered"
        is_for_another = message.reason in PAGES_FOR_ONE and list(message.states.values()).count("failing") > 1
        is_page = (message.kind, state) == ("page", "failing") and not is_for_another
        if state in ("failing", "recovered") and (state != known or is_page):
            changes.append((state, message))
    return changes


def page_times(run: Run, service: int) -> list[float]:
    return [message.at for state, message in news(run, service) if state == "failing"]


def longest_watched(fault: Fault, pauses: list[Restart]) -> float:
    """Return the length of the longest part of a fault that has no pause in it."""
    longest, since = 0.0, fault.start
    for pause in sorted(pauses):
        longest, since = max(longest, min(pause.start, fault.end) - since), max(since, pause.end)
    return max(longest, fault.end - since)


def assert_outages_page_once(scenario: Scenario, run: Run, service: int) -> None:
    """A long outage pages exactly once, and a single short one never.

    Time without a canary is not watched. An outage that is over when the collector learns of it is one ticket.
    """
    check, waits = timing(scenario, service)
    faults = [fault for fault in scenario.faults if fault.service == service]
    if len(faults) == 1 and faults[0].end - faults[0].start < waits[0]:
        assert not page_times(run, service), f"service {service} paged for a blip"
        return
    cycle = check.interval_seconds + check.timeout_seconds
    if len(faults) > 1 and faults[1].start - faults[0].end < FLAPPING_SECONDS:
        periods = [(faults[0], scenario.seconds, 3)]  # a return adds an update, and may page again
    else:
        ends = [*(fault.start for fault in faults[1:]), scenario.seconds]
        periods = [(fault, end, 1) for fault, end in zip(faults, ends, strict=True)]
    pauses = [restart for restart in scenario.restarts if restart.component == "canary"]
    spooled = [restart for restart in scenario.restarts if restart.component == "collector"]
    for number, (fault, until, limit) in enumerate(periods):
        pages = [at for at in page_times(run, service) if fault.start <= at < until]
        is_silenced = any(
            silence.service == service and silence.start < fault.end + cycle and silence.end > fault.start
            for silence in scenario.silences
        )
        # The end of a silence pages for what is still down.
        assert len(pages) <= limit + is_silenced, f"{fault} paged at {pages}"
        long_seconds = waits[-1 if number else 0] + cycle
        if not is_silenced and longest_watched(fault, pauses) > long_seconds:
            is_late = longest_watched(fault, [*pauses, *spooled]) <= long_seconds
            tickets = [m for m in run.messages if m.reason == LEARNED_LATE and service in m.services]
            assert pages or (is_late and len(tickets) == 1), f"{fault} did not page"


def assert_recovery_has_a_good_result(scenario: Scenario, run: Run, service: int) -> None:
    """Between the start of the outage that paged and its all-clear, a probe has succeeded after a failed one."""
    probes = [probe for probe in run.probes if probe.service == service]
    for (_, page), (state, message) in pairwise(news(run, service)):
        if state == "recovered":
            fault = next(fault for fault in scenario.faults if fault.service == service and fault.start < page.at)
            good = [probe for probe in probes if not probe.is_bad and fault.end <= probe.ended <= message.at]
            assert good, f"service {service} was resolved at {message.at} without a good result"
            is_late = any(restart.start <= message.at <= restart.end for restart in scenario.restarts)
            since = fault.end if is_late else page.at - timing(scenario, service)[0].timeout_seconds
            assert good[-1].ended >= since, f"service {service} was resolved at {message.at} by an old result"


def assert_independent(scenario: Scenario, run: Run, service: int) -> None:
    """Everything that is announced about a service when only it fails is announced as soon among other faults."""
    alone = simulate(replace(scenario, faults=tuple(fault for fault in scenario.faults if fault.service == service)))
    for wanted in ("failing", "recovered"):
        expected, actual = ([m.at for state, m in news(r, service) if state == wanted] for r in (alone, run))
        problem = f"service {service} is {wanted} at {expected} alone, and at {actual} with the others"
        assert len(actual) >= len(expected), problem
        assert all(at <= limit + FLUSH_SECONDS for at, limit in zip(actual, expected, strict=False)), problem


def assert_retry_bounds(scenario: Scenario, run: Run, service: int) -> None:
    """A host sends four requests a second at most, and ten times its rate in a minute (ten for a rare check)."""
    per_minute = max(10, int(10 * 60 / timing(scenario, service)[0].interval_seconds))
    for location in range(scenario.locations):
        starts = [probe.started for probe in run.probes if (probe.service, probe.location) == (service, location)]
        for limit, seconds in ((4, 1), (per_minute, 60)):
            for first, last in zip(starts, starts[limit:], strict=False):
                assert last - first >= seconds - 1e-6, f"service {service}: over {limit} requests from {first} on"


def assert_all_properties(seed: int) -> None:
    scenario = random_scenario(seed)
    run = simulate(scenario)
    for service in range(len(scenario.services)):
        assert_outages_page_once(scenario, run, service)
        assert_recovery_has_a_good_result(scenario, run, service)
        assert_retry_bounds(scenario, run, service)
    assert_independent(scenario, run, seed % len(scenario.services))


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 2])
def test_the_promises_hold_in_a_few_worlds(seed: int) -> None:
    assert_all_properties(seed)


@pytest.mark.proof(part="alerts")
@pytest.mark.parametrize("seed", [1, *range(3, 20)])
def test_the_promises_hold_in_many_worlds(seed: int) -> None:
    """These add to tests/worlds what its short worlds lack: hours of time, hourly checks, five locations, limits on retries."""
    assert_all_properties(seed)


@pytest.mark.parametrize("end", [33, 70])
def test_the_late_timeouts_of_a_blip_are_not_a_chronic_fault(end: float) -> None:
    services, faults = ({"within": "30s", "page_after": "5m"},), (Fault(10, end, 0, "hang"),)
    assert simulate(Scenario(services=services, seconds=120, faults=faults, locations=4), fast=True).messages == []


@pytest.mark.slow
def test_a_silenced_service_that_returns_to_an_open_incident_notifies_nobody() -> None:
    faults = (Fault(10, 30, 0, "error"), Fault(10, 260, 1, "error"), Fault(100, 260, 0, "error"))
    run = simulate(Scenario(services=({}, {}), seconds=250, faults=faults, silences=(Silence(90, 900, 0),)), fast=True)
    assert [message for message in run.messages if message.at > 90] == []


@pytest.mark.parametrize("every", ["2s", "60s"])
def test_a_single_failure_costs_at_most_three_extra_requests(every: str) -> None:
    healthy = Scenario(services=({"every": every},), seconds=200)
    planned = simulate(healthy).probes
    at = next(probe.started for probe in planned if probe.started > 50)
    run = simulate(replace(healthy, faults=(Fault(at - 0.01, at + 0.01, 0, "error"),)))
    assert sum(probe.is_bad for probe in run.probes) == 1
    assert 1 <= len(run.probes) - len(planned) <= 3
    assert run.messages == []


@pytest.mark.parametrize("start", [20.1, 20.7, 21.3, 21.9])
def test_a_new_service_pages_within_5_seconds_of_the_first_error(start: float) -> None:
    run = simulate(Scenario(services=({"within": "10s"},), seconds=40, faults=(Fault(start, 40, 0, "error"),)))
    first_error = next(probe.ended for probe in run.probes if probe.is_bad)
    assert [at - first_error <= 5 for at in page_times(run, 0)] == [True]


@pytest.mark.slow
def test_half_of_all_attempts_failing_nearly_always_pages_within_15_seconds() -> None:
    """By chance, a run of successes can follow the first failure; no rule can page during it."""
    delays = []
    for seed in range(100):
        faults = (Fault(20, 60, 0, "error", ratio=0.5),)
        run = simulate(Scenario(services=({},), seconds=60, faults=faults, seed=seed), fast=True)
        delays.append(page_times(run, 0)[0] - next(probe.ended for probe in run.probes if probe.is_bad))
    assert sum(delay <= 15 for delay in delays) >= 95
    assert max(delays) <= 25


@pytest.mark.proof(part="alerts")
@pytest.mark.parametrize("seed", range(3))
def test_a_steady_99_5_percent_for_twelve_hours_is_at_most_one_page(seed: int) -> None:
    seconds = 12 * 3_600
    faults = (Fault(0, seconds, 0, "error", ratio=0.005),)
    run = simulate(Scenario(services=({},), seconds=seconds, faults=faults, seed=seed))
    assert sum(probe.is_bad for probe in run.probes) > 50
    assert sum(message.kind == "page" for message in run.messages) <= 1


@pytest.mark.slow
def test_the_fast_simulation_sends_the_same_messages() -> None:
    faults = (Fault(60, 70, 0, "error"), Fault(150, 200, 1, "hang"), Fault(160, 161, 0, "error"))
    scenario = Scenario(services=({}, {}), seconds=260, faults=faults)
    full, skipped = (
        [(round(message.at), message.kind, message.services) for message in simulate(scenario, fast=fast).messages]
        for fast in (False, True)
    )
    assert full
    assert skipped == full
