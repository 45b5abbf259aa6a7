"""Whatever happens to the output of `fivenines up`, an outage pages, resolves and is on record."""

import contextlib
import json
import os
import pty
import shutil
import subprocess
import termios
import time

import pytest
import yaml

from tests.dashboards.peers import missing
from tests.end_to_end.conftest import FIVENINES
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments")]

TIMEOUT_SECONDS = 120
NOISY_CHECK = """
import secrets

async def talk(context):
    for _ in range(20):
        print(*(secrets.token_hex(4) for _ in range(400)))
    with open("talked", "a") as file:
        file.write(".")
"""
ON_A_SMALL_DISK = """
mkdir -p .fivenines/logs
mount -t tmpfs -o size=64k tmpfs .fivenines/logs
exec "$@" > .fivenines/logs/up.log 2>&1
"""


@contextlib.contextmanager
def broken_output(kind):
    """Yield the words to put before the command, and the descriptor for its output."""
    if kind == "full disk":
        unshare = ["unshare", "--map-root-user", "--mount"]
        if not shutil.which("unshare") or subprocess.run([*unshare, "true"], check=False).returncode:
            missing("cannot mount a file system")
        yield [*unshare, "sh", "-ec", ON_A_SMALL_DISK, "sh"], subprocess.DEVNULL
        return
    outer, inner = pty.openpty() if kind == "paused terminal" else os.pipe()
    with os.fdopen(outer) as reader, os.fdopen(inner, "w"):
        if kind == "paused terminal":
            termios.tcflow(inner, termios.TCOOFF)
        else:
            reader.close()
        yield [], inner


def wait_until(condition, process):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert time.monotonic() < deadline
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(0.2)


@pytest.mark.parametrize("kind", ["paused terminal", "closed pipe", "full disk"])
def test_an_outage_pages_resolves_and_is_on_record(tmp_path, kind):
    def on_record():
        command = [*FIVENINES, "incidents", "--service", "shop", "--json"]
        return json.loads(subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).stdout)

    with site() as shop, site() as hook, broken_output(kind) as (prefix, output):
        settings = {
            "defaults": {"every": "1s", "page_after": "3s"},
            "services": {"shop": shop.url(), "noisy": {"python": "noisy.py:talk"}},
            "notify": [{"webhook": hook.url()}],
            "canary": {"admin_ports": {"local": free_port()}},
            **{part: {"port": free_port()} for part in ("collector", "cfa", "console")},
        }
        (tmp_path / "fivenines.yaml").write_text(yaml.safe_dump(settings))
        (tmp_path / "noisy.py").write_text(NOISY_CHECK)
        (talked := tmp_path / "talked").touch()
        pages = tmp_path / ".fivenines/cfa/pages.log"
        environment = os.environ | {"TERM": "xterm"}
        process = subprocess.Popen(
            [*prefix, *FIVENINES, "up"], cwd=tmp_path, env=environment, stdout=output, stderr=output
        )
        try:
            wait_until(lambda: len(talked.read_text()) >= 3, process)
            if kind == "full disk":
                logs = f"/proc/{process.pid}/cwd/.fivenines/logs"
                wait_until(lambda: shutil.disk_usage(logs).free == 0, process)
            shop.status = 500
            wait_until(lambda: any(body["notify"] == "trigger" for _, body in hook.posts), process)
            shop.status = 200
            wait_until(lambda: any(body["status"] == "resolved" for _, body in hook.posts), process)
            wait_until(lambda: "RESOLVED shop" in pages.read_text(), process)
            assert "PAGE shop" in pages.read_text()
            assert [incident["state"] for incident in on_record()] == ["closed"]
            process.terminate()
            assert process.wait(30) == 0
        finally:
            process.kill()
