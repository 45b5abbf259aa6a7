"""Add a panel to the demo's web console, with buttons that start a drill and the notifications that follow (shell)."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path

import jinja2
from aiohttp import web
from prometheus_client import CollectorRegistry

from cfa.config.destinations import LOG_NAME, destinations_by_name
from dashboards.console import app
from dashboards.console.engine_client import AlarmEngineClient
from dashboards.console.extension import Extension, FindUser, Guest
from dashboards.console.visitors import check_origin
from fivenines.config import Config
from fivenines.practice.demo.buttons import GRAFANA_COMMAND, Drill, shop_drills, store_drills
from fivenines.practice.demo.control import ControlClient, ControlError, NotRunning
from fivenines.practice.demo.real_services import has_real_service
from fivenines.practice.demo.sample_settings import month_with_credit
from fivenines.practice.demo.sent_messages import sent_since
from fivenines.practice.demo.shop.config import shop_yaml
from fivenines.practice.demo.shop.names import SERVICE
from fivenines_core.io.access import READ_METHODS
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.listening import is_loopback
from fivenines_core.wire.api_incidents import Incident, Incidents
from fivenines_core.wire.people import User

HERE = Path(__file__).parent
PROXY_HEADERS = ("Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-IP")


class DrillPanel(Extension):
    """Runs one drill at a time, and lets a browser on this machine act without a token."""

    def __init__(self, config: Config, engine: AlarmEngineClient) -> None:
        super().__init__(engine)
        self._config, self._control = config, ControlClient(config.state_dir)
        self._shop_yaml = shop_yaml(config)
        self._drills = store_drills(self._control, config.cluster.zones[0])
        if self._shop_yaml:
            self._drills |= shop_drills(self._control)
        self._latest: Drill | None = None
        self._started_at, self._ends_at = time.time(), 0.0
        self._changing = asyncio.Lock()
        self._templates = jinja2.Environment(
            loader=jinja2.FileSystemLoader(HERE), autoescape=True, undefined=jinja2.StrictUndefined
        )

    def add_routes(self, router: web.UrlDispatcher, find_user: FindUser) -> None:
        """Register a route for each button, and the panel's style sheet."""
        router.add_get("/demo/panel.css", _style_sheet)
        for name, drill in self._drills.items():
            router.add_post(f"/demo/drills/{name}", partial(_press, partial(self._start, drill), find_user))
        router.add_post("/demo/end", partial(_press, self._end, find_user))

    def guest(self, request: web.Request, /) -> Guest | None:
        """Treat a browser on this machine as an operator, unless the console restricts who may read it."""
        console = self._config.console
        if console.private or console.read_token_file or console.login or not _is_local_browser(request):
            return None
        return Guest(User("demo", "operator"), self._config.cfa.operator_token_file)

    async def panel(self, root: str, /) -> str:
        """Render the buttons, the state of the latest drill, and the messages since it started."""
        cfa, incidents = self._config.cfa, await self._open_pages()
        url = destinations_by_name(cfa.destinations)[LOG_NAME].url
        log = Path(url.removeprefix("file://")) if url else cfa.data_dir / "pages.log"
        messages = sent_since(log, self._started_at)
        return self._templates.get_template("panel.html").render(
            root=root,
            drills=self._drills,
            latest=self._latest,
            is_busy=self._is_busy(incidents),
            is_flapping=any(map(_is_flapping, incidents or ())),
            seconds_left=self._seconds_left(),
            messages=messages,
            # This message is shown expanded.
            unfolded=next((each for each in messages if each.first_line.startswith(("PAGE", "RESOLVED"))), None),
            console_url=f"{cfa.console_url.rstrip('/')}/",
            grafana_command=GRAFANA_COMMAND,
            shop=SERVICE,
            shop_yaml=self._shop_yaml,
            has_sample=cfa.inventory.sample_until is not None,
            month_with_credit=month_with_credit(self._config),
        )

    def _seconds_left(self) -> int:
        return max(0, math.ceil(self._ends_at - time.monotonic()))

    def _is_busy(self, incidents: list[Incident] | None) -> bool:
        """Return whether an outage may be under way, so that no drill may start.

        A flapping incident does not count once its service works again, because it stays open long after that.
        """
        if self._seconds_left() > 0 or incidents is None:
            return True
        # ``works_since`` is set if the service works again, although its incident is still open.
        return not all(_is_flapping(incident) and incident.works_since for incident in incidents)

    async def _open_pages(self) -> list[Incident] | None:
        """Return None if the alarm engine does not respond in time, as happens on a busy machine."""
        found = await self._engine.read_optional("/v1/incidents?state=open&severity=page", Incidents)
        return found.incidents if found else None

    async def _start(self, drill: Drill) -> None:
        async with self._changing:
            if self._is_busy(await self._open_pages()):
                raise RequestRejected(409, "busy", "an outage is under way; wait until it has resolved")
            if await self._control.faults():
                raise RequestRejected(409, "busy", "another fault is in force; see: fivenines fault list")
            started_at = time.time()
            await drill.cause(drill.seconds)
            self._latest = drill
            self._started_at = started_at
            self._ends_at = time.monotonic() + drill.seconds

    async def _end(self) -> None:
        async with self._changing:
            if self._latest and self._seconds_left():
                await self._latest.end()
                self._ends_at = time.monotonic()


async def run(config: Config) -> None:
    """Serve the demo's console. Leave out the drill panel if any of the user's own services is monitored."""
    registry = CollectorRegistry()
    registry.register(PROCESS)
    extension = Extension if has_real_service(config) else partial(DrillPanel, config)
    await app.run(config.console, None, registry, extension)


async def _press(action: Callable[[], Awaitable[None]], find_user: FindUser, request: web.Request) -> web.Response:
    check_origin(request)
    user = await find_user(request) if _is_local_browser(request) else None
    if user is None or user.role != "operator":
        detail = "only an operator's browser on the demo's machine starts drills; or use: fivenines drill run"
        raise RequestRejected(403, "not_from_here", detail)
    try:
        # Finish even if the browser disconnects, so that the panel knows of every fault that it has injected.
        await asyncio.shield(action())
    except (ControlError, NotRunning) as error:
        raise RequestRejected(503, "drill_failed", f"the demo could not do that: {error}") from error
    return json_response({})


def _is_flapping(incident: Incident) -> bool:
    """Return whether the failure of any affected part has come back; ``returns`` is None until it does."""
    return any(each.returns for each in incident.affected)


def _is_local_browser(request: web.Request) -> bool:
    """Return whether a request comes straight from this machine and, if it writes, from the console's own page.

    The ``Host`` header is checked too, because another site can point its own name at this machine (DNS rebinding).
    """
    # Remove the port: localhost:8080 becomes localhost, and [::1]:8080 becomes [::1].
    host = request.host.rstrip("0123456789").removesuffix(":") if ":" in request.host else request.host
    is_direct = is_loopback(request.remote) and not any(name in request.headers for name in PROXY_HEADERS)
    is_own_page = request.method in READ_METHODS or request.headers.get("Origin", "").partition("//")[2] == request.host
    return is_direct and is_own_page and is_loopback(host.strip("[]"))


async def _style_sheet(_request: web.Request) -> web.FileResponse:
    return web.FileResponse(HERE / "panel.css")
