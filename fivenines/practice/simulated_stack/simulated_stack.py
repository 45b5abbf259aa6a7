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

from canary.client.faults import Fault as CanaryFault
from canary.config import CanaryConfig
from canary.reporting.spool import Spool
from canary.reporting.transport_setup import ResultTransport
from canary.running import process as canary
from canary.running.admin import AdminListener
from canary.schedule.plan import Host
from cfa.config.mitigation import Hook
from cfa.deployments.mitigation.hooks import HookFailed, Verb
from cluster.api import certificates
from cluster.config.topology import Address, Router, Topology, build
from fivenines.config import Config
from fivenines.embedded import secrets
from fivenines.embedded.wiring import secrets_dir
from fivenines.practice.demo.fault_control import FaultControl
from fivenines.practice.demo.mitigation import MitigationRefused, Mitigations, Order
from fivenines.practice.demo.stack import with_default_hooks
from fivenines.practice.demo.wiring import ACCESS_KEY_ID, resolve
from fivenines.practice.drills.environment import DrillEnvironment
from fivenines.practice.drills.store_client import TIMEOUT_SECONDS, DrillStoreClient
from fivenines.practice.simulated_stack.alarm_engine import SimulatedAlarmEngine
from fivenines.practice.simulated_stack.clients import SimulatedClients
from fivenines.practice.simulated_stack.collector import (
    SimulatedCollector,
    SimulatedConfirmationSource,
    SimulatedTransport,
)
from fivenines.practice.simulated_stack.control import SimulatedControl
from fivenines.practice.simulated_stack.fake_http import new_session, serve_http
from fivenines.practice.simulated_stack.region import NetworkedRegion
from fivenines.practice.simulated_store.network import SimulatedNetwork
from fivenines.practice.simulated_store.runner import RunRecorder
from fivenines_core.io.tasks import cancel_and_wait

POLL_SECONDS = 2.0
"""Longer than on a real stack: a poll costs 0.1 s of CPU, and verdicts use the alarm engine's own timestamps."""


def prepare_config(config: Config, folder: Path) -> tuple[Config, Topology]:
    """Return the resolved configuration and the topology, as :func:`fivenines.practice.demo.stack.prepare` does.

    State goes into ``folder``. The user's own endpoints and checks are removed, so that only the bundled store is
    probed.
    """
    canary = config.canary.model_copy(update={"endpoints": (), "checks": ()})
    config = config.model_copy(update={"canary": canary})
    secrets.ensure(folder)
    topology = build(config.cluster, single=False)
    resolved = with_default_hooks(resolve(config, topology, folder, shop=False))
    certificates.ensure(resolved.cluster, topology)
    return resolved, topology


