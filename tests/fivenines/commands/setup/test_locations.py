"""``fivenines locations``, and how a running centre follows the registry."""

import asyncio
import json
import time
from pathlib import Path

import msgspec
import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.running.up import _print_welcome
from fivenines.commands.setup.location_list import fleet_lines
from fivenines.commands.setup.rollout import summarize, wait_for_rollout
from fivenines.config import load
from fivenines.embedded import reloading
from fivenines.embedded.reload_socket import ReloadRequest
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.single import _SingleComponent
from fivenines_core.model.join_token import JoinToken
from fivenines_core.model.listening import ListenAddress
from fivenines_core.wire.canary_report import UnusableCheck
from fivenines_core.wire.fleet import Fleet, LocationProblem, LocationStatus
from tests.collector.gateway.centre import until
from tests.fivenines.recording_runner import RecordingRunner
from tests.ports import free_port


@pytest.fixture(autouse=True)
def file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "fivenines.yaml"
    path.write_text(
        f"cfa: {{port: {free_port()}}}\ncollector: {{port: {free_port()}}}\nservices:\n  shop: http://shop.example/\n"
    )
    return path


def run(*words, status=0):
    result = CliRunner().invoke(app, list(words))
    assert result.exit_code == status, result.output
    return result


def append(file, text):
    file.write_text(file.read_text() + text)


def location_of(token):
    return load(None).gateway_folder.read_registry().location_of(JoinToken.parse(token).secret)


@pytest.mark.slow
def test_add_replace_and_remove_before_the_first_start(file):
    append(file, "  blog: {url: 'http://blog.example/', from: az1}\ngateway: {url: 'mon.example:443'}\n")
    added = run("locations", "add", "az1")
    *words, first = added.stdout.split()
    assert words == ["fivenines", "join", "https://mon.example:443", "--token"]
    assert "fivenines up --listen" in added.stderr
    assert load(None).cfa.inventory.locations == ("local", "az1")
    assert "--replace" in run("locations", "add", "az1", status=2).stderr
    assert location_of(first) == "az1"
    second = json.loads(run("locations", "add", "az1", "--replace", "--json").stdout)["token"]
    assert (location_of(first), location_of(second)) == (None, "az1")
    listed = json.loads(run("locations", "--json", status=2).stdout)["locations"]
    assert [(row["name"], row["joined"]) for row in listed] == [("local", False), ("az1", True)]
    assert "blog" in run("locations", "remove", "az1").stderr
    assert location_of(second) is None
    assert "not a joined location" in run("locations", "remove", "az1", status=2).stderr


def test_names_that_are_taken_or_unusable():
    assert "canary.zones" in run("locations", "add", "local", status=2).stderr
    assert "canary.zones" in run("locations", "remove", "local", status=2).stderr
    assert "letters and digits" in run("locations", "add", "eu west", status=2).stderr
    assert load(None).joined_locations == ()


@pytest.mark.slow
def test_a_token_file_is_written_once_and_never_over_something_else(file):
    run("locations", "add", "az1", "--token-file", "token")
    token = Path("token").read_text()
    assert token.strip() not in run("locations", "add", "az1", "--token-file", "token", "--replace").output
    for name, target in (("az2", "token"), ("az2", str(file)), ("az2", "."), ("az1", "missing/token")):
        run("locations", "add", name, "--token-file", target, "--replace", status=2)
    assert (Path("token").read_text(), Path("token").stat().st_mode & 0o777) == (token, 0o600)
    assert (location_of(token), load(None).joined_locations) == ("az1", ("az1",))


def test_the_state_dir_option_selects_the_registry():
    JoinToken.parse(run("locations", "add", "az1", "--state-dir", "other", "--token-only").stdout)
    assert load(None).joined_locations == ()
    assert load(None).with_state_dir(Path("other")).cfa.inventory.joined == ("az1",)


def test_a_damaged_registry_is_not_taken_for_an_empty_one():
    run("locations", "add", "az1")
    load(None).gateway_folder.registry_file.write_text("{")
    assert "locations.json is damaged" in run("config", "check", status=2).stderr


def test_mistakes_on_the_command_line_are_explained(file):
    assert "HOST:PORT" in run("up", "--listen", "10.0.0.5", status=2).stderr
    assert "after the command" in run("locations", "--config", str(file), "add", "az1", status=2).stderr
    file.unlink()
    assert "centre's folder" in run("locations", "add", "az1", status=2).stderr
    assert "add services" in run("up", "--listen", str(free_port()), status=2).stderr


async def test_a_running_engine_gets_a_new_location_but_not_a_half_edited_file(file, monkeypatch):
    monkeypatch.setattr(reloading, "REGISTRY_POLL_SECONDS", 0.01)
    runner, reloader = RecordingRunner({"cfa", "collector", "canary"}), Reloader(load(file), file)
    async with reloader.serving(runner):
        append(file, "  blog: [")
        reloader.config.gateway_folder.update_registry(lambda registry: registry.with_secret("far", "x", time.time()))
        await until(lambda: reloader.config.joined_locations)
    assert (runner.started.keys(), runner.updated.keys()) == ({"cfa"}, {"canary"})
    inventory = runner.started["cfa"].cfa.inventory
    assert (inventory.joined, list(inventory.services)) == (("far",), ["shop"])


