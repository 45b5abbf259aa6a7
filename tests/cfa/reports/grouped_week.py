"""A week of services in groups, which only checks measure."""

import json

from msgspec import structs

from cfa.config.report import ReportConfig
from cfa.reports.generating.order import Order
from cfa.uptime.record import RecordedOutage
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_report import WEEK, record_of

ODD_TITLE = '<b>R&D</b>, "Ü" =1+1'
GROUPS = {"shop": "Storefront", "api": ODD_TITLE, "cart": "Storefront", "hooks": ODD_TITLE, "wiki": None}


def config_of(groups=GROUPS, **settings):
    services = {name: {"url": f"https://{name}.example/", "objective": 99.9} for name in groups}
    for name, group in groups.items():
        if group:
            services[name]["group"] = group
    return parse(json.dumps({"services": services, "time_zone": WEEK.zone, **settings}), "fivenines.yaml").cfa


def down(service, start, seconds):
    stretches = (Stretch(start, start + seconds),)
    return RecordedOutage(id=f"{service} {start}", service=service, started_at=start, stretches=stretches)


async def report_of(*outages, groups=GROUPS, terms=(), **report):
    record = record_of(groups, (), [(WEEK.start, WEEK.end + 3600)]).with_outages(outages)
    record = structs.replace(record, terms=terms)
    return await Order(config_of(groups), ReportConfig(**report), WEEK, WEEK.end + 3600, [], record).compute(Ledger([]))
