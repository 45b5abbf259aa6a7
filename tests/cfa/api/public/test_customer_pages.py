"""A customer's page has that customer's outages, updates, notices and maintenance, and nobody else's."""

import msgspec
import pytest

from cfa.api.part_routes import _with_outages
from cfa.api.public.addressees import UpdateAddressees
from cfa.api.public.summary import page_content
from cfa.customers.subscriptions.topics import topics_of
from cfa.incidents.public_updates import is_in_report
from dashboards.status.feed import atom_feed
from dashboards.status.wording import headline
from fivenines_core.wire.part import Part, WholeService
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import COUNTED, failing
from tests.cfa.status_story import CountedStory, second_of

SERVICES = {"api": {"counters": COUNTED, "title": "API", "needs": "db"}, "db": {}}
PAGES = {name: {"services": [f"api/{name}"]} for name in ("acme", "birch")}
BIRCH_FAILS = failing(1, part="birch")


class _Story(CountedStory):
    def __init__(self, services=SERVICES, pages=PAGES):
        super().__init__(services, status_pages=pages)
        self.per_second = dict.fromkeys(("acme", "birch", "cedar", "elm"), 20)
        self.play(20)

    def content(self, name):
        page = next(page for page in self.config.cfa.status_pages if page.name == name)
        return page_content(page, self.situation(), {})

    def page(self, name):
        return self.content(name).summary

    def ending(self, name):
        (topic,) = topics_of(self.content(name), {}).values()
        return topic.ending and topic.ending.heading

    def addressees(self):
        situation = self.situation()
        return UpdateAddressees(situation.incidents[self.incident_id], ["api"], self.config.cfa, situation.calculator)

    def publish(self, text, *to):
        readers = self.addressees().readers(to)
        pages = tuple(page.name for page in readers.pages)
        self.act("publish", self.incident_id, text=text, services=readers.services, pages=pages)

    def showing(self, text):
        names = [page.name for page in self.config.cfa.status_pages]
        return [name for name in names if text.encode() in msgspec.json.encode(self.page(name))]

    def times(self, name):
        outages = [outage for incident in self.page(name).incidents for outage in incident.outages]
        return [(second_of(each.started_at), each.ended_at and second_of(each.ended_at)) for each in outages]


@pytest.fixture
def story():
    return _Story()


@pytest.mark.slow
def test_nothing_about_another_tenant_changes_a_page(story):
    quiet = _Story()
    for _ in range(6):
        story.play(10, BIRCH_FAILS)
        quiet.play(10)
        assert story.page("acme") == quiet.page("acme")
    story.publish("Birch's shard", "api/birch")
    story.act("notice", "n-1", text="Birch's invoice", services=("api/birch",))
    story.plan(60, after=600, scope={"service": "api", "table": "api/birch"}, public_message="Birch's move")
    assert story.page("acme") == quiet.page("acme")
    assert [story.showing(text) for text in ("shard", "invoice", "move")] == [["birch"]] * 3
    assert (story.page("acme").state, story.page("birch").state) == ("operational", "disrupted")


@pytest.mark.slow
def test_a_tenant_that_joins_later_has_its_own_times_and_no_earlier_update(story):
    story.play(60, BIRCH_FAILS)
    story.publish("Birch's shard", "api/birch")
    story.play(60, lambda stream: stream.part in ("acme", "birch"))
    assert story.times("acme") == [(80, None)]
    story.play(40, BIRCH_FAILS)
    story.publish("Still the shard", "api/birch")
    story.act("retract", story.incident_id)
    page = story.page("acme")
    (entry,) = page.incidents
    assert (page.state, entry.state, second_of(entry.updated_at)) == ("operational", "resolved", 140)
    assert (story.times("acme"), story.times("birch")) == ([(80, 140)], [(20, None)])
    assert page.services[0].downtime_seconds == entry.outages[0].downtime_seconds == pytest.approx(60)
    assert story.showing("shard") == ["birch"]
    assert (story.content("acme").open_alerts, story.content("birch").open_alerts) == (set(), {entry.id})
    assert (story.ending("acme"), story.ending("birch")) == ("Resolved", None)


