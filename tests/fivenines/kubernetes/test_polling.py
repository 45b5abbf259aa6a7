"""Discovery against a server: trials, tickets, the stored routes, and `up` from a new host to its page."""

import asyncio
import json
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

from fivenines.commands.checking.check_discovery import check_discovery
from fivenines.config import parse
from fivenines.kubernetes import polling
from fivenines.kubernetes.polling import Discovery, RunningUp
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from tests.fivenines.kubernetes.cluster import http_route, ingress
from tests.ports import free_port
from tests.processes import running

pytestmark = pytest.mark.slow
SHOP = "shop.example.org"


class _Poller:
    def __init__(self, cluster, folder, **entry):
        self.config = parse(json.dumps(cluster.settings(folder, **entry)), "fivenines.yaml")
        self.discovery = Discovery(folder)
        self.reloads = 0
        self.rejection = []

    async def _reload(self):
        self.reloads += 1
        return self.rejection

    def poll(self, now=1000.0):
        asyncio.run(self.discovery.poll(RunningUp(lambda: self.config, None, self._reload), now))
        return list(self.discovery.join(self.config).services)


def problems():
    return {each.kind.value: each.detail for each in INTERNAL_PROBLEMS.reports() if not each.is_over}


@pytest.fixture
def no_gathering(monkeypatch):
    monkeypatch.setattr(polling, "RELOAD_SECONDS", 0.0)


@pytest.mark.usefixtures("no_gathering")
@pytest.mark.parametrize(("status", "words"), [(404, "HTTP 404 at http://"), (308, "a redirect to HTTPS")])
def test_a_host_is_added_once_it_works_and_gets_a_ticket_after_ten_minutes(cluster, tmp_path, status, words):
    cluster.objects = [ingress(SHOP), http_route("blog.example.org")]
    cluster.statuses = {SHOP: status, "blog.example.org": 401}
    poller = _Poller(cluster, tmp_path)
    assert (poller.poll(1000), problems()) == (["blog.example.org"], {})
    poller.poll(1600)
    assert words in problems()["hosts_not_watched"]
    assert poller.reloads == 1
    cluster.statuses[SHOP] = 200
    assert (poller.poll(1615), problems()) == (["blog.example.org", SHOP], {})


def test_changes_are_gathered(cluster, tmp_path, monkeypatch):
    monkeypatch.setattr(polling, "RELOAD_SECONDS", 3600.0)
    poller = _Poller(cluster, tmp_path)
    for name in ("a", "b", "c"):
        cluster.objects.append(ingress(f"{name}.example.org", name))
        cluster.statuses[f"{name}.example.org"] = 200
        assert poller.poll() == ["a.example.org"]
    assert poller.reloads == 1


@pytest.mark.usefixtures("no_gathering")
def test_a_rejected_reload_is_tried_again(cluster, tmp_path):
    cluster.objects, cluster.statuses = [ingress(SHOP)], {SHOP: 200}
    poller = _Poller(cluster, tmp_path)
    poller.rejection = ["the disk is full"]
    assert poller.poll(1000) == poller.poll(1060) == []
    assert "the disk is full" in problems()["discovery_failed"]
    poller.rejection = []
    assert (poller.poll(1075), problems()) == ([SHOP], {})


def test_the_hosts_stay_without_the_api_also_after_a_restart(cluster, tmp_path):
    cluster.objects, cluster.statuses, cluster.has_gateway_api = [ingress(SHOP)], {SHOP: 200}, False
    assert _Poller(cluster, tmp_path).poll() == [SHOP]
    poller = _Poller(cluster, tmp_path)
    cluster.token = "rotated"
    assert (poller.poll(1000), problems()) == ([SHOP], {})
    assert poller.poll(1060) == [SHOP]
    assert problems() == {"discovery_failed": "HTTP 401 for ingresses; check token_file; Unauthorized"}
    (tmp_path / "token").write_text("rotated")
    assert (poller.poll(1075), problems(), poller.reloads) == ([SHOP], {}, 0)


def test_finding_nothing_is_said(cluster, tmp_path):
    poller = _Poller(cluster, tmp_path, namespaces=["shpo"])
    poller.poll(1000)
    poller.poll(1060)
    assert "no Ingress or HTTPRoute exists in the namespace shpo" in problems()["discovery_failed"]


