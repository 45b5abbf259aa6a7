"""``fivenines config check`` warns of a missing key for PagerDuty's API, and ``--ask`` tries one that is there."""

import asyncio
import json
import time

import pytest
from aiohttp import web
from typer.testing import CliRunner

from fivenines.cli import app
from tests.cfa.pagerduty.account import API_KEY, Account
from tests.cfa.shell_world import serving

PAGER = {"routing_key": "a" * 32}
ESCALATE = {"escalate": {"after": "10m", "to": "managers"}}


def check(folder, settings, *options):
    path = folder / "fivenines.yaml"
    path.write_text(json.dumps(settings))
    return CliRunner().invoke(app, ["config", "check", "--config", str(path), *options])


@pytest.mark.parametrize(
    ("key", "steps", "count"), [({}, ESCALATE, 1), ({}, {}, 0), ({"api_key": API_KEY}, ESCALATE, 0)]
)
def test_only_a_team_that_escalates_without_a_key_gets_a_warning(tmp_path, key, steps, count):
    teams = {
        "red": {"notify": {"pagerduty": PAGER | key}, **steps},
        "managers": {"notify": {"pagerduty": {"routing_key": "b" * 32}}},
    }
    done = check(tmp_path, {"teams": teams, "services": {"shop": {"url": "http://shop.example/", "team": "red"}}})
    assert done.exit_code == 0
    assert done.output.count("will escalate regardless") == count


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"api_key": API_KEY, "api_key_file": "key"}, "either api_key or api_key_file"),
        ({"api_url": "https://api.example"}, "api_url needs api_key"),
        ({"api_key_file": "missing"}, "cannot be read"),
    ],
)
def test_mistaken_settings_are_refused(tmp_path, settings, problem):
    done = check(tmp_path, {"notify": {"pagerduty": PAGER | settings}})
    assert done.exit_code == 2
    assert problem in done.output
    assert API_KEY not in done.output


@pytest.mark.parametrize(
    ("key", "status", "text"), [(API_KEY, 0, "may read incidents"), ("a-mistaken-key", 1, "HTTP 401")]
)
async def test_ask_tries_the_key(tmp_path, key, status, text):
    async def accept(_request):
        return web.Response(status=202)

    account = Account(time.time)
    account.app.router.add_post("/events", accept)
    async with serving(account.app) as url:
        pager = PAGER | {"url": f"{url}/events", "api_url": url, "api_key": key}
        done = await asyncio.to_thread(check, tmp_path, {"notify": {"pagerduty": pager}}, "--ask")
    assert done.exit_code == status
    assert text in done.output
    assert key not in done.output
