"""``fivenines config check`` compares the file with what runs, through a real reload socket."""

import asyncio
import json
import socket
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.checking.running_settings import compare_with_running
from fivenines.config import load
from fivenines.embedded.component_runner import last_reload_gauge
from fivenines.embedded.reloading import Reloader
from tests.fivenines.recording_runner import RecordingRunner
from tests.site import site

FILE, STATE = Path("fivenines.yaml"), Path(".fivenines")


@pytest.fixture(autouse=True)
def _settings(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with site() as web:
        FILE.write_text(
            f"services: {{shop: {{url: '{web.url()}', team: web, every: 60s}}}}\n"
            "teams:\n"
            f"  web: {{notify: {{webhook: '{web.url()}${{HOOK_PATH:-first-secret}}'}}}}\n"
            f"  ops: {{notify: {{webhook: '{web.url()}ops'}}}}\n"
        )
        yield


def running(kind="cfa"):
    return Reloader(load(FILE), FILE).serving(RecordingRunner({kind}))


def edit(old, new):
    FILE.write_text(FILE.read_text().replace(old, new))


async def run(*words):
    done = await asyncio.to_thread(CliRunner().invoke, app, ["config", *words])
    assert done.exit_code == 0, done.output
    return done


@pytest.mark.slow
async def test_a_new_address_is_not_ok_until_the_reload():
    async with running():
        edit("first-secret", "second-secret")
        said = (await run("check", "--ask")).output
        assert "other settings for teams.web.notify.webhook; apply the file with: fivenines config reload" in said
        assert said.count("WARNS") == 2
        assert "-secret" not in said
        await run("reload")
        output = json.loads((await run("check", "--ask", "--json")).stdout)
    assert output["running"][0]["changed"] == []
    assert [each["error"] for each in output["destinations"]] == [None, "no outage can page it"]


async def test_a_known_destination_is_not_ok_until_its_route_is_in_effect():
    async with running():
        edit("team: web", "team: ops")
        ops = json.loads((await run("check", "--ask", "--json")).stdout)["destinations"][1]
    assert (ops["accepted"], ops["ok"]) == (True, False)
    assert "reload" in ops["error"]


@pytest.mark.parametrize(("kind", "old", "new"), [("cfa", "60s", "1m"), ("collector", "first", "second")])
async def test_an_edit_without_effect_on_a_process_is_no_difference(kind, old, new):
    async with running(kind):
        edit(old, new)
        assert "running" not in (await run("check")).stderr


async def test_another_file_is_not_compared():
    async with running():
        edit("60s", "30s")
        await asyncio.to_thread(FILE.rename, "other.yaml")
        assert json.loads((await run("check", "--json", "--config", "other.yaml")).stdout)["running"] == []


async def test_a_change_that_needs_a_restart_does_not_count_as_a_failed_reload():
    async with running():
        edit("teams:", "cfa: {region: elsewhere}\nteams:")
        assert "cfa.region cannot change while running; restart for it" in (await run("check")).stderr
        assert last_reload_gauge().collect()[0].samples[0].value == 1


async def test_another_variable_in_the_shell_puts_only_the_test_page_in_doubt(monkeypatch):
    async with running():
        answers = await asyncio.to_thread(compare_with_running, FILE, STATE)
    monkeypatch.setenv("HOOK_PATH", "of-this-shell")
    assert not list(answers.warnings("reload"))
    assert "other variables" in answers.doubt_about(load(FILE).cfa.destinations[0], should_be_paged=True)


def test_a_process_that_hangs_is_unknown_and_one_that_was_killed_is_not_running(monkeypatch):
    monkeypatch.setattr("fivenines.embedded.reload_socket.COMPARISON_TIMEOUT_SECONDS", 0.01)
    monkeypatch.setattr(Path, "resolve", lambda path: path)  # the absolute path may be too long for a socket
    (STATE / "reload").mkdir(parents=True)
    with socket.socket(socket.AF_UNIX) as hanging:
        hanging.bind(str(STATE / "reload/up.1.sock"))
        hanging.listen()
        assert compare_with_running(FILE, STATE).errors == ["no answer from up.1 (timed out)"]
    assert not list(compare_with_running(FILE, STATE).warnings("reload"))


@pytest.mark.parametrize(("kind", "is_warned"), [("cfa", False), ("collector", True)])
async def test_a_test_page_without_an_alarm_engine_says_how_little_it_proves(kind, is_warned):
    async with running(kind):
        said = (await run("check", "--ask")).output
    assert ("no alarm engine was found" in said) == is_warned
