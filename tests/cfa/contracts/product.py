"""A product of several services, and acme's contract for some of them. The times are seconds from 08:00 UTC."""

import random
import re
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path

import yaml
from msgspec import structs

from cfa.customers.documents import pack, unpack
from cfa.reports.contracts.judging import empty_report, judged_by_contract
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.rows import customer_row
from cfa.reports.generating.customers import read_lines
from cfa.reports.generating.public import public_report
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import ExclusionNote, Excuse
from cfa.uptime.record import WatchedTime
from fivenines.config.slas import SlaSettings
from fivenines_core.model.contracts import Customer
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading, Series
from tests.cfa.reports.sample_contracts import NORTHWIND
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.cfa.uptime.quiet_weeks import recorded
from tests.cfa.uptime.uptime_support import START, outage

HOUR = 3_600
DAY = 24 * HOUR
GUIDE = Path(__file__).parents[3] / "docs/guide/contracts.md"
TITLES = {"api": "API", "app": "Web app", "files": "Files", "search": "Search"}


@dataclass
class Product:
    """What happened to the services in a period."""

    period: Period = field(default_factory=lambda: Period("2027-01-15", START, START + DAY))
    readings: list = field(default_factory=list)
    outages: list = field(default_factory=list)
    excuses: list = field(default_factory=list)
    records: list = field(default_factory=list)
    watched_until: dict = field(default_factory=dict)

    def serve(self, service, seconds, *down, failing=()):
        """Add acme's requests. Those in the spans ``down`` fail, and so do the ``failing`` ones."""
        failing = {*failing, *(second for span in down for second in range(*span))}
        outcomes = Counter((second // 10 * 10, second in failing) for second in seconds)
        series = Series(
            source=Source.SERVER, host="web", zone="az1", operation=OperationClass.CHECK, resource=f"{service}/acme"
        )
        for (second, has_failed), count in outcomes.items():
            counts = {Outcome.SERVER_FAULT if has_failed else Outcome.SUCCESS: count}
            self.readings.append(Reading(series=series, at=START + second, counts=counts))
        return self

    def fail_checks(self, service, start, end, share=1.0):
        """Add an outage of a service's checks."""
        self.outages.append(structs.replace(outage("checks", start, end, share, incident=None), service=service))
        return self

    def plan_work(self, service, start, end):
        """Add planned work."""
        self.excuses.append(Excuse(START + start, START + end, {"service": service}))
        return self

    def exclude(self, service, start, end, reason="Load test"):
        """Add an exclusion."""
        note = ExclusionNote(by="kim", reason="private", public_reason=reason)
        self.excuses.append(Excuse(START + start, START + end, {"service": service}, note=note))
        return self

    def record(self, name, start, end, reason="", kind="downtime"):
        """Add downtime that an operator has entered, or another kind of record."""
        self.records.append(structs.replace(recorded(name, START + start, START + end, kind), public_reason=reason))
        return self

    async def read(self, sla, names):
        """Return the contract's period and its lines."""
        now = self.period.end + HOUR
        spans = {name: [(self.period.start, self.watched_until.get(name, self.period.end))] for name in TITLES}
        watched = WatchedTime([(self.period.start, self.period.end)], spans, spans)
        record = UptimeRecord(watched=watched, windows=self.excuses, recorded_times=self.records)
        inventory = Inventory({name: _service(name) for name in TITLES})
        calculator = UptimeCalculator(inventory, record.with_outages(self.outages), now)
        contract = ContractPeriod(Customer(name="acme", title="Acme Inc.", sla=sla, services=names), self.period)
        ledger = CountedLedger(self.readings, ())
        return contract, await read_lines(calculator, ledger, self.period, contract.customer.covered, [contract])

    async def statement(self, sla, *names, supplier=NORTHWIND):
        """Return acme's row of the list, and the report as it is stored."""
        contract, lines = await self.read(sla, names)
        empty = empty_report(contract, lines.calculator.at)
        report = public_report(judged_by_contract(empty, empty.covered, contract, lines, {}), supplier)
        return customer_row(contract, report, lines), unpack(pack(report))


def _service(name):
    checks = {name: MonitoredCheck(id=name, interval_seconds=1, timeout_seconds=1)}
    return MonitoredService(
        name=name, title=TITLES[name], objective=0.999, checks=checks, part_labels={"servers": "tenant"}
    )


def recipes():
    """Return the guide's contracts that can be combined, and the additions that it suggests."""
    blocks = map(yaml.safe_load, re.findall(r"(?s)```yaml\n(.*?)```", GUIDE.read_text()))
    written = {name: terms for block in blocks for name, terms in block.get("slas", {}).items()}
    del written["builds"]
    written["series"] = written["premium"] | {"min_outage": "10m", "min_requests": 5}
    written["premium with checks"] = written["premium"] | {"uptime_from": None, "max_maintenance": "10m"}
    written["hourly"] = written["storage"] | {"interval": "1h"}
    written["own"] = {"target": "99.9 %", "max_maintenance": "10m"}
    return {name: SlaSettings.model_validate(terms | {"combined": True}).sla(name) for name, terms in written.items()}


def eventful_product(seed):
    """Return two days with background errors, quiet times, outages and excuses, most of them around the first's end."""
    dice = random.Random(seed)
    product = Product(period=replace(Product().period, end=START + 2 * DAY))

    def some_time(longest):
        start = dice.choice([0, DAY - HOUR]) + dice.randrange(2 * HOUR)
        return start, start + dice.randrange(5, longest)

    for service in ("api", "app", "files"):
        for start in (*range(0, 2 * HOUR, 700), *range(DAY - HOUR, DAY + HOUR, 700)):
            seconds = dice.sample(range(start, start + 700), dice.choice([0, 3, 60, 300]))
            share = dice.choice([0, 0.005, 0.005, 0.1, 1])
            product.serve(service, seconds, failing=[second for second in seconds if dice.random() < share])
        product.fail_checks(service, *some_time(900), share=dice.choice([1.0, 0.5]))
        product.record(dice.choice([service, f"{service}/acme"]), *some_time(400))
        product.plan_work(service, *some_time(900)).exclude(service, *some_time(900))
    return product, tuple(dice.choice([service, f"{service}/acme"]) for service in ("api", "app", "files"))
