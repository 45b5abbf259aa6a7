"""A page names the setting ``ip`` if only IPv6 fails."""

from dataclasses import replace

import pytest

from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from tests.cfa.detectors.checks.story import Story
from tests.cfa.messages.scenarios import CONSOLE


@pytest.mark.parametrize(
    ("failing", "healthy", "is_named"),
    [
        ("[2001:db8::1]:443", "192.0.2.1:443", True),
        ("[2001:db8::1]:443", "[2001:db8::2]:443", False),
        ("192.0.2.2:443", "192.0.2.1:443", False),
    ],
)
def test_ip_is_named_only_if_it_would_help(failing, healthy, is_named):
    story = Story({"shop": {}})
    story.run(5, lambda _: True)
    page = story.sent[-1]
    affected = replace(page.incident.affected[0], address=failing, healthy_addresses=(healthy,))
    page = replace(page, incident=replace(page.incident, affected=(affected,)))
    message = compose(page, MessageContext(CONSOLE, story.config.cfa.inventory))
    assert ("set ip: 4" in message.text) == is_named
