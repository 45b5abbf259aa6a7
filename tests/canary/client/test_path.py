"""Reading an attempt's path from its response."""

import pytest

from canary.client.path import ADDRESSES_MAX, PathMap
from canary.config import CanaryConfig, PathHop
from canary.kinds.tcp import TcpCheck
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.versions import VERSION_TEXT_MAX


@pytest.mark.parametrize(
    ("headers", "version"),
    [
        ({"x-fivenines-version": "2.1.0"}, "2.1.0"),
        ({"x-fivenines-version": "v" * 500}, "v" * VERSION_TEXT_MAX),
        ({"x-fivenines-version": ""}, None),
        ({}, None),
    ],
)
def test_the_routers_version_comes_from_its_header(headers: dict[str, str], version: str | None) -> None:
    """The version is the header's, cut to a bounded length; without one it is not known."""
    path = PathMap(CanaryConfig()).path(None, {"x-router": "az1-router-1", **headers}, None)
    assert (path.address, path.software_version) == ("az1-router-1", version)


def test_a_node_lies_in_the_zone_with_the_longest_name_that_fits() -> None:
    """One zone's name may be a prefix of another's."""
    known = PathMap(CanaryConfig(zones=("eu", "eu-west")))
    zones = [
        known.path(None, {"x-replica": node}, None).node_zone for node in ("eu-node-1", "eu-west-node-1", "us-node-1")
    ]
    assert zones == ["eu", "eu-west", None]


def test_a_checks_address_is_named_as_its_configured_router_or_as_itself() -> None:
    """It is matched by address and port, then by address alone. Zones are set only where configured."""
    hops = (
        PathHop(address="10.0.1.5", router="shop-1", zone="az1"),
        PathHop(address="10.0.1.5:8443", router="admin", zone="az2"),
        PathHop(address="fd00::5", router="shop-6", zone="az3"),
    )
    check = TcpCheck(kind="tcp", name="shop", host="shop.test", port=443, addresses=("fd00::6", "fd00::7"))
    known = PathMap(CanaryConfig(path_hops=hops, checks=(check,)))
    addresses = ("10.0.1.5:443", "10.0.1.5:8443", "[fd00::5]:443", "[fd00::6]:443", None)
    paths = [known.path_of_check("shop", address, {}, 0.0) for address in addresses]
    assert [(path.address, path.address_zone) for path in paths] == [
        ("shop-1", "az1"),
        ("admin", "az2"),
        ("shop-6", "az3"),
        ("fd00::6", None),
        (None, None),
    ]


def test_a_name_with_changing_addresses_records_only_a_few_a_day() -> None:
    """The ledger counts each separately. Today's addresses keep their names, and each check has its own limit."""
    known = PathMap(CanaryConfig())

    def router(check: str, number: int, at: float) -> str | None:
        return known.path_of_check(check, f"10.0.0.{number}:443", {}, at).address

    assert [router("shop", n, 0.0) is not None for n in range(20)] == [False] + [True] * (ADDRESSES_MAX - 1) + [
        False
    ] * 4
    assert router("shop", 0, 1.0) == "10.0.0.0"
    assert [router("mail", n, 1.0) for n in (18, 19)] == [None, "10.0.0.19"]
    assert [router("shop", n, DAY_SECONDS) for n in (18, 19)] == [None, "10.0.0.19"]


def test_the_only_address_of_a_check_is_no_router() -> None:
    """A page would name it in place of the service."""
    known = PathMap(CanaryConfig())
    assert [known.path_of_check("shop", "10.0.0.1:443", {}, at).address for at in (0.0, 9.0)] == [None, None]


def test_a_reload_keeps_the_addresses_that_a_check_has_seen() -> None:
    before, after = PathMap(CanaryConfig()), PathMap(CanaryConfig())
    for address in ("192.0.2.1:80", "192.0.2.2:80"):
        before.path_of_check("shop", address, {}, 1e9)
    after.continue_from(before)
    assert after.path_of_check("shop", "192.0.2.2:80", {}, 1e9).address == "192.0.2.2"
