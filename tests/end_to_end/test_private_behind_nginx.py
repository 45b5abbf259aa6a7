"""An installation on ``::`` with a joined canary is made private by a reload, behind a real nginx that replaces Host."""

import contextlib
import subprocess
import time
import urllib.error
import urllib.request

import pytest
import yaml

from tests.canary.kinds.connecting import nginx
from tests.end_to_end.conftest import FIVENINES
from tests.ports import free_port
from tests.processes import stop_fivenines
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.slow]

SERVICE = "payroll"
PUBLIC = "http://mon.test:8000"


def ask(port, path, headers=None, body=None):
    """Return the status and the text of a request over IPv4; the status is 0 if nothing listens."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", body, headers or {})
    try:
        response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60)
    except urllib.error.HTTPError as error:
        response = error
    except OSError:
        return 0, ""
    with response:
        return response.status, response.read().decode()


def wait_until(condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.2)


@contextlib.contextmanager
def joined_canary(stack, ports):
    assert stack.command("locations", "add", "far", "--token-file", "token").returncode == 0
    command = [*FIVENINES, "join", f"https://127.0.0.1:{ports['gateway']}", "--token-file", "token"]
    command += ["--state-dir", "far", "--health-port", f"[::]:{ports['joined']}"]
    with subprocess.Popen(command, cwd=stack.folder) as process:
        try:
            yield
        finally:
            stop_fivenines(process)


def check_names_are_private(folder, ports):
    wait_until(lambda: SERVICE not in ask(ports["joined"], "/metrics")[1])
    assert "canary_queue_length" in ask(ports["joined"], "/metrics")[1]
    token = {"Authorization": f"Bearer {(folder / '.fivenines/secrets/read_token').read_text()}"}
    wait_until(lambda: SERVICE in ask(ports["canary"], "/metrics", token)[1])
    for name in ("canary", "joined", "collector", "cfa", "console"):
        for path in ("/metrics", "/ready", "/api/health", "/faults"):
            assert SERVICE not in ask(ports[name], path)[1], (name, path)


def check_writes_through_nginx(folder, console):
    port = free_port()
    user = {"X-authentik-username": "ann", "X-authentik-groups": "staff|on-call"}
    with nginx(
        folder, f"server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://127.0.0.1:{console}; }} }}", port
    ):
        assert '"operator"' in ask(port, "/api/session", user)[1]
        assert ask(port, "/api/session/end", {"Origin": PUBLIC}, b"")[0] == 200
        assert ask(port, "/api/session/end", {"Origin": "http://status.test"}, b"")[0] == 403
        assert ask(port, "/status/subscribe", {"Origin": "http://status.test"}, b"address=a@example.org")[0] == 200


def test_a_reload_hides_the_names_and_accepts_the_proxys_address(tmp_path, up):
    ports = {name: free_port() for name in ("console", "cfa", "collector", "canary", "gateway", "joined", "mail")}
    login = {"user_header": "X-authentik-username", "groups_header": "X-authentik-groups"}
    login |= {"trusted_proxies": "127.0.0.1", "operators": "on-call"}
    data = tmp_path / "data"
    data.mkdir()
    data.chmod(0o755)
    with site() as target:
        settings = {
            "services": {SERVICE: {"url": target.url(), "every": "1s"}, "shop": target.url()},
            "notify": {"mail": {"to": "ops@example.org", "server": f"127.0.0.1:{ports['mail']}"}},
            "status_url": "http://status.test",
            "console": {"host": "::", "port": ports["console"], "login": login, "public_services": ["shop"]},
            "cfa": {"port": ports["cfa"]},
            "collector": {"port": ports["collector"], "data_dir": str(data)},
            "canary": {"admin_host": "::", "admin_ports": {"local": ports["canary"]}},
            "gateway": {"listen": f"[::]:{ports['gateway']}"},
        }
        (tmp_path / "fivenines.yaml").write_text(yaml.safe_dump(settings))
        stack = up(tmp_path)
        with joined_canary(stack, ports):
            wait_until(lambda: all(SERVICE in ask(ports[name], "/metrics")[1] for name in ("canary", "joined")))
            settings["console"]["private"] = True
            settings["cfa"]["console_url"] = PUBLIC
            (tmp_path / "fivenines.yaml").write_text(yaml.safe_dump(settings))
            assert stack.command("config", "reload").returncode == 0
            check_names_are_private(tmp_path, ports)
        check_writes_through_nginx(tmp_path, ports["console"])
    assert {file.stat().st_mode & 0o777 for file in data.glob("ledger*")} == {0o600}