async def test_a_reload_changes_the_assignment_without_restarting_the_gateway(file):
    run("locations", "add", "far")
    port, reloader = free_port(), Reloader(load(file), file)
    runner = _SingleComponent("gateway", None, None, ListenAddress("127.0.0.1", port))
    async with runner.running(reloader):
        added = await asyncio.to_thread(run, "locations", "add", "far", "--replace", "--json")
        assert json.loads(added.stdout)["url"] == f"https://127.0.0.1:{port}"
        append(
            file,
            "  blog: {url: 'http://blog.example/', from: far}\n  near: {url: 'http://near.example/', from: local}\n",
        )
        outcome = await reloader._handle_request(runner, ReloadRequest())
        assert outcome.changed
        assert outcome.restarted == []
        assert runner._gateway._board.workloads["far"].checks == {"shop", "blog"}
        file.write_text(file.read_text().replace(str(reloader.config.collector.port), str(free_port())))
        assert (await reloader._handle_request(runner, ReloadRequest())).restarted == ["gateway"]


async def test_a_reload_lists_the_keys_that_were_edited(file):
    runner, reloader = RecordingRunner({"cfa", "canary"}), Reloader(load(file), file)
    file.write_text(file.read_text().replace("cfa: {", "cfa: {objectives: {tables: {shop: 0.9}}, "))
    append(file, "  blog: {url: 'http://blog.example/', objective: 99 %}\n")
    outcome = await reloader._handle_request(runner, ReloadRequest())
    assert "reloaded cfa.objectives, services.blog; restarted" in str(outcome)
    assert {"services.blog", "canary.checks", "cfa.objectives.tables.blog"} <= set(outcome.changed)
    append(file, "time_zone: UTC\n")
    assert "nothing changed" in str(await reloader._handle_request(runner, ReloadRequest()))


def test_a_reload_waits_for_nobody_without_other_locations(file):
    assert wait_for_rollout(file, None, {"up"}) is None


FLEET = Fleet(
    at=1000,
    unwatched=("blog",),
    locations=(
        LocationStatus(name="new", state="waiting", joined=True),
        LocationStatus(name="gone", state="silent", joined=True, last_seen_at=880, up_to_date=True),
        LocationStatus(name="copy", state="ok", joined=False, up_to_date=False),
        LocationStatus(
            name="az1",
            state="problem",
            joined=True,
            version="1.0\x1b[2J",
            checks=2,
            assigned_checks=3,
            up_to_date=True,
            unusable=(UnusableCheck(check="db", reason="secret_missing", detail="set\x1b[2J DB_PASSWORD"),),
            problems=(LocationProblem("secret_missing", "az1 cannot run db:\x1b[2J set DB_PASSWORD"),),
        ),
    ),
)


def test_the_table_and_the_rollout_name_each_problem_as_plain_text():
    table, rollout = "\n".join(fleet_lines(FLEET)), summarize(FLEET)
    for fact in ("2 of 3", "2 min", "never", "set DB_PASSWORD", "add new --replace", "No location runs blog"):
        assert fact in table
    assert (rollout.applied, list(rollout.not_applied)) == (["az1"], ["new", "gone", "copy"])
    assert "1 of 4" in str(rollout)
    assert "db (set DB_PASSWORD)" in str(rollout)
    assert "\x1b" not in table + str(rollout)


def test_up_says_if_joined_locations_have_no_port(capsys):
    run("locations", "add", "far")
    _print_welcome(load(None))
    assert "far cannot report" in capsys.readouterr().out
    _print_welcome(load(None), ListenAddress("::1", 9443))
    assert "join at https://[::1]:9443" in capsys.readouterr().out


def test_up_names_a_few_services_and_counts_the_rest(file, capsys):
    append(file, "".join(f"  s{number}: http://s{number}.example/\n" for number in range(1, 20)))
    _print_welcome(load(None))
    assert "Watching  shop · s1 · s2 · s3 · s4 and 15 more\n" in capsys.readouterr().out


def test_canaries_that_match_the_other_machines_old_file_have_not_applied_the_change():
    fleet = msgspec.structs.replace(FLEET, digests={"az1": "old"})
    assert summarize(fleet, {"az1": "old"}).applied == ["az1"]
    assert summarize(fleet, {"az1": "new"}).applied == []
    assert "reload there too" in str(summarize(fleet, {"az1": "new"}))


def test_a_declared_location_is_changed_only_through_its_file(file):
    Path("tokens").mkdir()
    append(file, "gateway: {tokens_dir: tokens}\n")
    for _ in range(2):
        run("locations", "add", "az1", "--token-file", "tokens/az1")
    assert "empty that file" in run("locations", "add", "az1", "--replace", status=2).output
    assert "delete that file" in run("locations", "remove", "az1", status=2).output
    old = Path("tokens/az1").read_text()
    assert location_of(old) == "az1"
    Path("tokens/az1").write_text("")
    run("locations", "add", "az1", "--replace", "--token-file", "tokens/az1")
    assert (location_of(old), location_of(Path("tokens/az1").read_text())) == (None, "az1")


def test_config_check_knows_declared_locations_before_the_first_start(file):
    Path("tokens").mkdir()
    run("locations", "add", "az1", "--state-dir", "elsewhere", "--token-file", "tokens/az1")
    append(file, "  db: {url: 'tcp://db.example:5432', from: [az1]}\ngateway: {tokens_dir: tokens}\n")
    assert not [warning for warning in load(file).origin.warnings if "az1" in warning]
    Path("tokens/az1").write_text("fn1.cut")
    result = CliRunner().invoke(app, ["config", "check"])
    assert result.exit_code != 0
    assert "fivenines.yaml:6: gateway.tokens_dir: tokens/az1 holds no complete token" in result.output
