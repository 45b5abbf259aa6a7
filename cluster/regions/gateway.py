"""A zone's gateway, which routes *steps* to a region, and within it to the leaders of their partitions (shell).

A step is a request about one item of a global table. Its result is None if it may or may not have been carried out.
"""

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
"""How much longer to wait for a remote gateway than it waits for its partitions.

If one partition times out there, the results of the others then still arrive.
"""


class Gateway:
    """Implements :class:`cluster.contract.regions.Regions`.

    ``outer`` is the network between gateways. ``inner`` is the region's own, on which the gateway sends under the name
    of its zone's metadata service, MemDS. On ``outer``, a gateway's name is ``region/zone``.
    """

    def __init__(self, config: ClusterConfig, *, inner: Hub, outer: Hub, memds: MemDs) -> None:
        self._config, self._outer, self._memds = config, outer, memds
        self._timeout_seconds = config.timing.request_timeout_seconds
        self._leaders = Leaders(memds.name, hub=inner, patience=self._timeout_seconds)
        zones = sorted(config.zones, key=lambda zone: zone != inner.zone)
        self._peers = {region: [f"{region}/{zone}" for zone in zones] for region in config.regions}
        """Each region's gateways, in order of preference. The zone with the same name as ours starts out first."""
        # An ordered set of the background tasks. The event loop itself keeps only weak references to them.
        self._tasks: dict[asyncio.Task[None], None] = {}

    async def run(self) -> None:
        """Keep the connections to the other regions open until cancelled."""
        self._outer.attach(self._outer.zone, self)
        try:
            await self._outer.run()
        finally:
            self._outer.detach(self._outer.zone)
            for task in self._tasks:
                task.cancel()

    def begin(self, region: str, table: str, step: Step, then: Callable[[Result | None], None]) -> None:
        """Send one step in the background, and call ``then`` with its result."""

        async def work() -> None:
            then(*await self.ask(region, table, [step]))

        task = asyncio.create_task(work())
        self._tasks[task] = None
        task.add_done_callback(self._tasks.pop)

    async def ask(self, region: str, table: str, steps: Sequence[Step]) -> Results:
        """Carry out the steps in a region, and return one result for each."""
        if region == self._config.region:
            return await self._ask_local_leaders(self._table(table), steps)
        results: Results = (None,) * len(steps)
        peers, connected = self._peers.get(region, []), self._outer.connected()
        peer = next((peer for peer in peers if peer in connected), None)
        if peer is None or self._table(table) is None:
            return results
        with contextlib.suppress(Unreachable, NoAnswer):
            question = StepsForTable(table, tuple(steps))
            timeout = self._timeout_seconds + TRAVEL_SECONDS
            answer = await self._outer.ask(self._outer.zone, peer, question, timeout_seconds=timeout)
            if isinstance(answer, GlobalResults):
                results = answer.results
        if None in results:
            # The fault may lie with that gateway or its zone, so prefer another one next time.
            peers.remove(peer)
            peers.append(peer)
        return results

    def on_message(self, sender: str, body: Body) -> None:
        """Ignore one-way messages: gateways send only requests."""

    async def on_request(self, sender: str, body: Body, deadline: float) -> Body:  # noqa: ARG002 (all regions are equal)
        """Answer another region."""
        if not isinstance(body, StepsForTable):
            return Refused(ErrorKind.INTERNAL, "not a request for a gateway")
        return GlobalResults(await self._ask_local_leaders(self._table(body.table), body.steps))

    def _table(self, name: str) -> Table | None:
        """Return the table, or None unless it exists and is replicated as the configuration says."""
        table = self._memds.table(name)
        return table if global_tables.is_replicated(self._config, table) else None

    async def _ask_local_leaders(self, table: Table | None, steps: Sequence[Step]) -> Results:
        """Send each step to its partition's leader in this region, and return the results in the order of ``steps``."""
        results: list[Result | None] = [None] * len(steps)
        if table is None:
            return tuple(results)
        by_partition: dict[Partition, list[int]] = {}  # each partition's indexes into ``steps``
        for number, step in enumerate(steps):
            by_partition.setdefault(catalogue.locate(table, step.key.partition_key), []).append(number)

        async def ask(partition: Partition, numbers: list[int]) -> None:
            question = GlobalSteps(catalogue.group_of(table, partition), tuple(steps[number] for number in numbers))
            try:
                answer = (await self._leaders.ask(table, partition, question)).body
            except PartitionSplit as split:
                # The routes were out of date. Divide these steps among the partitions that replaced this one.
                answer = GlobalResults(await self._ask_local_leaders(split.routes(table), question.steps))
            except StoreError:
                return
            if isinstance(answer, GlobalResults):
                for number, result in zip(numbers, answer.results, strict=True):
                    results[number] = result

        await asyncio.gather(*(ask(partition, numbers) for partition, numbers in by_partition.items()))
        return tuple(results)
