"""A customer's report for one day of requests, under any contract. The day begins at 08:00 UTC."""

from cfa.config.supplier import Supplier
from cfa.customers.documents import pack, unpack
from cfa.reports.contracts.judging import empty_report, judged_by_contract
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.customers import read_lines
from cfa.reports.generating.public import public_report
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import ExclusionNote, Excuse
from fivenines_core.model.contracts import Counting, CreditTier, Customer, Sla, Threshold
from tests.cfa.uptime.logged import DAY, WATCHED, ledger_of, steady
from tests.cfa.uptime.uptime_support import START, inventory_of

HOUR = 3_600
NORTHWIND = Supplier(name="Northwind")
BY_MINUTES = Counting(interval="1m", down_at=Threshold(0.05))
IN_PERCENT = (CreditTier(0.999, percent=10), CreditTier(0.99, percent=25))
IN_DAYS = (CreditTier(0.999, days=1), CreditTier(0.99, days=7))
AS_MULTIPLE = (CreditTier(1.0, multiple=10),)


def sla(counting=BY_MINUTES, **terms):
    return Sla(name="sla", counting=counting, **{"target": 0.999, "credits": IN_PERCENT} | terms)


def down_in(*spans):
    """Return a ledger with a request every ten seconds for four hours. Those in the spans fail."""
    return ledger_of(steady("acme", range(0, 4 * HOUR, 10), [second for span in spans for second in range(*span)]))


def excluded(start, end, public_reason="Load test"):
    note = ExclusionNote(by="kim", reason="private", public_reason=public_reason)
    return Excuse(START + start, START + end, scope={}, note=note)


async def report_under(
    terms, ledger, *, names=("shop/acme",), period=(0, DAY), outages=(), supplier=NORTHWIND, **record
):
    """Return the report as it is stored."""
    now = START + DAY + HOUR
    record = UptimeRecord(**{"watched": WATCHED} | record).with_outages(outages)
    calculator = UptimeCalculator(inventory_of(part_labels={"servers": "tenant", "clients": "tenant"}), record, now)
    customer = Customer(name="acme", title="Acme Inc.", sla=terms, services=names)
    contract = ContractPeriod(customer, Period("2027-01-15", START + period[0], START + period[1]))
    lines = await read_lines(calculator, ledger, contract.period, customer.covered, [contract])
    report = judged_by_contract(empty_report(contract, now), customer.covered, contract, lines, {})
    return unpack(pack(public_report(report, supplier)))
