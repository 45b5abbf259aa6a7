"""The optional burn-rate rules on a service's accounts, through the evaluator and the planner."""

import pytest

from cfa.services.open_incidents import is_note
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.world import START

RULES = {"burn_rate_rules": "builtin"}
WINDOWS = (300, 1_800, 3_600, 7_200, 21_600, 86_400, 259_200)
POLL_SECONDS = 30


class BurnStory(Story):
    """A story whose engine is given burn rates."""

    def __init__(self, services=None) -> None:
        services = {name: {"every": "10s"} | own for name, own in (services or {"shop": {}}).items()}
        super().__init__(services, cfa=RULES)

    def burn(self, seconds, rate, *, service="shop", account="availability", short=None, rule=lambda _: False):
        """Let time pass with this burn rate in every window. ``short`` has the windows that differ."""
        rates = {(service, account): dict.fromkeys(WINDOWS, rate) | (short or {})}
        for _ in range(0, seconds, POLL_SECONDS):
            self.run(POLL_SECONDS, rule, step=10)
            self._plan(self.evaluator.step_burn_rates(rates, START + self.second))


@pytest.mark.parametrize("account", ["availability", "latency"])
def test_a_fast_burn_pages_once_and_resolves_when_the_short_windows_are_calm(account):
    story = BurnStory()
    story.burn(600, 20.0, account=account)
    story.burn(60, 20.0, account=account, short={300: 0.0, 1_800: 0.0})
    assert story.news() == [("trigger", "budget_burn", 180), ("resolve", "recovered", 630)]
    page, all_clear = map(story.text, story.sent)
    assert page.startswith(f"PAGE shop: {account} burn rate of 20.0 over 1 h")
    assert all_clear.startswith(f"RESOLVED {account} burn rate of shop: below the rule's limit after")
    assert story.sent[0].incident.category == account
    assert is_note(story.sent[0].incident)  # so no status page shows an outage


def test_a_slow_burn_is_a_ticket_that_pages_when_it_becomes_fast():
    story = BurnStory()
    story.burn(600, 2.0)
    assert story.kinds() == ["ticket"]
    story.burn(600, 7.0)
    assert story.kinds() == ["ticket", "trigger"]
    assert len({sent.incident.id for sent in story.sent}) == 1


def test_an_unknown_burn_rate_neither_fires_nor_resolves():
    story = BurnStory()
    unknown = dict.fromkeys((300, 1_800, 7_200, 21_600))
    story.burn(600, 20.0, short=unknown)
    assert story.sent == []
    story.burn(300, 20.0)
    story.burn(600, 20.0, short=unknown)
    story.burn(600, None)
    assert story.kinds() == ["trigger"]


def test_an_outage_that_has_paged_sends_nothing_more_while_it_is_in_the_short_window():
    story = BurnStory()
    story.burn(300, 500.0, rule=down("shop"))
    story.burn(300, 500.0)
    story.burn(1_500, 100.0, short={300: 0.0})
    story.burn(3_600, 100.0, short={300: 0.0, 1_800: 0.0})
    assert story.kinds() == ["trigger", "resolve"]
    assert not story.sent[0].incident.is_about_burn_rate


def test_a_burn_that_outlasts_the_paged_outage_pages():
    story = BurnStory()
    story.burn(300, 500.0, rule=down("shop"))
    story.burn(900, 20.0)
    assert [reason for kind, reason, _ in story.news() if kind == "trigger"][1:] == ["budget_burn"]


def test_a_mute_holds_the_page_back_until_it_ends():
    story = BurnStory()
    story.maintain("shop", 400)
    story.burn(390, 20.0)
    assert story.sent == []
    story.burn(60, 20.0)
    assert story.kinds() == ["trigger"]


def test_the_page_goes_to_the_services_team_and_holds_back_no_service_that_needs_it():
    story = BurnStory({"db": team("data"), "shop": {"needs": ["db"], **team("data")}, "blog": team("press")})
    story.burn(300, 20.0, service="db")
    story.burn(180, 20.0, service="db", rule=down("shop"))
    pages = [sent for sent in story.sent if sent.notify == "trigger" and sent.destination != "log"]
    assert [sent.incident.services for sent in pages] == [("db",), ("shop",)]
    assert len({sent.destination for sent in pages}) == 1


def test_a_restart_and_a_rename_keep_the_incident():
    story = BurnStory()
    story.burn(300, 20.0)
    story.restart({"store": {"every": "10s", "was": "shop"}}, cfa=RULES)
    story.burn(900, 20.0, service="store")
    assert story.kinds() == ["trigger"]
    assert [incident.services for incident in story.evaluator.incidents()] == [("store",)]


def test_a_page_that_was_resolved_by_hand_returns_only_after_the_short_window():
    story = BurnStory()
    story.burn(300, 20.0)
    story.act("resolve", story.sent[0].incident.id)
    story.burn(900, 20.0)
    assert story.messages() == [("trigger", 180), ("resolve", 300), ("trigger", 1_080)]


def test_an_account_that_is_gone_closes_without_an_all_clear():
    story = BurnStory()
    story.burn(300, 20.0, account="latency")
    story.burn(30, 0.0)
    assert story.text(story.sent[-1]).startswith("CLOSED latency burn rate of shop: no longer monitored")
