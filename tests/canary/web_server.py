"""A scripted HTTP server, and a canary host that keeps its state between attempts."""

import contextlib
from time import monotonic
from types import SimpleNamespace

from aiohttp import web

from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.kinds.registry import expand_shorthand
from canary.kinds.runner import CheckRunner
from tests.canary.kinds.check_runs import HOST, check
from tests.ports import free_port


def short(**written):
    """Return the check for a shorthand, after the round trip through JSON that every configured check makes."""
    return check(**check(**expand_shorthand(written)).model_dump(mode="json"))


def redirect(location, status=302, **headers):
    return {"status": status, "headers": {"Location": location} | {k.replace("_", "-"): v for k, v in headers.items()}}


@contextlib.asynccontextmanager
async def server(routes=None, hosts=("127.0.0.1",)):
    """Serve ``routes``, which maps a path to the arguments of a response or to a handler. Other paths get 200."""
    port = free_port()
    served = SimpleNamespace(url=f"http://127.0.0.1:{port}", port=port, routes=routes or {}, requests=[])

    async def handle(request):
        address = request.transport.get_extra_info("sockname")[0]
        seen = {"method": request.method, "path": request.raw_path, "headers": request.headers, "address": address}
        served.requests.append(SimpleNamespace(body=await request.text(), **seen))
        route = served.routes.get(request.path, {"text": "ok"})
        return await route(request) if callable(route) else web.Response(**route)

    runner = web.ServerRunner(web.Server(handle, handler_cancellation=True, access_log=None))
    await runner.setup()
    try:
        for host in hosts:
            await web.TCPSite(runner, host, port).start()
        yield served
    finally:
        await runner.cleanup()


@contextlib.contextmanager
def canary_host(*checks):
    """Yield a function that makes one attempt of a check and returns its reason and trace."""
    network, resolver = Network(Party(HOST.name, HOST.zone, "canary"), {}, PathMap(CanaryConfig())), Resolver(None)
    runner = CheckRunner(checks, HOST, network, resolver)

    async def attempt(wanted=checks[0], seconds=30.0, turn=0, address=None):
        trace, verdict = await runner.run(wanted, turn, monotonic() + seconds, address)
        return verdict.reason, trace

    try:
        yield attempt
    finally:
        runner.close()
        resolver.close()


async def probe(seconds=30.0, **written):
    """Make one attempt of a check in shorthand."""
    with canary_host(short(**written)) as attempt:
        return await attempt(seconds=seconds)
