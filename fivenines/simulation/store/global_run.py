"""Run a multi-region simulation with a global table (shell).

First one region loses power, then faults hit all regions, then the faults stop and the regions must converge.
"""

import asyncio
import itertools
import random

from fivenines.simulation.checkers import answers, last_writer
from fivenines.simulation.checkers.history import History, Kind, Outcome
from fivenines.simulation.store import convergence
from fivenines.simulation.store.clients import SLOTS, Client, Habits
from fivenines.simulation.store.faults import Striker
from fivenines.simulation.store.nemesis import DAMAGE, Ground, Strike, Trouble, plan
from fivenines.simulation.store.network import Weather
from fivenines.simulation.store.regions import FAR, Mode, Regions
from fivenines.simulation.store.splitting import Splitting
from fivenines.simulation.store.stage import Stage
from fivenines.simulation.store.tally import Report
from fivenines.simulation.store.world import TABLE

MODES: dict[int, Mode] = {19: "eventual", 39: "strong"}
"""The table's consistency mode by ``seed % MODULUS``. These runs are rare, as each costs several ordinary ones."""
MODULUS = 40
SETTLE_SECONDS, DARK_SECONDS, FAULTY_SECONDS, CALM_SECONDS = 4.0, 8.0, 30.0, 18.0


def mode_of(seed: int) -> Mode | None:
    """Return the consistency mode of the seed's global table, or None if the seed has a single region."""
    return MODES.get(seed % MODULUS)


