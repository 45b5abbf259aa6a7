"""A lease server for a pair of alarm engines."""

import time

from aiohttp import web

from collector.api.lease import Leases
from collector.api.leases import LeaseApi
from tests.cfa.shell_world import FakeCollector


def leasing(collector: FakeCollector) -> web.Application:
    """Run a collector that grants leases, and has been up for a long time."""
    app = collector.application()
    LeaseApi(Leases(time.monotonic() - 60)).add_routes(app.router)
    return app
