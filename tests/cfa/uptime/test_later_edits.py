"""No later edit of the settings changes a finished period's verdicts, credits or groups."""

import json
import random
from dataclasses import replace

import msgspec
import pytest

from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.terms import Terms, TermsHistory
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import Source
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_requests import reading

HOUR = 3_600
DAY = 24 * HOUR
WEEK = Period.parse("2026-W06")
NOW = WEEK.end + 90 * DAY
SERVICES = ("api", "app", "files")
CUSTOMERS = ("acme", "birch", "cedar")
SECTIONS = {"servers": "counters", "clients": "clients"}
COUNTING = ({}, {"down_at": "5 %"}, {"interval": "period"}, {"combined": True})


def some_service(dice, name):
    service = {"url": f"https://{name}.example/", "objective": dice.choice([99, 99.9]), "group": dice.choice("AB")}
    sources = dice.sample(list(SECTIONS), dice.randint(1, 2))
    for source in sources:
        service[SECTIONS[source]] = {"log": f"{name}-{source}.log", "part": "tenant"}
    service["uptime_from"] = dice.sample(["checks", *sources], dice.randint(1, 2))
    return service | dice.choice([{}, {"notify": "none"}])


def some_sla(dice):
    target = dice.choice(["99 %", "99.9 %"])
    return {"target": target, "credits": {target: dice.choice(["10 %", "25 %"])}, "every": "week"} | dice.choice(
        COUNTING
    )


def some_customer(dice, name, services):
    used = dice.sample(list(services), dice.randint(1, min(2, len(services))))
    return {"sla": dice.choice(["one", "two"]), "services": [dice.choice([each, f"{each}/{name}"]) for each in used]}


def edit(dice, settings):
    """Add, change or remove something, but no contract's dates."""
    services = settings["services"]
    customers = settings["customers"]
    match dice.choice(["service", "no service", "customer", "no customer", "sla", "time zone"]):
        case "service":
            name = dice.choice([*SERVICES, "new"])
            services[name] = some_service(dice, name)
        case "no service" if len(services) > 1:
            del services[dice.choice(list(services))]
            for name, customer in customers.items():
                if any(line.partition("/")[0] not in services for line in customer["services"]):
                    customers[name] = some_customer(dice, name, services)
        case "customer":
            name = dice.choice(CUSTOMERS)
            customers[name] = some_customer(dice, name, services)
        case "no customer" if customers:
            del customers[dice.choice(list(customers))]
        case "sla":
            settings["slas"][dice.choice(["one", "two"])] = some_sla(dice) | {"every": dice.choice(["week", "month"])}
        case "time zone":
            settings["time_zone"] = dice.choice(["UTC", "Asia/Tokyo", "America/New_York"])


class Company:
    """Each source of each service has seen an outage of its own in the week."""

    def __init__(self, dice):
        self.settings = {
            "services": {name: some_service(dice, name) for name in SERVICES},
            "slas": {"one": some_sla(dice), "two": some_sla(dice)},
            "customers": {name: some_customer(dice, name, SERVICES) for name in CUSTOMERS},
        }
        self.terms = []
        self.reload(WEEK.start - DAY)
        readings = []
        outages = []
        for name, service in self.config.inventory.services.items():
            start = dice.randrange(WEEK.start, WEEK.end - DAY, HOUR)
            stretches = (Stretch(start, start + dice.choice([60, 1800])),)
            outages.append(RecordedOutage(id=name, service=name, started_at=start, stretches=stretches))
            for source in service.part_labels:
                for tenant in CUSTOMERS:
                    readings += requests_of(dice, f"{name}/{tenant}", source)
        self.ledger = Ledger([], readings)
        week = [(WEEK.start, WEEK.end)]
        by_service = dict.fromkeys(SERVICES, week)
        self.record = UptimeRecord(watched=WatchedTime(week, by_service, by_service)).with_outages(outages)

    def reload(self, now):
        """Record the settings, in the form in which they are stored."""
        self.config = parse(json.dumps(self.settings), "fivenines.yaml").cfa
        changes = list(TermsHistory(self.terms, self.config.inventory.renames).changes(self.config, now))
        self.terms += msgspec.json.decode(msgspec.json.encode(changes), type=list[Terms])

    async def results(self):
        """Return what the week's report and its statements say."""
        record = msgspec.structs.replace(self.record, terms=self.terms)
        report = await compute_report(self.config, WEEK, self.ledger, [], NOW, record=record)
        rows = await CustomerFigures(self.config, record, NOW).rows(self.ledger, WEEK.in_zone(self.config.report_zone))
        return {
            "services": {line.service: line for line in report.uptime if line.service in SERVICES},
            "parts": report.parts,
            "groups": {group.title: replace(group, services=set(group.services)) for group in report.groups},
            "at risk": [(row.name, row.lines) for row in report.customers_at_risk],
            "statements": {row.name: (row.start, row.end, row.target, row.lines) for row in rows},
        }


def requests_of(dice, part, source):
    start = dice.randrange(WEEK.start, WEEK.end - DAY, DAY) + HOUR
    readings = [reading(part, at, 10, good=10) for at in range(WEEK.start, WEEK.end, DAY // 2)]
    readings += [reading(part, at, 10, failed=10) for at in range(start, start + dice.choice([60, 900]), 10)]
    readings.append(reading(part, start + 900, 10, good=10))
    if source == "servers":
        return readings
    return [replace(each, series=msgspec.structs.replace(each.series, source=Source.CUSTOMER)) for each in readings]


@pytest.mark.parametrize("seed", range(4))
async def test_no_later_edit_changes_a_finished_week(seed):
    dice = random.Random(seed)
    company = Company(dice)
    before = await company.results()
    assert len(before["statements"]) == len(CUSTOMERS)
    now = WEEK.end
    for _ in range(2):
        for _ in range(6):
            now += dice.choice([60, DAY, 7 * DAY])
            edit(dice, company.settings)
            company.reload(now)
        assert await company.results() == before
