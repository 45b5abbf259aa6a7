"""Weeks of a quiet log with outages of days, and the figures of any period in them."""

import random
from collections import defaultdict

import numpy as np
from msgspec import structs

from cfa.reports.contracts.lines import Lines
from cfa.reports.generating.customers import read_lines
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator
from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Requests
from collector.logs.verdicts import Verdict
from fivenines.config import parse
from fivenines.log_report.building import LogLedger
from fivenines.log_report.record import record_of
from fivenines_core.wire.part import parse_name
from fivenines_core.wire.recorded_times import RecordedTime

HOUR = 3_600
DAY = 24 * HOUR
WEEK = 7 * DAY
MONDAY = Period.parse("2026-W36").start
"""31 August 2026."""
CONFIG = parse("services: {api: {objective: 99.9 %, clients: {log: pushed, part: host}}}", "fivenines.yaml").cfa
PAUSES = {"calm": 900, "quiet": 2 * HOUR, "rare": 10 * HOUR, "idle": 2 * DAY}
"""The mean seconds between each tenant's requests."""


def random_requests(seed, days):
    """Return the time, the tenant and the success of each request. A monitor succeeds, so no outage is total."""
    dice = random.Random(seed)
    end = MONDAY + days * DAY
    requests = [(at, "monitor", True) for at in (MONDAY, end - 1)]
    for tenant, pause in PAUSES.items():
        errors = dice.choice([0.001, 0.05, 0.3])
        starts = [dice.randrange(MONDAY, end) for _ in range(2)]
        dead = [range(start, start + dice.choice([3, 8, 40]) * pause) for start in starts]
        for at in dice.choices(range(MONDAY, end), k=days * DAY // pause):
            # A caller often tries again at once.
            for tried_at in (at, at + dice.choice([3, 30]))[: dice.choice([1, 2])]:
                works = dice.random() >= errors and not any(tried_at in time for time in dead)
                requests.append((min(tried_at, end - 1), tenant, works))
            if not works and tenant != "calm":
                requests.append((at, "monitor", True))
    return sorted(requests)


def slots_in_lasting_runs(requests, tenant):
    """Return the starts of a tenant's slots that lie in a lasting run, by the manual's words and nothing else."""
    slots = defaultdict(lambda: [0, 0])
    for at, name, works in requests:
        if name == tenant:
            slots[at // 10 * 10][works] += 1
    down = set()
    for unit, longest_silence in ((60, HOUR), (HOUR, DAY), (DAY, WEEK)):
        runs = [[]]
        for at, (_, good) in sorted(slots.items()):
            if good or (runs[-1] and at - runs[-1][-1] > longest_silence):
                runs.append([])
            if not good:
                runs[-1].append(at)
        for run in runs:
            if len({at // unit for at in run}) >= 5:
                down.update(range(run[0], run[-1] + 10, 10))
    return down


def recorded(name, start, end, kind="downtime"):
    return RecordedTime(
        id=f"{start} {end}", kind=kind, service=name, start=start, end=end, at=end, by="ada", reason="nginx was dead"
    )


class CountedLedger(LogLedger):
    """It notes each time that was asked for."""

    asked = ()

    async def totals(self, kind, start, end, parts="all"):
        """Note the query, and respond."""
        self.asked += ((kind, parts, start, end),)
        return await super().totals(kind, start, end, parts)


class QuietLog:
    """A log of the service api, as of the time ``now``."""

    def __init__(self, requests, now=None):
        times, tenants, works = zip(*requests, strict=True)
        names = sorted(set(tenants))
        columns = dict.fromkeys(Requests._fields, np.zeros(len(times)))
        columns |= {"ended_at": np.array(times, float), "part": np.searchsorted(names, tenants)}
        columns["verdict"] = np.where(works, Verdict.GOOD, Verdict.FAILED)
        sums = IntervalSums()
        sums.add(Requests(**columns))
        self.sums = sums
        self.ledger = CountedLedger("api", names, sums)
        self.record = record_of("api", sums)
        self.now = now or max(times) + DAY
        self.names = [f"api/{name}" for name in names]

    def calculator(self, **record):
        """Return a book without counts."""
        return UptimeCalculator(CONFIG.inventory, structs.replace(self.record, **record), self.now)

    async def lines(self, start, end, **record) -> Lines:
        """Read a period."""
        period = Period("some days", start, end)
        return await read_lines(self.calculator(**record), self.ledger, period, list(map(parse_name, self.names)))

    async def downtime(self, start, end, **record):
        """Return the downtime of the service and of each tenant, from a reading of only this period."""
        lines = await self.lines(start, end, **record)
        figures = {name: lines.timeline(parse_name(name)).uptime(start, end, 0.999) for name in ("api", *self.names)}
        return {name: each.downtime_seconds or 0.0 for name, each in figures.items()}
