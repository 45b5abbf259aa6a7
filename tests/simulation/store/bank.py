"""A simulation workload that tests transactions by transferring money between accounts in two tables (shell).

Plain writes and strongly consistent reads race with the transfers. Every write has a unique name, called an entry,
which it appends to the accounts that it changes. A read therefore shows exactly which writes were applied.
"""

import asyncio
import contextlib
from collections.abc import Callable, Coroutine
from typing import Any

from cluster.contract.store import Action, ErrorKind, Item, ItemKey, KeyAttribute, StoreError, Table, WriteRequest
from cluster.contract.transactions import TransactionCancelled
from cluster.routing.router import RouterBack
from cluster.transactions import intents
from tests.simulation.checkers.bank import Account, BankModel
from tests.simulation.store.driven_world import DrivenWorld

TABLES = ("bank0", "bank1")
ACCOUNTS = range(4)
CUSTOMERS = 3
OVERDRAFT = 20
_FAILURES = (StoreError, ConnectionError, TimeoutError)


class BankWorkload:
    """Transfers money between accounts, and checks every read against the model in ``checkers.bank``."""

    def __init__(self, world: DrivenWorld) -> None:
        self._world, self._rng, self._model = world, world.rng_for("bank"), BankModel()
        self._now = asyncio.get_running_loop().time

    async def create_tables(self, until: float) -> None:
        """Create the tables."""
        await asyncio.gather(*(self._create(name, until) for name in TABLES))

    async def run(self, until: float) -> None:
        """Create the tables and run the customers until ``until``."""
        await self.create_tables(until)
        await asyncio.gather(*(self._run_customer(until) for _ in range(CUSTOMERS)))

    async def check(self) -> None:
        """Check that no item is still locked by a transaction (an intent), and that a final read is consistent."""
        for node in self._world.nodes().values():
            for name, group in node.groups.items():
                if group.leads() and (leftover := node.items.system_places(name, intents.KIND)):
                    self._world.verdict.record_violation("no_intent_remains", self._now(), f"{name} holds {leftover}")
        try:
            await self._on_random_router(self._audit)
        except (*_FAILURES, TransactionCancelled) as error:
            self._world.verdict.record_violation(
                "calm_serves", self._now(), f"in the end the bank cannot be read: {error!r}"
            )

    async def _create(self, name: str, until: float) -> None:
        key = KeyAttribute("pk", "S")
        table = Table(name=name, id=name, hash_key=key, range_key=None, partitions=(), created_at=0.0)
        while self._now() < until:
            await asyncio.sleep(0.5)
            with contextlib.suppress(*_FAILURES):
                if await self._on_random_router(lambda router: router.table(name)) is not None:
                    return
                await self._on_random_router(lambda router: router.create_table(table))

    async def _run_customer(self, until: float) -> None:
        while self._now() < until:
            # Customers act at nearly the same moments, so that few requests make many races.
            await asyncio.sleep(1.0 - self._now() % 1.0 + self._rng.uniform(0.001, self._rng.choice([0.02, 0.3])))
            with contextlib.suppress(*_FAILURES, TransactionCancelled):
                if self._rng.random() < 0.45:
                    await self._transfer(until)
                else:
                    await self._on_random_router(
                        self._rng.choice([self._audit, self._read_each_account, self._plain_write])
                    )

    async def _on_random_router[T](self, work: Callable[[RouterBack], Coroutine[Any, Any, T]]) -> T:
        zone = self._rng.choice(self._world.config.zones)
        if (router := self._world.router(zone)) is None:
            raise ConnectionError(zone)
        result: T = await self._world.run_in_zone(zone, work(router))
        return result

    def _new_entry(self, *accounts: int) -> str:
        """Return a unique name for a write to these accounts, and register it with the model."""
        name = f"e{len(self._model.accounts_of)}"
        self._model.accounts_of[name] = accounts
        return name

    async def _transfer(self, until: float) -> None:
        """Make one transfer, retrying with the same idempotency token after a failure.

        Sometimes a successful transfer is also sent again, as if its response had been lost.
        """
        source, target = self._rng.sample(ACCOUNTS, 2)
        amount = self._rng.randint(1, OVERDRAFT)
        entry = self._new_entry(source, target)

        async def send(router: RouterBack) -> None:
            actions = [
                await build_balance_update(router, source, -amount, entry),
                await build_balance_update(router, target, amount, entry),
            ]
            # Interrupt some transactions midway, but none near the end of the run: the store needs time to resolve them.
            timeout = None
            if self._now() < until - 15.0 and self._rng.random() < 0.15:
                timeout = self._rng.uniform(0.0, self._rng.choice([0.03, 0.3]))
            async with asyncio.timeout(timeout):
                # The entry is the idempotency token. A retry is always the same request, so its fingerprint can be
                # empty.
                await router.transact_write(actions, entry, b"")

        for _ in range(self._rng.randint(1, 6)):
            try:
                await self._on_random_router(send)
            except _FAILURES:
                await asyncio.sleep(self._rng.random())
                continue
            except TransactionCancelled:
                self._world.note("cancelled", entry)
                self._model.cancelled.add(entry)
                return
            self._world.note("transfer", entry)
            self._model.happened.add(entry)
            if self._rng.random() < 0.8:
                return

    async def _plain_write(self, router: RouterBack) -> None:
        """Make a write outside any transaction, which no transaction may overwrite."""
        number = self._rng.choice(ACCOUNTS)
        entry = self._new_entry(number)
        action = await build_balance_update(router, number, 0, entry)
        await router.write(action.table, action.key, action.request)
        self._model.happened.add(entry)

    async def _audit(self, router: RouterBack) -> None:
        """Read all accounts in one transaction, and check the result."""
        before = set(self._model.happened)
        responses = await router.transact_read([await locate_account(router, number) for number in ACCOUNTS])
        self._check_read({number: response.item for number, response in enumerate(responses)}, before)

    async def _read_each_account(self, router: RouterBack) -> None:
        for number in self._rng.sample(ACCOUNTS, len(ACCOUNTS)):
            before = set(self._model.happened)
            table, key = await locate_account(router, number)
            response = await router.read(table, key, strong=True)
            self._check_read({number: response.item}, before)

    def _check_read(self, items: dict[int, Item | None], before: set[str]) -> None:
        """Check a read against the model. ``before`` holds the entries known to be applied when the read began."""
        accounts = {number: parse_account(item) for number, item in items.items()}
        for promise, text in self._model.problems(accounts, before, complete=len(accounts) == len(ACCOUNTS)):
            self._world.verdict.record_violation(promise, self._now(), text)
        # A write that one read has seen must be seen by every later read, even if it was never acknowledged.
        self._model.happened.update(entry for state in accounts.values() for entry in state.entries)


