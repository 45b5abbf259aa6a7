"""A reload waits for the messages that are under way."""

import asyncio
import json
import os
import signal
import sys

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from cfa.delivery.customer_mail.finishing import finish_before_cancel
from fivenines_core.io.handover import wait_for_lull
from tests.cfa.shell_world import eventually
from tests.ports import free_port
from tests.processes import running


@pytest.mark.slow
async def test_a_slow_webhook_gets_its_page_once(tmp_path):
    file = tmp_path / "fivenines.yaml"
    log = tmp_path / "log"
    keys = []

    async def take_slowly(request):
        keys.append(request.headers["Idempotency-Key"])
        await asyncio.sleep(6)
        return web.Response()

    async with RawTestServer(take_slowly) as webhook:
        settings = {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
        settings["canary"] = {"admin_ports": {"local": free_port()}}
        settings["state_dir"] = str(tmp_path / "state")
        settings["services"] = {"shop": {"url": f"http://127.0.0.1:{free_port()}/", "page_after": "3s"}}
        settings["notify"] = {"webhook": str(webhook.make_url("/"))}
        file.write_text(json.dumps(settings))
        with running([sys.executable, "-m", "fivenines", "up", "--config", str(file)], log) as pid:
            await eventually(lambda: keys, 120)
            settings["services"]["blog"] = f"tcp://127.0.0.1:{webhook.port}"
            file.write_text(json.dumps(settings))
            os.kill(pid, signal.SIGHUP)
            await eventually(lambda: "restarted cfa" in log.read_text(), 120)
            await asyncio.sleep(3)
    assert len(keys) == 1


async def test_a_reload_waits_for_the_mail_with_a_report():
    sending = asyncio.create_task(finish_before_cancel(asyncio.sleep(0.2)))
    await asyncio.sleep(0)
    await wait_for_lull(60)
    assert sending.done()
