"""A page about a lost route says so, and gives a setting that works."""

import time

import pytest
import yaml

from collector.logs.live_lines import PushedLines
from tests.cfa.detectors.leads.shop import Shop, Traffic, broken
from tests.cfa.world import START
from tests.collector.logs.sample_lines import line
from tests.collector.logs.stored_log import LATE_SECONDS

pytestmark = pytest.mark.slow

PREVIEW = "pr-42.test"
REMOVED = broken(host=PREVIEW)


class ProxiedShop(Shop):
    """The proxy has no route for the requests of a fault, unless they are for ``/checkout``, which answers 500."""

    def __init__(self, proxy="traefik", previews=(PREVIEW,), **settings):
        super().__init__(Traffic(per_second=10, hosts=("www.test", "api.test", "cdn.test", *previews)), **settings)
        self.background_share = 0.0
        self.proxy = proxy
        self.settings = settings
        self.serve(60)

    def paste(self, page):
        """Go on with the setting that a page suggests."""
        (setting,) = (text.partition("settings: ")[2] for text in page.splitlines() if "on purpose" in text)
        self.restart({"shop": {"url": None, "clients": {"log": "pushed", **self.settings, **yaml.safe_load(setting)}}})
        (self._log,) = self.config.collector.logs
        self._lines = PushedLines(self._log, {}, (), LATE_SECONDS)

    def _line(self, request, at, status):
        is_lost = status != 200 and request["route"] != "/checkout"
        values = {"status": 200 if status == 200 else 500}
        if is_lost:
            values = {"status": 503} if "haproxy" in self.proxy else {"status": 404, "router": "", "flags": "NR"}
        text = line(self.proxy, ms=0, host=request["host"], path=request["route"], **values)
        now = time.gmtime(START + self.second)
        text = text.replace("2024-03-04T10:00:00", time.strftime("%Y-%m-%dT%H:%M:%S", now)).replace(":0000000", ":0")
        text = text.replace("04/Mar/2024:10:00:00", time.strftime("%d/%b/%Y:%H:%M:%S", now))
        return text.replace("shop/s1", "web/<NOSRV>") if is_lost else text

    def _requests(self, per_second):
        for request in super()._requests(per_second):
            yield request if request["host"] == "www.test" else request | {"route": "/poll"}


@pytest.mark.parametrize(
    ("proxy", "part"), [("traefik", None), ("traefik", "host"), ("envoy", None), ("haproxy with host", "host")]
)
def test_the_pasted_setting_ends_the_alert_and_hides_no_other_host(proxy, part):
    shop = ProxiedShop(proxy, part=part)
    page = shop.next_page(REMOVED)
    assert "Lost route: the proxy has no route for requests to pr-42.test." in page
    shop.acknowledge()
    shop.paste(page)
    shop.serve(420, REMOVED)
    assert (shop.kinds().count("trigger"), shop.kinds()[-1]) == (1, "resolve")
    assert "requests to api.test." in shop.next_page(REMOVED, broken(host="api.test"))


def test_the_setting_leaves_the_hosts_other_failures_in():
    shop = ProxiedShop()
    lost_path = broken(host="www.test", route="/search")
    shop.paste(shop.next_page(lost_path))
    shop.serve(120, lost_path)
    assert shop.kinds()[-1] == "resolve"
    page = shop.next_page(lost_path, broken(route="/checkout"))
    assert "/checkout" in page
    assert "no route" not in page


def test_a_lost_route_that_is_resolved_by_hand_pages_again():
    shop = ProxiedShop()
    shop.next_page(REMOVED)
    shop.act("resolve", shop.sent[-1].incident.id)
    assert "no route for requests to pr-42.test" in shop.next_page(REMOVED)


def test_one_setting_covers_several_hosts():
    shop = ProxiedShop()
    page = shop.next_page(REMOVED, broken(host="cdn.test"))
    assert """excluded: ['host="cdn.test", status="404"', 'host="pr-42.test", status="404"']""" in page


@pytest.mark.parametrize("host", ["x',bad:'y", "<!channel>", "a" * 100])
def test_a_strange_host_gets_into_no_setting(host):
    page = ProxiedShop(previews=(host,)).next_page(broken(host=host))
    assert "the proxy has no route" in page
    assert "excluded" not in page
    assert "<!" not in page
