"""Two teams share an incident. What one of them does reaches only its own services."""

import random

import pytest

from cfa.incidents.actions import OperatorAction
from cfa.incidents.search import matches_search
from cfa.incidents.silence import Mute
from cfa.reports.model.incidents import ReportedIncident
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.world import START

pytestmark = pytest.mark.slow

WEB, DATA = "team-web-webhook", "team-data-webhook"
OF_WEB = ("blog", "cart", "search", "shop")
OF_DATA = ("billing", "crm")
ALL_DOWN = down(*OF_WEB, *OF_DATA)


class SharedStory(Story):
    """All services have just paged together."""

    def __init__(self) -> None:
        services = {name: {"team": "web"} for name in OF_WEB} | {name: {"team": "data"} for name in OF_DATA}
        super().__init__(services, teams={"web": team("web"), "data": team("data")}, defaults={"remind": "1m"})
        self.run(5)
        self.run(20, ALL_DOWN)
        self.id = self.sent[0].incident.id
        assert self.kinds(WEB) == self.kinds(DATA) == ["trigger"]

    def silence(self, services) -> str:
        """Silence some services for an hour, and return the silence's id."""
        now = START + self.second
        scope = {"service": ",".join(services)}
        mute = Mute(id=f"s-{self.second}", kind="silence", scope=scope, starts_at=now, ends_at=now + 3600, author="ada")
        self.act("mute", mute.id, mute)
        return mute.id

    @property
    def incident(self):
        """The shared incident."""
        return next(each for each in self.evaluator.incidents() if each.id == self.id)


def test_resolving_some_services_tells_only_their_team():
    story = SharedStory()
    story.act("resolve", story.id, services=OF_DATA, text="being rebuilt")
    assert story.kinds(DATA) == ["trigger", "resolve"]
    assert "closed by ada" in story.text(story.to(DATA)[-1])
    assert "being rebuilt" in story.text(story.to(DATA)[-1])

    story.restart()
    story.run(20, down(*OF_WEB))
    story.run(40)
    assert story.kinds(WEB) == ["trigger", "resolve"]
    all_clear = story.to(WEB)[-1]
    assert all_clear.incident.closed_reason == "recovered"
    assert not any(entry.note for entry in all_clear.incident.timeline)
    reported = ReportedIncident.of(story.incident)
    assert (reported.notes_for("crm"), reported.notes_for("shop")) == (("being rebuilt (ada)",), ())


def test_a_resolved_service_that_still_fails_pages_its_team_again():
    story = SharedStory()
    story.act("resolve", story.id, services=OF_DATA)
    story.run(20, ALL_DOWN)
    assert (story.kinds(DATA), story.kinds(WEB)) == (["trigger", "resolve", "trigger"], ["trigger"])


@pytest.mark.parametrize(
    ("kind", "services", "reason"),
    [("resolve", OF_DATA, "not_open"), ("resolve", ("wiki",), "bad_value"), ("note", ("wiki",), "bad_value")],
)
def test_an_action_for_services_that_it_cannot_reach_is_refused(kind, services, reason):
    story = SharedStory()
    story.act("resolve", story.id, services=OF_DATA)
    action = OperatorAction(kind=kind, by="ada", object_id=story.id, text="why", services=services)
    assert story.evaluator.check_action(action, story.evaluator.at).reason == reason


def test_muted_services_are_in_no_reminder_and_their_release_is_one_page():
    story = SharedStory()
    silence = story.silence(OF_WEB[1:])
    story.run(60, ALL_DOWN)
    assert story.to(WEB)[-1].reason == "reminder"
    assert story.to(WEB)[-1].incident.services == ("blog",)
    (muted,) = (entry for entry in story.incident.timeline if entry.event == "muted")
    assert muted.services == OF_WEB[1:]

    before = len(story.to(WEB))
    story.act("expire", silence)
    for failing in OF_WEB[1:]:  # each shows with its own next probe that it still fails
        story.run(1, lambda probe, failing=failing: True if probe.service == failing else None)
    story.run(10, ALL_DOWN)
    (page,) = story.to(WEB)[before:]
    assert (page.notify, page.incident.services) == ("trigger", OF_WEB)
    assert "muted" not in story.text(page)


def test_an_update_says_which_services_are_only_muted():
    story = SharedStory()
    story.silence(["cart", "search", "shop"])
    story.act("acknowledge", story.id, services=("blog",))
    text = story.text(story.to(WEB)[-1])
    assert "blog: acknowledged by ada." in text
    assert text.count("muted; ") == 3


def test_a_search_finds_the_outage_before_a_reopening():
    story = Story({"shop": {}})
    for status in (502, 503):
        story.failure_of = lambda _, status=status: {"status": status}
        story.run(20, down("shop"))
        story.run(40)
    (incident,) = story.evaluator.incidents()
    assert matches_search(incident, "HTTP 502")


@pytest.mark.parametrize(
    "seed", [*range(3), *(pytest.param(seed, marks=pytest.mark.proof(part="alerts")) for seed in range(3, 100))]
)
def test_no_action_on_one_teams_services_changes_what_the_other_team_gets(seed):
    def messages_to_web(*, with_actions):
        dice = random.Random(seed)
        story = SharedStory()
        for _ in range(6):
            kind = dice.choice(["acknowledge", "resolve", "silence", "note", "restart"])
            services = tuple(dice.sample(OF_DATA, dice.randint(1, 2)))
            for incident in story.evaluator.incidents() if with_actions else ():
                action = OperatorAction(kind=kind, by="ada", object_id=incident.id, text="ours", services=services)
                if kind in ("silence", "restart") or story.evaluator.check_action(action, story.evaluator.at):
                    continue
                story.act(kind, incident.id, services=services, text="ours")
            if kind == "silence" and with_actions:
                story.silence(services)
            if kind == "restart":
                story.restart()
            story.run(dice.randint(1, 25), down(*OF_WEB, *dice.sample(OF_DATA, dice.randint(0, 2))))
        story.run(40)
        return [story.text(sent) for sent in story.to(WEB)]

    assert messages_to_web(with_actions=True) == messages_to_web(with_actions=False)
