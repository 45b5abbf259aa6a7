"""What a page says about a discovered service whose route was deleted."""

import pytest

from tests.cfa.detectors.checks.story import Story, down
from tests.discovered import DELETED_AT, discovered, ingress

pytestmark = pytest.mark.slow


def texts(routes_by_service):
    """Return the messages of an outage of all these services, from the page to the all-clear."""
    story = Story({name: {} for name in routes_by_service}, **discovered(routes_by_service))
    story.run(10)
    story.run(30, down(*routes_by_service))
    story.run(150)
    return [story.text(sent) for sent in story.to()]


def test_a_page_says_when_the_route_was_deleted_and_what_resolving_does():
    page, all_clear = texts({"a.example.org": [ingress("web", DELETED_AT)]})
    assert "A route was deleted: Ingress shop/web at 16:00:05 UTC." in page
    assert "If that was intended, resolve this incident to stop watching a.example.org." in page
    assert "deleted" not in all_clear


def test_a_shared_page_names_only_the_services_that_lost_their_routes():
    routes = {"a": [ingress("web")], "b": [ingress("cart", DELETED_AT)], "c": [ingress("pay", DELETED_AT + 1)]}
    page, _ = texts(routes)
    assert "Routes were deleted: Ingress shop/cart at 16:00:05 UTC and Ingress shop/pay at 16:00:06 UTC." in page
    assert "stop watching b and c." in page


def test_many_deletions_are_counted():
    page, _ = texts({f"s{number}": [ingress(f"web{number}", DELETED_AT)] for number in range(12)})
    assert "UTC and 10 more. If that was intended, resolve this incident to stop watching 12 services." in page


def test_a_service_with_a_remaining_route_is_not_said_to_be_dropped():
    page, _ = texts({"a": [ingress("web"), ingress("cart", DELETED_AT)]})
    assert "A route was deleted: Ingress shop/cart" in page
    assert "stop watching" not in page


def test_a_route_that_exists_is_not_mentioned():
    page, _ = texts({"a": [ingress("web")]})
    assert "Ingress" not in page
