"""Backups of a running ``fivenines up``, and kill -9 in an outage. Run with ``-s`` to see the figures."""

import json
import random
import re
import signal
import sqlite3
import subprocess
import threading
import time
from collections import Counter
from contextlib import ExitStack, chdir, closing
from http.server import BaseHTTPRequestHandler
from urllib.request import Request, urlopen

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from tests.end_to_end.conftest import FIVENINES
from tests.end_to_end.reload_support import until
from tests.ports import free_port
from tests.site import Server, site

pytestmark = pytest.mark.end_to_end


class Shop(Server):
    """Fails on /shop while ``is_down``. Each failure has a number, which indexes its time in ``failures``."""

    def __init__(self):
        self.is_down, self.failures, lock, shop = False, [], threading.Lock(), self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                status, body = 200, b"ok"
                if shop.is_down and self.path == "/shop":
                    with lock:
                        status, body = 500, b"failure %d." % len(shop.failures)
                        shop.failures.append(time.time())
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        super().__init__(("127.0.0.1", free_port()), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """A killed canary resets its connections."""


class Installation:
    """A folder that watches the shop, and the webhook that it notifies."""

    def __init__(self, folder, shop, hook):
        self.folder, self.shop, self.hook = folder, shop, hook
        self.ports = {part: free_port() for part in ("collector", "cfa", "console", "canary")}
        folder.mkdir()

    def configure(self, other_services=0, **settings):
        """Write the file, with more services that stay healthy."""
        names = ["shop", *(f"service{number}" for number in range(other_services))]
        settings |= {part: {"port": port} for part, port in self.ports.items()}
        settings["canary"] = {"admin_ports": {"local": self.ports["canary"]}}
        settings["services"] = {
            name: {"url": f"{self.shop.url}/{name}", "every": "1s", "within": "20s"} for name in names
        }
        settings["notify"] = {"webhook": self.hook.url()}
        (self.folder / "fivenines.yaml").write_text(json.dumps(settings))

    def get(self, part, path):
        """Return the JSON of a component's route."""
        token = (self.folder / ".fivenines/secrets/collector_token").read_text()
        headers = {"Authorization": f"Bearer {token}"} if part == "collector" else {}
        with urlopen(Request(f"http://127.0.0.1:{self.ports[part]}{path}", headers=headers), timeout=60) as response:
            return json.load(response)

    def last_result_at(self, location):
        """Return when the ledger last received a batch from the location, or 0."""
        self.get("collector", "/v1/unobserved?start=0&end=1")  # a query makes the collector commit
        query = "SELECT coalesce(max(last_at), 0) FROM senders WHERE host LIKE ?"
        return scalar(self.folder / ".fivenines/collector/ledger.db", query, f"{location}%")

    def unobserved(self):
        """Return the number of probes without a result, by reason."""
        counts = Counter()
        for row in self.get("collector", f"/v1/unobserved?start=0&end={int(time.time()) + 300}"):
            counts[row["reason"]] += row["count"]
        return counts

    def notifications(self, kind, scope=("service", "shop")):
        """Return the webhook's notifications of one kind about one scope."""
        bodies = (body for _, body in self.hook.posts if body["notify"] == kind)
        return [body for body in bodies if scope in body["incident"]["scope"].items()]

    def shop_incidents(self):
        """Return the open and closed incidents of the shop."""
        incidents = self.get("cfa", "/v1/incidents")["incidents"]
        return [incident for incident in incidents if incident["scope"] == {"service": "shop"}]

    def begin_acknowledged_outage(self):
        """Break the shop, acknowledge its page, and return the incident's id."""
        self.shop.is_down = True
        until(lambda: self.notifications("trigger"))
        (incident,) = self.shop_incidents()
        run(self.folder, "incidents", "ack", incident["id"])
        return incident["id"]

    def assert_pages(self, count, incident_id, *, await_resolution):
        """Check that the incident is still open and acknowledged after more failures; then repair the shop."""
        failures = len(self.shop.failures)
        until(lambda: len(self.shop.failures) > failures + 3)
        (incident,) = self.shop_incidents()
        assert (incident["id"], incident["state"]) == (incident_id, "open")
        assert incident["acknowledged_at"]
        assert not self.notifications("resolve")
        self.shop.is_down = False
        if await_resolution:
            until(lambda: self.notifications("resolve"), 180)
        assert len(self.notifications("trigger")) == count


def run(folder, *arguments):
    """Run a command in this process, which saves loading the program thirty times."""
    with chdir(folder):
        result = CliRunner().invoke(app, list(map(str, arguments)), catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.stdout


@pytest.fixture
def centre(tmp_path):
    with site() as hook, Shop() as shop:
        yield Installation(tmp_path / "centre", shop, hook)
        shop.shutdown()


def scalar(path, query, *values):
    with closing(sqlite3.connect(path)) as database:
        return database.execute(query, values).fetchone()[0]


@pytest.mark.parametrize(
    ("backups", "services"),
    [
        pytest.param(1, 0, marks=pytest.mark.proof(part="deployments", ci=True)),
        pytest.param(10, 100, marks=pytest.mark.proof(part="deployments")),
    ],
)
def test_backups_taken_in_an_acknowledged_outage_restore_with_one_more_page(up, centre, tmp_path, backups, services):
    centre.configure(services)
    running = up(centre.folder)
    incident_id = centre.begin_acknowledged_outage()
    for number in range(backups):
        run(centre.folder, "backup", tmp_path / f"{number}.tar.gz")
    time.sleep(3)  # the gap, which the restored ledger has not seen
    missed = centre.unobserved()
    running.stop(signal.SIGKILL)

    cursors = []
    for number in range(backups):
        centre.folder = tmp_path / f"restored{number}"
        centre.folder.mkdir()
        run(centre.folder, "restore", tmp_path / f"{number}.tar.gz")
        assert json.loads(run(centre.folder, "ledger", "verify", "--json"))["whole"]
        cursors.append(scalar(centre.folder / ".fivenines/collector/ledger.db", "SELECT max(cursor) FROM feed"))
    print(f"\n{backups} backups, at the feed's entries {cursors}; unobserved meanwhile: {dict(missed)}")
    assert cursors == sorted(cursors)

    up(centre.folder)
    until(lambda: centre.unobserved().total() > missed.total())
    until(lambda: centre.notifications("trigger")[1:])  # it may be another outage by now
    assert not centre.shop_incidents()[0]["acknowledged_at"]
    run(centre.folder, "incidents", "ack", incident_id)
    centre.assert_pages(2, incident_id, await_resolution=backups > 1)
    assert not [body for _, body in centre.hook.posts if "trouble" in body["incident"]["scope"]]


@pytest.mark.proof(part="deployments")
def test_a_scheduled_backup_recovers_from_a_failure_and_keeps_a_location_joined(up, centre, tmp_path):
    gateway, backups, location = f"127.0.0.1:{free_port()}", tmp_path / "backups", tmp_path / "location"
    (tmp_path / "file").touch()
    centre.configure(backup=f"{tmp_path}/file/backups", gateway={"listen": gateway})
    running = up(centre.folder)
    token = run(centre.folder, "locations", "add", "az1", "--token-only").strip()
    location.mkdir()

    def ticket_states():
        return [body["incident"]["state"] for body in centre.notifications("ticket", ("trouble", "backup_failed"))]

    with ExitStack() as stack:
        command = [*FIVENINES, "join", f"https://{gateway}", "--token", token]
        stack.callback(stack.enter_context(subprocess.Popen(command, cwd=location)).terminate)
        until(lambda: centre.last_result_at("az1"))
        until(ticket_states)
        centre.configure(backup=str(backups), gateway={"listen": gateway})
        assert "reloaded backup;" in run(centre.folder, "config", "reload")
        until(lambda: ticket_states() == ["open", "closed"], 180)
        running.stop(signal.SIGKILL)

        centre.folder = tmp_path / "restored"
        centre.folder.mkdir()
        run(centre.folder, "restore", backups)
        restored_at = time.time()
        up(centre.folder)
        until(lambda: centre.last_result_at("az1") > restored_at)
        run(centre.folder, "backup")


@pytest.mark.parametrize(
    "kills",
    [
        pytest.param(2, marks=pytest.mark.proof(part="deployments", ci=True)),
        pytest.param(20, marks=pytest.mark.proof(part="deployments")),
    ],
)
def test_kills_in_an_outage_give_one_page_and_lose_no_recorded_failure(up, centre, kills):
    """Only a failure that is on its way from the server to the canary's disk may be lost, so only the newest."""
    centre.configure(5)
    running = up(centre.folder)
    incident_id = centre.begin_acknowledged_outage()
    served, rng, killed_at = centre.shop.failures, random.Random(1), []
    for _ in range(kills):
        enough = len(served) + rng.randint(3, 6)
        until(lambda enough=enough: len(served) >= enough)
        time.sleep(rng.choice((0, rng.random())))
        running.stop(signal.SIGKILL)
        killed_at.append(time.time())
        running = up(centre.folder)
    centre.assert_pages(1, incident_id, await_resolution=kills > 2)
    recovered_at = time.time()
    until(lambda: centre.last_result_at("local") > recovered_at + 1)

    span = f"start={int(served[0]) // 300 * 300 - 300}&end={int(time.time()) // 300 * 300 + 300}"
    details = json.dumps(centre.get("collector", f"/v1/failures?{span}&limit=10000"))
    stored = [int(number) for number in re.findall(r"failure (\d+)\.", details)]
    lost = sorted(set(range(len(served))) - set(stored))
    kill_after = {number: min((at for at in killed_at if at > served[number]), default=0) for number in lost}
    ages = [round(1000 * (kill_after[number] - served[number])) for number in lost]
    print(f"\n{kills} kills: {len(served)} failures served, {len(stored)} stored; in flight for {ages} ms")
    assert len(stored) == len(set(stored))
    for number in lost:
        assert kill_after[number]
        assert not [later for later in served if served[number] + 0.5 < later < kill_after[number]]
    assert json.loads(run(centre.folder, "ledger", "verify", "--json"))["whole"]