class GlobalRun:
    """One multi-region run with its regions, clients and planned faults. Create it inside a virtual loop."""

    def __init__(self, seed: int, mode: Mode, stage: Stage) -> None:
        self._stage, self._strong, self._history = stage, mode == "strong", History()
        rng = self._draw = random.Random(f"{seed} regions")
        count = 3 if self._strong else rng.choice([2, 2, 3])
        self.regions = Regions(seed, stage, mode, count=count, witness=self._strong and rng.random() < 0.5)
        # Strong tables need contention. Eventual ones need many items, because only an item's last writes are checked.
        weights = ((Kind.PUT, 2.0), (Kind.PUT_IF, 1.0), (Kind.DELETE, 1.0), (Kind.READ, 2.0 if self._strong else 0.5))
        self._habits = Habits(clients=2, keys=2 if self._strong else 12, gap_seconds=0.6, weights=weights)
        self._region_of = {f"{name}-c{n}": name for name in self.regions.serving for n in range(self._habits.clients)}
        self._clients = [
            Client(
                name, region=self.regions.worlds[region], zones=self.regions.zones, table=TABLE, habits=self._habits,
                history=self._history, draw=random.Random(f"{seed} {name}"), trace=stage.trace,
            )
            for name, region in self._region_of.items()
        ]  # fmt: skip
        self._strikes = {name: self._plan() for name in self.regions.worlds}

    def _plan(self) -> tuple[Strike, ...]:
        """Plan one region's faults, without disk damage, which would excuse the scrub's errors in the log."""
        nodes: dict[str, tuple[str, ...]] = {zone: (f"{zone}-node-1",) for zone in self.regions.zones}
        faults = plan(self._draw, Ground(nodes), begins_at=0.0, ends_at=FAULTY_SECONDS)
        skew = self._draw.choice([0.2, 2.0, 3600.0]) * self._draw.uniform(-1.0, 1.0)
        skewed = [Strike(0.0, Trouble.SKEW, node, FAULTY_SECONDS, skew) for node in nodes.values()]
        return (
            *skewed,
            *(fault for fault in faults if fault.trouble not in (*DAMAGE, Trouble.SKEW, Trouble.TABLE)),
        )

    async def live(self, report: Report) -> History:
        """Run all phases and the final checks, and return the clients' history."""
        await self.regions.start()
        await asyncio.sleep(SETTLE_SECONDS)
        await self._one_region_dark()
        splitting = Splitting(self._draw.choice(list(self.regions.worlds.values())))
        splits = asyncio.create_task(splitting.run(self._stage.now() + FAULTY_SECONDS + CALM_SECONDS))
        await self._faults()
        await asyncio.gather(splits, asyncio.sleep(CALM_SECONDS))
        await splitting.judge()
        await self._judge()
        report.elections = sum(world.watch.agreement.elections for world in self.regions.worlds.values())
        report.strikes.update(fault.trouble.value for faults in self._strikes.values() for fault in faults)
        return self._history

    def _breaks(self, promise: str, text: str) -> None:
        self._stage.verdict.breaks(promise, self._stage.now(), text)

    async def _traffic(self, seconds: float) -> None:
        until = self._stage.now() + seconds
        await asyncio.gather(asyncio.sleep(seconds), *(client.run(until) for client in self._clients))

    async def _one_region_dark(self) -> None:
        name = self._draw.choice(list(self.regions.worlds))
        traffic = asyncio.create_task(self._traffic(DARK_SECONDS))
        await asyncio.sleep(DARK_SECONDS / 4)
        async with self.regions.dark(name):
            await traffic
        for op in self._history.operations:
            served = op.outcome in (Outcome.OK, Outcome.CONDITION_FALSE) or op.reason.startswith("replicated_conflict")
            if self._region_of[op.client] != name and not served:
                self._breaks("other_regions_serve", f"only {name} is dark, and yet: {op}")

    async def _faults(self) -> None:
        regions, rng = self.regions, self._draw
        regions.network.weather = Weather(
            usual=(FAR[0], rng.choice([0.02, 0.1])), hiccup=(0.03, rng.choice([0.3, 3.0]))
        )
        executors = {name: Striker(world) for name, world in regions.worlds.items()}
        for name, executor in executors.items():
            executor.schedule(self._strikes[name], self._stage.now())
        traffic = asyncio.create_task(self._traffic(FAULTY_SECONDS))
        # The traffic ends during a cut, so that the last writes of many items are concurrent.
        for seconds in (rng.uniform(0.5, 6.0), FAULTY_SECONDS):
            await asyncio.sleep(rng.uniform(6.0, 10.0))
            with regions.cut(*rng.sample(list(regions.worlds), 2)):
                await asyncio.wait([traffic], timeout=seconds)
        async with asyncio.timeout(convergence.PATIENCE_SECONDS):
            await asyncio.gather(traffic, *(executor.over() for executor in executors.values()))
        regions.network.weather = Weather(usual=FAR)

    async def _judge(self) -> None:
        for name, world in self.regions.worlds.items():
            await convergence.judge(world, History(), self._clients[0], keys=0, calm_at=0.0)
            if any(backlog := self.regions.metric(name, "store_replication_backlog_items")):
                self._breaks("regions_equal", f"{name} has not shipped {backlog} items")
        for number, sk in itertools.product(range(self._habits.keys), SLOTS):
            await self._judge_item(f"k{number}", sk)
        if self._strong:
            answers.judge(self._history, SLOTS, self._stage.verdict, self._stage.now())
        for comparison in await self.regions.scrub():
            if not comparison["clean"] or comparison["in_flight"]:
                self._breaks("regions_equal", f"the scrub finds {comparison}")

    async def _judge_item(self, pk: str, sk: str) -> None:
        zone, reads = self.regions.zones[0], []
        readers = self._clients[:: self._habits.clients]
        if self._strong:  # These reads may complete a write whose proposer crashed.
            reads += [await client.ask(Kind.READ, pk, sk, zone) for client in readers]
            await asyncio.sleep(0.5)
        final = [await client.ask(Kind.EVENTUAL_READ, pk, sk, zone) for client in readers] + reads[-1:]
        if failed := [read for read in reads + final if read.outcome is not Outcome.OK]:
            self._breaks("calm_serves", f"in the end a read is not answered: {failed[0]}")
        elif len({read.seen[sk] for read in final}) > 1:
            self._breaks("regions_equal", "; ".join(map(str, final)))
        elif not self._strong:
            skews = [0.0, *(s.amount for plan in self._strikes.values() for s in plan if s.trouble is Trouble.SKEW)]
            operations = [operation for operation in self._history.of(pk) if operation.sk == sk]
            if broken := last_writer.explain(operations, final[0].seen[sk], self._region_of, max(skews) - min(skews)):
                self._breaks(*broken)
