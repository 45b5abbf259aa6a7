"""The transition table and the hysteresis."""

import pytest

from cfa.dynamodb.probes.recovery import clear_reason, quiet_seconds_needed, successes_needed
from cfa.incidents.lifecycle import TRANSITIONS, AlarmSignal, AlarmState, transition
from cfa.statistics.objective import failure_ratio_upper_bound
from fivenines_core.wire.incident_id import incident_id


def test_every_state_accepts_every_signal() -> None:
    """A pair that is not in the table changes nothing and sends nothing."""
    for state in AlarmState:
        for signal in AlarmSignal:
            found = transition(state, signal, paged=True)
            assert (state, signal) in TRANSITIONS or (found.state is state and not found.events)


def test_incidents_of_the_same_second_have_different_ids() -> None:
    """This holds for similar scopes too, and no id is too long for receivers."""
    scopes: list[tuple[dict[str, str], str]] = [
        *(({"table": name}, "customer") for name in ("shop.orders", "shop-orders", "shop/orders", "shop--orders")),
        *(({"table": "t" * 254 + last}, "customer") for last in "ab"),
        ({"table": "t" * 254 + "a"}, "server"),
        ({"table": "orders"}, "customer"),
        ({"table": "orders-customer"}, ""),
        ({"table": "orders", "partition": "3"}, ""),
        ({"table": "orders-partition-3"}, ""),
        ({"zone": "Zürich"}, ""),
        ({"zone": "Zorich"}, ""),
        ({"zone": "Z-rich"}, ""),
    ]
    names = [incident_id(1_795_000_200.0, scope, key) for scope, key in scopes]
    assert len(set(names)) == len(scopes)
    assert max(map(len, names)) <= 255
    assert incident_id(1_795_000_200.0, {"zone": "az1"}) == "i-20261118-111000-zone-az1"


def test_an_alarm_pages_only_once() -> None:
    assert transition(AlarmState.OK, AlarmSignal.PAGE, paged=False).events == ("opened", "paged")
    assert transition(AlarmState.ALARM, AlarmSignal.PAGE, paged=True).events == ()


def test_a_ticket_pages_nobody() -> None:
    """An alarm that never paged closes without a page, and may still page."""
    assert transition(AlarmState.OK, AlarmSignal.TICKET, paged=False).events == ("opened",)
    assert transition(AlarmState.ALARM, AlarmSignal.CLEAR, paged=False).events == ("closed",)
    assert transition(AlarmState.ALARM, AlarmSignal.PAGE, paged=False).events == ("paged",)


def test_a_page_is_always_resolved() -> None:
    """Every state in which somebody was paged leads to a resolution."""
    for state in (AlarmState.ALARM, AlarmState.INSUFFICIENT_DATA):
        found = transition(state, AlarmSignal.CLEAR, paged=True)
        assert found.state is AlarmState.OK
        assert found.events == ("closed",)


def test_an_alarm_without_data_neither_closes_nor_pages() -> None:
    assert transition(AlarmState.ALARM, AlarmSignal.BLIND, paged=True).state is AlarmState.INSUFFICIENT_DATA
    assert transition(AlarmState.INSUFFICIENT_DATA, AlarmSignal.PAGE, paged=False).events == ()


@pytest.mark.parametrize(("share", "needed"), [(1.0, 46), (0.1, 138), (0.02, 230), (0.01, 460), (0.0014, 3_289)])
def test_rarer_failures_need_more_successes_to_resolve(share: float, needed: int) -> None:
    assert successes_needed(share) == pytest.approx(needed, abs=1)


def test_a_premature_resolution_makes_the_next_one_stricter() -> None:
    """Each return divides the accepted chance of error by ten."""
    assert successes_needed(0.1, returns=1) == pytest.approx(1.5 * successes_needed(0.1), rel=0.01)
    assert successes_needed(0.1, returns=2) == pytest.approx(2.0 * successes_needed(0.1), rel=0.01)


def test_successes_bound_the_share_that_may_still_fail() -> None:
    """By the rule of three, 300 successes without a failure leave at most 1 %. No attempts leave 100 %."""
    assert failure_ratio_upper_bound(299) == pytest.approx(0.01, rel=0.01)
    assert failure_ratio_upper_bound(0) == 1.0


def test_an_incident_absorbed_by_a_broader_one_ends_as_folded() -> None:
    """Whoever was paged for it gets a resolution with that reason."""
    assert transition(AlarmState.ALARM, AlarmSignal.FOLD, paged=True).events == ("folded",)
    assert transition(AlarmState.ALARM, AlarmSignal.FOLD, paged=False).events == ("folded",)


def test_each_return_makes_an_alarm_wait_longer_to_close() -> None:
    waits = [quiet_seconds_needed(n) for n in range(9)]
    assert waits == sorted(waits)
    assert waits[0] == 8
    assert waits[-1] >= 120


@pytest.mark.parametrize(
    ("quiet", "successes", "attempts", "is_region_healthy", "reason"),
    [
        (7.9, 1_000, 100, True, None),
        (8.0, 46, 10, True, None),
        (8.0, 47, 10, True, "recovered"),
        (29.0, 0, 0, True, None),
        (60.0, 0, 0, True, "attempts_vanished"),
        (60.0, 0, 0, False, None),
        (60.0, 3, 3, True, None),
        (170.0, 3, 3, True, "quiet"),
    ],
)
def test_an_alarm_closes_on_enough_successes_or_when_its_scope_is_no_longer_probed(
    quiet: float, successes: int, attempts: int, is_region_healthy: bool, reason: str | None
) -> None:
    """In the second case, the region must be healthy."""
    found = clear_reason(
        quiet=quiet,
        successes=successes,
        failure_ratio=1.0,
        returns=0,
        recent_attempts=attempts,
        region_healthy=is_region_healthy,
    )
    assert found == reason