@pytest.mark.slow
def test_failed_checks_disrupt_every_part_and_their_update_is_for_all_present_pages(story):
    story.play(60, failing(1), down("api"))
    story.publish("We are on it")
    assert (story.page("acme").state, story.times("acme")) == ("disrupted", [(20, None)])
    story.restart(SERVICES, status_pages=PAGES | {"cedar": {"services": "api/cedar"}})
    story.play(90)
    assert story.showing("on it") == ["/status", "acme", "birch"]
    assert (story.page("cedar").state, story.times("cedar")) == ("operational", [(20, 80)])
    assert not story.content("acme").open_alerts


@pytest.mark.slow
def test_an_update_about_parts_goes_only_where_it_is_sent(story):
    story.play(60, BIRCH_FAILS)
    addressees = story.addressees()
    assert addressees.must_choose
    assert [choice.name for choice in addressees.choices] == ["api/birch", "api", "/status", "api/acme"]
    assert addressees.unknown(["api/brich", "api/birch", "db"]) == ["api/brich", "db"]
    story.publish("first", "/status")
    story.publish("second", "api")
    assert (story.showing("first"), story.showing("second")) == (["/status"], ["/status", "acme", "birch"])
    (entry,) = story.page("acme").incidents
    assert (second_of(entry.started_at), entry.outages) == (80, ())


@pytest.mark.slow
def test_with_only_the_main_page_an_update_needs_no_choice_and_is_in_no_tenants_report():
    story = _Story(pages={})
    story.play(60, BIRCH_FAILS)
    story.publish("Birch's shard")
    (update,) = story.stored[story.incident_id].public_updates
    assert story.showing("shard") == ["/status"]
    assert is_in_report(update, WholeService("api"))
    assert not is_in_report(update, Part("api", "acme"))


@pytest.mark.slow
def test_a_window_on_one_tenant_covers_only_that_tenant(story):
    story.plan(600, scope={"service": "api", "table": "api/birch"})
    story.play(60, BIRCH_FAILS)
    story.play(60, lambda stream: stream.part in ("acme", "birch"))
    assert (story.page("birch").state, story.times("birch")) == ("maintenance", [])
    assert (story.page("acme").state, story.times("acme")) == ("disrupted", [(80, None)])


def test_work_on_a_needed_service_is_announced_only_with_a_public_message(story):
    story.plan(60, after=600, scope={"service": "db"})
    story.plan(60, after=900, scope={"service": "db"}, public_message="Upgrade")
    assert [(each.message, each.services) for each in story.page("acme").maintenance] == [("Upgrade", ("api/acme",))]


@pytest.mark.slow
def test_an_idle_tenant_is_not_operational_while_all_requests_fail(story):
    del story.per_second["acme"]
    story.play(60, failing(1))
    assert (story.page("acme").state, story.page("birch").state) == ("degraded", "disrupted")


def test_a_part_has_no_figure_before_the_ledger_is_read(story):
    story.is_ledger_reachable = False
    services = story.summary("api/acme", "api/birch").services
    assert [(each.title, each.uptime) for each in services] == [("API (acme)", None), ("API (birch)", None)]


@pytest.mark.slow
def test_the_outage_of_the_dominant_tenants_is_not_that_of_an_idle_one(story):
    story.per_second = {"birch": 500, "cedar": 100, "elm": 5}
    story.play(80, lambda stream: stream.part != "elm")
    are_limited = {bool(time.parts) for time in story.calculator().failing_times("api")}
    assert (story.page("acme").state, are_limited) == ("operational", {True})


@pytest.mark.slow
def test_a_tiny_tenant_is_not_operational_while_its_requests_fail(story):
    story.per_second["acme"] = 0.2
    story.play(20)
    story.play(32, failing(1, part="acme"))
    assert story.page("acme").state == "degraded"


def test_a_part_whose_counters_cannot_be_read_has_no_data(story):
    story.unreadable = {"servers"}
    story.play(45)
    assert story.page("acme").state == "no_data"


@pytest.mark.slow
def test_what_goes_on_after_a_resolve_by_hand_is_listed_as_ongoing(story):
    story.play(65, BIRCH_FAILS)
    story.act("resolve", story.incident_id)
    story.play(65, BIRCH_FAILS)
    page = story.page("birch")
    assert [entry.state for entry in page.incidents] == ["ongoing", "resolved"]
    assert page.services[0].downtime_seconds == pytest.approx(125, abs=6)


