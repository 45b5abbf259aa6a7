"""The description names the engine's routes, fits its responses, and is in the manual."""

from contextlib import asynccontextmanager

import msgspec
import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer
from jsonschema import Draft202012Validator

from cfa.api.openapi.description import JSON
from cfa.api.openapi.routes import ROUTES
from cfa.delivery.sending.build import build_destinations
from cfa.process import Ports, build
from cfa.standby.pair import PairMember
from cfa.state.database import EngineDatabase
from fivenines_core.wire.api_requests import MuteBody
from tests.cfa.api.openapi import reference
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.incidents.empty_feed import EmptyFeed

TOKEN = "a-token-of-twenty-chars"


@asynccontextmanager
async def engine_of(story: Story, folder):
    async def collectors(*_):
        return EmptyFeed()

    async def no_rows(_):
        return web.json_response([])

    ports = Ports(
        collectors=collectors,
        destinations=build_destinations,
        internal_problems=lambda *_: {},
        evaluator_class=lambda _: story.evaluator,
        clock=lambda: story.evaluator.at,
    )
    ledger = web.Application()
    ledger.router.add_get("/v1/points", no_rows)
    ledger.router.add_get("/v1/exclusions", no_rows)
    with EngineDatabase(folder / "state.db") as database:
        async with TestServer(ledger) as server:
            own = {
                "data_dir": folder,
                "collector": str(server.make_url("")),
                "operator_token_file": None,
                "collector_token_file": None,
            }
            async with build(story.config.cfa.model_copy(update=own), database, ports) as built:
                yield built


async def test_it_names_exactly_the_engines_routes(tmp_path) -> None:
    async with engine_of(Story({"shop": {}}), tmp_path) as built:
        object.__new__(PairMember).add_routes(built.app.router)
        served = [f"{r.method} {r.resource.canonical}" for r in built.app.router.routes() if r.method != "HEAD"]
    assert sorted(route.request for route in ROUTES) == sorted(served)


def test_the_reference_page_is_current() -> None:
    assert reference.PAGE.read_text() == reference.current_page(), "run: python -m tests.cfa.api.openapi.reference"


@pytest.mark.slow
async def test_real_responses_conform_and_have_no_other_fields(tmp_path) -> None:
    story = Story({"shop": {"page_after": "3s"}, "backup": {"heartbeat": {"every": "1h", "token": TOKEN}}})
    story.run(5)
    story.run(10, down("shop"))
    story.maintain("backup", 60)
    values = {"id": story.evaluator.incidents()[0].id, "name": "shop"}
    (window,) = story.evaluator.triage.mutes
    queries = {"for-update": {"incident": values["id"]}, "for-maintenance": {"id": window}}
    async with engine_of(story, tmp_path) as built, TestClient(TestServer(built.app)) as client:
        description = await (await client.get("/v1/openapi.json")).json()
        for schema in description["components"]["schemas"].values():
            schema["additionalProperties"] = False
        del description["paths"]["/v1/services/{name}/part"]  # it needs a ledger, which test_part_routes.py has
        for path in ("/v1/incidents/{id}/exclusions/preview", "/v1/outages", "/v1/outages/{id}"):
            del description["paths"][path]  # they need a ledger too
        for path in ("/v1/recorded-times/preview", "/v1/recorded-times/{id}/preview"):
            del description["paths"][path]  # so do these, and test_recording_routes.py has one
        for path, operations in description["paths"].items():
            content = operations["get"]["responses"]["200"]["content"] if "get" in operations else {}
            schema = content.get(JSON, {}).get("schema", {})
            if "$ref" in schema:
                query = queries.get(path.rpartition("/")[2], {"version": "1", "service": "shop"})
                response = await client.get(path.format(**values), params=query)
                validator = Draft202012Validator(schema | {"components": description["components"]})
                assert [
                    f"{path} {e.json_path}: {e.message}" for e in validator.iter_errors(await response.json())
                ] == []


async def test_huge_numbers_break_neither_a_response_nor_the_snapshot(tmp_path) -> None:
    story = Story({"shop": {}})
    story.run(1)
    async with engine_of(story, tmp_path) as built, TestClient(TestServer(built.app)) as client:
        assert (await (await client.get("/v1/report/outages?since=1e300")).json())["since"] <= 1e11
    with pytest.raises(msgspec.ValidationError, match="exclusion"):
        msgspec.convert({"by": "ann", "exclusion": 2**70}, MuteBody)
