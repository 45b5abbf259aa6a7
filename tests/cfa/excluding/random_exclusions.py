"""Exclude a tenant's outage in random stories: ``python -m tests.cfa.excluding.random_exclusions FIRST STOP``."""

import asyncio
import random
import sys
from collections import Counter

from msgspec import structs

from cfa.excluding.preview import Proposal, changes_by
from cfa.incidents.actions import OperatorAction
from cfa.incidents.exclusions import after_action
from cfa.reports.generating.customers import read_lines
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.outage_id import outage_id
from fivenines_core.wire.part import parse_name
from tests.cfa.uptime.true_story import PER_SECOND, SERVICE, Fault, TrueStory
from tests.cfa.world import START

SECONDS = 1_800
NOW = START + SECONDS
MONTH = Period.containing(START, "month", "UTC")
LINES = (SERVICE, *(f"{SERVICE}/{part}" for part in PER_SECOND))


class ExclusionStory(TrueStory):
    """One ``tenant`` has an outage: alone, beside another's, or with everybody. It may come back."""

    def __init__(self, seed: int) -> None:
        choose = random.Random(seed)
        every = {"servers": choose.choice([5, 15, 15, 30, 60])}
        if choose.random() < 0.5:
            every["clients"] = choose.choice([5, 15, 15, 30, 60])
        self.tenant, neighbour = choose.sample(list(PER_SECOND), 2)
        self.usual_share = choose.choice([0, 0, 0.0002, 0.001])
        start = choose.randrange(350, 650)
        end = start + choose.choice([45, 100, 200, 400])
        share = choose.choice([0.3, 1.0, 1.0])
        hit = choose.choice([(self.tenant,), (self.tenant,), (self.tenant, neighbour), ()])
        retries = choose.choice([1, 1, 3, 8]) if share == 1 else 1
        is_at_balancer = not hit and "clients" in every and choose.random() < 0.5
        fails_checks = not hit and share == 1 and choose.random() < 0.5
        faults = [Fault(0, SECONDS, self.usual_share)]
        faults.append(Fault(start, end, share, hit, retries, is_at_balancer, fails_checks))
        if choose.random() < 0.3:
            returns_at = end + choose.choice([20, 60])
            faults.append(Fault(returns_at, returns_at + 100, share, hit, retries, is_at_balancer, fails_checks))
        if choose.random() < 0.4:
            since = start + choose.randrange(-150, 150)
            faults.append(Fault(since, since + 200, parts=(neighbour,)))
        super().__init__(faults, every=every, seed=seed)
        self._undelivered = []
        self.play_until(choose.randrange(start, end + 200)).restart()
        self.play_until(SECONDS)

    def deliver(self, location, readings) -> None:
        """Pass on the probes of five seconds together, which is quicker."""
        self._undelivered += readings
        if self.second % 5 == 0:
            super().deliver(location, self._undelivered)
            self._undelivered = []

    async def excluded_times(self):
        """Respond as a ledger without exclusions does."""
        return []

    def totals(self, *query, **options):
        """Respond as the ledger does."""
        return self._ledger.totals(*query, **options)

    def record(self, exclusions=()):
        """Return the engine's record with these exclusions."""
        return structs.replace(self.evaluator.uptime_record(MONTH.start, []), excluded=exclusions)

    async def timelines(self, exclusions=()):
        """Read the timelines afresh, as a report does."""
        calculator = UptimeCalculator(self.config.cfa.inventory, self.record(exclusions), NOW)
        lines = await read_lines(calculator, self, MONTH, list(map(parse_name, LINES)))
        return {name: lines.timeline(parse_name(name)) for name in LINES}

    async def figures(self, exclusions=()):
        """Return the month's figures of the service and of each tenant."""
        timelines = await self.timelines(exclusions)
        return {name: timeline.uptime(MONTH.start, MONTH.end, 0.999) for name, timeline in timelines.items()}

    async def preview(self, exclusions):
        """Return the announced downtime of the lines that would change."""
        proposal = Proposal(
            services=frozenset([SERVICE]),
            start=START,
            end=NOW,
            of_incidents=exclusions,
            of_ledger=(),
            recorded_times=(),
        )
        changes = await changes_by(proposal, self.config.cfa, self.record(), self, NOW)
        return {change.service: change.after.downtime_seconds for change in changes}

    def incidents(self) -> list[str]:
        """Return the incidents that name the tenant, or are about everybody."""
        record = self.record()
        outages = [*record.outages.get(SERVICE, {}).values(), *record.failing_times.get(SERVICE, {}).values()]
        is_of_everybody = not self.faults[1].parts
        return sorted(
            {each.incident for each in outages if each.incident and (is_of_everybody or self.tenant in each.parts)}
        )

    async def outages(self) -> list[str]:
        """Return the ids of the tenant's outages."""
        own = f"{SERVICE}/{self.tenant}"
        rows = (await self.timelines())[own].outage_rows(MONTH.start, MONTH.end)
        return [outage_id(parse_name(own), row.began_at, row.ended_at) for row in rows]

    def after(self, kind, ids, exclusions=()):
        """Return the exclusions once these incidents or outages are excluded for the tenant, or included again."""
        for incident in ids:
            action = OperatorAction(kind=kind, by="ada", object_id=incident, services=(f"{SERVICE}/{self.tenant}",))
            exclusions = after_action(exclusions, action, NOW)
        return exclusions


