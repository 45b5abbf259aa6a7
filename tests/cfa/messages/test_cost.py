"""A page gives its cost in time, for the reader's own services."""

import pytest

from cfa.messages.compose import describe_incident
from cfa.messages.message import MessageContext
from cfa.messages.narrowing import narrowed
from fivenines_core.model.formatting import duration
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.services.board_support import rows
from tests.cfa.world import ZONES


def text_of(story: Story, *services: str) -> str:
    at, context = story.evaluator.at, MessageContext("http://console", story.config.cfa.inventory)
    return describe_incident(narrowed(story.evaluator.incidents()[0], services, at), context, at).text


def test_each_team_reads_the_cost_of_its_own_service() -> None:
    story = Story({"db": {}, "shop": {"needs": ["db"], "objective": "99.9 %"}})
    story.run(40, down("db", "shop"))
    story.run(15)
    assert "Cost: db down 40 s; 30 days allow 4 min 19 s" in text_of(story)
    assert "Cost: down 40 s; 30 days allow 43 min 12 s" in text_of(story, "shop")


@pytest.mark.slow
def test_a_ticket_about_one_location_costs_nothing() -> None:
    story = Story({"shop": {}}, locations=ZONES)
    story.run(130, lambda probe: probe.location == "az1")
    assert "az1 cannot reach" in text_of(story)
    assert "Cost" not in text_of(story)


def test_downtime_that_may_be_excluded_is_not_set_against_the_budget() -> None:
    story = Story({"shop": {}})
    story.maintain("shop", 20)
    story.run(40, down("shop"))
    story.run(15)
    assert "Cost: down 40 s, including any planned work\n" in text_of(story)


def test_an_incident_that_stays_open_says_that_the_service_has_recovered() -> None:
    story = Story({"shop": {"page_after": "3s"}})
    for _ in range(2):
        story.run(20, down("shop"))
        assert "Recovered" not in text_of(story)
        story.run(40)
    assert " s ago; watching." in text_of(story)
    assert "Cost so far: down 20 s;" in text_of(story)


@pytest.mark.slow
@pytest.mark.parametrize("every", [1, 10, 60])
@pytest.mark.parametrize("seconds_down_after_start", [0, 33, 180])
def test_every_cost_around_a_pause_of_fivenines_is_the_services_downtime(every, seconds_down_after_start) -> None:
    story = Story({"shop": {"every": f"{every}s"}})

    def downtime() -> float:
        return rows(story.evaluator)["shop"]["downtime_seconds"]

    def check_cost(sent) -> None:
        if sent.incident.id == story.sent[0].incident.id:  # the pause may have a ticket of its own
            seconds = (
                downtime(),
                downtime() - 1,
            )  # the record has whole seconds, and a message never exceeds the outage
            assert any(f": down {duration(each)}; 30 days allow" in story.text(sent) for each in seconds)

    def run(seconds: int, *failing: str) -> None:
        for _ in range(seconds):
            count = len(story.to())
            story.run(1, down(*failing))
            for sent in story.to()[count:]:
                check_cost(sent)

    run(60)
    run(180, "shop")
    story.second += 420
    story.restart()
    run(seconds_down_after_start, "shop")
    story.act("acknowledge", story.sent[0].incident.id)
    check_cost(story.to()[-1])
    run(300)

    assert any(story.text(sent).startswith("RESOLVED shop") for sent in story.to())
    assert downtime() == pytest.approx(180 + seconds_down_after_start, abs=every)
