"""The heartbeat setting, its errors, and what the commands say about it."""

import json

import pytest

from fivenines.commands.checking.check_jobs import check_jobs, welcome_lines
from fivenines.commands.checking.preflight import PreflightResults
from fivenines.config import ConfigError, parse
from tests.cfa.detectors.jobs.story import TOKEN


def config_of(**heartbeats):
    return parse(json.dumps({"services": {name: {"heartbeat": own} for name, own in heartbeats.items()}}), "my.yaml")


@pytest.mark.parametrize(
    ("heartbeat", "remedy"),
    [
        ("24h", "write the job's schedule and token"),
        ({"token": TOKEN}, "either every: 24h, or cron"),
        ({"every": "1h", "cron": "@daily", "token": TOKEN}, "either every: 24h, or cron"),
        ({"every": "1h"}, "openssl rand"),
        ({"every": "1h", "token": TOKEN[:12]}, "16 to 128"),
        ({"every": "1h", "token": f"{TOKEN}/x"}, "16 to 128"),
        ({"every": "1h", "methods": "GET", "token": TOKEN}, "POST"),
        ({"every": "1h", "grace": 0, "token": TOKEN}, "at least 1s"),
        ({"every": "1h", "time_zone": "Asia/Tokyo", "token": TOKEN}, "applies to cron"),
        ({"cron": "0 0 2 * * *", "token": TOKEN}, "five fields, not 6"),
        ({"cron": "0 25 * * *", "token": TOKEN}, "bad hour"),
        ({"cron": "0 2 30 2 *", "token": TOKEN}, "as in a crontab"),
        ({"cron": "@daily", "time_zone": "Berlin", "token": TOKEN}, "Europe/Berlin"),
    ],
)
def test_a_mistake_is_named_with_its_remedy_and_without_the_token(heartbeat, remedy):
    with pytest.raises(ConfigError, match=r"my\.yaml:1: services\.backup\.heartbeat") as error:
        config_of(backup=heartbeat)
    assert remedy in str(error.value)
    assert TOKEN[:12] not in str(error.value)


def test_commands_say_how_to_ping_and_which_tokens_cannot_work(tmp_path):
    (tmp_path / "good").write_text(f"{TOKEN}\n")
    (tmp_path / "short").write_text("hunter2\n")
    files = {name: {"every": "1h", "token_file": str(tmp_path / name)} for name in ("good", "short", "missing")}
    config = config_of(**files, twin={"cron": "@daily", "methods": "POST", "token": TOKEN})
    good, short, missing, twin = results = check_jobs(config)
    assert (good.error, good.command.endswith(f":8080/ping/$(cat {tmp_path}/good)")) == (None, True)
    assert ("-X POST" in good.command, "-X POST" in twin.command) == (False, True)
    assert "16 to 128" in short.error
    assert "cannot be read" in missing.error
    assert "good has the same token" in twin.error
    preflight = PreflightResults(jobs=results)
    shown = repr((preflight.rows(), preflight.as_json(), welcome_lines(config), config.cfa.model_dump()))
    assert TOKEN not in shown
    assert "hunter2" not in shown
    assert [job["ok"] for job in preflight.as_json()["jobs"]] == [True, False, False, False]
