"""An incident's figures are those of its outages, and they name every tenant that was hit."""

import random

import pytest

from cfa.uptime.of_incident import hit_parts, outages_of
from tests.cfa.uptime.true_story import SERVICE, Fault, TrueStory

pytestmark = pytest.mark.slow


def random_faults(dice):
    faults = []
    start = 90
    for _ in range(dice.randint(1, 3)):
        end = start + dice.randint(40, 120)
        parts = dice.choice([(), (), ("acme",), ("birch", "cedar")])
        fails_checks = not parts and dice.random() < 0.3
        faults.append(
            Fault(start, end, 1.0 if fails_checks else dice.choice([0.5, 1.0]), parts, fails_checks=fails_checks)
        )
        start = end + dice.randint(60, 200)
    return [Fault(0, start, 0.001), *faults]


async def figures_of(story, incident):
    calculator, parts = await story.calculators()
    outages = outages_of(calculator, incident, SERVICE)
    return outages, {each.part: each for each in hit_parts(parts, incident, outages) if each}


async def test_a_small_tenant_that_no_alert_names_is_among_those_hit():
    story = TrueStory([Fault(90, 240, 0.5, ("acme", "birch", "dune"))]).play_until(400)
    _, parts = await figures_of(story, story.sent[0].incident.id)
    assert sorted(parts) == ["acme", "birch", "dune"]
    assert parts["dune"].failed_requests == pytest.approx(75, abs=1)
    assert parts["dune"].downtime_seconds == pytest.approx(75, abs=5)


@pytest.mark.parametrize(
    "seed", [*range(2), *(pytest.param(seed, marks=pytest.mark.proof(part="alerts")) for seed in range(2, 30))]
)
async def test_the_incidents_and_the_other_failures_add_up_to_each_downtime(seed):
    dice = random.Random(seed)
    faults = random_faults(dice)
    story = TrueStory(faults, seed=seed).play_until(faults[0].end + 60)
    by_incident = [await figures_of(story, each.id) for each in story.evaluator.incidents()]
    calculator, parts = await story.calculators()

    def rest(timeline, spans):
        rows = timeline.rows(*parts.period)
        return sum(row.downtime_seconds for row in rows if row.kind == "counted" or not spans(row))

    outages = [outage for own, _ in by_incident for outage in own]
    timeline = calculator.timeline(SERVICE)
    in_incidents = sum(outage.downtime_seconds for outage in outages)
    whole = timeline.downtime_in(*parts.period)
    assert in_incidents + rest(timeline, lambda row: row.incident) == pytest.approx(whole, abs=0.01)
    assert whole == pytest.approx(story.truth[SERVICE], rel=0.1, abs=5)

    for name in ("acme", "birch", "cedar"):
        hits = [hit[name] for _, hit in by_incident if name in hit]

        def is_hit(row, hits=hits):
            return any(hit.began_at <= row.began_at and row.ended_at <= hit.ended_at for hit in hits)

        timeline = parts.timeline(name)
        in_incidents = sum(hit.downtime_seconds for hit in hits)
        assert in_incidents + rest(timeline, is_hit) == pytest.approx(timeline.downtime_in(*parts.period), abs=0.01)
        assert in_incidents == pytest.approx(story.truth[name], rel=0.15, abs=10)
