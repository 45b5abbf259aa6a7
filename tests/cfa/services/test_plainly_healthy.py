"""Neither the short way for plainly healthy services nor a board of one service changes what is shown."""

import random

import pytest

from cfa.alerts.per_service.current import CurrentAlerts
from cfa.incidents.silence import Mute
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from fivenines_core.wire.categories import Source
from fivenines_core.wire.ping import Ping
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import ALL_THREE, COUNTED, TrafficStory, failing
from tests.cfa.services.board_support import board_of, count, rows
from tests.cfa.world import START

SERVICES = {
    "shop": {},
    "blog": {"needs": ["shop"]},
    "patient": {"page_after": "2m"},
    "seldom": {"every": "30s"},
    "two": {"checks": [{"url": "http://two.example/a"}, {"url": "http://two.example/b"}]},
    "api": ALL_THREE | {"page_after": "2m"},
    "counted": {"url": None, "counters": COUNTED | {"scrape": "10.0.0.3:9090"}},
    "worker": {"heartbeat": {"every": "1m", "token": "1" * 32}},
    "backup": {"url": None, "heartbeat": {"every": "1m", "token": "2" * 32}},
}


class Mishaps(TrafficStory):
    """A story in which random things happen to the services, or are done to them."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        super().__init__(SERVICES, locations=self.random.choice([("az1",), ("az1", "az2", "az3")]))
        self.play(3)

    def next_episode(self):
        """Let one thing happen, and some time pass."""
        troubles = [
            self._fail_probes,
            self._lose_probes,
            self._fail_and_resolve,
            self._fail_requests,
            self._fail_only_request,
        ]
        others = [self._mute, self._reload, self._ping, self._run_unlisted_check, self._pass_time]
        self.random.choice([*troubles, *others])()

    def any_view(self):
        """Return what a board is made from. Status pages leave incidents out, and the canaries may have gone silent."""
        incidents = self.random.choice([self.evaluator.incidents(), []])
        silent_seconds = self.random.choice([0, 0, 0, 0, 9, 20])
        return self.evaluator, incidents, START + self.second + silent_seconds

    def _pass_time(self, *faults, **rules):
        self.play(self.random.choice([1, 2, 5, 12, 45, 45]), *faults, **rules)

    def _any_service(self):
        return self.random.choice(list(SERVICES))

    def _fail_probes(self):
        names = {self._any_service(), self._any_service()}
        locations = self.random.choice([self.locations, self.locations[:1]])
        self._pass_time(checks=lambda probe: probe.service in names and probe.location in locations)

    def _lose_probes(self):
        names = {self._any_service(), self._any_service()}
        self._pass_time(checks=lambda probe: None if probe.service in names else False)

    def _fail_requests(self):
        self.unreadable = self.random.choice([set(), set(), {"servers"}])
        source = self.random.choice(["servers", "clients"])
        self._pass_time(failing(self.random.choice([0.002, 0.05, 1.0]), source=source))

    def _fail_only_request(self):
        count(self.evaluator, self.second, f"{self._any_service()}/home", 0, 1, source=Source.SERVER)
        self._pass_time()

    def _mute(self):
        now = START + self.second
        kind = self.random.choice(["maintenance", "silence"])
        scope = {"service": self.random.choice([self._any_service(), "s*"])}
        mute = Mute(id=f"m-{self.second}", kind=kind, scope=scope, starts_at=now, ends_at=now + 30, author="ada")
        self.act("mute", mute.id, mute)

    def _ping(self):
        ping = Ping(kind=self.random.choice(["success", "success", "fail"]))
        self.evaluator.step_jobs([(self.random.choice(["worker", "backup"]), ping)], START + self.second)

    def _fail_and_resolve(self):
        self._fail_probes()
        for incident in self.evaluator.incidents():
            if incident.state == "open":
                self.act("resolve", incident.id)

    def _reload(self):
        removed = self.random.choice(["patient", "two", "api"])
        services = {name: settings for name, settings in SERVICES.items() if name != removed}
        self.restart(services, cfa={"removed": {f"service={removed}": START + self.second}})

    def _run_unlisted_check(self):
        count(self.evaluator, self.second, self.random.choice(["unlisted", "backup", "counted"]), 1)


def shown(evaluator, incidents, at, only=None):
    """Return the rows of a new board in their order, and its totals."""
    board = build_board(evaluator, ServiceCatalogue(evaluator.config.listed_services), incidents, at, only=only)
    return [board.row(number) for number in board.order], board.count_by_state(board.order)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(16))
def test_a_board_shows_what_all_the_facts_would_show(seed, monkeypatch):
    story = Mishaps(seed)
    for _ in range(12):
        story.next_episode()
        view = story.any_view()
        with monkeypatch.context() as patch:
            patch.setattr(CurrentAlerts, "is_passing", lambda *_: False)  # so that no service is plainly healthy
            all_rows, totals = shown(*view)
        assert shown(*view) == (all_rows, totals)
        for name in (*SERVICES, "unlisted", "misspelt"):
            own_rows, _ = shown(*view, only=name)
            assert own_rows == [row for row in all_rows if row.name == name]


def test_an_alert_that_still_fires_degrades_its_service_even_if_its_incident_is_left_out():
    story = TrafficStory({"shop": {}})
    story.play(60, checks=down("shop"))
    story.play(2)
    (shop,), _ = shown(story.evaluator, [], story.evaluator.at)
    assert shop.state == "degraded"


@pytest.mark.slow
def test_failures_that_only_clients_see_degrade_a_service_before_they_page():
    story = TrafficStory({"api": SERVICES["api"]})
    story.play(10)
    story.play(50, failing(1.0, source="clients"))
    row = rows(story.evaluator)["api"]
    assert (row["state"], row["incidents"]) == ("degraded", [])


def test_a_board_keeps_its_states_while_the_evaluator_continues():
    story = TrafficStory({"shop": {}, "blog": {}})
    story.play(5, checks=lambda probe: None if probe.service == "blog" else False)
    board, untouched = board_of(story.evaluator), board_of(story.evaluator)
    before = [untouched.row(number) for number in untouched.order]
    story.play(2, checks=down("shop"))
    after = [board.row(number) for number in board.order]
    assert [(row.name, row.state) for row in before] == [("blog", "unknown"), ("shop", "ok")]
    assert after == before
