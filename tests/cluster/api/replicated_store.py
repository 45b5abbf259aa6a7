"""A running replicated store for boto3."""

import dataclasses

import pytest

from cluster.api.http import serve_router
from cluster.config.topology import Address
from tests.cluster.api.front_world import HOST, in_thread
from tests.cluster.small_region import Region, small_config
from tests.ports import free_port


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    """Three zones in a thread, and the HTTP front of one router."""
    folder = tmp_path_factory.mktemp("store")
    region = Region(small_config(folder, certificates_dir=folder / "certificates", signatures="parse"))
    http, https = Address(HOST, free_port(HOST)), Address(HOST, free_port(HOST))
    router = dataclasses.replace(region.topology.zones[0].routers[0], http={"standard": http}, https=https)

    async def run(ready):
        try:
            await region.start()
            await serve_router(router, region.store(), region.config, region.topology, ready=ready)
        finally:
            for name in list(region.zones):
                await region.stop(name)

    with in_thread(run):
        yield f"http://{http}"
