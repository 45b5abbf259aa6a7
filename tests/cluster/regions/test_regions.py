"""Several regions: their configuration, and global tables through boto3 on real sockets."""

import asyncio
import contextlib
import time

import aiohttp
import boto3
import botocore.config
import pytest
from botocore.exceptions import ClientError

from cluster import process
from cluster.archive.opening import default_directory
from cluster.config import ClusterConfig
from cluster.config.topology import build, gateways
from tests.cluster.small_region import STEADY

REGIONS = ("east", "west", "north")
KEY = {"pk": {"S": "a"}, "sk": {"S": "b"}}


@pytest.mark.parametrize("single", [False, True])
def test_regions_share_no_address_and_no_folder(single):
    """The first region stays where a single one is."""
    config = ClusterConfig(regions=REGIONS)
    taken = [zone.transport for zone in gateways(config, single=single).zones]
    for its in map(config.in_region, REGIONS):
        topology = build(its, single=single)
        taken += [its.data_dir, its.certificates_dir, default_directory(its.data_dir), its.archive.prefix]
        taken += [topology.dns, topology.dns_admin, *(node.metrics for node in topology.nodes)]
        taken += [address for zone in topology.zones for address in (zone.admin, zone.transport)]
        taken += [address for router in topology.routers for address in (router.https, *router.http.values())]
    assert len(set(taken)) == len(taken)
    assert build(config.in_region("east"), single=single).zones == build(ClusterConfig(), single=single).zones


@pytest.mark.parametrize(
    ("given", "complaint"),
    [
        ({"regions": ["a", "a"]}, "twice"),
        ({"regions": ["a", "../b"]}, "pattern"),
        ({"regions": ["a", "b"], "region": "c"}, "not in regions"),
        ({"regions": ["a", "b"], "witness": "b"}, "three regions"),
        ({"tables": [{"name": "t", "global": "eventual"}]}, "two regions"),
        ({"regions": ["a", "b"], "tables": [{"name": "t", "global": "strong"}]}, "three regions"),
    ],
)
def test_regions_that_cannot_work_are_refused(given, complaint):
    with pytest.raises(ValueError, match=complaint):
        ClusterConfig.model_validate(given)


def client(config):
    return boto3.client(
        "dynamodb",
        endpoint_url=f"http://{build(config, single=True).routers[0].http['standard']}",
        region_name=config.region,
        aws_access_key_id="local",
        aws_secret_access_key="local",
        config=botocore.config.Config(proxies={}),
    )


def use(east, west, witness):
    large = KEY | {"v": {"S": "x" * 390_000}}
    for table in ("carts", "stock"):
        east.put_item(TableName=table, Item=large)
    assert west.get_item(TableName="stock", Key=KEY, ConsistentRead=True)["Item"] == large
    give_up_at = time.monotonic() + 30
    while west.get_item(TableName="carts", Key=KEY).get("Item") != large:
        assert time.monotonic() < give_up_at
        time.sleep(0.05)
    carts, stock = (east.describe_table(TableName=name)["Table"] for name in ("carts", "stock"))
    assert (carts["MultiRegionConsistency"], stock["MultiRegionConsistency"]) == ("EVENTUAL", "STRONG")
    assert carts["Replicas"] == stock["Replicas"] == [{"RegionName": "west", "ReplicaStatus": "ACTIVE"}]
    assert stock["GlobalTableWitnesses"] == [{"RegionName": "north", "WitnessStatus": "ACTIVE"}]
    assert witness.list_tables()["TableNames"] == []
    table, expiry = {"TableName": "stock"}, {"Enabled": True, "AttributeName": "ends"}
    one = table | {"Key": KEY}
    for call, parameters, complaint in (
        (west.delete_item, one | {"ConditionExpression": "attribute_not_exists(v)"}, "ConditionalCheckFailed"),
        (west.scan, table | {"ConsistentRead": True}, "Validation.*ConsistentRead"),
        (west.transact_write_items, {"TransactItems": [{"Delete": one}]}, "Validation.*transactions"),
        (west.transact_get_items, {"TransactItems": [{"Get": one}]}, "Validation.*transactions"),
        (west.update_time_to_live, table | {"TimeToLiveSpecification": expiry}, "Validation.*time to live"),
        (west.delete_table, table, "Validation.*cluster.tables"),
        (witness.describe_table, table, "ResourceNotFound"),
        (witness.get_item, one, "ResourceNotFound"),
        (witness.put_item, table | {"Item": KEY}, "ResourceNotFound"),
    ):
        with pytest.raises(ClientError, match=complaint):
            call(**parameters)


@pytest.mark.slow
async def test_two_regions_and_a_witness_serve_global_tables(tmp_path, monkeypatch):
    """Both modes replicate and are described, what they lack is refused, and the admin API's scrub agrees."""
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    ports = ("http_port", "https_port", "transport_port", "admin_port", "gateway_port", "metrics_port")
    config = ClusterConfig(
        regions=REGIONS, witness="north", routers_per_zone=1, nodes_per_zone=1, endpoints=("standard",), timing=STEADY,
        tables=[{"name": "carts", "global": "eventual"}, {"name": "stock", "global": "strong"}], signatures="parse",
        data_dir=tmp_path / "data", certificates_dir=tmp_path / "certificates", loopback="single",
        **{name: 11_351 + number for number, name in enumerate(ports)},  # below those of free_port
    )  # fmt: skip
    regions = [config.in_region(name) for name in REGIONS]
    zones = [(its, zone, asyncio.Event()) for its in regions for zone in build(its, single=True).zones]
    async with asyncio.timeout(120), asyncio.TaskGroup() as tasks, aiohttp.ClientSession() as http:
        running = [tasks.create_task(process.run(its, zone.name, ready)) for its, zone, ready in zones]
        await asyncio.gather(*(ready.wait() for _, _, ready in zones))
        with contextlib.ExitStack() as stack:
            await asyncio.to_thread(lambda: use(*(stack.enter_context(contextlib.closing(client(c))) for c in regions)))
        found = []
        for _, zone, _ in zones:
            async with http.post(f"http://{zone.admin}/scrub/regions", json={}) as answer:
                found += (await answer.json())["comparisons"]
        for task in running:
            task.cancel()
    assert all(one["clean"] for one in found)
    assert {one["destination"] for one in found if one["compared"]} == set(REGIONS)
