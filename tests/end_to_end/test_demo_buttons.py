"""A visitor presses the demo's buttons one after another, each as soon as the console allows it."""

import pytest

from tests.end_to_end import demo_visitor

# It needs a demo in which nothing has failed yet. In the part "stack", the shared one holds the ports.
pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="traffic")]

WORDS_OF_PAGES = {
    "zone": ("of probes in zone az1",),
    "tenant": ("tenant elm is down", "mostly HTTP 500", "Seen by servers and clients; checks see nothing"),
    "balancer": ("Seen by clients; servers and checks see nothing", "Where: balancer lb-2 has all the failures"),
    "shop": ("HTTP 500 on step 1, POST /login", "Seen by: checks", "demo-shop 2.15 was deployed"),
    "slow": ("slow", "500 ms"),
}


def test_each_button_gives_one_page_that_names_the_source(up, tmp_path):
    demo = up(tmp_path)
    assert "fivenines dashboards build" in demo.greeting
    assert demo_visitor.enabled_buttons() == list(WORDS_OF_PAGES)

    for button, words in WORDS_OF_PAGES.items():
        pages = demo_visitor.pages_of_drill(tmp_path, button)
        assert len(pages) == 1, pages
        assert all(each in pages[0] for each in words), pages

    assert "99.999" in demo_visitor.read("/")
    assert "elm" in demo_visitor.read("/reports/this-week")
    assert "A migration locked" in demo_visitor.read("/reports/last-week")
    assert "Deployed: demo-shop 2.14" in demo_visitor.read("/reports/last-week")
    assert len(demo_visitor.sent(tmp_path, "PAGE")) == len(WORDS_OF_PAGES)
