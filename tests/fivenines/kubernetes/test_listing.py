"""Which hosts become services, and what an annotation can and cannot do."""

import json

import msgspec
import pytest
from msgspec.structs import replace

from fivenines.config import ConfigError, parse
from fivenines.kubernetes import listing
from fivenines.kubernetes.deleted import without_expired, without_replaced
from fivenines.kubernetes.listing import Listing, follow_listings, routes_to_try, unanswered_queries
from fivenines.kubernetes.objects import HttpRoute, Ingress
from fivenines.kubernetes.services import service_name, services_of
from tests.fivenines.kubernetes.cluster import NEW, http_route, ingress

SHOP = "shop.example.org"
TEAMS = {name: {"notify": {"webhook": f"http://{name}.test/"}} for name in ("red", "blue", "board")}


class _Story:
    """Listings in virtual time, in which every new route works at once, unless ``works`` is false."""

    def __init__(self, file=None, **entry):
        self.configure(file, **entry)
        self.routes = []
        self.remarks = []

    def configure(self, file=None, **entry):
        settings = {"discover": {"kubernetes": {"domains": "example.org"} | entry}, "teams": TEAMS} | (file or {})
        self.config = parse(json.dumps(settings), "fivenines.yaml")

    def list(self, *objects, now=100.0, pages=None, fails=False, works=True):
        typed = [msgspec.convert(each, Ingress if each["kind"] == "Ingress" else HttpRoute) for each in objects]
        listings = [Listing(entry, None if fails else typed) for entry in self.config.discovery_entries]
        routes, self.remarks = follow_listings(self.routes, listings, now)
        if works:
            routes = [replace(route, scheme="https") for route in routes]
        self.routes = without_expired(without_replaced(routes), pages or {}, unanswered_queries(listings), now)
        return list(services_of(self.routes, self.config))

    @property
    def joined(self):
        return self.config.with_discovered(services_of(self.routes, self.config))

    @property
    def shop(self):
        return self.joined.cfa.inventory.services[SHOP]

    @property
    def reasons(self):
        return [remark.reason for remark in self.remarks]


def test_a_host_is_a_service_with_a_check_for_each_object():
    story = _Story({"defaults": {"follow": True}})
    story.list(ingress(SHOP, paths=["/cart", "/"]), ingress(SHOP, "api", paths=["/api(/|$)(.*)"], created=NEW))
    assert (story.shop.group, story.shop.page_after_seconds) == ("shop", 120)
    assert [str(each) for each in story.shop.discovered_from] == ["Ingress shop/web", "Ingress shop/api"]
    checks = story.joined.canary.checks
    assert [check.url for check in checks] == [f"https://{SHOP}/", f"https://{SHOP}/api"]
    assert {(check.cadence_seconds, bool(check.follow), check.excerpt) for check in checks} == {(30, False, False)}
    assert story.joined.canary.zones == ("local",)


def test_annotations_set_the_service_and_route_it_to_its_team():
    story = _Story(team="red", teams=["blue"], groups=["Storefront"])
    annotations = {"title": "Shop", "group": "Storefront", "team": "blue", "objective": "99.9 %", "page_after": "5m"}
    story.list(ingress(SHOP, path="/healthz", status="200, 401", text="fine", **annotations))
    shop = story.shop
    assert (shop.title, shop.group, shop.objective, shop.page_after_seconds) == ("Shop", "Storefront", 0.999, 300)
    assert [route.to for route in story.joined.cfa.routes if SHOP in route.tables] == [("team-blue-webhook",)]
    [check] = story.joined.canary.checks
    assert (check.url, check.expect_body) == (f"https://{SHOP}/healthz", ("fine",))


@pytest.mark.parametrize(
    "annotation",
    [
        {"path": "@other.test/"},
        {"path": ".other.test/"},
        {"path": "/${SECRET}"},
        {"path": "/a b\r\nHost: other.test"},
        {"text": "${SECRET}"},
        {"title": "two\nlines"},
        {"runbook": "javascript:alert(1)"},
        {"team": "board"},
        {"group": "Public"},
        {"run": "reboot"},
        {"ca_file": "/etc/shadow"},
        {"status": "fine"},
        {"objective": "200 %"},
        {"page_after": ""},
        {"ignore": "maybe"},
    ],
    ids=str,
)
def test_a_bad_annotation_skips_a_new_object_and_leaves_a_known_one_as_it_was(annotation):
    story = _Story()
    other = ingress("blog.example.org", "blog")
    assert story.list(ingress(SHOP, **annotation), other) == ["blog.example.org"]
    assert story.reasons[0].startswith(f"fivenines/{next(iter(annotation))}: ")
    story.list(ingress(SHOP, title="Shop"), other)
    story.list(ingress(SHOP, **annotation), other)
    assert story.shop.title == "Shop"
    assert story.reasons[0].endswith("it keeps its last good form")


