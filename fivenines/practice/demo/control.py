"""Server and client of the control socket, through which commands reach a running stack (shell).

The stack is the bundled demo store with its monitoring, running as child processes on this machine. ``fivenines
fault``, ``fivenines drill`` and the alarm engine's mitigation hooks use the socket. It is a Unix socket that only its
owner can open, and it speaks HTTP: ``GET /state``, ``GET|POST /faults``, ``DELETE /faults/ID``, ``GET|POST
/mitigations``, ``POST|DELETE /shop/FAULT``.
"""

import hashlib
import tempfile
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import aiohttp
from aiohttp import web
from pydantic import ValidationError

from cluster.faults.fault import Fault
from fivenines.practice.demo.fault_control import FaultControl
from fivenines.practice.demo.fault_routing import FaultRefused
from fivenines.practice.demo.mitigation import MitigationRefused, Mitigations, Order
from fivenines.practice.demo.shop.faults import ShopFault
from fivenines_core.io.http_client import http_session

MAX_SOCKET_PATH = 100
MAX_BODY_BYTES = 64 * 1024


class NotRunning(Exception):
    """No stack responds on the control socket of this state directory."""


class ControlError(Exception):
    """The stack rejected a request; the message says why."""


def socket_path(state_dir: Path) -> Path:
    """Return the socket's path in ``state_dir``, or in the temporary folder if that path would be too long.

    The kernel limits the path of a Unix socket to 108 bytes.
    """
    path = state_dir.resolve() / "control.sock"
    if len(str(path)) <= MAX_SOCKET_PATH:
        return path
    digest = hashlib.sha256(str(path).encode()).hexdigest()[:16]
    return Path(tempfile.gettempdir()) / f"fivenines-{digest}.sock"


@asynccontextmanager
async def serve_control_socket(
    state_dir: Path, faults: FaultControl, mitigations: Mitigations, state: Callable[[], dict[str, Any]]
) -> AsyncIterator[None]:
    """Serve the control socket while the block runs."""
    path = socket_path(state_dir)
    path.unlink(missing_ok=True)
    application = web.Application(client_max_size=MAX_BODY_BYTES)
    application.add_routes(
        [
            web.get("/state", partial(_get_state, state)),
            web.get("/faults", partial(_list_faults, faults)),
            web.post("/faults", partial(_add_fault, faults)),
            web.delete("/faults/{id}", partial(_remove_fault, faults)),
            *(web.post(fault.path, partial(_break_shop, faults, fault)) for fault in ShopFault),
            *(web.delete(fault.path, partial(_repair_shop, faults, fault)) for fault in ShopFault),
            web.get("/mitigations", partial(_list_mitigations, mitigations)),
            web.post("/mitigations", partial(_mitigate, mitigations)),
        ]
    )
    runner = web.AppRunner(application, access_log=None)
    await runner.setup()
    await web.UnixSite(runner, str(path)).start()
    path.chmod(0o600)
    try:
        yield
    finally:
        await runner.cleanup()
        path.unlink(missing_ok=True)


async def _get_state(state: Callable[[], dict[str, Any]], _request: web.Request) -> web.StreamResponse:
    return web.json_response(state())


async def _list_faults(faults: FaultControl, _request: web.Request) -> web.StreamResponse:
    return web.json_response({"faults": [fault.to_json() for fault in faults.active()]})


async def _add_fault(faults: FaultControl, request: web.Request) -> web.StreamResponse:
    try:
        body = await request.json()
        fault = Fault.model_validate(body["fault"])
        active = await faults.add(fault, body.get("lasts"))
    except (ValidationError, FaultRefused, ValueError, KeyError, TypeError) as error:
        return web.json_response({"error": describe_error(error)}, status=422)
    return web.json_response(active.to_json())


