"""One tap: which messages carry a link, what it acknowledges, and when it ends."""

import html

import pytest

from cfa.config.fire_drill import FireDrill
from tests.cfa.api.people.company import DAY, SERVICES, TOKENS, company_in, cookie, links_in

OPS, WEB = "Ops (Slack)", "Web (Slack)"
PING = f"/ping/{TOKENS['job']}"


async def has_ended(company, link):
    replies = [await company.console(method, link) for method in ("GET", "POST")]
    return all(reply.has_status_and_text(410, "ended with its outage") for reply in replies)


@pytest.mark.slow
async def test_only_the_button_acknowledges_and_only_once(company):
    link = await company.page("db")
    for method, query in (("GET", ""), ("HEAD", ""), ("GET", "?confirm=true")):
        reply = await company.console(method, link + query)
        assert (reply.status, reply.headers.get("Set-Cookie")) == (200, None)
    assert await company.actions() == []
    await company.tap(link)
    assert (await company.console("GET", link)).has_status_and_text(200, "Already acknowledged")
    assert (await company.console("POST", link)).has_status_and_text(409, "acknowledged already")
    assert await company.actions() == [("acknowledge", OPS)]
    await company.wait(3_700, "db")
    assert not company.mailbox.mails
    assert links_in(company.got["ops"]) == [link]


@pytest.mark.slow
@pytest.mark.parametrize("is_removed", [False, True])
async def test_the_timeline_names_the_person_or_else_the_destination(company, is_removed):
    session = await company.sign_in("ann")
    if is_removed:
        await company.engine("DELETE", "/v1/users/ann")
    await company.tap(await company.page("db"), cookie(session))
    timeline = (await company.engine("GET", f"/v1/incidents/{company.incident_id('hook')}")).json()["timeline"]
    assert [each["by"] for each in timeline if each["event"] == "acknowledged"] == [OPS if is_removed else "ann"]


@pytest.mark.slow
async def test_a_link_shows_how_long_its_own_services_have_been_down_by_now(company):
    link = await company.page("db", "blog")
    await company.run(120, "db", "blog")
    shown = await company.console("GET", link)
    assert shown.has_status_and_text(200, "(2 min")
    assert "blog" not in shown.text


@pytest.mark.slow
async def test_an_altered_link_is_refused(company):
    link = await company.page("db", "blog")
    payload, signature = link.split(".")
    of_other_team = f"{company.link('web').split('.')[0]}.{signature}"
    for altered in (link[:-1], f"{link}0", f"{link}é", payload, f"{payload}A.{signature}", of_other_team):
        for method in ("GET", "POST"):
            assert (await company.console(method, altered)).has_status_and_text(404, "cut off, altered or withdrawn")
    assert await company.actions() == []


@pytest.mark.slow
async def test_a_link_expires_after_a_day_and_a_reminder_has_a_new_one(company):
    link = await company.page("db")
    await company.wait(DAY - 60, "db")
    assert (await company.console("GET", link)).status == 200
    company.skip(60)
    for method in ("GET", "POST"):
        assert (await company.console(method, link)).has_status_and_text(410, "has expired")
    (reminder,) = links_in([each for each in company.got["ops"] if "REMINDER" in str(each)])
    await company.tap(reminder)
    assert company.acknowledged() == {"db": OPS}


@pytest.mark.slow
async def test_in_a_shared_incident_each_team_sees_and_acknowledges_its_own(company):
    failing = ("db", "queue", "blog")
    link = await company.page(*failing)
    assert company.received("hook") == ["trigger blog,db,queue"]
    assert "blog" not in (await company.console("GET", link)).text.partition("<a ")[0]
    await company.tap(company.link("web"))
    assert company.acknowledged() == {"blog": WEB}
    await company.wait(3_700, *failing)
    assert company.mailbox.mails
    assert company.link("ops") != link
    await company.tap(link)
    assert company.acknowledged() == {"blog": WEB, "db": OPS, "queue": OPS}


@pytest.mark.slow
async def test_a_link_covers_the_other_services_named_in_its_page(company):
    await company.run(3, "db")
    link = await company.page("db", "queue", "blog")
    assert "queue" not in str(company.got["ops"])
    await company.run(20, "db", "queue", "blog")
    assert str(company.got["ops"][1:]).count("PAGE") == 0
    await company.tap(link)
    assert company.acknowledged() == {"db": OPS, "queue": OPS}


@pytest.mark.slow
async def test_a_tap_covers_the_teams_own_follower_until_it_outlasts_its_cause(company):
    link = await company.page("db")
    await company.run(20, "db")
    await company.run(30, "db", "api", "shop")
    await company.tap(link)
    assert "shop" not in company.acknowledged()
    await company.wait(3_700, "db", "api", "shop")
    assert not company.mailbox.mails
    assert "REMINDER" not in str(company.got["ops"])
    await company.tap(company.link("web"))
    await company.run(25, "api")
    assert "PAGE api" in str(company.got["ops"][-1])
    assert await has_ended(company, link)


@pytest.mark.slow
async def test_a_link_does_not_cover_a_service_that_pages_by_itself_later(company):
    link = await company.page("db")
    await company.run(20, "db")
    await company.page("db", "queue")
    await company.tap(link)
    assert company.acknowledged() == {"db": OPS}