async def locate_account(router: RouterBack, number: int) -> tuple[Table, ItemKey]:
    """Return the table and the key of an account."""
    table = await router.table(TABLES[number % len(TABLES)])
    if table is None:
        raise StoreError(ErrorKind.NO_SUCH_TABLE)
    return table, ItemKey(str(number).encode())


async def build_balance_update(router: RouterBack, number: int, amount: int, entry: str) -> Action:
    """Build the update that adds ``amount`` to an account, on condition that it stays within its overdraft."""
    parameters = {
        "Key": {"pk": {"S": str(number)}},
        "UpdateExpression": "ADD balance :amount SET entries = list_append(if_not_exists(entries, :none), :entry)",
        "ConditionExpression": "attribute_not_exists(balance) OR balance >= :least",
        "ExpressionAttributeValues": {
            ":amount": {"N": str(amount)},
            ":least": {"N": str(-OVERDRAFT - amount)},
            ":none": {"L": []},
            ":entry": {"L": [{"S": entry}]},
        },
    }
    table, key = await locate_account(router, number)
    # With ``shows=False``, the response leaves out the old and the new item.
    return Action(table, key, WriteRequest(operation="UpdateItem", parameters=parameters, shows=False))


def parse_account(item: Item | None) -> Account:
    """Convert an item to an account; a missing item is an empty account."""
    if item is None:
        return Account(0, ())
    return Account(int(item["balance"]["N"]), tuple(entry["S"] for entry in item["entries"]["L"]))