async def _remove_fault(faults: FaultControl, request: web.Request) -> web.StreamResponse:
    fault_id = request.match_info["id"]
    try:
        removed_at = await faults.remove(fault_id)
    except KeyError:
        return web.json_response({"error": f"no fault '{fault_id}' is in force"}, status=404)
    return web.json_response({"id": fault_id, "removed_at": removed_at})


async def _break_shop(faults: FaultControl, fault: ShopFault, request: web.Request) -> web.StreamResponse:
    try:
        await faults.break_shop(fault, float((await request.json())["lasts"]))
    except (FaultRefused, ValueError, KeyError, TypeError) as error:
        return web.json_response({"error": describe_error(error)}, status=422)
    return web.json_response({})


async def _repair_shop(faults: FaultControl, fault: ShopFault, _request: web.Request) -> web.StreamResponse:
    try:
        await faults.repair_shop(fault)
    except FaultRefused as error:
        return web.json_response({"error": describe_error(error)}, status=422)
    return web.json_response({})


async def _list_mitigations(mitigations: Mitigations, _request: web.Request) -> web.StreamResponse:
    return web.json_response({"withdrawn": mitigations.view()})


async def _mitigate(mitigations: Mitigations, request: web.Request) -> web.StreamResponse:
    try:
        order = Order.model_validate_json(await request.read())
        done = await mitigations.carry_out(order)
    except (ValidationError, MitigationRefused) as error:
        return web.json_response({"error": describe_error(error)}, status=422)
    return web.json_response({"done": done}, status=200 if done else 409)


def describe_error(error: Exception) -> str:
    """Format an error, such as a failed validation of a fault, as a short message."""
    if isinstance(error, ValidationError):
        messages = []
        for problem in error.errors():
            location = ".".join(str(part) for part in problem["loc"])
            message = problem["msg"].removeprefix("Value error, ")
            messages.append(f"{location}: {message}" if location else message)
        return "; ".join(messages)
    return str(error)


class ControlClient:
    """Client for the control socket of the stack that uses ``state_dir``."""

    def __init__(self, state_dir: Path) -> None:
        self._path = socket_path(state_dir)

    async def state(self) -> dict[str, Any]:
        """Return the stack's processes and addresses; raise :class:`NotRunning` if there is no stack."""
        return await self._call("GET", "/state")

    async def faults(self) -> list[dict[str, Any]]:
        """Return the active faults."""
        faults: list[dict[str, Any]] = (await self._call("GET", "/faults"))["faults"]
        return faults

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """Inject a fault, for ``lasts`` seconds if given; raise :class:`ControlError` if it is rejected."""
        body = {"fault": fault.model_dump(mode="json", by_alias=True, exclude_defaults=True), "lasts": lasts}
        return await self._call("POST", "/faults", body)

    async def remove(self, fault_id: str) -> dict[str, Any]:
        """Remove a fault; raise :class:`ControlError` if it is not active."""
        return await self._call("DELETE", f"/faults/{fault_id}")

    async def break_shop(self, fault: ShopFault, lasts: float) -> None:
        """Break the shop for ``lasts`` seconds; raise :class:`ControlError` if it does not answer."""
        await self._call("POST", fault.path, {"lasts": lasts})

    async def repair_shop(self, fault: ShopFault) -> None:
        """End a fault of the shop now; raise :class:`ControlError` if it does not answer."""
        await self._call("DELETE", fault.path)

    async def _call(self, method: str, path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
        if not self._path.exists():
            raise NotRunning("no stack is running here; start one with 'fivenines up' (or 'make up')")
        connector = aiohttp.UnixConnector(str(self._path))
        timeout = aiohttp.ClientTimeout(total=30.0)
        try:
            async with (
                http_session(connector=connector, timeout=timeout) as session,
                session.request(method, f"http://control{path}", json=body) as response,
            ):
                reply: dict[str, Any] = await response.json()
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise NotRunning("the stack of this folder does not answer; start it with 'fivenines up'") from error
        if response.status >= 400:
            raise ControlError(str(reply.get("error", reply)))
        return reply
