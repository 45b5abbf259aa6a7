"""Inject faults into the running demo store and its monitoring (the "stack"), and remove them again (shell).

Some faults act on a whole process: the supervisor kills, freezes or restarts it. Other faults, such as a network delay,
are sent to the admin API of each affected process, which then simulates them.
"""

import asyncio
import contextlib
import logging
import time
from dataclasses import dataclass
from itertools import count
from typing import Any

import aiohttp

from cluster.config.topology import Topology
from cluster.faults.fault import Fault
from fivenines.config import Config
from fivenines.practice.demo.fault_routing import FaultPlan, FaultRefused, plan_fault
from fivenines.practice.demo.shop.faults import ShopFault
from fivenines.practice.demo.supervisor import Supervisor
from fivenines_core.io.http_client import http_session
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.listening import listener_url

logger = logging.getLogger("fivenines")


@dataclass(frozen=True, slots=True)
class ActiveFault:
    """A fault that has been injected.

    ``plan`` names the affected processes. ``in_force_at`` is when the fault took effect, and ``until`` is when it
    expires, both in UTC epoch seconds. If ``until`` is None, the fault lasts until it is removed.
    """

    id: str
    fault: Fault
    plan: FaultPlan
    in_force_at: float
    until: float | None

    def to_json(self) -> dict[str, Any]:
        """Return the fault as ``fivenines fault list --json`` shows it."""
        fault = self.fault.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        return {"id": self.id, "fault": fault, "in_force_at": self.in_force_at, "until": self.until}


class FaultControl:
    """Applies, tracks and removes the faults of one stack."""

    def __init__(self, config: Config, topology: Topology, supervisor: Supervisor, headers: dict[str, str]) -> None:
        self._config = config
        self._topology = topology
        self._supervisor = supervisor
        self._headers = headers
        self._active: dict[str, ActiveFault] = {}
        # The tasks that end faults, by fault id. A fault of the sample shop has no id, and is its own key.
        self._timers: dict[str, asyncio.Task[None]] = {}
        self._ids = count(1)

    def active(self) -> list[ActiveFault]:
        """Return the active faults, oldest first."""
        return list(self._active.values())

    async def add(self, fault: Fault, lasts: float | None) -> ActiveFault:
        """Inject ``fault`` for ``lasts`` seconds and return once it is in effect; raise :class:`FaultRefused`."""
        fault_plan = plan_fault(fault, self._config, self._topology)
        fault_id = f"f{next(self._ids)}"
        await asyncio.gather(*(self._supervisor.hold_and_wait(name, fault_id) for name in fault_plan.kill))
        for name in fault_plan.freeze:
            self._supervisor.freeze(name)
        await self._send_to_all(fault_id, fault, fault_plan)
        in_force_at = time.time()
        restarts = [asyncio.create_task(self._supervisor.restart(name)) for name in fault_plan.restart]
        until = in_force_at + lasts if lasts is not None else None
        active = ActiveFault(fault_id, fault, fault_plan, in_force_at, until)
        if fault_plan.restart:
            await asyncio.gather(*restarts)
            return active  # a restart is an event, not a state: there is nothing to remove
        self._active[fault_id] = active
        if lasts is not None:
            self._timers[fault_id] = asyncio.create_task(self._remove_after(fault_id, lasts))
        logger.info("fault_added id=%s kind=%s", fault_id, fault.kind)
        return active

    async def _remove_after(self, fault_id: str, seconds: float) -> None:
        await asyncio.sleep(seconds)
        self._timers.pop(fault_id, None)
        await self.remove(fault_id)

    async def remove(self, fault_id: str) -> float:
        """Remove a fault and return the time (UTC epoch seconds); raise KeyError if it is not active."""
        active = self._active.pop(fault_id)
        timer = self._timers.pop(fault_id, None)
        if timer is not None:
            timer.cancel()
        for name in active.plan.freeze:
            if not any(name in other.plan.freeze for other in self.active()):
                self._supervisor.thaw(name)
        await asyncio.gather(*(self._supervisor.release(name, fault_id) for name in active.plan.kill))
        await asyncio.gather(*(self._withdraw_fault(name, fault_id) for name in active.plan.send_to))
        logger.info("fault_removed id=%s kind=%s", fault_id, active.fault.kind)
        return time.time()

    async def break_shop(self, fault: ShopFault, lasts: float) -> None:
        """Cause a fault in the sample shop, and end it after ``lasts`` seconds; raise :class:`FaultRefused`."""
        if earlier := self._timers.get(fault):
            earlier.cancel()
        # Schedule the repair first, so that the fault ends even if the shop's response is lost.
        self._timers[fault] = asyncio.create_task(self._repair_shop_after(fault, lasts))
        await self._call_shop("PUT", fault)

    async def repair_shop(self, fault: ShopFault) -> None:
        """End a fault in the sample shop, if it has that fault; raise :class:`FaultRefused`."""
        await self._call_shop("DELETE", fault)

    async def _repair_shop_after(self, fault: ShopFault, seconds: float) -> None:
        await asyncio.sleep(seconds)
        with contextlib.suppress(FaultRefused):  # a shop that is down starts without faults
            await self.repair_shop(fault)

    async def _call_shop(self, method: str, fault: ShopFault) -> None:
        url = listener_url(self._config.traffic.admin_host, self._config.traffic.admin_port) + fault.path
        try:
            async with self._session() as session, session.request(method, url, raise_for_status=True):
                pass
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise FaultRefused(f"the shop does not answer: {str(error) or type(error).__name__}") from error

    async def resend_faults(self, process_name: str) -> None:
        """Send a process that has just started all the active faults that apply to it."""
        for active in self.active():
            if process_name in active.plan.send_to:
                with contextlib.suppress(FaultRefused):
                    await self._send_fault(process_name, active.id, active.fault)

    async def _send_to_all(self, fault_id: str, fault: Fault, fault_plan: FaultPlan) -> None:
        """Send the fault to the running processes in its plan; if one rejects it, withdraw it from all of them."""
        running = [name for name in fault_plan.send_to if self._supervisor.children[name].running]
        try:
            await asyncio.gather(*(self._send_fault(name, fault_id, fault) for name in running))
        except FaultRefused:
            await asyncio.gather(*(self._withdraw_fault(name, fault_id) for name in running))
            raise

    def _faults_url(self, process_name: str) -> str:
        return self._supervisor.children[process_name].spec.ready_url.removesuffix("/ready") + "/faults"

    async def _send_fault(self, process_name: str, fault_id: str, fault: Fault) -> None:
        body = {"id": fault_id, "fault": fault.to_json()}
        try:
            async with self._session() as session, session.post(self._faults_url(process_name), json=body) as response:
                if response.status >= 400:
                    raise FaultRefused(f"{process_name} refused the fault: {(await response.text())[:300]}")
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise FaultRefused(f"{process_name} does not answer: {str(error) or type(error).__name__}") from error

    async def _withdraw_fault(self, process_name: str, fault_id: str) -> None:
        # Errors can be ignored: a process that is down has lost its faults anyway.
        with contextlib.suppress(aiohttp.ClientError, TimeoutError, OSError):
            async with self._session() as session, session.delete(f"{self._faults_url(process_name)}/{fault_id}"):
                pass

    def _session(self) -> aiohttp.ClientSession:
        return http_session(headers=self._headers, timeout=aiohttp.ClientTimeout(total=5.0))

    async def close(self) -> None:
        """Cancel the expiry timers; the faults themselves end with the stack."""
        await cancel_and_wait(*self._timers.values())
