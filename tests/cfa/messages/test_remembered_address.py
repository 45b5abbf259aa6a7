"""A page says so if its probes went to an address that could not be looked up."""

from fivenines_core.wire.attributes import REMEMBERED_ADDRESS
from tests.cfa.detectors.checks.story import Story, down


def test_a_page_names_only_the_services_whose_address_was_remembered():
    story = Story({"shop": {}, "blog": {}})
    story.failure_of = lambda probe: {"attributes": {REMEMBERED_ADDRESS: "true"}} if probe.service == "shop" else {}
    story.run(15, down("shop", "blog"))
    assert "probes of shop went to the last known address" in story.text(story.sent[-1])


def test_an_ordinary_page_does_not_speak_of_name_servers():
    story = Story({"shop": {}})
    story.run(15, down("shop"))
    assert "name server" not in story.text(story.sent[0])
