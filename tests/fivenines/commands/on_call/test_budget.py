"""``fivenines budget`` lists the accounts, and tells a pipeline whether it may deploy."""

import asyncio
import json

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from typer.testing import CliRunner

from fivenines import cli
from fivenines.config import parse
from fivenines_core.io.responses import json_response
from fivenines_core.wire.api_accounts import Account, Budgets, ServiceBudgets
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.process_support import config_for

DAY = 86_400


async def budget(tmp_path, url, *words):
    (tmp_path / "fivenines.yaml").write_text("services: {shop: 'http://shop.example/'}")
    arguments = ["budget", *words, "--config", str(tmp_path / "fivenines.yaml"), "--cfa", url]
    result = await asyncio.to_thread(CliRunner().invoke, cli.app, arguments)
    return result.exit_code, " ".join(result.output.split())


def account(remaining, **fields):
    figures = {"allowed": 2592, "spent": 2592 * (1 - remaining), "remaining": remaining, "attainment": 0.9995}
    return Account(
        **{"objective": 0.999, "start": 0, "end": 30 * DAY, "unit": "seconds", "is_measured": True} | figures | fields
    )


@pytest.mark.parametrize(
    ("accounts", "words", "status", "text"),
    [
        (
            [account(0.5, burn_rates={"1h": 14.4}, gone_at=31 * DAY)],
            [],
            0,
            "50 % left (21 min 36 s) 14.4× gone in 24 h",
        ),
        ([account(0.1)], ["--keep", "10%"], 1, "No more than 10 % is left for s0 (availability)."),
        ([account(0.11)], ["--keep", "10 %"], 0, "Every budget has more than 10 % left."),
        ([account(-0.5, back_at=33 * DAY)], [], 1, "50 % over (21 min 36 s) – back in 3 days"),
        ([account(0.9, verdict="missed")], [], 1, "Nothing is left for s0"),
        ([account(1, is_measured=False), account(0.5)], [], 3, "Not measured lately: s0 (availability)."),
        ([account(1, is_measured=False), account(0)], [], 1, "Nothing is left for s1"),
        ([account(1)], ["--keep", "10"], 2, "write it like 10%"),
    ],
)
async def test_the_exit_status_follows_the_worst_account(tmp_path, accounts, words, status, text):
    services = [ServiceBudgets(name=f"s{n}", accounts={"availability": each}) for n, each in enumerate(accounts)]

    async def respond(_request):
        return json_response(Budgets(at=30 * DAY, services=services))

    app = web.Application()
    app.router.add_get("/v1/budgets", respond)
    async with TestServer(app) as server:
        found, output = await budget(tmp_path, str(server.make_url("")), *words)
    assert found == status
    assert text in output


@pytest.mark.slow
async def test_services_are_chosen_by_name_or_group_and_jobs_are_skipped(tmp_path):
    (tmp_path / "token").write_text("0123456789abcdef")
    services = {
        "shop": {"url": "http://shop.example/", "group": "Front", "slow": "1 s", "was": "store-front"},
        "mail": "http://mail.example/",
        "backup": {"heartbeat": {"every": "1d", "token_file": str(tmp_path / "token")}},
    }
    own = parse(json.dumps({"services": services}), "file").cfa
    async with collector(tmp_path / "collector") as ledger:
        settings = config_for(tmp_path / "cfa", ledger.base, services=own.services, jobs=own.jobs)
        async with engine(settings.model_copy(update={"inventory": own.inventory})):
            url = f"http://{settings.host}:{settings.port}"
            for words in (["--group", "Front"], ["store-front"]):
                status, output = await budget(tmp_path, url, *words, "--json")
                assert (status, json.loads(output)["not_measured"]) == (3, ["shop (availability)", "shop (latency)"])
            assert await budget(tmp_path, url, "backup") == (0, "Jobs have no budget: backup.")
            assert await budget(tmp_path, url, "shpo") == (2, "fivenines budget: no service shpo; did you mean shop?")
            assert await budget(tmp_path, url, "mail", "--group", "Front") == (
                2,
                "fivenines budget: no service matches",
            )
