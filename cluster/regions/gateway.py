"""A zone's gateway: it takes steps to a region, and there to the leaders of their items (shell)."""

import asyncio
import contextlib
from collections.abc import Callable, Sequence

from cluster.config import ClusterConfig
from cluster.contract.messages import Body, GlobalResults, GlobalSteps, Refused, StepsForTable
from cluster.contract.regions import Result, Results, Step
from cluster.contract.store import ErrorKind, Partition, StoreError, Table
from cluster.control import catalogue, global_tables
from cluster.routing.leaders import Leaders
from cluster.routing.memds import MemDs
from cluster.routing.redirects import PartitionSplit
from cluster.transport.hub import Hub, NoAnswer, Unreachable

TRAVEL_SECONDS = 0.5
"""Added to a gateway's patience with its leaders, so that an answer for only some partitions still arrives."""


class Gateway:
    """Implements :class:`cluster.contract.regions.Regions`. ``outer`` connects the gateways; on ``inner`` it speaks as MemDS."""

    def __init__(self, config: ClusterConfig, *, inner: Hub, outer: Hub, memds: MemDs) -> None:
        self._config, self._outer, self._memds = config, outer, memds
        self._patience = config.timing.request_timeout_seconds
        self._leaders = Leaders(memds.name, hub=inner, patience=self._patience)
        zones = sorted(config.zones, key=lambda zone: zone != inner.zone)
        self._peers = {region: [f"{region}/{zone}" for zone in zones] for region in config.regions}
        """By region: its gateways. One that fails moves to the end."""
        self._begun: dict[asyncio.Task[None], None] = {}

    async def run(self) -> None:
        """Be connected with the other regions until cancelled."""
        self._outer.attach(self._outer.zone, self)
        try:
            await self._outer.run()
        finally:
            self._outer.detach(self._outer.zone)
            for task in self._begun:
                task.cancel()

    def begin(self, region: str, table: str, step: Step, then: Callable[[Result | None], None]) -> None:
        """As :meth:`ask`, in the background."""

        async def work() -> None:
            then(*await self.ask(region, table, [step]))

        task = asyncio.create_task(work())
        self._begun[task] = None
        task.add_done_callback(self._begun.pop)

    async def ask(self, region: str, table: str, steps: Sequence[Step]) -> Results:
        """Have the steps carried out in a region."""
        if region == self._config.region:
            return await self._here(self._table(table), steps)
        results: Results = (None,) * len(steps)
        peers, connected = self._peers.get(region, []), self._outer.connected()
        peer = next((peer for peer in peers if peer in connected), None)
        if peer is None or self._table(table) is None:
            return results
        with contextlib.suppress(Unreachable, NoAnswer):
            question, patience = StepsForTable(table, tuple(steps)), self._patience + TRAVEL_SECONDS
            answer = await self._outer.ask(self._outer.zone, peer, question, timeout_seconds=patience)
            if isinstance(answer, GlobalResults):
                results = answer.results
        if None in results:
            peers.remove(peer)
            peers.append(peer)
        return results

    def on_message(self, sender: str, body: Body) -> None:
        """Gateways only ask."""

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002 (all regions are equal)
        """Answer another region."""
        if not isinstance(body, StepsForTable):
            return Refused(ErrorKind.INTERNAL, "not a request for a gateway")
        return GlobalResults(await self._here(self._table(body.table), body.steps))

    def _table(self, name: str) -> Table | None:
        table = self._memds.table(name)
        return table if global_tables.is_replicated(self._config, table) else None

    async def _here(self, table: Table | None, steps: Sequence[Step]) -> Results:
        results: list[Result | None] = [None] * len(steps)
        if table is None:
            return tuple(results)
        shares: dict[Partition, list[int]] = {}
        for number, step in enumerate(steps):
            shares.setdefault(catalogue.locate(table, step.key.partition_key), []).append(number)

        async def ask(partition: Partition, numbers: list[int]) -> None:
            question = GlobalSteps(catalogue.group_of(table, partition), tuple(steps[number] for number in numbers))
            try:
                answer = (await self._leaders.ask(table, partition, question)).body
            except PartitionSplit as split:
                answer = GlobalResults(await self._here(split.routes(table), question.steps))
            except StoreError:
                return
            if isinstance(answer, GlobalResults):
                for number, result in zip(numbers, answer.results, strict=True):
                    results[number] = result

        await asyncio.gather(*(ask(*share) for share in shares.items()))
        return tuple(results)
