"""Assemble one region's simulated stack: the store, canaries, collector, alarm engine and customers (shell).

The stack starts, kills and restarts these components, and provides the environment in which a drill runs.
"""

import asyncio
import json
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, cast

import aiohttp

from canary import process as canary
from canary.admin import Admin
from canary.client.faults import Fault as CanaryFault
from canary.config import CanaryConfig
from canary.reporting.choice import Way
from canary.reporting.spool import Spool
from canary.schedule.plan import Host
from cfa.config.mitigation import Hook
from cfa.deployments.mitigation.hooks import HookFailed, Verb
from cluster.api import certificates
from cluster.config.topology import Address, Router, Topology, build
from fivenines.config import Config
from fivenines.drills.figures import Pages
from fivenines.drills.ground import Ground
from fivenines.drills.witness_client import PATIENCE_SECONDS, WitnessClient
from fivenines.embedded import secrets
from fivenines.embedded.fault_control import FaultControl
from fivenines.embedded.mitigation import MitigationRefused, Mitigations, Order
from fivenines.embedded.stack import with_hooks
from fivenines.embedded.wiring import ACCESS_KEY_ID, resolve, secrets_dir
from fivenines.embedded.zone_states import scrub_verdict
from fivenines.simulation.stack.alarm_engine import SimulatedJudgement
from fivenines.simulation.stack.collector import Confirmations, SimulatedCollector, Stream
from fivenines.simulation.stack.control import SimulatedControl
from fivenines.simulation.stack.customers import Customers
from fivenines.simulation.stack.pages import new_session, served
from fivenines.simulation.stack.region import Region
from fivenines.simulation.store.network import Network
from fivenines.simulation.store.stage import Stage

LOOK_SECONDS = 2.0
"""Longer than on a real stack: a poll costs 0.1 s of CPU, and verdicts use the alarm engine's own timestamps."""


def prepared(config: Config, folder: Path) -> tuple[Config, Topology]:
    """Return the resolved configuration and the topology, as :func:`fivenines.embedded.stack.prepare` does.

    State goes into ``folder``. The user's own endpoints and checks are removed, so that only the bundled store is
    probed.
    """
    canary = config.canary.model_copy(update={"endpoints": (), "checks": ()})
    config = config.model_copy(update={"canary": canary})
    secrets.ensure(folder)
    topology = build(config.cluster, single=False)
    resolved = with_hooks(resolve(config, topology, folder))
    certificates.ensure(resolved.cluster, topology)
    return resolved, topology


