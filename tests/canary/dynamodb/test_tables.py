"""Several DynamoDB services in one canary: each with its own table, keys and credentials."""

from pathlib import Path

import pytest

from canary.config import CanaryConfig, EndpointConfig
from canary.config.tables import tables
from fivenines_core.wire.categories import OperationClass, Outcome
from tests.canary.running.fake_stack import free_ports
from tests.canary.running.fake_stack import running as canary
from tests.canary.world import FakeStore, collector_server, config, dns_server, store_server


def test_endpoints_share_the_settings_that_they_omit() -> None:
    """Endpoints with the same service, table and key probe the same items."""
    own = {"service": "carts", "table": "probe", "access_key_id": "AKIDOTHER", "secret_access_key_file": Path("other")}
    endpoints = (
        EndpointConfig(name="standard", host="a.test"),
        EndpointConfig(name="carts", host="b.test", signing_region="eu-west-1", **own),
        EndpointConfig(name="fips", host="c.test"),
    )
    settings = CanaryConfig(endpoints=endpoints, secret_access_key_file=Path("key"))
    bundled, carts = tables(settings)
    assert (bundled.label, [endpoint.name for endpoint in bundled.endpoints]) == ("canary", ["standard", "fips"])
    assert (bundled.key.access_key_id, bundled.key.secret_access_key_file) == ("fivenines", Path("key"))
    assert (carts.label, carts.name, carts.key.region) == ("carts/probe", "probe", "eu-west-1")
    assert (carts.key.access_key_id, carts.key.secret_access_key_file) == ("AKIDOTHER", Path("other"))


@pytest.mark.parametrize(
    ("host", "region"),
    [
        ("dynamodb.eu-west-1.amazonaws.com", "eu-west-1"),
        ("dynamodb-fips.us-gov-west-1.amazonaws.com", "us-gov-west-1"),
        ("123456789012.ddb.us-east-1.amazonaws.com", "us-east-1"),
        ("dynamodb.cn-north-1.amazonaws.com.cn", "cn-north-1"),
        ("dynamodb.us-east-2.api.aws", "us-east-2"),
        ("vpce-1a2b3c4d-5e6f.dynamodb.eu-west-1.vpce.amazonaws.com", "eu-west-1"),
        ("vpce-1a2b3c4d-5e6f-us-east-1a.dynamodb.us-east-1.vpce.amazonaws.com", "us-east-1"),
        ("dynamodb.eusc-de-east-1.amazonaws.eu", "eusc-de-east-1"),
        ("dynamodb.cn-north-1.api.amazonwebservices.com.cn", "cn-north-1"),
        ("DynamoDB.eu-west-1.amazonaws.com.", "eu-west-1"),
        ("dynamodb.eu-west-1.amazonaws.com.example", "local"),
        ("alternator.example", "local"),
    ],
)
def test_an_aws_endpoint_implies_its_region(host: str, region: str) -> None:
    """Unless it is configured."""
    endpoints = (EndpointConfig(name="it", host=host),)
    assert tables(CanaryConfig(endpoints=endpoints))[0].key.region == region
    assert tables(CanaryConfig(endpoints=endpoints, signing_region="mine"))[0].key.region == "mine"


def test_canaries_of_two_regions_write_different_items() -> None:
    """They have the same settings, and probe either two replicas of a global table or the same table."""
    hosts = ("dynamodb.eu-west-1.amazonaws.com", "dynamodb.us-east-1.amazonaws.com")
    named = {
        tables(CanaryConfig(region=region, endpoints=(EndpointConfig(name="standard", host=host),)))[0].region
        for region in ("local", "north")
        for host in hosts
    }
    assert len(named) == 4


@pytest.mark.slow
async def test_each_service_is_probed_at_its_own_table_and_counted_under_its_name() -> None:
    """Two stores, two tables, two access keys, one host; one that is down holds up no other."""
    async with dns_server() as dns, store_server() as first, store_server() as second, collector_server() as collector:
        own = {"tls": False, "addresses": ("127.77.4.1",)}
        endpoints = (
            EndpointConfig(name="one", host="one.test", port=first.port, service="carts", **own),
            EndpointConfig(
                name="two",
                host="two.test",
                port=second.port,
                service="users",
                table="probe",
                access_key_id="TWO",
                **own,
            ),
            EndpointConfig(name="down", host="down.test", port=9, service="dead", **own),
        )
        alone = {"endpoints": endpoints, "zones": ("az1",), "hosts_per_zone": 1}
        async with canary(config(dns, first, (collector.url,), free_ports(), **alone), "az1"):

            def counted() -> set[tuple[str, str | None]]:
                return {(one.series.resource, one.series.check) for one in collector.readings()}

            expected = {("carts/canary", "one"), ("users/probe", "two"), ("dead/canary", "down")}
            await collector.until(lambda: counted() == expected, 30.0)
    refused = {f.resource for one in collector.readings() for f in one.failures if f.reason == "connect_refused"}
    assert refused == {"dead/canary"}
    good = {one.series.resource for one in collector.readings() if one.counts.get(Outcome.SUCCESS)}
    assert good == {"carts/canary", "users/probe"}
    assert {one.series.operation for one in collector.readings()} >= {OperationClass.WRITE, OperationClass.STRONG_READ}
    assert (requests_to(first), requests_to(second)) == ({("canary", "fivenines")}, {("probe", "TWO")})


def requests_to(store: FakeStore) -> set[tuple[str, str]]:
    """Tables and access keys."""
    return {
        (parameters["TableName"], headers["authorization"].partition("Credential=")[2].partition("/")[0])
        for _, headers, parameters in store.requests
    }
