"""Each component answers to the names under which the settings say that it is reached."""

from fivenines.config import parse

SETTINGS = """
allowed_hosts: HTTPS://Alias.example:8443/path, bücher.example
services: {shop: "https://shop.example/"}
status_url: https://status.example
status_pages: {acme: {title: Acme, services: shop, url: "https://status.customer.example"}}
canary: {zones: [a], peers: {a: "canary.example:8091"}, collectors: ["http://in.example:8081"]}
cfa: {collector: "http://one.example", more_ledgers: ["http://two.example"], console_url: "https://mon.example/uptime"}
console: {cfa: "http://engine.example:8082", host: 0.0.0.0}
"""


def test_the_urls_of_a_component_and_allowed_hosts_are_its_names():
    config, everywhere = parse(SETTINGS, "fivenines.yaml"), {"alias.example", "xn--bcher-kva.example"}
    assert set(config.console.own_names) == everywhere | {"mon.example"}
    assert set(config.cfa.own_names) == everywhere | {"engine.example", "mon.example"}
    assert set(config.collector.own_names) == everywhere | {"in.example", "one.example", "two.example"}
    assert set(config.canary.own_names) == everywhere | {"canary.example"}


def test_a_star_is_kept():
    assert parse('allowed_hosts: "*"', "fivenines.yaml").console.own_names == ("*",)