def test_config_check_lists_what_is_watched_and_what_is_skipped(cluster, tmp_path):
    hosts = [SHOP, "new.example.org", "*.example.org", "other.test"]
    cluster.objects = [ingress(host, f"web-{number}") for number, host in enumerate(hosts)]
    cluster.statuses = {SHOP: 200}
    results = asyncio.run(check_discovery(_Poller(cluster, tmp_path).config))
    assert {each.host: each.label for each in results} == dict(
        zip(hosts, ["ok", "WARNS", "skips", "skips"], strict=True)
    )
    assert not any("other.test" in url for url in cluster.probed)
    assert not (tmp_path / "discovered.json").exists()


QUICK_UP = """
from fivenines.kubernetes import polling
polling.POLL_SECONDS = polling.RELOAD_SECONDS = 0.5
import runpy
runpy.run_module("fivenines", run_name="__main__")
"""


def write_file(cluster, folder):
    settings = cluster.settings(folder, every="1s", page_after="8s")
    settings |= {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
    settings |= {"canary": {"admin_ports": {"local": free_port()}}, "notify": {"webhook": f"{cluster.url}/hook"}}
    (folder / "fivenines.yaml").write_text(json.dumps(settings))
    return ["--config", str(folder / "fivenines.yaml")]


def wait_for(condition, log):
    deadline = time.monotonic() + 120
    while not (result := condition()):
        assert time.monotonic() < deadline, log.read_text()
        time.sleep(0.1)
    return result


def test_up_without_written_services_pages_for_a_deleted_ingress_and_drops_it_when_it_is_ignored(cluster, tmp_path):
    option = write_file(cluster, tmp_path)
    log = tmp_path / "log"

    def message(heading):
        return wait_for(lambda: next((text for text in cluster.messages if text.startswith(heading)), None), log)

    with running([sys.executable, "-c", QUICK_UP, "up", "--quiet", *option], log):
        wait_for(lambda: log.exists() and "nothing yet" in log.read_text(), log)
        (tmp_path / "fivenines.yaml").rename(tmp_path / "moved.yaml")  # discovery never reads it again
        cluster.objects, cluster.statuses = [ingress(SHOP)], {SHOP: 200}
        wait_for(lambda: len(cluster.probed) > 3, log)
        cluster.objects, cluster.statuses = [], {}
        page = message(f"PAGE {SHOP}: HTTP 404")
        assert "A route was deleted: Ingress shop/web at " in page
        assert "private words" not in page
        cluster.objects = [ingress(SHOP, ignore="true")]
        assert "no longer monitored" in message(f"CLOSED {SHOP}")
    assert [text.split()[0] for text in cluster.messages if not text.startswith("UPDATE")] == ["PAGE", "CLOSED"]


SLOW_REPORTS = """
import pathlib, sys, time
if "as_html" in sys.orig_argv:
    pathlib.Path(__file__).with_name("computing").touch()
    time.sleep(15)
"""


def test_a_change_waits_for_a_report_on_demand(cluster, tmp_path):
    option = write_file(cluster, tmp_path)
    port = json.loads((tmp_path / "fivenines.yaml").read_text())["cfa"]["port"]
    (tmp_path / "sitecustomize.py").write_text(SLOW_REPORTS)
    log = tmp_path / "log"
    command = [sys.executable, "-c", QUICK_UP, "up", "--quiet", *option]
    with running(command, log, PYTHONPATH=str(tmp_path)), ThreadPoolExecutor() as pool:
        wait_for(lambda: log.exists() and "nothing yet" in log.read_text(), log)
        report = pool.submit(urllib.request.urlopen, f"http://127.0.0.1:{port}/v1/report/this-week")
        wait_for((tmp_path / "computing").exists, log)
        cluster.objects, cluster.statuses = [ingress(SHOP)], {SHOP: 200}
        with report.result() as response:
            assert b"</html>" in response.read()
        wait_for(lambda: len(cluster.probed) > 3, log)


def test_a_separate_component_refuses_discover(cluster, tmp_path):
    command = [sys.executable, "-m", "fivenines", "cfa", "run", *write_file(cluster, tmp_path)]
    result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)
    assert result.returncode == 2
    assert "discover works only under `fivenines up`" in result.stderr
