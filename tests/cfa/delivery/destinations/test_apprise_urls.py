"""What the real Apprise tells about a URL before anything is sent."""

import pytest

from cfa.config import CfaConfig
from cfa.config.destinations import Destination
from cfa.delivery.destinations.by_apprise import url_problem
from cfa.delivery.sending.build import pagers_behind_apprise

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::DeprecationWarning")]

PAGER = "goalerts://goalert.example/ab12cd34-ab12-4c5d-8e9f-0123456789ab"


@pytest.mark.parametrize(
    "url", ["ntfy://", "ntfys://ann:SECRET@ntfy.example", "ntfy://topic ntfy://", "clicksend://ann:SECRET@no-number"]
)
def test_a_url_without_a_target_is_refused(url):
    problem = url_problem(Destination(kind="apprise", url=url))
    assert "without a valid target" in problem
    assert "SECRET" not in problem


@pytest.mark.parametrize(
    "url",
    [
        "ntfy://topic",
        "ntfys://ntfy.example/one/two",
        "tgram://123456789:abcdefg_hijklmnop",  # the bot's owner
        "pushy://key/@device",
        "irc://irc.example/#ops",
        "json://hook.example",
        PAGER,
    ],
)
def test_a_url_that_has_a_target_or_needs_none_is_accepted(url):
    assert url_problem(Destination(kind="apprise", url=url)) is None


@pytest.mark.parametrize(
    ("urls", "has_pager"),
    [
        (PAGER, True),
        ("opsgenie://key/@ann", True),
        (f"ntfy://topic {PAGER}", True),
        ("ntfy://topic", False),
        ("", True),
    ],
)
def test_a_destination_counts_as_a_pager_unless_all_its_urls_are_known_to_be_chats(tmp_path, urls, has_pager):
    (tmp_path / "url").write_text(urls)
    config = CfaConfig(destinations=(Destination(kind="apprise", url_file=tmp_path / "url"),))
    assert bool(pagers_behind_apprise(config)) == has_pager
