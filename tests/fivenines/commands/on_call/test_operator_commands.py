"""``fivenines incidents``, ``silence`` and ``maintenance`` against a real alarm engine."""

import asyncio
import json
import shlex
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

import collector.process
from cfa import process as server
from cfa.config import CfaConfig
from collector.config import CollectorConfig
from fivenines.cli import app
from fivenines.clients.alarm_engine import AlarmEngineClient, ReplyLost
from fivenines.commands.display.views import incident_text
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.api_incidents import Incident as IncidentView
from fivenines_core.wire.api_reading import read
from tests.cfa.shell_world import incident
from tests.ports import free_port

RUN = CliRunner()
KNOWN_ONLY_TO_THE_ENGINE = "dairy"


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The configuration of a running alarm engine with a token and no feed.

    A collector runs beside it for its ledger.
    """
    folder = tmp_path_factory.mktemp("operators")
    (folder / "token").write_text("Sesam-öffne-dich\r\n", encoding="utf-8-sig")
    cfa = {"host": "127.77.7.1", "port": free_port(), "data_dir": str(folder / "cfa"), "collector": "http://127.77.7.1:9", "operator_token_file": str(folder / "token")}  # fmt: skip
    path = folder / "fivenines.yaml"
    ledger = {"host": "127.77.7.1", "port": free_port(), "data_dir": str(folder / "collector")}
    path.write_text(yaml.safe_dump({"state_dir": str(folder), "cfa": cfa, "collector": ledger}))
    started = threading.Event()
    loop = asyncio.new_event_loop()

    async def serve() -> None:
        engine_ready, collects = asyncio.Event(), asyncio.Event()
        async with asyncio.TaskGroup() as tasks:
            engine_settings = CfaConfig.model_validate(cfa | {"services": {KNOWN_ONLY_TO_THE_ENGINE: 10}})
            engine_settings = engine_settings.model_copy(
                update={"inventory": Inventory(locations=("az1", "az2", "az3"))}
            )
            tasks.create_task(server.run(engine_settings, engine_ready))
            tasks.create_task(collector.process.run(CollectorConfig.model_validate(ledger), collects))
            await engine_ready.wait()
            await collects.wait()
            started.set()

    def run_engine() -> None:
        asyncio.set_event_loop(loop)
        work = loop.create_task(serve())
        loop.call_soon(lambda: None)
        try:
            loop.run_until_complete(work)
        except asyncio.CancelledError:
            return

    thread = threading.Thread(target=run_engine, daemon=True)
    thread.start()
    assert started.wait(20)
    yield path
    loop.call_soon_threadsafe(lambda: [task.cancel() for task in asyncio.all_tasks(loop)])
    thread.join(10)


def run(config: Path, *words: str) -> tuple[int, str]:
    found = RUN.invoke(app, [*words, "--config", str(config)])
    return found.exit_code, found.output


@pytest.mark.slow
def test_a_silence_is_added_listed_and_expired(config: Path) -> None:
    """Expiring it twice is rejected with the reason."""
    status, made = run(
        config, "silence", "add", "--scope", "zone=az1", "--for", "1h", "--by", "ann", "--comment", "w", "--json"
    )
    assert status == 0, made
    name = json.loads(made)["id"]
    status, listed = run(config, "silence", "list")
    assert status == 0
    assert name in listed
    assert "zone=az1" in listed
    assert run(config, "silence", "expire", name, "--by", "bob")[0] == 0
    assert run(config, "silence", "list")[1].strip() == "No silences."
    status, refused = run(config, "silence", "expire", name, "--by", "bob")
    assert (status, "over already" in refused) == (2, True)
    assert json.loads(run(config, "silence", "list", "--all", "--json")[1])[0]["expired_by"] == "bob"


def test_a_comment_keeps_pasted_text_and_cannot_control_the_terminal(config: Path) -> None:
    """Also: a zone that is yet to come is accepted on request, and the answer repeats the time."""
    comment = "error:\tno\u00a0route\r\n\x1b[2Jagain"
    status, made = run(
        config, "silence", "add", "--scope", "zone=az4", "--anyway", "--for", "5 min", "--comment", comment
    )
    assert (status, " UTC" in made) == (0, True)
    assert ": silence of zone az4, " in made
    assert json.loads(run(config, "silence", "list", "--json")[1])[0]["comment"] == comment
    assert "error:\tno\u00a0route\n      \\x1b[2Jagain" in run(config, "silence", "list")[1]
    assert run(config, "silence", "expire", made.split(":")[0])[0] == 0


def test_maintenance_is_listed_separately_from_silences(config: Path) -> None:
    """A table cannot have a window."""
    status, made = run(config, "maintenance", "add", "--scope", "zone=az2", "--for", "2h", "--by", "ann")
    assert status == 0, made
    name = made.split(":")[0]
    assert name in run(config, "maintenance", "list")[1]
    assert name not in run(config, "silence", "list")[1]
    status, refused = run(config, "maintenance", "add", "--scope", "table=orders", "--for", "2h", "--by", "ann")
    assert (status, "use a silence" in refused) == (2, True)
    assert run(config, "maintenance", "expire", name, "--by", "ann")[0] == 0


@pytest.mark.slow
def test_maintenance_may_take_its_time_out_of_the_ledger(config: Path) -> None:
    """With ``--exclude`` the window is an exclusion, too, and one that ends early is shortened."""
    window = ("--for", "2h", "--by", "ann", "--exclude")
    status, made = run(config, "maintenance", "add", "--scope", "zone=az2", "--comment", "power works", *window)
    assert status == 0, made
    assert "maintenance of zone az2, from " in made
    assert "does not count against uptime" in made
    assert run(config, "maintenance", "expire", made.split(":")[0], "--by", "bob")[0] == 0
    for scope in ("zone=az*", "zone=az1 --scope endpoint=fips", "service=a,b* --anyway", "zone=az1 --repeat daily"):
        status, made = run(config, "maintenance", "add", "--scope", *scope.split(), *window)
        assert (status, "does not count" in made, "stay in the counts" in made) == (0, True, True)
        assert run(config, "maintenance", "expire", made.split("expire ")[1].split()[0])[0] == 0
    assert run(config, "maintenance", "add", "--scope", "table=t", *window)[0] == 2
    listed = run(config, "ledger", "exclude", "--list")[1].splitlines()
    assert [line.split(":")[0] for line in listed] == ["1 (undone)", "2", "3"]
    assert "zone=az2: power works (ann" in listed[0]
    assert "zone=az2: power works (bob" in listed[2]


def test_a_notice_is_posted_listed_and_ended(config: Path) -> None:
    name = run(config, "notice", "add", "Payments are delayed", "--by", "ann")[1].split(":")[0]
    assert "ann: Payments are delayed" in run(config, "notice", "list")[1]
    assert run(config, "notice", "end", name)[0] == 0
    assert "No notices" in run(config, "notice", "list")[1]
    assert f"{name} (ended)" in run(config, "notice", "list", "--all")[1]


SHOP = ("maintenance", "add", "--scope", "service=shop", "--anyway")


def test_maintenance_of_a_service_may_be_excluded(config: Path) -> None:
    made = json.loads(run(config, *SHOP, "--for", "1h", "--exclude", "--json")[1])
    assert "service=shop: maintenance" in run(config, "ledger", "exclude", "--list")[1]
    assert run(config, "maintenance", "expire", made["id"])[0] == 0


@pytest.mark.parametrize("command", ["silence", "maintenance"])
def test_typed_times_are_in_the_configured_time_zone(config: Path, tmp_path: Path, command: str) -> None:
    tokyo = tmp_path / "tokyo.yaml"
    tokyo.write_text(f"time_zone: Asia/Tokyo\n{config.read_text()}")
    _, output = run(tokyo, command, "add", *SHOP[2:], "--start", "02:00", "--for", "1h")
    assert "03:00:00 JST" in output
    assert run(tokyo, command, "expire", output.split(":")[0])[0] == 0


@pytest.mark.parametrize(("day", "warns"), [("sat", True), ("fri", False)])
def test_weekdays_that_start_on_a_weekend_get_a_warning(config: Path, day: str, warns: bool) -> None:
    status, made = run(config, *SHOP, "--start", f"{day} 02:00", "--for", "1h", "--repeat", "weekdays")
    assert (status, "no window on the day of --start" in made) == (0, warns)
    assert run(config, "maintenance", "expire", made.split("expire ")[-1].strip())[0] == 0


def test_a_misspelt_service_does_not_pass_for_one_without_incidents(config: Path, tmp_path: Path) -> None:
    with_service = tmp_path / "fivenines.yaml"
    with_service.write_text(config.read_text() + "services: {bakery: 'http://bakery.test/'}\n")
    assert "Did you mean bakery?" in run(with_service, "incidents", "--service", "bakrey")[1]
    assert run(with_service, "incidents", "--service", "bakery") == (0, "no incidents\n")
    assert run(with_service, "incidents", "--service", KNOWN_ONLY_TO_THE_ENGINE) == (0, "no incidents\n")
    assert "--team is only for ack" in run(with_service, "incidents", "--team", "web")[1]


def test_maintenance_repeats_in_a_time_zone_until_it_is_expired(config: Path) -> None:
    when = ("--start", "Sun 23:30", "--end", "1:00", "--repeat", "weekly", "--time-zone", "america/new york")
    made = json.loads(run(config, *SHOP, *when, "--json")[1])
    assert made["next"]["ends_at"] - made["next"]["starts_at"] == 5400
    assert "Sundays at 23:30 America/New_York" in run(config, "maintenance", "list")[1]
    assert "The next one begins" in run(config, "maintenance", "expire", made["id"], "--once")[1]
    (series,) = [each for each in json.loads(run(config, "maintenance", "list", "--json")[1]) if each["repeat"]]
    assert series["next"]["starts_at"] > made["next"]["ends_at"]
    assert run(config, "maintenance", "expire", made["id"])[0] == 0
    assert made["id"] not in run(config, "maintenance", "list")[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "remedy"),
    [
        ([*SHOP, "--for", "1h", "--time-zone", "Europe/Pariss"], "Europe/Paris\n"),
        ([*SHOP, "--for", "1d", "--repeat", "daily"], "before the next begins"),
        (["notice", "add", " "], "must not be empty"),
        (["notice", "add", "Slow", "--service", "shopp"], "no service 'shopp'"),
        (["notice", "end", "n-1"], "fivenines notice list"),
        (["silence", "add", "--scope", "zone=a", "--scope", "zone=b", "--for", "1h"], "zone twice"),
        (["status", "shop"], "no service shop"),
        (["silence", "add", "--scope", "zone", "--for", "1h"], "--scope service=shop"),
        (["silence", "add", "--scope", "zone=az1"], "--for 1h"),
        (["silence", "add", "--scope", "zone=az1", "--for", "soon"], "write it like"),
        (["silence", "add", "--scope", "zone=az1", "--end", "later"], "2026-11-24T12:00:00Z"),
        (["silence", "add", "--scope", "zones=az1", "--for", "1h"], "there are region, service, zone"),
        (["silence", "add", "--scope", "zone=az1", "--for", "30"], "30m"),
        (["silence", "add", "--scope", "zone=az1", "--scope", "zone=az2", "--for", "1h"], "zone twice"),
        (["silence", "add", "--scope", "zone=az1,endpoint=fips", "--for", "1h"], "one key=value"),
        (["silence", "add", "--scope", "zone=AZ1", "--for", "1h"], "Did you mean az1? There are: az1, az2, az3"),
        (["silence", "add", "--scope", "region=eu-*", "--for", "1h"], "There are: local"),
        (["maintenance", "add", "--scope", "zone=az4", "--for", "1h"], "--anyway"),
        (["fault", "add", "power_off", "zone=az1", "zone=az2"], "zone is given twice"),
        (["incidents", "ack", "i-none"], "fivenines incidents"),
        (["incidents", "show", "i-none"], "no incident i-none"),
        (["incidents", "note", "i-none"], "note ID TEXT"),
        (["incidents", "publish", "i-none"], "publish ID TEXT"),
        (["incidents", "publish", "i-none", "We", "are", "on", "it"], "no incident i-none"),
        (["incidents", "retract", "i-none"], "no incident i-none"),
    ],
)
def test_errors_say_what_to_do(config: Path, words: list[str], remedy: str) -> None:
    """Exit status 2, and the remedy."""
    status, text = run(config, *words)
    assert status == 2
    assert remedy in text


def test_incidents_are_listed_with_or_without_the_list_subcommand(config: Path) -> None:
    """The exit status is 0 while none is open."""
    assert run(config, "incidents", "--state", "open") == (0, "no open incidents\n")
    assert run(config, "incidents", "list")[0] == 0


def test_the_alarm_engines_address_needs_no_scheme(config: Path) -> None:
    """``--cfa HOST:PORT`` means HTTP."""
    cfa = yaml.safe_load(config.read_text())["cfa"]
    assert run(config, "silence", "list", "--cfa", f"{cfa['host']}:{cfa['port']}")[0] == 0


def test_a_password_in_the_address_is_refused_and_not_repeated(config: Path) -> None:
    """Errors end up in the logs of pipelines."""
    status, text = run(config, "silence", "list", "--cfa", "http://ann:s3cret@127.77.7.1:1")
    assert (status, "read_token_file" in text, "s3cret" in text) == (2, True, False)


def test_an_unreachable_engine_is_reported_with_a_remedy(config: Path) -> None:
    """There is no traceback."""
    status, text = run(config, "silence", "list", "--cfa", "http://127.77.7.1:1")
    assert (status, "fivenines cfa run" in text) == (2, True)


@pytest.mark.parametrize(
    ("times", "expected"),
    [
        ({}, "nobody notified: no destination accepts tickets"),
        ({"oncall": 1.0, "chat": None}, "oncall, chat (pending)"),
    ],
)
def test_a_ticket_says_where_it_went(times: dict[str, float | None], expected: str) -> None:
    assert expected in incident_text(read(incident(severity="ticket").to_json() | {"told": times}, IncidentView))


def test_an_incident_as_text_shows_who_acknowledged_it_and_why_it_ended() -> None:
    """Everything that operators added is there."""
    one = incident(acknowledged_at=1.0, acknowledged_by="bob", muted_by=("s-1",), folded_into="i-two").to_json()
    one["recovery"] = {"successes": 138, "hosts": ["a", "b"], "quiet_seconds": 46.0, "share_at_most": 0.02147}
    one["recovery"]["last_failure_at"] = 1.0
    text = incident_text(read(one, IncidentView))
    for words in ("by bob", "s-1", "i-two"):
        assert words in text


def test_a_second_link_keeps_the_role_and_says_that_it_is_local(config: Path) -> None:
    assert run(config, "users", "add", "bob", "--viewer")[0] == 0
    assert "(viewer)" in run(config, "users", "add", "bob")[1]
    assert "cfa.console_url" in run(config, "users", "add", "bob", "--operator")[1]
    assert [user["role"] for user in json.loads(run(config, "users", "--json")[1])] == ["operator"]
    assert [run(config, "users", "remove", "bob")[0] for _ in range(2)] == [0, 2]


EXCLUDED_WINDOW = ("maintenance", "add", "--scope", "zone=az3", "--for", "2h", "--exclude")


def is_in_force(config: Path, exclusion: int) -> bool:
    listed = json.loads(run(config, "ledger", "exclude", "--list", "--json")[1])
    return any(each["id"] == exclusion and each["in_force"] for each in listed)


def test_a_window_that_ends_while_the_collector_is_away_says_what_is_left(config: Path, tmp_path: Path) -> None:
    window = json.loads(run(config, *EXCLUDED_WINDOW, "--json")[1])
    settings = yaml.safe_load(config.read_text())
    settings["collector"]["port"] = free_port()
    (tmp_path / "away.yaml").write_text(yaml.safe_dump(settings))

    status, said = run(tmp_path / "away.yaml", "maintenance", "expire", window["id"])

    assert (status, f"{window['id']} has ended" in said) == (1, True)
    assert is_in_force(config, window["exclusion"])
    assert run(config, *shlex.split(said.rpartition("fivenines ")[2]))[0] == 0
    assert not is_in_force(config, window["exclusion"])


def test_a_window_whose_confirmation_is_lost_keeps_its_exclusion(config: Path, monkeypatch) -> None:
    mute, window = AlarmEngineClient.mute, {}

    def lose_reply(*arguments):
        window.update(mute(*arguments))
        raise ReplyLost("http://engine", TimeoutError("timed out"))

    monkeypatch.setattr(AlarmEngineClient, "mute", lose_reply)
    assert "has recorded exclusion" in run(config, *EXCLUDED_WINDOW)[1]
    assert is_in_force(config, window["exclusion"])
    assert run(config, "maintenance", "expire", window["id"])[0] == 0


def test_a_refused_window_leaves_no_exclusion_and_a_past_one_names_its_command(config: Path) -> None:
    before = run(config, "ledger", "exclude", "--list")
    assert run(config, *SHOP, "--exclude", "--for", "300d")[0] == 2
    status, said = run(config, *SHOP, "--exclude", "--start", "3h ago", "--for", "1h", "--comment", "new disks")
    assert status == 2
    assert run(config, "ledger", "exclude", "--list") == before

    suggested = shlex.split(said.rpartition("fivenines ")[2])
    assert "No service is called 'shop'" in run(config, *suggested)[1]
    assert run(config, *suggested, "--anyway")[0] == 0
    assert "service=shop: new disks" in run(config, "ledger", "exclude", "--list")[1]


def test_an_exclusion_is_read_and_confirmed_in_the_configured_time_zone(config: Path, tmp_path: Path) -> None:
    tokyo = tmp_path / "tokyo.yaml"
    tokyo.write_text(f"time_zone: Asia/Tokyo\n{config.read_text()}")
    _, said = run(tokyo, "ledger", "exclude", "--start", "yesterday 14:02", "--end", "14:31", "--reason", "x")
    assert "14:31:00 JST" in said
    assert "T14:02:00+09:00" in run(tokyo, "ledger", "exclude", "--list")[1]
