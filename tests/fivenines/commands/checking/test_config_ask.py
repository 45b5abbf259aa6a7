"""``fivenines config check --ask`` runs each check, notifies each destination, and gives remedies for failures."""

import json
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
import yaml
from typer.testing import CliRunner

from canary.client.classify import OUTCOMES
from fivenines.cli import app
from fivenines.commands.shared.options import load_config_or_exit, warn_of_unusable_checks
from fivenines_core.model.masking import forget_secrets
from fivenines_core.model.reasons import REASONS
from fivenines_core.wire.own_faults import OWN_FAULTS
from tests.ports import free_port
from tests.site import site

RUN = CliRunner()


def written(folder: Path, checks: list[object], destinations: list[object]) -> str:
    path = folder / "fivenines.yaml"
    path.write_text(yaml.safe_dump({"canary": {"checks": checks}, "cfa": {"destinations": destinations, "data_dir": str(folder)}}))  # fmt: skip
    return str(path)


def test_healthy_checks_pass_and_the_test_page_arrives_with_its_resolution(tmp_path: Path) -> None:
    with site() as shop, site() as hook:
        path = written(tmp_path, [{"kind": "http", "name": "shop", "url": shop.url()}], [{"kind": "webhook", "url": hook.url()}])  # fmt: skip
        done = RUN.invoke(app, ["config", "check", "--ask", "--config", path])
        assert done.exit_code == 0, done.output
        check, destination = done.stdout.splitlines()[1:]
        assert check.startswith(f"ok  shop     {shop.url()}  status 200, 5 bytes, ")
        assert destination.startswith("ok  webhook  a test page ")
        sent = hook.wait_for(2, 0)
        assert [one["status"] for one in sent] == ["firing", "resolved"]
        assert all(one["commonLabels"]["test"] == "true" for one in sent)


def test_the_test_page_links_to_the_configured_console(tmp_path: Path) -> None:
    path, port = tmp_path / "fivenines.yaml", free_port()
    with site() as shop, site() as hook:
        settings = {"services": {"shop": shop.url()}, "notify": [{"webhook": hook.url()}], "console": {"port": port}}
        path.write_text(yaml.safe_dump(settings | {"state_dir": str(tmp_path / "state")}))
        assert RUN.invoke(app, ["config", "check", "--ask", "--config", str(path)]).exit_code == 0
        pages = hook.wait_for(2, 0)
    assert {page["externalURL"] for page in pages} == {f"http://127.0.0.1:{port}"}
    assert "/incidents/" not in json.dumps(pages)  # no alarm engine has stored it
    assert pages[0]["commonAnnotations"]["description"].endswith(f"Console: http://127.0.0.1:{port}/")


@pytest.mark.slow
def test_each_failure_has_a_line_with_reason_and_remedy_and_the_status_is_1(tmp_path: Path) -> None:
    """A check that is refused, one that answers 500, a Python function that is not there, and a webhook that is down."""
    nobody = f"http://127.0.0.1:{free_port()}/"
    with site() as shop:
        shop.status = 500
        checks = [
            {"kind": "http", "name": "gone", "url": nobody},
            {"kind": "http", "name": "shop", "url": shop.url()},
            {"kind": "python", "name": "mine", "probe": "nowhere"},
            {"kind": "tls", "name": "own", "host": "127.0.0.1", "port": shop.port, "ca_file": "nowhere.pem"},
        ]
        path = written(tmp_path, checks, [{"kind": "webhook", "url": nobody}])
        done = RUN.invoke(app, ["config", "check", "--ask", "--config", path, "--json"])
    assert done.exit_code == 1, done.output
    output = json.loads(done.stdout)
    assert [one["reason"] for one in output["checks"]] == ["connect_refused", "unexpected_status", "misconfigured", "misconfigured"]  # fmt: skip
    assert [one["remedy"] for one in output["checks"]][1] == "Check its log and its last deployment."
    assert [one["ok"] for one in output["destinations"]] == [False]


def test_without_ask_nothing_is_probed(tmp_path: Path) -> None:
    with site() as shop:
        path = written(tmp_path, [{"kind": "http", "name": "shop", "url": shop.url()}], [])
        done = RUN.invoke(app, ["config", "check", "--config", path])
        assert (done.exit_code, done.output) == (0, f"Configuration valid: {path}\n")
        assert shop.asked == 0


OF_THE_STORE = (
    "http_", "unexpected_4xx", "throttled", "crc_", "malformed_answer", "stale_read", "lost_write", "wrong_value", "resurrected_delete",
    "duplicate", "wrong_order", "torn_transaction", "table_not_active", "unprocessed_keys", "key_", "clock_refused",
    "permission_missing", "table_missing", "replica_stale",
)  # fmt: skip