@pytest.mark.slow
@pytest.mark.parametrize("others", [(), ("blog",)], ids=["alone", "incident stays open"])
@pytest.mark.parametrize("healthy_seconds", [10, 7_200], ids=["return", "later outage"])
async def test_a_link_ends_with_its_outage(company, healthy_seconds, others):
    link = await company.page("db", *others)
    await company.run(30, *others)
    assert "RESOLVED" in str(company.got["ops"][-1])
    assert await has_ended(company, link)
    await company.wait(healthy_seconds, *others)
    await company.page("db", *others)
    assert await has_ended(company, link)
    assert (await company.console("GET", company.link("ops"))).status == 200
    await company.wait(400, "db", *others)
    assert await has_ended(company, link)
    await company.tap(company.link("ops"))
    assert company.acknowledged() == {"db": OPS}


@pytest.mark.slow
async def test_a_link_for_two_services_leaves_out_the_one_that_came_back(company):
    link = await company.page("db", "queue")
    await company.run(30, "db")
    await company.run(20, "db", "queue")
    await company.wait(400, "db", "queue")
    await company.tap(link)
    assert company.acknowledged() == {"db": OPS}


@pytest.mark.slow
async def test_the_link_in_the_update_about_a_return_acknowledges_it(company):
    await company.page("db")
    await company.run(30)
    await company.tap(await company.page("db"))
    assert company.acknowledged() == {"db": OPS}


@pytest.mark.slow
async def test_a_job_has_a_link_for_each_outage(company):
    await company.console("POST", f"{PING}/fail")
    first = await company.page()
    await company.tap(first)
    await company.console("POST", PING)
    await company.wait(30)
    await company.console("POST", f"{PING}/fail")
    second = await company.page()
    assert await has_ended(company, first)
    await company.tap(second)
    assert list(company.acknowledged().values()) == [OPS]


@pytest.mark.slow
async def test_an_escalation_by_mail_covers_what_was_escalated(company):
    await company.page("db", "blog")
    await company.wait(610, "db", "blog")
    await company.wait(60, "db", "blog")
    (mail,) = company.mailbox.mails
    (link,) = links_in(mail.get_body(("plain",)).get_content())
    assert f'href="{company.console_url}{link}"' in html.unescape(mail.get_body(("html",)).get_content())
    await company.tap(link)
    assert company.acknowledged() == {"db": "managers (mail)"}


@pytest.mark.slow
async def test_each_entry_of_a_digest_has_its_own_link(company):
    own = company.config.destinations
    await company.reload(destinations=tuple(each.model_copy(update={"group_seconds": 30}) for each in own))
    company.away.add("ops")
    await company.run(25, "db")
    await company.run(25, "db", "queue")
    company.away.clear()
    await company.wait(120, "db", "queue")
    links = links_in(company.got["ops"][0])
    assert len(links) == 2
    for count, link in enumerate(links, 1):
        await company.tap(link)
        assert len(company.acknowledged()) == count


@pytest.mark.slow
@pytest.mark.parametrize("away_seconds", [120, DAY + 120])
async def test_a_page_that_was_held_up_arrives_with_a_working_link(tmp_path, away_seconds):
    services = {name: SERVICES[name] | {"remind": "off"} for name in ("db", "queue", "blog")}
    async with company_in(tmp_path, services) as company:
        company.away.add("ops")
        await company.run(3, "db")
        await company.run(25, "db", "queue")
        company.away.clear()
        await company.wait(away_seconds, "db", "queue")
        await company.tap(links_in(company.got["ops"])[0])
        assert company.acknowledged() == {"db": OPS, "queue": OPS}


@pytest.mark.slow
@pytest.mark.parametrize("others", [(), ("queue",)], ids=["alone", "with another"])
async def test_a_page_that_was_held_up_until_after_a_return_covers_it(company, others):
    company.away.add("ops")
    await company.run(6, "db", *others)
    await company.run(15)
    await company.run(10, "db", *others)
    company.away.clear()
    await company.tap(await company.page("db", *others))
    assert company.acknowledged() == dict.fromkeys(("db", *others), OPS)


@pytest.mark.slow
async def test_a_fire_drill_has_a_working_link(company):
    await company.reload(fire_drill=FireDrill(scopes=({"service": "db"},)))
    assert (await company.engine("POST", "/v1/fire-drills", body={"by": "ann"})).status == 201
    await company.tap(await company.page())
    assert await company.actions() == [("acknowledge", OPS)]


@pytest.mark.slow
async def test_a_link_leaves_out_what_another_team_escalated_later(company):
    (step,) = company.config.escalations
    await company.reload(escalations=(step.model_copy(update={"to": ("team-web-slack",)}),))
    await company.page("db", "blog")
    link = company.link("web")
    await company.wait(610, "db", "blog")
    assert "db" in str(company.got["web"][-1])
    await company.tap(link)
    assert company.acknowledged() == {"blog": WEB}


@pytest.mark.slow
async def test_a_service_that_moves_to_a_team_pages_it_despite_its_acknowledgement(company):
    await company.page("db", "blog")
    await company.run(10, "db", "blog")
    await company.tap(company.link("web"))
    await company.run(3, "db", "blog")
    company.got["web"].clear()
    routes = tuple(route.model_copy(update={"tables": ()}) for route in company.config.routes)
    await company.reload(routes=routes)
    await company.run(20, "db", "blog")
    assert "PAGE" in str(company.got["web"])
