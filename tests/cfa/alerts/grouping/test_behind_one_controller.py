"""Discovered hosts all have the address of their ingress controller, which says nothing about why one of them fails."""

import pytest

from tests.cfa.detectors.checks.story import Story, down
from tests.discovered import discovered, ingress

pytestmark = pytest.mark.slow


def cluster(**failure):
    services = {name: {"every": "30s", "page_after": "2m"} for name in ("blog", "shop")}
    story = Story(services, **discovered({name: [ingress(name)] for name in services}))
    story.phases = {"blog": 0, "shop": 15}
    story.failure_of = lambda _: {"peer": "10.0.0.10:443", **failure}
    story.run(60)
    return story


def test_an_outage_that_begins_just_after_another_hosts_page_has_a_page_of_its_own():
    story = cluster()
    story.run(125, down("blog"))
    assert story.kinds() == ["trigger"]
    story.run(180, down("blog", "shop"))
    assert [(sent.notify, sent.incident.services) for sent in story.to()] == [
        ("trigger", ("blog",)),
        ("trigger", ("shop",)),
    ]


@pytest.mark.parametrize(
    ("failure", "step"),
    [
        ({"status": 503}, "check what these services have in common"),
        ({"reason": "connect_refused", "status": None}, "check 10.0.0.10:443, which they share"),
    ],
)
def test_hosts_that_fail_together_are_one_page_that_blames_the_controller_only_if_it_is_silent(failure, step):
    story = cluster(**failure)
    story.run(200, down("blog", "shop"))
    (page,) = story.to()
    assert step in story.text(page)
