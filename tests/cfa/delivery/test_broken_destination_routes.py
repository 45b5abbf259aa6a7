"""The news that a destination is broken reaches somebody, even if its routes lead only to that destination."""

import pytest

from cfa.config.destinations import Destination, Route
from cfa.delivery.routes import Routes
from cfa.detectors.rules.failing_destinations import evaluate
from cfa.incidents.notification import DeliveryBacklog

SEVERITIES = {"broken": ("page",), "tickets": ("ticket",), "colleague": ("page",), "other": ("page",)}


@pytest.mark.parametrize(
    ("routed", "notified"),
    [
        (["broken"], {"log", "colleague", "other"}),
        (["broken", "tickets"], {"log", "colleague", "other"}),
        (["broken", "log"], {"log", "colleague", "other"}),
        (["broken", "colleague"], {"log", "colleague"}),
        (["log"], {"log"}),
    ],
)
def test_a_route_that_pages_only_the_broken_destination_counts_as_none(routed, notified):
    destinations = [
        Destination(kind="webhook", name=name, url=f"http://{name}.example/", severities=severities)
        for name, severities in SEVERITIES.items()
    ]
    routes = Routes.from_config(destinations, [Route(categories=("monitoring",), to=routed)])
    events = evaluate({"broken": DeliveryBacklog(waits_since=1.0, error="HTTP 503")}, SEVERITIES, {}, [], 100.0)
    assert set(routes.destinations_for(events[-1].incident, "page")) == notified
