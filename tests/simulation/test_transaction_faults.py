"""Transactions whose coordinator, leaders, tables or clocks fail at a chosen step."""

import asyncio
from unittest import mock

import pytest

from cluster.archive.restore import read_table
from cluster.contract.messages import DecideTransaction, FinishIntents, IntentsPrepared, PrepareIntents, ReadTogether
from cluster.contract.store import ErrorKind, StoreError, WriteRequest
from cluster.contract.transactions import CONFLICT, NO_REASON, THROTTLED, TransactionCancelled
from cluster.control.catalogue import catalogue_table
from cluster.routing.coordinator import Coordinator
from cluster.routing.leaders import Leaders
from cluster.transactions import intents, records
from fivenines.practice.simulated_store.world import InlineWorker
from tests.simulation.store.bank import BankWorkload, build_balance_update, locate_account, parse_account
from tests.simulation.store.nemesis import PlannedFaultKind
from tests.simulation.support import simulated_test


class Transfer:
    """5 from account 0 to account 1, by a coordinator that stands still before the questions that ``stops`` picks."""

    def __init__(self, s, stops):
        self.world, self.router, self.stops = s.world, s.world.router("az1"), stops
        self.leaders = Leaders(self.router.name, hub=s.world.zones["az1"].process.hub, patience=1.5)
        self.coordinator = Coordinator(self.request, self.router.table, catalogue_table(s.world.config))
        self.stopped, self.go_on, self.requests = asyncio.Event(), asyncio.Event(), []

    async def open(self):
        """Create all tables."""
        await BankWorkload(self.world).create_tables(until=float("inf"))
        await self.router.transact_write([await build_balance_update(self.router, 3, 0, "first")], "first", b"")
        self.actions = [
            await build_balance_update(self.router, 0, -5, "t"),
            await build_balance_update(self.router, 1, 5, "t"),
        ]

    async def request(self, table, partition, question):
        """Ask a leader, and remember the question."""
        self.requests.append((table, partition, question))
        if self.stops(question):
            self.stopped.set()
            await self.go_on.wait()
        return await self.leaders.ask(table, partition, question)

    async def again(self):
        """Send the transfer through the router."""
        return await self.router.transact_write(self.actions, "t", b"")

    async def balances(self, numbers=(0, 1)):
        """By strong reads."""
        found = [await self.router.read(*await locate_account(self.router, number), strong=True) for number in numbers]
        return [parse_account(answer.item).balance for answer in found]

    def rows(self, kind):
        """The system rows on any replica."""
        nodes = self.world.nodes().values()
        return {place for node in nodes for name in node.groups for place in node.items.system_places(name, kind)}

    def leader(self, group):
        """The node that leads a group."""
        return next(n for n, node in self.world.nodes().items() if group in node.groups and node.groups[group].leads())


async def stopped_before(s, step):
    transfer = Transfer(s, lambda question: isinstance(question, step))
    await transfer.open()
    transfer.task = asyncio.create_task(transfer.coordinator.write(transfer.actions, "t", b""))
    await transfer.stopped.wait()
    return transfer


async def failure(work):
    with pytest.raises(StoreError) as raised:
        await work
    return raised.value.kind


@pytest.mark.slow
@simulated_test
async def test_an_undecided_transaction_locks_its_items_until_it_is_aborted(s):
    """Every kind of write conflicts; after seconds the items are free, and the late coordinator cannot commit beside the retry."""
    t = await stopped_before(s, DecideTransaction)
    locked, reply = t.actions[1], asyncio.Future()
    assert await failure(t.again()) is ErrorKind.IN_PROGRESS
    assert await failure(t.router.write(locked.table, locked.key, locked.request)) is ErrorKind.CONFLICT
    t.router.begin_put(locked.table, locked.key, {"pk": {"S": "1"}}, then=reply.set_result)
    assert (await reply).kind is ErrorKind.CONFLICT
    with pytest.raises(TransactionCancelled) as raised:
        await t.router.transact_write([await build_balance_update(t.router, 2, 1, "other"), locked], "other", b"")
    assert raised.value.reasons == [NO_REASON, CONFLICT]
    assert (await t.router.scan(t.actions[0].table, strong=False, limit=None, after=None)).items == ()
    await s.seconds(2)
    assert await failure(t.router.write(locked.table, locked.key, locked.request)) is ErrorKind.UNAVAILABLE
    await s.seconds(3.5)
    assert not t.rows(intents.KIND)
    await t.again()
    t.go_on.set()
    assert await failure(t.task) is ErrorKind.TIMEOUT
    assert await t.balances() == [-5, 5]


