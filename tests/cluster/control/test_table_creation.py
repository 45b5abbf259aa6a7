"""A table cannot be deleted while it is being created."""

import asyncio

import msgspec
import pytest

from cluster.contract.messages import MembersAre
from cluster.contract.store import StoreError
from cluster.control import catalogue
from cluster.model.errors import KINDS
from tests.cluster.control.creation_support import NEW, after
from tests.cluster.storage.storage_world import table


@pytest.mark.slow
async def test_every_router_refuses_deletion_until_the_creation_has_answered(region, monkeypatch):
    """DeleteTable gets ResourceInUseException, CreateTable succeeds, and then the table can be deleted at once."""
    creator, waiting, go_on = region.store("az1"), asyncio.Event(), asyncio.Event()
    usable = creator._usable

    async def slow_election(*partition):
        waiting.set()
        await go_on.wait()
        await usable(*partition)

    monkeypatch.setattr(creator, "_usable", slow_election)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(creator.create_table(NEW))
        await waiting.wait()
        for zone in ("az1", "az2"):
            with pytest.raises(StoreError, match="being created: t") as refused:
                await region.store(zone).delete_table("t")
            assert KINDS[refused.value.kind] == "ResourceInUseException"
        go_on.set()
    assert (await region.store("az3").delete_table("t")).status == "DELETING"


def test_a_creation_whose_router_died_ends_by_itself():
    """Time ends the protection; a change of members, or the completion of an earlier table of that name, does not."""
    item = after(catalogue.creation(NEW), None, 100)
    members = catalogue.members_of(table().partitions[0])
    item = after(catalogue.membership("t/0", MembersAre("t", "t/0", members, 5)), item, 101)
    with pytest.raises(StoreError, match="no such table"):
        after(catalogue.completion(msgspec.structs.replace(NEW, id="earlier")), item, 102)
    with pytest.raises(StoreError, match="being created"):
        after(catalogue.deletion(), item, 114)
    assert after(catalogue.deletion(), item, 115) is None


def test_a_table_of_the_configuration_can_be_deleted_at_once():
    """No router waits for it."""
    assert after(catalogue.deletion(), after(catalogue.creation(table()), None, 100), 100) is None
