"""``fivenines config check --ask``: each check is asked, each destination is told, and what fails comes with a remedy."""

import json
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from canary.client.classify import OUTCOMES
from fivenines.cli import app
from fivenines_core.model.reasons import REASONS
from fivenines_core.wire.own_faults import OWN_FAULTS
from tests.ports import free_port
from tests.site import site

RUN = CliRunner()


def written(folder: Path, checks: list[object], destinations: list[object]) -> str:
    path = folder / "fivenines.yaml"
    path.write_text(yaml.safe_dump({"canary": {"checks": checks}, "cfa": {"destinations": destinations, "data_dir": str(folder)}}))  # fmt: skip
    return str(path)


def test_all_is_well_when_everybody_answers_and_the_test_page_arrives_with_its_end(tmp_path: Path) -> None:
    with site() as shop, site() as hook:
        path = written(tmp_path, [{"kind": "http", "name": "shop", "url": shop.url()}], [{"kind": "webhook", "url": hook.url()}])  # fmt: skip
        done = RUN.invoke(app, ["config", "check", "--ask", "--config", path])
        assert done.exit_code == 0, done.output
        check, destination = done.output.splitlines()[1:]
        assert check.startswith(f"ok  shop     {shop.url()}  status 200, 5 bytes, ")
        assert destination.startswith("ok  webhook  a test page ")
        sent = hook.wait_for(2, 0)
        assert [one["status"] for one in sent] == ["firing", "resolved"]
        assert all(one["commonLabels"]["test"] == "true" for one in sent)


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
    said = json.loads(done.stdout)
    assert [one["reason"] for one in said["checks"]] == ["connect_refused", "unexpected_status", "check_raised", "certificate_unknown_ca"]  # fmt: skip
    assert [one["remedy"] for one in said["checks"]][1] == "Check its log and its last deployment."
    assert [one["ok"] for one in said["destinations"]] == [False]


def test_without_ask_nobody_is_asked(tmp_path: Path) -> None:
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
