"""When one of two failing tenants is no longer muted, the page is about that tenant alone."""

import pytest

from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory

TENANTS = ("birch", "cedar")


def muted_until_birchs_window_ends():
    """Return a story in which both tenants have failed under maintenance, and birch's window is about to end."""
    destinations = [{"kind": "webhook", "name": name, "url": f"http://{name}.test/"} for name in TENANTS]
    routes = [{"scope": {"service": [f"api/{name}"]}, "to": [name]} for name in TENANTS]
    story = TrafficStory({"api": {"counters": COUNTED}}, every=5, cfa={"destinations": destinations, "routes": routes})
    story.per_second = {"acme": 5, "birch": 5, "cedar": 5, "dune": 20}
    story.play(20)
    story.maintain("api/cedar", 3600, key="table")
    story.play(1)
    story.maintain("api/birch", 90, key="table")
    story.play(85, lambda request: request.part in TENANTS)
    assert story.sent == []
    return story


@pytest.mark.slow
def test_the_tenant_that_is_still_muted_is_neither_named_nor_paged():
    story = muted_until_birchs_window_ends()
    story.play(30, lambda request: request.part in TENANTS)
    titles = {sent.destination: story.text(sent).splitlines()[0] for sent in story.sent}
    assert titles["birch"] == "PAGE api: tenant birch is down"
    assert "cedar" not in titles
