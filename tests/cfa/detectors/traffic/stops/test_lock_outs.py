"""Parts that are refused while the service as a whole is not."""

import pytest

from tests.cfa.detectors.traffic.story import ALL_THREE, COUNTED, TrafficStory, failing
from tests.cfa.detectors.traffic.tenants_story import TENANTS, THREE, TenantsStory, get

pytestmark = pytest.mark.slow

LOCKED = get(403)
PAGE = "PAGE api: HTTP 403 for tenants acme, birch and cedar"
TWENTY = dict.fromkeys([*TENANTS, *(f"t{number}" for number in range(10))], 2.0)


def test_three_locked_out_tenants_page_by_name_until_they_are_served():
    story = TenantsStory().serve(210, LOCKED)
    assert story.titles() == [PAGE]
    assert story.evaluator.traffic.fault_of_part("api", "acme") == "unknown"
    assert story.evaluator.traffic.fault_of_part("api", "elm") is None
    story.restart()
    assert story.serve(1_500, LOCKED).serve(300, get(403, ["cedar"])).titles() == [PAGE]
    assert story.serve(70).titles()[1:] == [
        "RESOLVED api: requests of tenants acme, birch and cedar succeed again after 33 min 30 s"
    ]
    assert not any(each.downtime_seconds for each in story.sent[-1].incident.affected)


def test_one_or_two_share_a_ticket():
    story = TenantsStory().serve(600, get(401, ["acme"]))
    assert story.titles() == ["TICKET api: HTTP 401 for tenant acme"]
    story.serve(600, get(401, ["acme", "birch"]))
    (resolved,) = story.serve(70).titles()[1:]
    assert resolved.startswith("RESOLVED api: requests of tenants acme and birch succeed again")


def test_three_that_began_far_apart_do_not_page():
    story = TenantsStory().serve(400, get(403, THREE[:1])).serve(400, get(403, THREE[:2])).serve(400, LOCKED)
    assert story.headings() == ["TICKET"]


def test_three_with_less_than_a_tenth_of_the_requests_are_a_ticket():
    assert TenantsStory(dict.fromkeys(TENANTS, 2.0) | {"elm": 100}).serve(400, LOCKED).headings() == ["TICKET"]


@pytest.mark.parametrize(
    ("rate", "statuses", "headings"),
    [(0.5, LOCKED, ["PAGE"]), (0.5, get(403, share=0.8), []), (0.5, get(403, THREE[:2]), [])],
)
def test_quiet_parts_count_only_if_they_lose_everything_and_get_no_ticket(rate, statuses, headings):
    assert TenantsStory(dict.fromkeys(TENANTS, rate)).serve(500, statuses).headings() == headings


def test_three_with_fewer_requests_than_a_service_needs_for_a_page_are_a_ticket():
    assert TenantsStory(dict.fromkeys(TENANTS, 0.2)).serve(400, LOCKED).headings() == ["TICKET"]


def customers(**parts) -> dict:
    """Return the sections for customers whose contracts have these parts."""
    contracts = {name: {"sla": "gold", "services": [f"api/{part}" for part in own]} for name, own in parts.items()}
    return {"slas": {"gold": {"target": "99.9 %"}}, "customers": contracts}


def test_the_parts_of_one_customer_count_as_one():
    story = TenantsStory(TWENTY, sections=customers(acme=THREE)).serve(240, LOCKED)
    assert story.headings() == ["TICKET"]
    assert story.serve(210, get(403, TENANTS[:5])).headings() == ["TICKET", "PAGE"]


@pytest.mark.parametrize(
    ("part", "sections"),
    [("tenant", customers(one=THREE, another=THREE)), ("route", customers(one=THREE))],
    ids=["in two contracts", "routes"],
)
def test_parts_that_others_use_too_count_each_by_itself(part, sections):
    story = TenantsStory(sections=sections, counters=COUNTED | {"part": part})
    assert story.serve(210, LOCKED).headings() == ["PAGE"]


@pytest.mark.parametrize(
    ("seconds", "statuses", "extra"),
    [
        pytest.param(900, get(429), {}, id="over their quota"),
        pytest.param(900, get(402), {}, id="suspended"),
        pytest.param(150, get(401), {}, id="key rotation"),
        pytest.param(900, get(401, share=0.3), {}, id="some old keys"),
        pytest.param(900, {}, get(401, share=50), id="credential stuffing"),
        pytest.param(900, {}, get(404, ["wp-admin", ".env", "phpmyadmin"], 20), id="scanner"),
        pytest.param(900, get(0), {}, id="they go home"),
    ],
)
def test_ordinary_life_sends_nothing(seconds, statuses, extra):
    assert TenantsStory().serve(seconds, statuses, extra).serve(300).titles() == []


