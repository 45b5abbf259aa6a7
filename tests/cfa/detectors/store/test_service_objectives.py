"""Each service has its own objective, and a scope with several services uses the loosest."""

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from tests.cfa.service_world import feed
from tests.cfa.world import START


@pytest.mark.slow
def test_a_service_that_keeps_its_own_promise_alarms_nobody() -> None:
    """One of two hundred answers may fail at 99 %, though the default is 99.99 %: no page, no ticket, of the region neither."""
    judgement = Evaluator(CfaConfig.model_validate({"objectives": {"tables": {"shop": 0.99}}}))

    def fails(second: int, _: str, check: str, zone: str) -> bool:
        return (check, zone) == ("shop-home", "az1") and second % 33 == 7

    events = [event for entry in feed(300, fails) for event in judgement.step(entry)]
    assert [event.incident.summary for event in events] == []


def paged_after(objectives: dict[str, object], *, lasts: int) -> float | None:
    """Seconds from the begin of an outage of two services to the first page; None: nobody is woken."""
    judgement = Evaluator(CfaConfig.model_validate({"objectives": objectives}))
    services = {"wiki": ("wiki-home",), "shop": ("shop-home",), "mail": ("mail-home",)}
    fails = lambda second, service, *_: service != "mail" and 10 <= second < 10 + lasts  # noqa: E731
    events = [event for entry in feed(90, fails, services) for event in judgement.step(entry)]
    assert events, "it is on record in any case"
    return next((event.at - START - 10 for event in events if event.event == "paged"), None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objective", "after"), [(0.99999, 2.0), (0.9999, 3.0), (0.999, 45.0), (0.995, 45.0), (0.99, 45.0), (0.5, 45.0)]
)
def test_what_is_dead_pages_soon_whatever_its_objective(objective: float, after: float) -> None:
    """Never before ``page_after``. This feed has no retries, so the probe that proves it comes up to a round later."""
    paged = paged_after({"default": objective}, lasts=80)
    assert paged is not None
    assert after <= paged <= after + 1.5


@pytest.mark.slow
def test_a_restart_wakes_nobody_where_seven_hours_a_month_may_fail() -> None:
    """Of six seconds; at 99.99 % it does."""
    assert paged_after({"default": 0.99}, lasts=6) is None
    assert paged_after({"default": 0.9999}, lasts=6) is not None


@pytest.mark.slow
def test_a_loose_objective_delays_no_page_of_a_strict_one() -> None:
    """What fails together is as urgent as the strictest of it."""
    paged = paged_after({"default": 0.9999, "tables": {"wiki": 0.99}}, lasts=20)
    assert paged is not None
    assert paged == paged_after({"default": 0.9999}, lasts=20)
