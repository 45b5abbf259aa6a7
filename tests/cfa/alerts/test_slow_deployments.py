"""A page about slow responses names the deployment before it, as one about failures does."""

import pytest

from tests.cfa.detectors.slow.story import SlowStory

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("source", ["servers", "checks"])
def test_a_slow_page_and_its_all_clear_name_the_deployment_and_not_the_rollback(source):
    story = SlowStory()
    story.version_of = lambda _: "1.0"
    story.recover(120)
    story.version_of = lambda _: "1.1"
    story.recover(60)
    story.crawl(450, source=source)
    story.act("deployed", "1.0", services=("api",))
    story.recover(1_200)
    page = next(sent for sent in story.to() if sent.notify == "trigger")
    assert page.incident.category == "latency"
    messages = [sent for sent in story.to() if sent.incident.id == page.incident.id]
    for sent in (page, messages[-1]):
        assert "api 1.1 was deployed at" in story.text(sent)
        assert "before the problem began" in story.text(sent)
    assert messages[-1].notify == "resolve"
