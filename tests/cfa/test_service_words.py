"""The first line of a page about one's own service: where, what came back, on what, how much, since when."""

import pytest

from cfa.config import CfaConfig
from cfa.delivery.destinations.page_text import page_text
from cfa.detectors.store.service_summary import failure_headline
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import FailureExample
from cfa.incidents.notification import Notification
from cfa.statistics.cube import AttemptPath
from tests.cfa.services import feed


def test_a_page_begins_with_what_came_back_from_where() -> None:
    """HTTP 500 of one zone: no word of reads, of DNS, or of servers that nobody has scraped."""
    judgement = Evaluator(CfaConfig())
    events = [
        event
        for entry in feed(30, lambda second, _, check, zone: second >= 10 and (check, zone) == ("shop-orders", "az1"))
        for event in judgement.step(entry)
        if event.notify == "trigger"
    ]
    incident, at = events[0].incident, events[0].at
    said = Notification(incident=incident, notify="trigger", n=1, destination="log", at=at, reason="", labels={})
    first, what, *rest = page_text(said, "http://console.test").splitlines()
    assert first.startswith("PAGE shop, az1 (10.0.1.5): HTTP 500 on POST /orders, 100 % since 16:00:1")
    assert "status 500, expected 200 from POST https://shop.example/orders at 10.0.1.5:443" in what
    assert "log and its last deployment" in next(line for line in rest if line.startswith("Do next"))
    assert "fails reads" not in "\n".join([first, what, *rest])


def failure(reason: str, address: str | None, asked: str, status: int | None = None) -> FailureExample:
    """One failed attempt."""
    return FailureExample(
        at=0, host="h", reason=reason, endpoint="check", operation="check",
        address=address, status=status, asked=asked,
    )  # fmt: skip


@pytest.mark.parametrize(
    ("scope", "one", "said"),
    [
        (
            {"service": "shop"},
            failure("connect_refused", "[::1]:80", "GET http://[::1]/"),
            "shop (::1): connection refused on GET /",
        ),
        (
            {"endpoint": "check"},
            failure("certificate_expired", None, "TLS shop.example:443"),
            "shop: certificate expired on TLS shop.example:443",
        ),
        (
            {"endpoint": "check"},
            failure("dns_nxdomain", None, "GET https://shop.example/a"),
            "shop: the name does not resolve on GET /a",
        ),
        (
            {"router": "blue"},
            failure("http_503", "10.0.1.5:80", "GET http://shop/", 503),
            "shop (10.0.1.5): HTTP 503 on GET /",
        ),
        (
            {"router": "10.0.1.5:80"},
            failure("deadline", "10.0.1.5:80", "TCP shop:80"),
            "shop (10.0.1.5): no answer in time on TCP shop:80",
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_each_failure_in_its_own_words(scope: dict[str, str], one: FailureExample, said: str) -> None:
    """A refused connection, a certificate, a name, an address."""
    path = AttemptPath("h", "az1", "check", "fresh", "check", "shop", None, scope.get("router"), None, None, None)
    assert failure_headline(scope, [path], {one.reason: 3}, [one]) == said
