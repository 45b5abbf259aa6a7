"""An outage whose locations have gone silent or were removed says nothing about the present."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.fleet.story import FleetStory


def shop_down_from_az2(every=5):
    """Return a story in which shop has paged. Only az2 probes it, and blog is behind the same load balancer."""
    story = FleetStory({name: {"every": f"{every}s"} for name in ("shop", "blog")}, only={"shop": ("az2",)})
    story.address_of = lambda _: "10.0.0.1"
    story.run(60)
    story.run(130, down("shop"))
    assert story.kinds() == ["trigger"]
    return story


def pages(story):
    return [title for title in story.titles() if title.startswith("PAGE")]


@pytest.mark.slow
@pytest.mark.parametrize("every", [5, 60])
def test_an_outage_that_nobody_probes_does_not_absorb_the_page_of_another(every):
    story = shop_down_from_az2(every)
    story.set("az2", is_running=False)
    story.run(300)
    story.run(130, down("blog"))
    assert pages(story) == ["PAGE shop: HTTP 500 on GET /", "PAGE blog: HTTP 500 on GET /"]
    assert "resolve" not in story.kinds()
    assert story.sent[-1].incident.related == ()


@pytest.mark.slow
@pytest.mark.parametrize("every", [5, 60])
def test_an_outage_that_is_still_probed_is_mentioned_by_a_later_one_at_its_address(every):
    story = shop_down_from_az2(every)
    story.run(130, down("shop", "blog"))
    assert [(sent.notify, sent.incident.related) for sent in story.sent] == [("trigger", ()), ("trigger", ("shop",))]


@pytest.mark.slow
def test_removing_the_last_location_of_a_failing_check_is_no_all_clear_and_costs_no_other_page():
    story = shop_down_from_az2()
    story.set("az2", is_running=False)
    story.reload(locations=("az1", "az3"))
    story.run(120)
    story.run(30, down("blog"))
    assert story.titles()[1:] == ["TICKET no location runs check shop", "PAGE blog: HTTP 500 on GET /"]
