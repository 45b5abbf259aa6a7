"""The pipeline of docs/reference/gate.md, run against a real service: it takes a bad version back and keeps a good one."""

import contextlib
import json
import os
import re
import subprocess
import threading
import urllib.request
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest
import yaml

from tests.end_to_end.watch_process import FIVENINES, watching
from tests.site import Server

pytestmark = [pytest.mark.end_to_end, pytest.mark.slow]
PAGE = Path(__file__).parents[2] / "docs" / "reference" / "gate.md"


@contextlib.contextmanager
def shop(deployed: Path) -> Iterator[str]:
    """The URL of a service that runs the version that the file names."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            version = deployed.read_text()
            self.send_response_only(500 if "bad" in version else 200)
            self.send_header("X-Version", version)
            self.send_header("Content-Length", "0")
            self.end_headers()

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def test_the_documented_pipeline_rolls_back_a_bad_version(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the bake time is shortened; forty checks bring the evidence in seconds."""
    monkeypatch.setenv("FIVENINES_VERSION", "build-7")
    monkeypatch.setenv("PATH", str(Path(FIVENINES).parent), prepend=os.pathsep)
    (snippet,) = re.findall(r"```sh\n(began=.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    snippet = snippet.replace("--wait", "--bake 5s --wait")
    deployed, deploy = tmp_path / "deployed", tmp_path / "deploy"
    deployed.write_text("1.0")
    deploy.write_text('#!/bin/sh\nprintf %s "$1" > next && mv next deployed\n')
    deploy.chmod(0o755)

    def run(script: str) -> tuple[int, str]:
        done = subprocess.run(["/bin/sh", "-ec", script], cwd=tmp_path, stdout=subprocess.PIPE, text=True, check=False)
        print(done.stdout)
        return done.returncode, done.stdout

    with (
        shop(deployed) as url,
        watching(tmp_path, *(f"{url}/{n}" for n in range(40)), "--name", "shop", "--version-header", "X-Version"),
    ):
        assert run("fivenines gate --version 1.1")[0] == 3
        assert run("fivenines gate --version 1.0 --bake 5s --wait 3m")[0] == 0
        status, output = run(f"OLD=1.0 NEW=1.1+bad\n{snippet}")
        assert (status, deployed.read_text(), output.partition(":")[0]) == (1, "1.0", "ROLL BACK shop 1.1+bad")
        status, output = run("fivenines gate --version 1.1+bad --json")
        assert (status, json.loads(output)["decision"]) == (1, "roll_back")
        status, output = run(f"OLD=1.0 NEW=1.2\n{snippet}")
        assert (status, deployed.read_text(), output.partition(":")[0]) == (0, "1.2", "PROMOTE shop 1.2")

        config = yaml.safe_load((tmp_path / "fivenines.yaml").read_text())
        ports = [config[part]["port"] for part in ("collector", "cfa", "console")]
        for port in (*ports, config["canary"]["admin_ports"]["local"]):
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as page:
                assert b'fivenines_build_info{version="build-7"} 1' in page.read()
    assert run("fivenines gate --version 1.2")[0] == 2