class SimulatedStack:
    """All processes of the embedded stack in one region.

    Create it inside a networked virtual loop, with the configuration and topology from :func:`prepared`.
    """

    def __init__(
        self, config: Config, topology: Topology, seed: int, stage: Stage, between: Network | None = None
    ) -> None:
        self.config, self.topology = config, topology
        self.region = Region(seed, stage, config.cluster, between)
        self.collector = SimulatedCollector(config.collector, self.region.draw("collector"), self.region.note)
        self.customers = Customers(config.traffic, self.collector.hear)
        self._faults: dict[str, dict[str, CanaryFault]] = {zone: {} for zone in config.canary.zones}
        self.control = SimulatedControl(
            config,
            topology,
            processes=self,
            region=self.region,
            customers=self.customers,
            canaries=self._faults,
        )
        self._mitigations = _Mitigations(topology, self.control, self.region)
        self._running: dict[str, asyncio.Task[None]] = {}
        self._killers: dict[str, int] = {}

    async def start(self) -> None:
        """Start the collector, the alarm engine and the store, and then the canaries and customers."""
        await self.collector.start()
        self.judgement = await SimulatedJudgement.start(self.config.cfa, self.collector, self._call_hook)
        await self.region.start()
        for zone in self.config.canary.zones:
            self._start_canary(zone)
        self._running["traffic"] = asyncio.create_task(self.customers.run())

    async def stop(self) -> None:
        """Stop all components."""
        for task in self._running.values():
            task.cancel()
        await asyncio.gather(*self._running.values(), return_exceptions=True)
        await self.judgement.stop()
        await self.collector.stop()
        self.region.close()

    # --- processes (:class:`fivenines.simulation.stack.control.Processes`) ----------------------------------------------------

    async def kill(self, name: str) -> None:
        """Kill a zone, the collector or a canary, and keep it down until every kill has been released."""
        kind, _, zone = name.partition("-")
        if kind == "zone":
            await self.region.zones_off(zone)
            return
        self._killers[name] = self._killers.get(name, 0) + 1
        if self._killers[name] > 1:
            return
        if kind == "collector":
            await self.collector.stop()
        else:
            running = self._running.pop(name)
            running.cancel()
            await asyncio.wait([running])

    async def release(self, name: str) -> None:
        """Release one kill, and restart the process if that was the last."""
        kind, _, zone = name.partition("-")
        if kind == "zone":
            await self.region.zone_on(zone)
            return
        self._killers[name] -= 1
        if self._killers[name]:
            return
        if kind == "collector":
            await self.collector.start()
        else:
            self._start_canary(zone)

    def _start_canary(self, zone: str) -> None:
        ports = canary.Ports(
            way=self._way,
            confirmations=lambda _config, _token: [Confirmations(self.collector)],
            serve=_serve_echo,
            faults=self._faults[zone],
        )
        self._running[f"canary-{zone}"] = asyncio.create_task(canary.run(self.config.canary, zone, ports=ports))

    def _way(self, config: CanaryConfig, host: Host, boot: str, _token: object) -> Way:
        stream = Stream(self.collector, config.collectors[0])
        return Way(Spool(host.name, host.zone, boot, [stream.name]), [stream], None)

    async def _call_hook(self, hook: Hook, verb: Verb, body: dict[str, Any]) -> bool:
        """Carry out a mitigation as the embedded stack's hooks do."""
        try:
            return await self._mitigations.carry_out(Order.model_validate_json(json.dumps({"verb": verb, **body})))
        except MitigationRefused as refused:
            raise HookFailed(f"{hook.name}: {refused}") from refused

    # --- for drills -----------------------------------------------------------------------------------------------------------

    def ground(self) -> Ground:
        """Return the environment through which a drill uses this stack."""
        return Ground(
            control=self.control,
            judgement=self.judgement,
            zones=_Zones(self.region),
            topology=self.topology,
            first_endpoint=self.config.cluster.endpoints[0],
            customer=self._customer,
            look_seconds=LOOK_SECONDS,
            region=self.config.cluster.region,
        )

    @asynccontextmanager
    async def _customer(self) -> AsyncIterator[WitnessClient]:
        secret = secrets.read(secrets_dir(self.config.state_dir) / "store_key") or ""
        async with new_session(timeout=aiohttp.ClientTimeout(total=PATIENCE_SECONDS)) as http:
            yield WitnessClient(http, ACCESS_KEY_ID, secret, self.config.cluster.region)


async def _serve_echo(_admin: Admin, host: str, port: int, listening: Callable[[], None]) -> None:
    """Serve only a canary's echo endpoint, which other canaries probe. aiohttp would leak every server it starts."""

    async def respond(_path: str) -> tuple[int, bytes]:
        return 200, json.dumps({"at": time.time()}).encode()

    async with served(respond, Address(host, port)):
        listening()
        await asyncio.Event().wait()


class _Mitigations(Mitigations):
    """The embedded stack's mitigations, applied to the simulated region directly instead of over HTTP."""

    def __init__(self, topology: Topology, faults: SimulatedControl, region: Region) -> None:
        super().__init__(topology, cast("FaultControl", faults), {})
        self._region = region

    async def _is_well(self, router: Router) -> bool:
        return self._region.serves(router)

    async def _withdraw(self, routers: frozenset[str]) -> None:
        if len(routers) > len(self._topology.routers) / 2:
            raise MitigationRefused("at most half of the routers may be taken out of the DNS")
        self._region.names.admin.withdrawn = routers


class _Zones:
    """The simulated :class:`fivenines.drills.ground.Zones`."""

    def __init__(self, region: Region) -> None:
        self._region = region
        self.count = len(region.topology.zones)

    async def states(self) -> list[dict[str, Any] | None]:
        """Return the state of every zone, or None for a zone that is down."""
        return self._region.states()

    async def metrics(self, names: tuple[str, ...]) -> Pages:  # noqa: ARG002 (there is no text to parse)
        """Return all metrics of every running server."""
        return self._region.metrics()

    async def scrub(self) -> str:
        """Compare all replicas now, and return ``clean`` or the problem."""
        return scrub_verdict(await self._region.scrub())

    async def scrub_regions(self) -> list[dict[str, Any]]:
        """Compare all global tables with the other regions now, and return the results."""
        zones = list(self._region.zones.values())
        return [comparison for zone in zones for comparison in await zone.process.admin.region_scrubs(now=True)]
