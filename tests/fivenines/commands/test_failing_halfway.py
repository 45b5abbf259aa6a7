"""A command that fails after it has changed something says what it did."""

import asyncio
import contextlib
import json
import resource
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from canary.dynamodb.signature import Signer
from cfa.delivery.fire_drills.rules import REAL_PAGE
from cfa.incidents.actions import RESOLVED
from cluster.contract.store import KeyAttribute, Table
from dashboards.rules.build import render_files
from fivenines.cli import app
from fivenines.embedded.reload_socket import ReloadOutcome, serve_reload_socket
from fivenines.practice.commands.restore_writer import RestoreFailed, write_table
from tests.ports import free_port

DENIED = (400, {"__type": "AccessDeniedException", "message": "denied"})


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@contextlib.contextmanager
def peer(*replies):
    """Yield the port of a server that gives these replies in turn, and then hangs up on every request."""
    pending = list(replies)

    class Handler(BaseHTTPRequestHandler):
        def reply(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if pending:
                status, value = pending.pop(0)
                body = json.dumps(value).encode()
                self.send_response_only(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_POST = do_DELETE = reply  # noqa: N815

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def failing(command, status=2, **settings):
    Path("fivenines.yaml").write_text(json.dumps(settings))
    result = CliRunner().invoke(app, command.split(), catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.output


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "incidents retract i-1",
        "silence add --scope zone=az1 --for 1h --anyway",
        "maintenance expire m-1",
        "notice add Delays",
        "downtime idle api --from 2024-03-04T10:00Z --to 11:00 --reason holiday --yes",
        "users remove ann",
        "subscribers remove ann@acme.example",
        "drill page --now",
    ],
)
def test_a_lost_reply_is_not_taken_for_an_engine_that_is_down(command):
    with peer((504, {})) as port:
        for _ in ("a proxy gives up", "the engine hangs up"):
            assert "may have been carried out" in failing(command, cfa={"port": port})
        assert "Cannot reach" in failing("silence list", cfa={"port": port})
    assert "Cannot reach" in failing(command, cfa={"port": free_port()})


def test_an_exclusion_without_a_reply_may_have_been_recorded():
    with peer() as port:
        assert "may have recorded" in failing("ledger exclude --undo 1 --reason x", collector={"port": port})


def test_an_exclusion_that_is_removed_but_not_replaced_is_named():
    window = {"id": "m-1", "kind": "maintenance", "scope": {"zone": "a"}, "author": "ann", "exclusion": 7}
    window |= {"starts_at": 0, "ends_at": 3600, "expired_at": 600}
    exclusion = {"id": 7, "start": 0, "end": 3600, "where": {"zone": "a"}, "in_force": True}
    with peer((200, window)) as engine, peer((200, [exclusion]), (201, {"id": 8}), DENIED) as collector:
        said = failing("maintenance expire m-1", 1, cfa={"port": engine}, collector={"port": collector})
    assert "m-1 has ended\nIts exclusion 7 was removed, but" in said


def test_a_test_page_is_known_to_be_on_its_way():
    with peer((200, {"id": "d-1"})) as port:
        assert "the test page was started" in failing("drill page --now", cfa={"port": port})


@pytest.mark.parametrize(
    ("reason", "cause"), [(REAL_PAGE, "A real page ended the test early."), (RESOLVED, "The test was ended early.")]
)
def test_a_test_page_that_is_interrupted_proves_nothing(reason, cause):
    webhook = {"name": "webhook", "seconds": None, "in_time": None, "error": "HTTP 500"}
    drill = {"id": "t-1", "scope": {}, "began_at": 0, "ended_at": 17, "acknowledged_at": None, "passed": None}
    drill |= {"ended_because": reason, "destinations": [webhook]}
    drills = {"next_at": None, "objective_seconds": 30, "drills": [drill]}
    with peer((200, {"id": "t-1"}), (200, drills), (200, drills)) as port:
        assert cause in failing("drill page --now", 1, cfa={"port": port})
        assert "no verdict" in failing("drill page", 0, cfa={"port": port})


def test_dashboards_that_were_pushed_are_listed():
    with peer((200, {"uid": "f", "title": "fivenines"}), (404, {"message": "none"}), (200, {})) as port:
        assert failing("dashboards push", grafana={"url": f"http://127.0.0.1:{port}"}).count(": created, ") == 1


def test_a_canary_table_that_cannot_be_described_was_still_created():
    with peer((200, {}), DENIED) as port:
        endpoint = {"name": "db", "host": "127.0.0.1", "port": port, "tls": False}
        assert "created, but" in failing("canary table", 1, canary={"endpoints": [endpoint]})


def test_a_partly_restored_table_is_named():
    table = Table(name="t", id="t", hash_key=KeyAttribute("pk", "S"), range_key=None, partitions=(), created_at=0.0)
    restored = SimpleNamespace(table=table, items=lambda: [{"pk": {"S": "1"}}])
    with peer((200, {}), (200, {"Table": {"TableStatus": "ACTIVE"}}), DENIED) as port:
        url, signer = f"http://127.0.0.1:{port}", Signer("key", "secret", "local")
        with pytest.raises(RestoreFailed, match="copy was created, but lacks items"):
            asyncio.run(write_table(restored, "copy", endpoint=url, signer=signer, progress=id))


async def test_a_process_that_ends_during_a_reload_does_not_hold_back_or_hide_the_others():
    def process(name):
        async def handle(request):
            if request.apply and name == "cfa":
                raise ConnectionError
            return ReloadOutcome(name, 1, changed=["services"])

        return serve_reload_socket(Path("state"), name, handle)

    async with process("canary"), process("cfa"), process("console"):
        said = await asyncio.to_thread(failing, "config reload --state-dir state", 1)
    for text in ("canary: reloaded", "console: reloaded", "unknown whether it has reloaded"):
        assert text in said


@pytest.mark.slow
def test_files_that_were_built_are_listed():
    first, *_, last = render_files()
    Path("out", last).mkdir(parents=True)
    assert f"  out/{first}\n" in failing("rules build --out out")


def test_no_dashboard_is_built_for_an_invalid_configuration():
    failing("dashboards build --out out", no_such_setting=1)
    assert not Path("out").exists()


@pytest.mark.slow
@pytest.mark.parametrize("command", ["import urls.txt", "watch {url} --anyway --no-start"])
def test_a_configuration_that_has_no_room_to_grow_stays_as_it_was(command):
    url = f"http://127.0.0.1:{free_port()}/health"
    text = "services:\n  shop: https://shop.example/\ntime_zone: Europe/Berlin\n"
    Path("fivenines.yaml").write_text(text)
    Path("urls.txt").write_text(f"{url}\n")
    limit = f"import resource; resource.setrlimit({resource.RLIMIT_FSIZE}, ({len(text) + 5},) * 2)"
    program = [sys.executable, "-B", "-c", f"{limit}; from fivenines.cli import app; app()"]
    done = subprocess.run([*program, *command.format(url=url).split()], capture_output=True, text=True, check=False)
    assert "fivenines.yaml: File too large" in done.stderr
    assert Path("fivenines.yaml").read_text() == text
