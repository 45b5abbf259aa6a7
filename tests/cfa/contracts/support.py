"""The figure of one day of requests under a contract."""

from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.customers import read_lines
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import Excuse
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.wire.part import parse_name
from tests.cfa.uptime.logged import DAY, WATCHED, ledger_of
from tests.cfa.uptime.uptime_support import START, inventory_of

HOUR = 3_600
REQUESTS = ("servers", "clients")


async def figure(counting, lines, *, name="shop/acme", period=(0, DAY), outages=(), rows=(), settings=None, **record):
    record = UptimeRecord(**{"watched": WATCHED} | record).with_outages(outages)
    calculator = UptimeCalculator(
        inventory_of(part_labels={"servers": "tenant"}, **settings or {}), record, START + DAY
    )
    customer = Customer(name="acme", title="", sla=Sla(name="sla", target=0.999, counting=counting), services=(name,))
    contract = ContractPeriod(customer, Period("2027-01-15", START + period[0], START + period[1]))
    line = parse_name(name)
    return (
        (await read_lines(calculator, ledger_of(lines, rows), contract.period, [line], [contract]))
        .figures(line, contract)
        .figure
    )


def work(start, end, **fields):
    return Excuse(START + start, START + end, **{"scope": {}} | fields)
