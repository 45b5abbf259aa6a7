"""Which address the links to each status page have, and so which pages take subscribers."""

import pytest

from dashboards.status.site import Site
from fivenines.config import parse
from tests.fivenines.config.errors import problem

PAGES = """\
services: {shop: 'http://127.0.0.1:9/'}
console: {public_services: shop}
status_pages: {acme: {services: shop, url: Acme.example/health/}, elm: {services: shop}}
"""
MAIL = "customer_mail: {server: 127.0.0.1, from: status@example.org}\n"
ACME = "https://acme.example/health/"


@pytest.mark.parametrize(
    ("settings", "urls"),
    [
        ("", [None, ACME, None]),
        ("status_url: a.example", ["https://a.example/status", ACME, "https://a.example/status/for/elm"]),
        ("status_page_url: b.example", ["https://b.example/", ACME, "https://b.example/for/elm"]),
        (
            "status_url: a.example\nstatus_page_url: b.example",
            ["https://b.example/", ACME, "https://a.example/status/for/elm"],
        ),
    ],
)
def test_a_page_takes_subscribers_if_it_has_a_public_address(settings, urls):
    config = parse(PAGES + MAIL + settings, "my.yaml")
    cfa, console = config.cfa, config.console
    assert list(map(cfa.public_url, cfa.status_pages)) == urls
    has_form = [Site(page, console, None, None, None).has_subscriptions for page in console.status_pages]
    assert has_form == list(map(cfa.takes_subscribers, cfa.status_pages)) == list(map(bool, urls))
    assert not config.origin.warnings


def test_without_a_mail_server_an_address_is_only_for_links():
    config = parse(PAGES, "my.yaml")
    assert config.cfa.status_page_url(config.cfa.status_pages[1]) == ACME
    assert not config.console.has_subscriptions


def test_a_warning_about_the_mail_points_to_the_address_that_turns_it_on():
    config = parse(PAGES + "notify: {mail: {to: ops@example.org, from: ops@example.org}}", "my.yaml")
    (warning,) = config.origin.warnings
    assert warning.startswith("my.yaml:3: status_pages.acme.url: mail to customers shares the account")


def test_a_pages_address_is_checked():
    assert "my.yaml:3: status_pages.acme.url: write one address" in problem(PAGES.replace("health/", "?page=1"))
