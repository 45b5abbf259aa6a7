"""Replicas of an application behind one address."""

import asyncio
import contextlib
from collections import Counter
from itertools import cycle

from aiohttp import web

from tests.ports import free_port

START = "process_start_time_seconds"


class Replica:
    """A process whose pages show the given start-time lines in turn."""

    def __init__(self, good, bad, *starts):
        self.counts, self.starts, self.pages = Counter({200: good, 500: bad}), cycle(starts or [""]), 0

    def page(self):
        """Return the metrics page."""
        self.pages += 1
        lines = [f'shop_requests_total{{route="/cart",code="{code}"}} {n}' for code, n in self.counts.items() if n]
        return "\n".join([next(self.starts), *lines, ""])


@contextlib.asynccontextmanager
async def serving(handler, tls=None):
    """Yield the port of a server that passes every request to the handler."""
    runner, port = web.ServerRunner(web.Server(handler), shutdown_timeout=0.1), free_port()
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", port, ssl_context=tls).start()
    try:
        yield port
    finally:
        await runner.cleanup()


async def until(condition, seconds=60):
    async with asyncio.timeout(seconds):
        while not condition():
            await asyncio.sleep(0.02)


def application(replica, status):
    async def handle(request):
        if request.path == "/metrics":
            return web.Response(text=replica.page())
        replica.counts[status] += 1
        return web.Response(status=status)

    return handle


@contextlib.asynccontextmanager
async def haproxy(folder, mode, *backends):
    """Yield the port of a HAProxy that balances between the backends' ports."""
    port = free_port()
    lines = ["listen shop", f"mode {mode}", f"bind 127.0.0.1:{port}", "balance roundrobin"]
    lines += [f"timeout {kind} 60s" for kind in ("connect", "client", "server")]
    lines += [f"server s{backend} 127.0.0.1:{backend}" for backend in backends]
    (folder / "haproxy.cfg").write_text("\n".join([*lines, ""]))
    process = await asyncio.create_subprocess_exec("haproxy", "-db", "-f", folder / "haproxy.cfg")
    try:
        yield port
    finally:
        process.kill()
        await process.wait()