@pytest.mark.slow
@simulated_test
async def test_new_leaders_finish_a_committed_transaction(s):
    """The coordinator and a leader die after the commit, and the other table is deleted: the remaining write still happens."""
    t = await stopped_before(s, FinishIntents)
    t.task.cancel()
    await t.router.delete_table("bank0")
    back = await s.crash(t.leader("bank1/0"))
    await s.seconds(8)
    assert await t.balances([1]) == [5]
    await back()
    with mock.patch.object(records, "TOKEN_SECONDS", 1.0):
        await s.seconds(8)
    assert not t.rows(intents.KIND) | t.rows(records.KIND)


@pytest.mark.slow
@simulated_test
async def test_strong_reads_wait_and_a_late_prepare_changes_nothing(s):
    """No strong read shows the old item after the commit, and prepares that arrive again afterwards are dropped."""
    t = await stopped_before(s, FinishIntents)
    asyncio.get_running_loop().call_later(0.3, t.go_on.set)
    scan = t.router.scan(t.actions[0].table, strong=True, limit=None, after=None)
    balances, page, _ = await asyncio.gather(t.balances(), scan, t.task)
    assert (balances, len(page.items)) == ([-5, 5], 1)
    for requests in t.requests:
        if isinstance(requests[2], PrepareIntents):
            assert isinstance((await t.leaders.ask(*requests)).body, IntentsPrepared)
    await s.seconds(3)
    assert not t.rows(intents.KIND)
    assert await t.balances() == [-5, 5]


@pytest.mark.slow
@simulated_test
async def test_a_token_expires_by_elapsed_time(s):
    """A wall clock that is a day ahead does not end a token; afterwards the same request is a new one."""
    t = Transfer(s, None)
    await t.open()
    with mock.patch.object(records, "TOKEN_SECONDS", 6.0):
        await t.again()
        await s.strike(PlannedFaultKind.SKEW, t.leader("transactions/0"), amount=86_400.0)
        await s.seconds(5)
        assert (await t.again()).results is None
        await s.seconds(3)
        assert not t.rows(records.KIND)
        await t.again()
    assert await t.balances() == [-10, 10]


@simulated_test
async def test_a_read_starts_again_when_an_item_came_and_went(s):
    """An item that is absent in both rounds of a read may have been there between them."""
    t = Transfer(s, lambda question: isinstance(question, ReadTogether) and question.unchanged_since is not None)
    await t.open()
    read = asyncio.create_task(t.coordinator.read([(action.table, action.key) for action in t.actions]))
    await t.stopped.wait()
    first = t.actions[0]
    for request in (first.request, WriteRequest(operation="DeleteItem", parameters={})):
        await t.router.write(first.table, first.key, request)
    t.go_on.set()
    assert [answer.item for answer in await read] == [None, None]
    assert sum(question.unchanged_since is None for _, _, question in t.requests) == 4


@pytest.mark.slow
@simulated_test
async def test_a_throttled_partition_cancels_the_transaction(s):
    """Each transaction on two items of 300 KB takes 1,200 of an idle partition's 9,000 write units."""
    t = Transfer(s, None)
    await t.open()
    for number, entry in enumerate(["x" * 307_200, *"1234567"]):
        updates = [await build_balance_update(t.router, n, 0, entry) for n in (2, 4)]
        await t.router.transact_write(updates, f"large-{number}", b"")
    with pytest.raises(TransactionCancelled) as raised:
        await t.again()
    assert raised.value.reasons == [THROTTLED, NO_REASON]
    assert await t.balances() == [0, 0]


@pytest.mark.slow
@simulated_test(archived=True)
async def test_a_restore_leaves_out_what_was_only_prepared(s):
    """An intent is no item: the write is in a restore from the moment that its partition applied it."""
    t = await stopped_before(s, DecideTransaction)
    prepared_at = s.world.wall_clock()
    t.go_on.set()
    await s.seconds(10)
    before, after = [await read_table(s.world.archive, "bank0", InlineWorker(), at=at) for at in (prepared_at, None)]
    assert (len(before.references[0].rows), before.count, before.items()) == (1, 0, [])
    assert [parse_account(item).balance for item in after.items()] == [-5]