async def problems(story: ExclusionStory, ids: list[str]) -> list[str]:
    """Return the promises that the exclusion breaks."""
    own = f"{SERVICE}/{story.tenant}"
    exclusions = story.after("exclude", ids)
    before = await story.figures()
    after = await story.figures(exclusions)
    found = [f"{name} changed" for name in LINES if name not in (SERVICE, own) and before[name] != after[name]]

    # The usual failures stay. They come as whole requests, which weigh much for a quiet tenant.
    usual_seconds = story.usual_share * SECONDS + 3 / PER_SECOND[story.tenant] if story.usual_share else 0
    if after[own].downtime_seconds > usual_seconds:
        found.append(f"{after[own].downtime_seconds} of {before[own].downtime_seconds} s are left")
    if after[SERVICE].downtime_seconds > before[SERVICE].downtime_seconds + 0.01:
        found.append(f"the service rose from {before[SERVICE].downtime_seconds} to {after[SERVICE].downtime_seconds} s")
    if any(line.planned_downtime_seconds for line in after.values()):
        found.append("it is called planned work")

    taken_seconds = before[own].downtime_seconds - after[own].downtime_seconds
    listed = (await story.timelines(exclusions))[own].exclusions(MONTH.start, MONTH.end)
    for stated_seconds in (after[own].excluded_downtime_seconds, sum(row.downtime_seconds for row in listed)):
        if abs(stated_seconds - taken_seconds) > 0.01:
            found.append(f"{taken_seconds} s are taken off, and {stated_seconds} s stated")

    changed = [name for name in LINES if before[name].downtime_seconds != after[name].downtime_seconds]
    if await story.preview(exclusions) != {name: after[name].downtime_seconds for name in changed}:
        found.append("the preview differs")
    if await story.figures(story.after("include", ids, exclusions)) != before:
        found.append("undoing differs")
    return found


async def main(first: int, stop: int) -> None:
    """Print the stories with a problem, and a summary."""
    counts: Counter[str] = Counter()
    for seed in range(first, stop):
        story = ExclusionStory(seed)
        for kind, ids in {"incidents": story.incidents(), "outages": await story.outages()}.items():
            if not ids:
                counts[f"without {kind}"] += 1
            elif found := await problems(story, ids):
                counts[f"wrong by {kind}"] += 1
                print(seed, kind, story.tenant, story.every, "; ".join(found), flush=True)
            else:
                counts[f"right by {kind}"] += 1
    print(dict(counts))


if __name__ == "__main__":
    asyncio.run(main(*map(int, sys.argv[1:])))
