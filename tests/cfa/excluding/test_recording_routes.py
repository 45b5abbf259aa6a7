"""Recorded downtime does what its preview says, pages nobody, outlasts a restart and a rename, and can be undone."""

import pytest

from tests.cfa.customers.closed_month import CUSTOMERS, DAY, closed_month
from tests.cfa.shell_world import eventually

pytestmark = pytest.mark.slow

PATH = "/v1/recorded-times"


def body_for(site, *services, **fields):
    start = site.month.start + 20 * DAY
    return {
        "by": "ada",
        "reason": "nginx was dead",
        "services": services,
        "start": start,
        "end": start + 5_100,
    } | fields


async def test_it_changes_what_was_announced_and_undoing_it_restores_every_figure(tmp_path):
    async with closed_month(tmp_path) as site:
        await site.send("birch")
        await eventually(lambda: site.mails_to("it@birch.example"), 120)
        body = body_for(site, "api/birch", "api/dune")
        query = f"service=api/birch&service=api/dune&start={body['start']}&end={body['end']}"
        changes = (await site.call("GET", f"{PATH}/preview?{query}"))["changes"]
        assert [(each["customer"], each["was_sent"]) for each in changes] == [("birch", True), ("dune", False)]
        before = await site.rows()
        incidents = await site.call("GET", "/v1/incidents?state=all")

        first, _ = (await site.call("POST", PATH, body))["recorded"]
        await site.call("POST", PATH, body)  # as after a lost response
        assert await site.call("GET", "/v1/incidents?state=all") == incidents
        await site.restart()
        after = await site.rows()
        assert {name for name in before if before[name] != after[name]} == {"birch", "dune"}
        assert changes[0]["after"].items() <= after["birch"]["lines"][0].items()
        assert (after["birch"]["state"], after["birch"]["lines"][0]["credit_percent"]) == ("changed", 10)

        (undone,) = (await site.call("GET", f"{PATH}/{first['id']}/preview?service=api/birch"))["changes"]
        assert (undone["before"], undone["after"]) == (changes[0]["after"], changes[0]["before"])
        left = await site.call("DELETE", f"{PATH}/{first['id']}?by=bob&service=api/birch")
        assert [each["service"] for each in left["recorded"]] == ["api/dune"]
        await site.call("DELETE", f"{PATH}/{first['id']}?by=bob")
        assert await site.rows() == before


async def test_the_time_of_a_service_that_was_removed_since_can_be_recorded(tmp_path):
    async with closed_month(tmp_path) as site:
        site.configure(services={"api": site.settings["services"]["api"]}, customers={"birch": CUSTOMERS["birch"]})
        await site.restart()
        body = body_for(site, "shop")
        query = f"service=shop&start={body['start']}&end={body['end']}"
        changes = (await site.call("GET", f"{PATH}/preview?{query}"))["changes"]
        await site.call("POST", PATH, body)
        (change,) = (each for each in changes if each["customer"] == "acme")
        (line,) = (each for each in (await site.rows())["acme"]["lines"] if each["service"] == "shop")
        assert change["after"].items() <= line.items()
        assert line["downtime_seconds"] >= 5_100


async def test_several_services_are_one_action_in_which_each_keeps_its_own_time(tmp_path):
    async with closed_month(tmp_path) as site:
        body = body_for(site, "shop", "api")
        start, end = body["start"], body["end"]
        body["own_times"] = [{"service": "shop", "start": start + 61, "end": end - 39}]
        query = f"service=shop&service=api&start={start}&end={end}&own_time={start + 61},{end - 39},shop"
        changes = (await site.call("GET", f"{PATH}/preview?{query}"))["changes"]
        before = await site.rows()

        await site.call("POST", PATH, body)
        (action,) = (await site.call("GET", "/v1/actions"))["actions"]
        first, _ = (await site.call("POST", PATH, body | {"services": ["api", "shop"]}))["recorded"]
        assert first["id"] == action["subject"]
        await site.restart()
        lines = {line["service"]: line for line in (await site.rows())["acme"]["lines"]}
        added = {
            each["service"]: lines[each["service"]]["downtime_seconds"] - each["downtime_seconds"]
            for each in before["acme"]["lines"]
        }
        assert added == pytest.approx({"api/acme": 5_100, "shop": 5_000}, abs=1)  # a scattered failure lies in it
        for change in changes:
            if change["customer"] == "acme":
                assert change["after"].items() <= lines[change["service"]].items()

        await site.call("DELETE", f"{PATH}/{first['id']}?by=bob")
        assert await site.rows() == before