@pytest.mark.parametrize(
    "reason", [reason for reason in OUTCOMES if not reason.startswith((*OF_THE_STORE, *OWN_FAULTS))]
)
def test_every_reason_for_which_a_check_fails_has_a_remedy(reason: str) -> None:
    assert reason in REASONS


def ask(folder, text, *options):
    (folder / "f.yaml").write_text(text)
    return RUN.invoke(app, ["config", "check", "--ask", "--config", str(folder / "f.yaml"), *options])


@pytest.mark.parametrize(
    "check", ["http://shop.invalid/", "tcp://shop.invalid:1", "{post: 'http://shop.invalid/', json: {}}"]
)
def test_every_address_is_probed_once_and_the_dead_one_is_named(tmp_path, check):
    dead = f"127.0.0.1:{free_port()}"
    with site() as first, site() as second:
        alive = [f"127.0.0.1:{server.port}" for server in (first, second)]
        done = ask(tmp_path, f"services:\n  shop:\n    zones: {[*alive, dead]}\n    checks: [{check}]\n")
        assert [first.asked + len(first.posts), second.asked + len(second.posts)] == [int("http" in check)] * 2
    assert done.exit_code == 1
    rows = done.stdout.splitlines()[1:]
    assert [(row.split()[0], row.split()[4]) for row in rows] == [("ok", alive[0]), ("ok", alive[1]), ("FAILS", dead)]


def test_a_journey_shows_its_steps(tmp_path):
    with site() as shop:
        steps = [shop.url("/a"), {"get": "/b", "status": 201}, "/c"]
        done = ask(tmp_path, json.dumps({"services": {"buy": {"steps": steps}}}))
    summary, *rows = done.stdout.splitlines()[1:]
    assert "step 2" in summary
    assert [row.split()[3].strip(",") for row in rows] == ["ok", "failed", "skipped"]
    assert [row.endswith(" ms") for row in rows] == [True, True, False]


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("services: {shop: {url: 'URL', expect: 201}}", "expect"),
        ("services: {shop: [{get: 'URL', status: 201}]}", "status"),
        ("services: {shop: [{get: 'URL', expect_status: [201]}]}", "expect_status"),
        ("canary: {checks: [{kind: http, name: shop, url: 'URL', expect_body: [nothing]}]}", "expect_body"),
    ],
)
def test_a_remedy_names_the_key_of_the_file(tmp_path, text, key):
    with site() as shop:
        done = ask(tmp_path, text.replace("URL", shop.url()), "--json")
    assert json.loads(done.stdout)["checks"][0]["remedy"].endswith(f"or correct {key}.")


@pytest.mark.slow
@pytest.mark.parametrize("command", [["config", "check"], ["config", "check", "--ask"]])
def test_a_check_that_cannot_run_is_a_configuration_problem(tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    Path("fivenines.yaml").write_text("services:\n  shop:\n    - {kind: python, probe: nowhere}\n")
    done = RUN.invoke(app, command)
    assert done.exit_code == 2
    assert done.stderr.startswith("fivenines.yaml:3: services.shop.0: ")
    assert "FAILS" not in done.stdout


@pytest.mark.slow
def test_at_a_start_a_check_that_cannot_run_is_only_a_warning(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("fivenines.yaml").write_text("services:\n  shop:\n    - {kind: python, probe: nowhere}\n")
    warn_of_unusable_checks(load_config_or_exit(None, None))
    assert capsys.readouterr().err.startswith("warning: a check cannot run: fivenines.yaml:3: services.shop.0: ")


def test_destinations_deliver_with_secrets_from_variables(tmp_path, monkeypatch):
    with site() as slack, site() as pagerduty:
        monkeypatch.setenv("SLACK", slack.url("/services/swordfish"))
        monkeypatch.setenv("KEY", "R0UT1NG")
        notify = [{"slack": "${SLACK}"}, {"pagerduty": {"routing_key": "${KEY}", "url": pagerduty.url()}}]
        done = ask(tmp_path, json.dumps({"notify": notify, "cfa": {"data_dir": str(tmp_path)}}))
    forget_secrets()
    assert done.exit_code == 0, done.output
    assert slack.posts
    assert {body["routing_key"] for _, body in pagerduty.posts} == {"R0UT1NG"}


@pytest.mark.parametrize("status", [200, 500])
def test_the_remedy_names_ip_if_only_ipv6_fails(tmp_path: Path, monkeypatch, status: int) -> None:
    monkeypatch.setattr("canary.client.resolver.Resolver.addresses", AsyncMock(return_value=("127.0.0.1", "::1")))
    with site() as shop:
        shop.status = status
        path = written(tmp_path, [{"kind": "http", "name": "shop", "url": f"http://shop.example:{shop.port}/"}], [])
        done = RUN.invoke(app, ["config", "check", "--ask", "--config", path])
    assert done.output.count("set ip: 4") == (status == 200)
