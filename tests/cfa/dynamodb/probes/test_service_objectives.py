"""Each service has its own objective, and a scope with several services uses the loosest."""

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from tests.cfa.service_world import feed
from tests.cfa.world import START


@pytest.mark.slow
def test_a_service_within_its_own_objective_raises_no_alarm() -> None:
    """At 99 %, one response in two hundred may fail, although the default is 99.99 %."""
    evaluator = Evaluator(CfaConfig.model_validate({"objectives": {"tables": {"shop": 0.99}}}))

    def fails(second: int, _: str, check: str, zone: str) -> bool:
        return (check, zone) == ("shop-home", "az1") and second % 33 == 7

    events = [event for entry in feed(300, fails) for event in evaluator.step(entry)]
    assert [event.incident.summary for event in events] == []


def paged_after(objectives: dict[str, object], *, lasts: int) -> float | None:
    """Return the seconds from the start of two services' outage to the first page, or None without a page."""
    evaluator = Evaluator(CfaConfig.model_validate({"objectives": objectives}))
    services = {"wiki": ("wiki-home",), "shop": ("shop-home",), "mail": ("mail-home",)}
    fails = lambda second, service, *_: service != "mail" and 10 <= second < 10 + lasts  # noqa: E731
    events = [event for entry in feed(90, fails, services) for event in evaluator.step(entry)]
    assert events, "it is on record in any case"
    return next((event.at - START - 10 for event in events if event.event == "paged"), None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("objective", "after"), [(0.99999, 2.0), (0.9999, 3.0), (0.999, 45.0), (0.995, 45.0), (0.99, 45.0), (0.5, 45.0)]
)
def test_a_total_outage_pages_soon_whatever_the_objective(objective: float, after: float) -> None:
    """Never before ``page_after``. This feed has no retries, so the probe that proves it comes up to a round later."""
    paged = paged_after({"default": objective}, lasts=80)
    assert paged is not None
    assert after <= paged <= after + 1.5


@pytest.mark.slow
def test_a_short_restart_pages_nobody_under_a_loose_objective() -> None:
    """Six seconds page at 99.99 %, but not where seven hours a month may fail."""
    assert paged_after({"default": 0.99}, lasts=6) is None
    assert paged_after({"default": 0.9999}, lasts=6) is not None


@pytest.mark.slow
def test_a_loose_objective_delays_no_page_of_a_strict_one() -> None:
    """Services that fail together page by the strictest objective."""
    paged = paged_after({"default": 0.9999, "tables": {"wiki": 0.99}}, lasts=20)
    assert paged is not None
    assert paged == paged_after({"default": 0.9999}, lasts=20)
