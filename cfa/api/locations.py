"""Serve the state of the canaries' locations (shell)."""

from aiohttp import web

from cfa.engine.engine import Engine
from fivenines_core.io.responses import json_response


class LocationsApi:
    """The route ``GET /v1/locations``."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    async def get(self, _: web.Request) -> web.Response:
        """Serve the :class:`~fivenines_core.wire.fleet.Fleet`."""
        return json_response(self._engine.evaluator.locations(self._engine.now()))
