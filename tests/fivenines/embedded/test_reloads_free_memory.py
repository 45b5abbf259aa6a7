"""A reload leaves nothing of the stopped components in memory."""

import json
import subprocess
import sys

import pytest

from tests.ports import free_port

# A process of its own, because `up` changes how the whole process collects garbage.
PROGRAM = """
import asyncio, gc, json, sys, weakref
from pathlib import Path

import aiohttp

from fivenines.commands.running import up

FILE = Path("fivenines.yaml")
KINDS = ("Application", "Engine", "Evaluator", "EngineDatabase", "Ledger", "Customers", "ScheduledReports")

def kinds_alive(references):
    return sorted(type(reference()).__name__ for reference in references if reference() is not None)

async def ask_each_listener(ports):
    async with aiohttp.ClientSession() as http:
        for port in ports:
            for path in ("/", "/ready", "/metrics", "/v1/services", "/v1/hello"):
                async with http.get(f"http://127.0.0.1:{port}{path}") as response:
                    await response.read()

async def main(first, second):
    FILE.write_text(json.dumps(first["settings"]))
    async with up.run_monitoring(up.make_reloader(None, None)):
        await ask_each_listener(first["ports"])
        references = [weakref.ref(each) for each in gc.get_objects() if type(each).__name__ in KINDS]
        before = kinds_alive(references)
        FILE.write_text(json.dumps(second["settings"]))
        command = await asyncio.create_subprocess_exec(sys.executable, "-m", "fivenines", "config", "reload")
        assert await command.wait() == 0
        Path("result.json").write_text(json.dumps([before, kinds_alive(references)]))

asyncio.run(main(*json.loads(sys.argv[1])))
"""


def on_new_ports():
    """Return settings under which every component restarts, and the ports of their listeners."""
    ports = {name: free_port() for name in ("collector", "cfa", "console", "gateway", "canary")}
    settings = {name: {"port": ports[name]} for name in ("collector", "cfa", "console")}
    settings["gateway"] = {"listen": f"127.0.0.1:{ports['gateway']}", "tls": False, "url": "https://gateway.example"}
    settings["canary"] = {"admin_ports": {"local": ports["canary"]}}
    settings["services"] = {"shop": {"url": f"http://127.0.0.1:{free_port()}/"}}
    settings["slas"] = {"standard": {"target": "99.9 %"}}
    settings["customers"] = {"acme": {"sla": "standard", "services": ["shop"]}}
    settings["report"] = {"to": ["./reports"]}
    return {"settings": settings, "ports": list(ports.values())}


@pytest.mark.slow
def test_no_stopped_component_outlasts_a_reload(tmp_path):
    versions = json.dumps([on_new_ports(), on_new_ports()])
    subprocess.run([sys.executable, "-c", PROGRAM, versions], cwd=tmp_path, check=True, timeout=120)
    before, after = json.loads((tmp_path / "result.json").read_text())
    assert before.count("Application") == 5
    assert {"Engine", "Ledger", "Customers", "ScheduledReports"} <= set(before)
    assert after == []
