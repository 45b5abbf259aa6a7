"""`fivenines join`, and `up` and `status` in its folder."""

import asyncio
import contextlib
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from typer.testing import CliRunner

from canary.joining.folder import JoinedFolder
from fivenines.cli import app
from tests.canary.joining.support import assign, token_of
from tests.canary.world import collector_server
from tests.collector.gateway.centre import Centre, until
from tests.ports import free_port
from tests.processes import stop_fivenines

TOKEN = f"fn1.{'s' * 32}.{'p' * 43}"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    (tmp_path / "far").mkdir()
    monkeypatch.chdir(tmp_path / "far")
    for name in ("HTTPS_PROXY", "https_proxy"):
        monkeypatch.delenv(name, raising=False)
    return JoinedFolder(Path(".fivenines"))


async def invoke(*words, **environment):
    return await asyncio.to_thread(CliRunner().invoke, app, words, env=environment)


@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        ([], "name the centre"),
        (["URL"], "give the token"),
        (["URL", "--token", TOKEN[:-3]], "not a complete token"),
        (["URL", "--token-file", "absent"], "cannot be read"),
        (["URL", "--token", TOKEN, "--token-file", "file"], "not both"),
        (["URL", "--token", TOKEN, "--allow-command", "*"], "--allow-any-command"),
        (["URL", "--token", TOKEN, "--health-port", "70000"], "write PORT or HOST:PORT"),
        (["URL", "--token", TOKEN], "cannot reach"),
    ],
)
async def test_a_failed_join_says_why_and_saves_nothing(folder, words, remedy):
    result = await invoke("join", *(word.replace("URL", f"127.0.0.1:{free_port()}") for word in words))
    assert (result.exit_code, folder.membership()) == (2, None)
    assert remedy in result.stderr
    assert "sss" not in result.output


@pytest.mark.parametrize("name", ["fivenines.yaml", ".fivenines/collector"])
async def test_a_centres_folder_is_refused(name):
    os.makedirs(name)  # noqa: PTH103
    result = await invoke("join", f"127.0.0.1:{free_port()}", "--token", TOKEN)
    assert (result.exit_code, "belongs to a centre" in result.stderr) == (2, True)


async def test_joining_without_running(folder, tmp_path):
    centre = Centre(tmp_path / "centre", f"http://127.0.0.1:{free_port()}")
    token = token_of(centre, centre.add("far"))
    (tmp_path / "token").write_text(token.text + "\r\n")
    async with centre.running():
        variables = {"FIVENINES_URL": centre.url, "FIVENINES_TOKEN_FILE": str(tmp_path / "token")}
        result = await invoke("join", "--no-run", "--allow-command", "./smoke.sh", **variables)
        assert (result.exit_code, "joined as far" in result.stdout) == (0, True)
        result = await invoke("join", centre.url, "--token", token._replace(secret="s" * 32).text)
        assert (result.exit_code, "does not know this token" in result.stderr) == (2, True)
    assert (folder.membership().token, folder.membership().commands) == (token.text, ("./smoke.sh",))
    assert (folder.membership_file.stat().st_mode & 0o777, folder.path.stat().st_mode & 0o777) == (0o600, 0o700)
    result = await invoke("status")
    assert (result.exit_code, "not running" in result.stdout, "far" in result.stdout) == (1, True, True)
    with folder.lock():
        for words in (["up"], ["join"], ["up", f"--state-dir={folder.state_dir}"]):
            result = await invoke(*words)
            assert (result.exit_code, "already runs" in result.stderr) == (2, True)


@contextlib.contextmanager
def process(*words, **variables):
    command = [sys.executable, "-X", "importtime", "-m", "fivenines", *words]
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[4])} | variables
    with Path("../log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log, env=environment) as child:
        try:
            yield child
        finally:
            stop_fivenines(child)
    assert child.returncode == 0


def listening_sockets(pid):
    inodes = set()
    for link in Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            inodes.add(link.readlink().name)
    tables = [file for name in ("tcp", "tcp6") if (file := Path("/proc/net", name)).exists()]
    rows = [line.split() for file in tables for line in file.read_text().splitlines()[1:]]
    return [row[1] for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in inodes]


@pytest.mark.slow
async def test_the_process_opens_no_port_hides_its_token_and_imports_no_centre(folder, tmp_path):
    seen = tmp_path / "environment"
    async with collector_server() as collector:
        centre = Centre(tmp_path / "centre", collector.url)
        token = token_of(centre, centre.add("far"))
        assign(centre, {"job": {"run": f"env > {seen}.new; mv {seen}.new {seen}", "every": "1s", "within": "30s"}})
        async with centre.running():
            for words in (["join", "--allow-any-command"], ["up"]):
                seen.unlink(missing_ok=True)
                with process(*words, FIVENINES_URL=centre.url, FIVENINES_TOKEN=token.text) as child:
                    await until(lambda: seen.exists() and folder.status().connected and folder.status().checks)
                    assert listening_sockets(child.pid) == []
                    result = await invoke("status", "--json")
                    assert (result.exit_code, json.loads(result.stdout)["location"]) == (0, "far")
                log = (tmp_path / "log").read_text()
                imported = {line.rpartition("|")[2].strip().partition(".")[0] for line in log.splitlines()}
                assert "canary" in imported
                assert imported.isdisjoint({"aiohttp", "cfa", "collector", "cluster", "dashboards", "numpy", "rich"})
                assert token.secret not in seen.read_text() + log
