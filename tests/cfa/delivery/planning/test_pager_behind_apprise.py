"""People acknowledge pages in a pager behind Apprise, as they do in PagerDuty."""

import pytest

from tests.cfa.detectors.checks.story import Story, down, team

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::DeprecationWarning")]


@pytest.mark.parametrize(
    ("url", "reasons"), [("signl4://secret", ["down", "outlasted_cause"]), ("ntfy://topic", ["down"])]
)
def test_a_late_follower_that_outlasts_its_cause_wakes_a_pager_but_not_a_chat(tmp_path, url, reasons):
    (tmp_path / "url").write_text(url)
    story = Story({"db": team("platform"), "shop": {"needs": "db", "notify": {"apprise": str(tmp_path / "url")}}})
    story.run(30, down("db"))
    story.run(30, down("db", "shop"))
    story.run(60, down("shop"))
    assert [reason for kind, reason, _ in story.news("shop-apprise") if kind == "trigger"] == reasons
