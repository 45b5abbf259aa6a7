"""The setting `from`: which locations run a check, and what a machine then needs."""

import pytest

from canary.config.tables import tables
from fivenines.config import ConfigError, load, parse
from fivenines.config.origin import Purpose
from fivenines.embedded.config_files import SECTIONS, find_problems
from fivenines.embedded.resolved import RESOLVED, save
from fivenines.embedded.wiring import resolve_monitoring

FILE = """
defaults: {from: "local, far", every: 1s}
services:
  usual: http://usual.example/
  everywhere: {url: "http://everywhere.example/", from: null}
  shop:
    from: far
    checks: ["http://shop.example/a", {get: "http://shop.example/b", from: [near, later]}]
  carts: {dynamodb: "http://carts.example", url: "http://carts.example/", expect: 204, from: near}
"""


def share(config, location):
    canary = config.canary.share_of(location)
    return [target.name for target in (*canary.checks, *canary.endpoints)]


def test_the_nearest_from_wins():
    config = parse(FILE, "f.yaml")
    assert share(config, "local") == ["usual", "everywhere"]
    assert share(config, "far") == ["usual", "everywhere", "shop-a"]
    assert share(config, "near") == ["everywhere", "shop-b", "carts-2", "carts"]


def test_the_inventory_counts_the_locations_that_exist_and_survives_the_resolved_file(tmp_path):
    config = parse(FILE, "f.yaml").with_joined_locations(["near", "far"])
    inventory = config.cfa.inventory
    assert (inventory.locations, inventory.joined) == (("local", "far", "near"), ("far", "near"))
    assert [service.probes_per_second for service in inventory.services.values()] == [2, 3, 2, 1]
    assert inventory.locations_of(inventory.services["shop"].checks["shop-b"]) == ("near",)
    assert inventory.endpoints == {"carts": ("near",)}
    save(tmp_path, config, resolved := resolve_monitoring(config, tmp_path))
    assert load(tmp_path / RESOLVED).canary.inventory == inventory
    assert resolved.cfa.matrix_cells == 2


def test_an_unknown_location_is_a_warning_until_it_is_added():
    config = parse(FILE, "f.yaml").with_joined_locations(["near", "far"])
    (warning,) = config.origin.warnings
    assert warning.startswith("f.yaml:8: services.shop.checks.1.from: there is no location 'later'")
    assert "fivenines locations add later" in warning
    assert config.with_joined_locations(["near", "far", "later"]).origin.warnings == ()


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("services: {a: {url: 'http://a', quorum: 2}}", "services.a.quorum"),
        ("services: {a: 'http://a'}\ndefaults: {quorum: 2}", "defaults.quorum"),
        ("services: {a: 'http://a'}\ncfa: {alerts: {default: {quorum: 2}}}", "cfa.alerts.default.quorum"),
    ],
)
def test_a_quorum_may_wait_for_a_location(text, key):
    config = parse(text, "f.yaml")
    (warning,) = config.origin.warnings
    assert f"{key}: there are not 2 locations" in warning
    assert config.with_joined_locations(["far"]).origin.warnings == ()


@pytest.mark.parametrize(
    ("service", "message"),
    [
        ("{url: 'http://a', from: []}", "services.a.from: write a location's name"),
        ("{url: 'http://a', from: {az1: x}}", "services.a.from: write a list"),
        ("{heartbeat: {every: 1h, token: abcdefghijklmnopqrstuvwx}, from: far}", "from applies to checks"),
    ],
)
def test_a_malformed_from_is_refused(service, message):
    with pytest.raises(ConfigError, match=message):
        parse(f"services: {{a: {service}}}", "f.yaml")


@pytest.mark.parametrize(
    "service",
    [
        "{url: '${FAR_ONLY}', from: far}",
        "{checks: 'postgres://me:${FAR_ONLY}@db.example/', from: far}",
        "{checks: {url: 'http://a', token: '${FAR_ONLY}', from: far}}",
        "['http://a', {url: 'http://a/b', token: '${FAR_ONLY}', from: [far]}]",
        "{checks: ['http://a'], proxy: '${FAR_ONLY}', from: far}",
        "{dynamodb: '${FAR_ONLY}', from: far, secret_access_key_file: /no/such/file}",
        "{url: 'http://a', token: '${FAR_ONLY}', ca_file: /no/such/file, from: far}",
        "{python: '/no/such/file.py:f', options: {a: '${FAR_ONLY}'}, from: far}",
    ],
)
def test_a_machine_needs_no_variable_or_file_of_another_location(service):
    text = f"services: {{a: {service}}}"
    assert list(find_problems(parse(text, "f.yaml"), SECTIONS)) == []
    shared = f"{text}\ncanary: {{zones: [near, far]}}"
    assert list(find_problems(parse(shared, "f.yaml", Purpose(("canary",), zone="near")), ["canary"])) == []
    for purpose in (Purpose(), Purpose(("canary",), zone="far")):
        with pytest.raises(ConfigError, match="FAR_ONLY is not set"):
            parse(shared, "f.yaml", purpose)


@pytest.mark.parametrize("locations", ["local, far", "local; far", '"local\\nfar"'])
def test_a_check_that_also_runs_here_needs_its_variables(locations):
    text = "services:\n  a:\n    url: ${NOT_SET_HERE}\n    from: " + locations
    with pytest.raises(ConfigError, match="NOT_SET_HERE is not set"):
        parse(text, "f.yaml")


def test_the_centre_signs_for_the_region_of_the_host_as_a_joined_canary_does(tmp_path):
    config = parse("services: {a: {dynamodb: 'https://dynamodb.eu-west-1.amazonaws.com'}}", "f.yaml")
    assert tables(resolve_monitoring(config, tmp_path).canary)[0].key.region == "eu-west-1"