async def test_an_explanation_does_not_replace_downtime_with_the_same_times(tmp_path):
    async with closed_month(tmp_path) as site:
        await site.call("POST", PATH, body_for(site, "api"))
        before = await site.rows()
        body = body_for(site, "api", kind="explanation", public_reason="DNS")
        (explanation,) = (await site.call("POST", PATH, body))["recorded"]
        assert await site.rows() == before
        await site.call("DELETE", f"{PATH}/{explanation['id']}?by=bob")
        assert [each["kind"] for each in (await site.call("GET", PATH))["recorded"]] == ["downtime"]


async def test_it_follows_a_renamed_service(tmp_path):
    async with closed_month(tmp_path) as site:
        (record,) = (await site.call("POST", PATH, body_for(site, "api/dune")))["recorded"]
        services = {"orders": site.settings["services"]["api"] | {"was": "api"}}
        await site.restart(services=services, customers={"dune": CUSTOMERS["dune"] | {"services": ["orders/dune"]}})
        seconds = (await site.rows())["dune"]["lines"][0]["downtime_seconds"]
        outages = await site.call("GET", f"/v1/outages?service=orders/dune&period={site.month.name}")
        assert [each["service"] for each in outages["recorded"]] == ["orders/dune"]
        assert outages["outages"][0]["kind"] == "recorded"

        await site.call("DELETE", f"{PATH}/{record['id']}?by=ada&service=orders/dune")
        assert (await site.rows())["dune"]["lines"][0]["downtime_seconds"] == seconds - 5_100


async def test_a_time_can_be_marked_as_idle_for_one_tenant(tmp_path):
    async with closed_month(tmp_path) as site:
        assert (await site.engine("POST", PATH, body=body_for(site, "api/acme", kind="idle"))).status == 201
        (record,) = (await site.call("GET", PATH))["recorded"]
        assert (record["kind"], record["service"]) == ("idle", "api/acme")


async def test_a_wrong_request_is_refused_with_its_cause(tmp_path):
    async with closed_month(tmp_path) as site:
        for body, status, words in (
            (body_for(site), 422, "name a service"),
            (body_for(site, "api", "shoq"), 404, "no service is called"),
            (body_for(site, "api", own_times=[{"service": "api", "start": 2, "end": 1}]), 422, "after the start"),
            (body_for(site, "api", kind="explanation"), 422, "must not be empty"),
            (body_for(site, "ap"), 404, "no service is called"),
            (body_for(site, "shop/acme"), 404, "no service or part"),
            (body_for(site, "api", "api/acme"), 422, "only one of them"),
            (body_for(site, "shop/acme", kind="idle"), 404, "no service or part"),
            (body_for(site, "api", reason=" "), 422, "give the reason"),
            (body_for(site, "api", end=0), 422, "after the start"),
            (body_for(site, "api", end=site.now() + 3_600), 422, "in the future"),
            (body_for(site, "api", start=0), 422, "400 days"),
        ):
            reply = await site.engine("POST", PATH, body=body)
            assert (reply.status, words in reply.text) == (status, True), reply.text
        assert (await site.engine("POST", PATH, headers={}, body=body_for(site, "api"))).status == 401
        assert (await site.engine("DELETE", f"{PATH}/o-1?by=ada")).status == 404
        assert await site.call("GET", PATH) == {"recorded": []}
