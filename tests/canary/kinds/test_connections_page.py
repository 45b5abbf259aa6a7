"""The example of docs/reference/checks/connections.md, run against real servers."""

import asyncio
import re
import ssl
from pathlib import Path

import pytest
from aiosmtpd.smtp import SMTP

from canary.client.tls import reloading_context
from fivenines.config import load
from tests.canary.kinds.connecting import attempts, issue, over_tls, reason, serving, started
from tests.dashboards.peers import program
from tests.ports import free_port

PAGE = Path(__file__).parents[3] / "docs/reference/checks/connections.md"


@pytest.fixture
def root(tmp_path, monkeypatch):
    """A CA that this machine trusts, in the current folder."""
    root = issue(tmp_path, "ca")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(root.file))
    reloading_context.cache_clear()
    yield root
    reloading_context.cache_clear()


@pytest.mark.peer
async def test_every_check_of_the_example_passes(tmp_path, root):
    shop, billing = (issue(tmp_path, name, root).server_context() for name in ("shop", "billing"))
    billing.load_verify_locations(root.file)
    billing.verify_mode = ssl.CERT_REQUIRED
    issue(tmp_path, "client", root)
    proxy = free_port()
    (tmp_path / "proxy_password").write_text("word\n")
    (tmp_path / "proxy.conf").write_text(f"Port {proxy}\nListen 127.0.0.1\nBasicAuth monitor word\n")
    mail = await asyncio.get_running_loop().create_server(
        lambda: SMTP(None, hostname="mail.test", tls_context=shop), "127.0.0.1", 0
    )
    with (
        serving(over_tls(shop)) as shop_port,
        serving(over_tls(billing)) as billing_port,
        serving(over_tls(issue(tmp_path, "printer", days=-9).server_context())) as printer_port,
        started([program("tinyproxy"), "-d", "-c", "proxy.conf"], proxy),
    ):
        ports = {"shop": shop_port, "billing": billing_port, "printer": printer_port, "proxy": proxy}
        ports["mail"] = mail.sockets[0].getsockname()[1]
        (example,) = re.findall(r"(?s)```yaml\n(.*?)```", PAGE.read_text())
        local = re.sub(r"(\w+)\.example(:\d+)?", lambda host: f"localhost:{ports[host[1]]}", example)
        (tmp_path / "fivenines.yaml").write_text(local)
        async with mail:
            traces = [(await attempts(check))[0] for check in load(Path("fivenines.yaml")).canary.checks]
    assert [(reason(trace), trace.warning) for trace in traces] == [("ok", None)] * 5