def test_routes_that_always_have_4xx_may_lose_their_good_requests():
    usual = get(410, share=5)
    assert TenantsStory().serve(900, extra=usual).serve(900, get(0), usual).titles() == []


def test_a_refusal_of_the_whole_service_is_one_page():
    story = TenantsStory().serve(900, get(403, TENANTS[:7])).serve(300)
    assert [title.partition(" after")[0] for title in story.titles()] == [
        "PAGE api: HTTP 403 for 70 % of requests",
        "RESOLVED api: requests succeed again",
    ]


def test_a_repair_that_misses_three_tenants_is_no_all_clear():
    story = TenantsStory().serve(1_500, get(403, TENANTS)).serve(400, LOCKED)
    assert story.headings() == ["PAGE"]
    assert story.serve(70).headings() == ["PAGE", "RESOLVED"]


def test_a_relapse_pages_again():
    assert TenantsStory().serve(900, LOCKED).serve(80).serve(330, LOCKED).headings() == ["PAGE", "RESOLVED", "PAGE"]


@pytest.mark.parametrize(
    ("further", "title"),
    [
        (get(500, list(TWENTY)[3:]), "% of requests fail"),
        (get(500, ["ivy"]), "tenant ivy is down"),
        (get(403, TENANTS[3:6]), "HTTP 403 for tenants dune, elm, fir and 3 more"),
        (get(403, list(TWENTY)), "HTTP 403 for 100 % of requests"),
    ],
)
def test_an_acknowledged_lock_out_hides_no_later_trouble(further, title):
    story = TenantsStory(TWENTY).serve(600, LOCKED)
    story.act("acknowledge", story.sent[-1].incident.id)
    story.serve(600, LOCKED).serve(300, LOCKED | further)
    _, second = story.pages()
    assert title in second


def test_a_tenant_that_was_locked_out_just_after_the_others_is_no_second_page():
    story = TenantsStory().serve(60, LOCKED).serve(600, get(403, TENANTS[:4]))
    assert story.headings() == ["PAGE"]
    assert "dune" in story.text(story.to()[-1])


def test_after_a_resolve_other_tenants_page():
    story = TenantsStory().serve(260, LOCKED).resolve().serve(30, LOCKED).serve(240, get(403, TENANTS[:6]))
    assert story.pages() == [PAGE, "PAGE api: HTTP 403 for tenants dune, elm and fir"]


@pytest.mark.parametrize("seconds_later", [60, 900])
def test_an_outage_does_not_bring_back_a_lock_out_that_was_resolved_by_hand(seconds_later):
    story = TenantsStory().serve(340, LOCKED).resolve().serve(seconds_later, LOCKED)
    story.serve(240, get(500, TENANTS)).serve(400, LOCKED)
    assert story.headings() == ["PAGE", "RESOLVED", "PAGE", "RESOLVED"]


@pytest.mark.parametrize("seconds_before", [0, 150])
def test_a_lock_out_that_an_outage_has_hidden_pages_after_it(seconds_before):
    story = TenantsStory().serve(seconds_before, LOCKED).serve(600, get(500, TENANTS)).serve(240, LOCKED)
    assert story.pages()[1:] == [PAGE]


def test_muted_tenants_page_when_their_mute_ends():
    story = TenantsStory()
    story.maintain("api/[abc]*", 900, key="table")
    assert story.serve(880, LOCKED).pages() == []
    assert story.serve(200, LOCKED).pages() == [PAGE]


def test_a_muted_tenant_gets_no_ticket():
    story = TenantsStory()
    story.maintain("api/acme", 900, key="table")
    assert story.serve(880, get(403, ["acme"])).titles() == []