@pytest.mark.parametrize(
    ("host", "reason"),
    [
        ("*.example.org", "a wildcard"),
        ("", "it names no host"),
        ("badexample.org", "outside domains"),
        ("example.org.other.test", "outside domains"),
        ("other.test/.example.org", "outside domains"),
    ],
)
def test_only_plain_hosts_in_the_domains_are_probed(host, reason):
    story = _Story()
    assert story.list(ingress(host)) == []
    assert reason in story.reasons[0]


def test_a_route_that_only_redirects_is_no_check():
    assert _Story().list(http_route(SHOP, rules=[{"filters": [{"type": "RequestRedirect"}]}])) == []


def test_another_namespace_can_neither_change_a_host_nor_end_the_page_about_its_loss():
    story = _Story()
    stranger = ingress(SHOP, namespace="other", created=NEW, title="Mine", page_after="30d")
    story.list(stranger, ingress(SHOP))
    assert story.reasons == ["the host belongs to the namespace shop while fivenines knows a route there"]
    story.list(stranger, now=200)
    assert (story.shop.title, story.shop.page_after_seconds) == ("", 120)
    assert [each.deleted_at for each in story.shop.discovered_from] == [200]


@pytest.mark.parametrize("annotation", [{}, {"status": "any"}, {"ignore": "true"}], ids=str)
def test_a_host_that_is_added_to_an_older_object_of_another_namespace_stays_with_its_own(annotation):
    story = _Story()
    own = ingress(SHOP, created=NEW)
    story.list(own)
    before = story.joined.canary.checks
    for now in (115, 130):
        story.list(own, ingress(SHOP, namespace="other", **annotation), now=now)
    assert (story.shop.group, story.joined.canary.checks) == ("shop", before)


@pytest.mark.parametrize(
    "services",
    [
        {SHOP: "https://other.test/"},
        {"store": f"https://{SHOP.upper()}/cart"},
        {"store": {"url": "https://other.test/", "was": SHOP}},
    ],
)
def test_the_file_wins(services):
    assert _Story({"services": services}).list(ingress(SHOP)) == []


def test_nothing_in_the_file_may_depend_on_a_discovered_service():
    with pytest.raises(ConfigError, match="there is no service"):
        _Story({"services": {"blog": {"url": "https://other.test/", "needs": SHOP}}})


def test_while_nothing_is_discovered_the_teams_hear_of_the_monitoring_and_of_nothing_else():
    routes = _Story().joined.cfa.routes
    assert [(route.categories, route.tables) for route in routes] == [(("monitoring",), ())] * len(TEAMS)


def test_an_entrys_teams_must_exist():
    with pytest.raises(ConfigError, match=r"discover\.kubernetes.*there is no team 'green'"):
        _Story(teams=["green"])


def test_a_team_that_the_entry_no_longer_lists_is_not_used():
    story = _Story(teams=["blue"])
    story.list(ingress(SHOP, team="blue"))
    story.configure(team="red")
    assert story.shop.team == "red"


def test_long_names_are_cut_and_stay_apart():
    hosts = [f"{'a' * 60}.{word}.example.org" for word in ("one", "two")]
    story = _Story()
    story.list(*(ingress(host, host, "n" * 63) for host in hosts))
    assert set(story.joined.cfa.inventory.services) == set(map(service_name, hosts))
    assert len(story.joined.canary.checks) == 2


def test_a_deleted_route_is_probed_for_an_hour():
    story = _Story()
    story.list(ingress(SHOP))
    assert [story.list(now=now) for now in (200, 3799, 3800)] == [[SHOP], [SHOP], []]


@pytest.mark.parametrize("afterwards", [{}, {SHOP: "i-2"}], ids=["closed", "paged again"])
def test_a_deleted_route_is_probed_until_its_page_is_resolved(afterwards):
    story = _Story()
    story.list(ingress(SHOP))
    story.list(now=200)
    assert story.list(now=9000, pages={SHOP: "i-1"}) == [SHOP]
    assert story.list(now=9015, pages=afterwards) == []


