"""A page about one route or host covers no other, and a steady outage is still one page."""

import pytest

from tests.cfa.detectors.leads.shop import ENDPOINTS, RARE_ENDPOINTS, Shop, Traffic, broken, robot

pytestmark = pytest.mark.slow

CHECKOUT = broken(route="/checkout")
SEARCH = broken(route="/search")
HOSTS = ("acme.test", "birch.test", "cedar.test", "dogwood.test")


def acknowledged(*faults, traffic=None, seed=0, **settings) -> Shop:
    shop = Shop(traffic or Traffic(hosts=HOSTS), seed, **settings)
    shop.serve(60)
    assert shop.next_page(*faults)
    shop.acknowledge()
    shop.serve(40, *faults)
    return shop


@pytest.mark.parametrize(
    ("first", "second", "name"),
    [
        (broken(host="birch.test"), CHECKOUT, "/checkout"),
        (broken(upstream="10.0.1.1:8080"), CHECKOUT, "/checkout"),
        (broken(method="POST"), broken(route="/"), "/"),
        (SEARCH, CHECKOUT, "/checkout"),
        (SEARCH, broken(host="dogwood.test"), "dogwood.test"),
        (broken(host="acme.test"), broken(host="dogwood.test"), "dogwood.test"),
    ],
)
def test_a_further_route_or_host_pages_once_whatever_the_first_lead_was(first, second, name):
    shop = acknowledged(first)
    began = shop.second
    page = shop.next_page(first, second)
    assert f"Since the first page, {name} has begun to fail too." in page
    assert shop.second - began <= 90
    shop.acknowledge()
    told = len(shop.sent)
    shop.serve(240, first, second)
    assert shop.kinds()[told:] in ([], ["update"])  # the acknowledgement


@pytest.mark.parametrize(
    "faults",
    [
        [broken(0.3)],
        [broken(host="birch.test")],
        [broken(upstream="10.0.1.1:8080")],
        [broken(method="GET")],
        [broken(0.05), SEARCH],
    ],
)
def test_a_steady_outage_sends_nothing_further(faults):
    shop = acknowledged(*faults, traffic=Traffic(endpoints=(*ENDPOINTS, *RARE_ENDPOINTS), hosts=HOSTS))
    shop.serve(400, *faults)
    assert shop.kinds() == ["trigger", "update"]


def test_a_blip_of_another_route_is_no_news():
    shop = acknowledged(SEARCH)
    shop.serve(12, SEARCH, CHECKOUT)
    shop.serve(120, SEARCH)
    assert shop.kinds() == ["trigger", "update"]


def test_routes_that_fail_in_turns_are_news_once():
    shop = acknowledged(SEARCH)
    assert shop.next_page(CHECKOUT)
    shop.acknowledge()
    for fault in (SEARCH, CHECKOUT, SEARCH):
        shop.serve(100, fault)
    assert shop.kinds().count("trigger") == 2


def test_a_route_that_would_not_page_by_itself_is_one_update():
    shop = acknowledged(broken(0.1, route="/search"), traffic=Traffic(per_second=200))
    shop.serve(120, broken(0.1, route="/search"), robot("/feed", 1.7))
    assert shop.kinds() == ["trigger", "update", "update"]
    assert "/feed has begun to fail too" in shop.texts("update")[-1]
