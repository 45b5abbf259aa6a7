"""The text that ``fivenines status`` and the console show for a running alarm engine."""

import asyncio
import io

import aiohttp
from rich.console import Console

from dashboards.config import ConsoleConfig
from dashboards.console import app
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.on_call.status import render_screen
from tests.cfa.shell_world import running
from tests.dashboards.console.page_support import text_of
from tests.ports import free_port


def printed(config, service=None):
    terminal = Console(file=io.StringIO(), width=80)
    terminal.print(render_screen(AlarmEngineClient.from_config(config, timeout_seconds=60), 80, service)[0])
    return " ".join(terminal.file.getvalue().split())


async def console_pages(config, *paths):
    settings, ready = ConsoleConfig(port=free_port(), cfa=f"http://{config.host}:{config.port}"), asyncio.Event()
    async with running(app.run(settings, ready)), aiohttp.ClientSession(f"http://127.0.0.1:{settings.port}") as session:
        await ready.wait()
        return [text_of(await (await session.get(path)).text()) for path in paths]