def test_a_route_that_comes_back_is_no_longer_deleted():
    story = _Story()
    story.list(ingress(SHOP))
    story.list(now=200, pages={SHOP: "i-1"})
    assert story.list(ingress(SHOP, created=NEW), now=300) == [SHOP]
    assert [each.deleted_at for each in story.shop.discovered_from] == [None]


def test_what_is_meant_to_vanish_is_dropped_at_once():
    ignoring, forgetting, narrowed = stories = _Story(), _Story(when_removed="forget"), _Story()
    for story in stories:
        story.list(ingress(SHOP))
    narrowed.configure(selector="tier=public")
    assert [ignoring.list(ingress(SHOP, ignore="true")), forgetting.list(), narrowed.list()] == [[], [], []]


def test_a_deleted_route_stays_while_nobody_can_tell_whether_it_is_back():
    story = _Story()
    story.list(ingress(SHOP))
    story.list(now=200, pages={SHOP: "i-1"})
    assert story.list(now=9000, fails=True) == [SHOP]
    assert story.list(now=9015) == []


@pytest.mark.parametrize("works", [True, False], ids=["healthy", "in an outage"])
def test_a_move_to_an_http_route_keeps_the_service_and_its_check(works):
    story = _Story()
    story.list(ingress(SHOP))
    checks = story.joined.canary.checks
    story.list(http_route(SHOP), now=115, works=works)
    assert story.joined.canary.checks == checks
    assert [(str(each), each.deleted_at) for each in story.shop.discovered_from] == [("HTTPRoute shop/web", None)]


def test_a_route_that_has_taken_anothers_place_is_tried_until_it_has_a_scheme_of_its_own():
    story = _Story()
    story.list(ingress(SHOP))
    for now in (115, 130):
        story.list(http_route(SHOP), now=now, works=False)
    (route,) = story.routes
    assert (route.scheme, route.schemes_to_try) == ("https", ("https", "http"))
    assert (route.working_over("http").scheme, route.working_over("http").schemes_to_try) == ("http", ())


def test_a_route_is_not_tried_while_the_one_whose_place_it_takes_may_still_answer():
    story = _Story()
    story.list(ingress(SHOP))

    def tried_after(*objects):
        remembered = story.routes
        story.list(*objects, now=115, works=False)
        return [route.kind for route in routes_to_try(story.routes, remembered)]

    assert tried_after(ingress(SHOP), http_route(SHOP)) == []
    assert tried_after(http_route(SHOP)) == []  # the proxy may not have seen the deletion yet
    assert tried_after(http_route(SHOP)) == ["HTTPRoute"]


def test_a_host_that_had_a_certificate_does_not_fall_back_to_http_after_a_move():
    story = _Story()
    secure = ingress(SHOP)
    secure["spec"]["tls"] = [{"hosts": [SHOP]}]
    story.list(secure)
    for now in (115, 130):
        story.list(http_route(SHOP), now=now, works=False)
    (route,) = story.routes
    assert (route.kind, route.scheme, route.schemes_to_try) == ("HTTPRoute", "https", ())


def test_a_failed_listing_changes_nothing_even_after_an_edit_of_the_entry():
    story = _Story(when_removed="forget")
    story.list(ingress(SHOP))
    assert story.list(fails=True) == [SHOP]
    story.configure(when_removed="forget", namespaces=["shop"])
    assert story.list(fails=True) == [SHOP]


def test_beyond_the_limits_new_routes_are_skipped_and_known_ones_stay(monkeypatch):
    monkeypatch.setattr(listing, "MAX_ROUTES", 3)
    monkeypatch.setattr(listing, "MAX_ROUTES_OF_NAMESPACE", 2)
    story = _Story()
    story.list(ingress(SHOP, created=NEW))
    flood = [ingress(f"{name}.example.org", name, name[0]) for name in ("a1", "a2", "a3")]
    assert story.list(*flood, ingress(SHOP, created=NEW), now=115) == ["a1.example.org", "a2.example.org", SHOP]
    assert "at most 3 routes" in story.reasons[0]


def test_joining_reads_no_file_again(tmp_path):
    (tmp_path / "customers.csv").write_text("name,sla,services\nacme,gold,blog\n")
    file = {"services": {"blog": "https://other.test/"}, "slas": {"gold": {"target": "99.9 %"}}}
    story = _Story(file | {"customers": str(tmp_path / "customers.csv")})
    (tmp_path / "customers.csv").unlink()
    story.list(ingress(SHOP))
    assert list(story.joined.cfa.inventory.services) == ["blog", SHOP]
    assert story.joined.cfa.customers == story.config.cfa.customers != ()
