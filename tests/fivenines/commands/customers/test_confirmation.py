"""What ``customers send`` says before it asks."""

import asyncio

import msgspec
from aiohttp import web
from aiohttp.test_utils import TestServer

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.customers.sending import _print_plan
from fivenines_core.wire.api_customers import CustomerList
from tests.dashboards.sample_customers import START, customer_list


async def nothing_recorded(_request):
    return web.json_response({"recorded": []})


async def plan_of(listed, capsys):
    application = web.Application()
    application.router.add_get("/v1/recorded-times", nothing_recorded)
    async with TestServer(application) as engine:
        client = AlarmEngineClient(str(engine.make_url("")), timeout_seconds=60)
        await asyncio.to_thread(_print_plan, msgspec.convert(listed, CustomerList), client)
    return " ".join(capsys.readouterr().out.split())


async def test_it_names_estimates_and_gaps_or_the_past_that_explains_them(capsys):
    listed = customer_list()
    acme, birch, *_ = (customer["lines"][0] for customer in listed["customers"])
    acme.update(estimated_downtime_seconds=120, gaps=[(START, START + 5_100)])
    birch.update(lacks_requests=True)
    read = await plan_of(listed, capsys)
    unread = await plan_of(listed | {"reading_past": ["api"]}, capsys)
    assert "Downtime is estimated, in part or in full, for api/acme (2 min)." in read
    assert "The past of api is still being read" in unread
    for text in ("check the name", "no requests for 1 h 25 min"):
        assert text in read
        assert text not in unread
