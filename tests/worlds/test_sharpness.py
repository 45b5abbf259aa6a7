"""The oracle notices when a message that was owed is lost, late or untrue, and when a downtime is halved."""

from pathlib import Path

import pytest

from tests.worlds.ci_seeds import CI_SHARDS
from tests.worlds.playing.play import play
from tests.worlds.plots.generate import generate
from tests.worlds.rules.allowances import Allowance
from tests.worlds.sharpness import measure
from tests.worlds.world import Destination, Event, Service, World

ROLES = ("page", "escalation", "fallback", "reminder", "all-clear")
LOSSES = {"downtime halved", *(f"{role} {damage}" for role in ROLES for damage in ("dropped", "delayed"))}
UNTRUTHS = {f"{part} misstated" for part in ("start", "end", "duration", "cost")}
DAMAGES = LOSSES | UNTRUTHS


@pytest.mark.slow
def test_every_damage_to_one_plain_outage_is_noticed():
    destinations = (
        Destination("chat", "slack"),
        Destination("pager", "pagerduty"),
        Destination("broken", fallback="spare"),
        Destination("spare", team=None),
        Destination("manager", team=None),
    )
    events = Event(5, "503", "broken", 1000), Event(10, "error", "oak", 200)
    scores = measure([play(World((Service("oak", remind=60),), destinations, events, 290, escalation=30))])
    assert scores.keys() == DAMAGES
    assert {name: score for name, score in scores.items() if score.noticed < score.done} == {}


@pytest.mark.proof(part="sharpness")
def test_most_damage_to_generated_worlds_is_noticed():
    """Not all can be: where outages overlap or probes were lost, the promises allow more than one outcome."""
    scores = measure(play(generate(seed)) for seed in CI_SHARDS[0])
    assert scores.keys() == DAMAGES
    for names in (LOSSES, UNTRUTHS):  # apart, so that one cannot make up for the other
        assert sum(scores[name].noticed for name in names) >= 0.9 * sum(scores[name].done for name in names), scores
    assert {name: score for name, score in scores.items() if score.noticed < 0.7 * score.done} == {}


@pytest.mark.parametrize("allowance", Allowance, ids=lambda allowance: allowance.name)
def test_a_rule_uses_each_allowance(allowance):
    rules = [path.read_text() for path in Path(__file__).parent.rglob("*.py") if not path.name.startswith("test_")]
    assert any(f"Allowance.{allowance.name}" in text for text in rules)