@pytest.mark.slow
def test_a_tenant_that_gives_up_has_not_recovered(story):
    story.play(60, BIRCH_FAILS)
    story.per_second["birch"] = 0
    story.play(340)
    assert (story.stored[story.incident_id].state, story.page("birch").state) == ("closed", "no_data")
    for name in ("birch", "/status"):
        assert (story.page(name).incidents[0].state, story.ending(name)) == ("closed", "Closed")
        assert b"resolved" not in atom_feed(story.page(name), "feed")
    story.per_second["birch"] = 1
    story.play(15)
    assert story.page("birch").state == "operational"


@pytest.mark.slow
def test_checks_that_fail_during_a_tenants_outage_do_not_shorten_it(story):
    story.play(47, BIRCH_FAILS)
    story.play(6, BIRCH_FAILS, down("api"))
    story.play(27, BIRCH_FAILS)
    story.play(40)
    assert story.page("birch").services[0].downtime_seconds == pytest.approx(80, abs=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("label", "text"), [("tenant", "Some customers are affected"), ("route", "Some requests fail")]
)
def test_a_service_is_disrupted_only_if_it_fails_as_a_whole(label, text):
    story = _Story({"api": {"counters": COUNTED | {"part": label}}})
    story.play(60, BIRCH_FAILS)
    page = story.page("/status")
    assert (headline(page, page.state), page.services[0].days[-1].state) == (text, "degraded")
    story.play(60, failing(1))
    (line,) = story.page("/status").services
    assert (line.state, line.limited_to, line.days[-1].state) == ("disrupted", None, "disrupted")


@pytest.mark.slow
def test_a_tenant_that_was_never_counted_has_no_data_unless_checks_fail():
    story = _Story(pages={"typo": {"services": ["api/Acme"]}})
    (line,) = story.page("typo").services
    assert (line.state, line.uptime, line.days[-1].state) == ("no_data", None, "no_data")
    story.play(15, checks=down("api"))
    assert story.page("typo").state == "disrupted"


@pytest.mark.slow
def test_a_silenced_tenants_outage_goes_on_after_the_others_have_recovered(story):
    story.plan(900, kind="silence", scope={"table": "api/birch"})
    story.play(60, lambda stream: stream.part in ("acme", "birch"))
    story.play(60, BIRCH_FAILS)
    assert [story.page(name).incidents[0].state for name in ("acme", "birch")] == ["resolved", "ongoing"]


@pytest.mark.slow
@pytest.mark.parametrize("fault", [BIRCH_FAILS, failing(1)], ids=["one tenant", "everybody"])
@pytest.mark.parametrize("read_after_seconds", [None, 0, 20])
def test_an_outage_is_ongoing_while_the_ledger_is_out_of_reach(story, fault, read_after_seconds):
    if read_after_seconds is not None:
        story.play(read_after_seconds, fault)
        story.situation()
    story.is_ledger_reachable = False
    story.play(60, fault)
    story.publish("We are on it", "api")
    # Without counts, a service has its incident's start, which is the middle of the first failing sample.
    starts = {"birch": 20, "/status": 20 if read_after_seconds else 21}
    for name, start in starts.items():
        assert (story.times(name), story.ending(name)) == ([(start, None)], None)
        assert story.page(name).services[0].days[-1].state in ("disrupted", "degraded")
    assert story.page("birch").state == "disrupted"
    assert bool(story.times("acme")) == (fault is not BIRCH_FAILS)


@pytest.mark.slow
def test_operators_see_a_tenants_outage_before_the_ledger_has_it(story):
    def listed():
        part = _with_outages(story.situation().parts_of("api"), "birch", 0.0, "UTC", "failing")
        return [(outage.is_ongoing, round(outage.downtime_seconds)) for outage in part.outages]

    assert listed() == []
    story.is_ledger_reachable = False
    story.play(60, BIRCH_FAILS)
    assert listed() == [(True, 0)]
    story.is_ledger_reachable = True
    assert listed() == [(True, 60)]


@pytest.mark.slow
def test_an_outage_without_an_incident_colours_its_day_and_is_not_listed(story):
    story.play(130)
    story.count_afterwards("api/birch", second=30, seconds=100, failed=100_000)
    birch, acme = story.page("birch"), story.page("acme")
    assert (birch.state, birch.incidents, birch.services[0].days[-1].state) == ("operational", (), "disrupted")
    assert acme.services[0].days[-1].state == "operational"
