"""A small language for named scenarios: start, crash, cut, write, read, expect; everything else is virtual time."""

import asyncio
import functools
import itertools

from fivenines.practice.checkers.history import History, OperationKind, OperationOutcome
from fivenines.practice.checkers.verdict import RunVerdict
from fivenines.practice.simulated_store.runner import RunRecorder, run_recorded
from fivenines.practice.simulated_store.trace import Trace
from tests.simulation.checkers.consistency import check_history
from tests.simulation.store import convergence
from tests.simulation.store.clients import SLOTS, SimulatedClient, TrafficProfile
from tests.simulation.store.driven_world import DrivenWorld
from tests.simulation.store.faults import FaultExecutor
from tests.simulation.store.nemesis import PlannedFault, PlannedFaultKind
from tests.simulation.store.region_options import TABLE, RegionOptions, build_config

LONGEST_SECONDS = 600.0
ANSWERED = (OperationOutcome.OK, OperationOutcome.CONDITION_FALSE)


class Simulation:
    """A simulated region with one customer, and the steps that scenarios take."""

    def __init__(self, stage, **size):
        options = RegionOptions(**size)
        self.world = DrivenWorld(0, stage, build_config(options), archived=options.archived)
        self.history = History()
        self.striker = FaultExecutor(self.world)
        self._customer = self._new_customer("customer")
        self._busy = []

    def _new_customer(self, name):
        habits = TrafficProfile(clients=1, keys=3, gap_seconds=1.0, weights=((OperationKind.READ, 1.0),))
        return SimulatedClient(
            name,
            region=self.world,
            zones=self.world.config.zones,
            table=TABLE,
            profile=habits,
            history=self.history,
            rng=self.world.rng_for(name),
            trace=self.world.trace,
        )

    @property
    def now(self):
        """Virtual seconds."""
        return asyncio.get_running_loop().time()

    @property
    def elections(self):
        """How many were won so far."""
        return self.world.checkers.agreement.elections

    async def start(self):
        """Switch everything on, and wait until the table serves."""
        await self.world.start()
        await self.seconds(5)
        await self.write()

    async def seconds(self, seconds):
        """Let time pass."""
        await asyncio.sleep(seconds)

    # --- faults ---------------------------------------------------------------------------------------------------------

    async def strike(self, trouble, *places, amount=0.0):
        """Let one fault begin; the returned function ends it."""
        return await self.striker.begin(PlannedFault(self.now, trouble, places, 0.0, amount))

    async def crash(self, node):
        """Power-off of a node; the returned function starts it again."""
        return await self.strike(PlannedFaultKind.CRASH, node)

    async def cut(self, sender, receiver, *, one_way=False):
        """Block all traffic, and return a function that restores it."""
        return await self.strike(PlannedFaultKind.CUT_ONE_WAY if one_way else PlannedFaultKind.CUT, sender, receiver)

    # --- customers ------------------------------------------------------------------------------------------------------

    async def write(self, pk="k0", *, zone="az2"):
        """Put an item, in at most three attempts, because a router learns of a dead node only by trying it."""
        return await self._insist(OperationKind.PUT, pk, zone)

    async def read(self, pk="k0", *, zone="az2", kind=OperationKind.READ):
        """A read that succeeds likewise; the value."""
        return (await self._insist(kind, pk, zone)).seen["a"]

    async def _insist(self, kind, pk, zone):
        for _ in range(3):
            operation = await self._customer.perform(kind, pk, "a", zone)
            if operation.outcome in ANSWERED:
                return operation
        raise AssertionError(operation)

    def keep(self, kind, *, zone="az2", pk="k1", every=0.1):
        """A customer who does the same again and again from now on; its operations are in the returned list."""
        found = []

        async def work():
            customer = self._new_customer(f"{kind} in {zone}")
            while True:
                found.append(await customer.perform(kind, pk, "a", zone))
                await asyncio.sleep(every)

        self._busy.append(asyncio.create_task(work()))
        return found

    # --- what is to be seen ---------------------------------------------------------------------------------------------

    def group(self):
        """The name of the table's only replication group."""
        return next(
            name for node in self.world.nodes().values() for name in node.groups if name.startswith(f"{TABLE}-")
        )

    def leader(self):
        """The node that leads it now, or None."""
        name = self.group()
        leads = [n for n, node in self.world.nodes().items() if name in node.groups and node.groups[name].leads()]
        return leads[0] if leads else None

    async def leader_after(self, max_seconds):
        """Wait for a leader."""
        async with asyncio.timeout(max_seconds):
            while (leader := self.leader()) is None:
                await asyncio.sleep(0.05)
        return leader

    async def end(self):
        """Whatever happened, everything comes back, and no promise was broken."""
        for task in self._busy:
            task.cancel()
        await asyncio.gather(*self._busy, return_exceptions=True)
        await convergence.check_recovery(self.world, self.history, self._customer, keys=2, calm_at=self.now)
        check_history(self.history, SLOTS, self.world.verdict, self.now)
        assert self.world.verdict.broken == []


def simulated_test(story=None, **size):
    """Run a test in virtual time, and finish it with its ``end`` step. ``size`` overrides the region's size."""
    if story is None:
        return functools.partial(simulated_test, **size)

    @functools.wraps(story)
    def test():
        stage = RunRecorder(Trace(keeps=True), RunVerdict())

        async def live():
            async with asyncio.timeout(LONGEST_SECONDS):
                simulation = Simulation(stage, **size)
                await simulation.start()
                await story(simulation)
                await simulation.end()

        try:
            run_recorded(stage, live)
        except AssertionError as problem:
            raise AssertionError(f"{problem}\n" + "\n".join(stage.trace.lines[-40:])) from problem

    del test.__wrapped__
    return test


def gap(operations):
    """The longest time that passed between two answers, in seconds."""
    good = [o.returned_at for o in operations if o.outcome in ANSWERED]
    return max(later - earlier for earlier, later in itertools.pairwise(good))