class SimulatedStack:
    """All processes of the embedded stack in one region.

    Create it inside a networked virtual loop, with the configuration and topology from :func:`prepare_config`.
    """

    def __init__(
        self,
        config: Config,
        topology: Topology,
        seed: int,
        recorder: RunRecorder,
        inter_region_network: SimulatedNetwork | None = None,
    ) -> None:
        self.config, self.topology = config, topology
        self.region = NetworkedRegion(seed, recorder, config.cluster, inter_region_network)
        self.collector = SimulatedCollector(config.collector, self.region.rng_for("collector"), self.region.note)
        self.clients = SimulatedClients(config.traffic, self.collector.receive_sdk_event)
        self._canary_faults: dict[str, dict[str, CanaryFault]] = {zone: {} for zone in config.canary.zones}
        self.control = SimulatedControl(
            config,
            topology,
            processes=self,
            region=self.region,
            clients=self.clients,
            canaries=self._canary_faults,
        )
        self._mitigations = _SimulatedMitigations(topology, self.control, self.region)
        self._running: dict[str, asyncio.Task[None]] = {}
        self._kill_counts: dict[str, int] = {}

    async def start(self) -> None:
        """Start the collector, the alarm engine and the store, and then the canaries and customers."""
        await self.collector.start()
        self.alarm_engine = await SimulatedAlarmEngine.start(self.config.cfa, self.collector, self._call_hook)
        await self.region.start()
        for zone in self.config.canary.zones:
            self._start_canary(zone)
        self._running["traffic"] = asyncio.create_task(self.clients.run())

    async def stop(self) -> None:
        """Stop all components."""
        await cancel_and_wait(*self._running.values())
        await self.alarm_engine.stop()
        await self.collector.stop()
        self.region.close()

    # --- processes (:class:`fivenines.practice.simulated_stack.control.ProcessControl`) ----------------------------------------------------

    async def kill(self, name: str) -> None:
        """Kill a zone, the collector or a canary, and keep it down until every kill has been released."""
        kind, _, zone = name.partition("-")
        if kind == "zone":
            await self.region.zones_off(zone)
            return
        self._kill_counts[name] = self._kill_counts.get(name, 0) + 1
        if self._kill_counts[name] > 1:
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
        self._kill_counts[name] -= 1
        if self._kill_counts[name]:
            return
        if kind == "collector":
            await self.collector.start()
        else:
            self._start_canary(zone)

    def _start_canary(self, zone: str) -> None:
        ports = canary.Ports(
            build_transport=self._build_transport,
            confirmations=lambda _config, _token: [SimulatedConfirmationSource(self.collector)],
            serve=_serve_echo,
            faults=self._canary_faults[zone],
        )
        self._running[f"canary-{zone}"] = asyncio.create_task(canary.run(self.config.canary, zone, ports=ports))

    def _build_transport(self, config: CanaryConfig, host: Host, boot: str, _token: object) -> ResultTransport:
        """Build a canary's transport to the collector. ``boot`` is the id of this run of the canary's process."""
        stream = SimulatedTransport(self.collector, config.collectors[0])
        return ResultTransport(Spool(host.name, host.zone, boot, [stream.name]), [stream], None)

    async def _call_hook(self, hook: Hook, verb: Verb, body: dict[str, Any]) -> bool:
        """Carry out an automatic mitigation that the alarm engine requests, such as taking routers out of the DNS."""
        try:
            return await self._mitigations.carry_out(Order.model_validate_json(json.dumps({"verb": verb, **body})))
        except MitigationRefused as refused:
            raise HookFailed(f"{hook.name}: {refused}") from refused

    # --- for drills -----------------------------------------------------------------------------------------------------------

    def drill_environment(self) -> DrillEnvironment:
        """Return the environment through which a drill uses this stack."""
        return DrillEnvironment(
            control=self.control,
            alarm_engine=self.alarm_engine,
            zones=self.region,
            topology=self.topology,
            first_endpoint=self.config.cluster.endpoints[0],
            open_store_client=self._open_store_client,
            poll_seconds=POLL_SECONDS,
            region=self.config.cluster.region,
        )

    @asynccontextmanager
    async def _open_store_client(self) -> AsyncIterator[DrillStoreClient]:
        secret = secrets.read(secrets_dir(self.config.state_dir) / "store_key") or ""
        async with new_session(timeout=aiohttp.ClientTimeout(total=TIMEOUT_SECONDS)) as http:
            yield DrillStoreClient(http, ACCESS_KEY_ID, secret, self.config.cluster.region)


async def _serve_echo(_admin: AdminListener, host: str, port: int, listening: Callable[[], None]) -> None:
    """Serve only a canary's echo endpoint, which other canaries probe.

    This replaces the canary's aiohttp server, because aiohttp would leak every server that a simulation starts.
    """

    async def respond(_path: str) -> tuple[int, bytes]:
        return 200, json.dumps({"at": time.time()}).encode()

    async with serve_http(respond, Address(host, port)):
        listening()
        await asyncio.Event().wait()


class _SimulatedMitigations(Mitigations):
    """The embedded stack's mitigations, applied to the simulated region directly instead of over HTTP."""

    def __init__(self, topology: Topology, faults: SimulatedControl, region: NetworkedRegion) -> None:
        super().__init__(topology, cast("FaultControl", faults), {})
        self._region = region

    async def _is_healthy(self, router: Router) -> bool:
        return self._region.serves(router)

    async def _withdraw(self, routers: frozenset[str]) -> None:
        if len(routers) > len(self._topology.routers) / 2:
            raise MitigationRefused("at most half of the routers may be taken out of the DNS")
        self._region.dns.admin.withdrawn = routers