@pytest.mark.parametrize(("tenants", "told"), [(THREE, 2), (["cedar"], 2), (TENANTS[3:6], 0)])
def test_the_route_of_a_part_hears_of_its_lock_out(tenants, told):
    webhook = {"kind": "webhook", "severities": ["page", "ticket"]}
    destinations = [webhook | {"name": name, "url": f"http://{name}.test/"} for name in ("all", "cedar")]
    routes = [{"tables": ["api/cedar"], "to": ["cedar"]}, {"to": ["all"]}]
    story = TenantsStory(sections={"cfa": {"destinations": destinations, "routes": routes}})
    story.serve(260, get(403, tenants)).serve(70)
    assert len(story.to("cedar")) == told


@pytest.mark.parametrize(("setting", "headings"), [("ticket", ["TICKET"]), ("ignore", [])])
def test_the_setting_for_stops_applies(setting, headings):
    assert TenantsStory(counters=COUNTED, when_traffic_stops=setting).serve(400, LOCKED).headings() == headings


def test_tenants_that_give_up_are_no_recovery():
    assert TenantsStory().serve(260, LOCKED).serve(1_100, get(0)).headings() == ["PAGE", "CLOSED"]


def test_a_new_part_setting_closes_the_page():
    story = TenantsStory().serve(260, LOCKED)
    story.restart({"api": {"counters": COUNTED | {"part": "route"}}})
    (ending,) = story.serve(600, LOCKED).titles()[1:]
    assert "no longer monitored" in ending


def until_paged(story: TenantsStory, statuses) -> TenantsStory:
    """Serve up to the next page, and acknowledge it at once."""
    pages = len(story.pages())
    for _ in range(30):
        if len(story.serve(10, statuses).pages()) > pages:
            break
    story.act("acknowledge", story.sent[-1].incident.id)
    return story


@pytest.mark.parametrize("refused", [THREE, TENANTS[:7]], ids=["some parts", "the whole service"])
def test_errors_of_another_tenant_just_after_the_page_are_a_page(refused):
    story = until_paged(TenantsStory(), get(403, refused)).serve(60, get(403, refused) | get(500, ["ivy"]))
    assert len(story.pages()) == 2


@pytest.mark.parametrize("begin_together", [False, True])
def test_a_lock_out_around_the_page_for_the_errors_of_another_tenant_is_a_page(begin_together):
    errors = get(500, ["ivy"])
    story = until_paged(TenantsStory(), errors | LOCKED if begin_together else errors).serve(240, errors | LOCKED)
    assert story.pages() == ["PAGE api: tenant ivy is down", PAGE]


def test_a_page_for_errors_does_not_let_an_old_lock_out_cover_a_new_one():
    six = get(403, TENANTS[:6])
    story = until_paged(TenantsStory(TWENTY), LOCKED).serve(600, LOCKED).serve(30, six)
    until_paged(story, six | get(500, ["ivy"])).serve(240, six | get(500, ["ivy"]))
    assert len(story.pages()) == 3


def test_a_stray_error_neither_delays_the_page_for_quiet_tenants_nor_changes_its_all_clear():
    story = TenantsStory(dict.fromkeys(TENANTS, 0.5)).serve(100, LOCKED)
    story.serve(10, LOCKED, get(500, ["acme"], 0.2)).serve(100, LOCKED)
    assert story.titles() == [PAGE]
    assert "acme, birch and cedar succeed again" in story.serve(100, LOCKED).serve(100).titles()[-1]


def test_tenants_that_were_locked_out_later_do_not_get_the_first_ones_start():
    story = TenantsStory().serve(240, get(403, ["acme"])).serve(210, LOCKED)
    text = " ".join(story.text(story.to()[-1]).split())
    assert "have been missing" not in text
    assert "The first tenant has been refused since" in text
    assert "the last followed 4 min later" in text


def test_tenants_that_fail_together_after_the_page_are_given_no_order():
    story = until_paged(TenantsStory(), LOCKED).serve(60, get(500))
    assert "Failed later: acme, birch and cedar" in story.text(story.to()[-1])


def test_checks_that_fail_just_after_the_page_are_a_page():
    story = TrafficStory({"api": {key: value for key, value in ALL_THREE.items() if key != "clients"}}, every=10)
    story.per_second = dict.fromkeys(TENANTS, 2.0)
    story.play(320)
    story.refused = lambda requests: sum(failing(1.0, part=tenant)(requests) for tenant in THREE)
    for _ in range(240):
        if not story.pages():
            story.play(1)
    assert len(story.pages()) == 1
    story.acknowledge()
    story.play(30, checks=lambda _: True)
    assert len(story.pages()) == 2
