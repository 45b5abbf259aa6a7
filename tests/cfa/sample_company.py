"""A made-up week of eight services and a job, with three incidents: for tests and for the picture in the docs."""

import asyncio
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from cfa.incidents.incident import Incident
from cfa.reports.generating.compute import compute_report
from cfa.reports.model.audience import OPERATORS, Audience
from cfa.reports.model.report import Report, ReportedIncident
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage
from fivenines.config import load
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.incident import TimelineEntry
from fivenines_core.wire.series import Reading
from tests.cfa.reports.as_read import render
from tests.cfa.sample_report import WEEK, at, outage, record_of
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.collector.samples import make_series

SETTINGS = """
time_zone: Europe/Berlin
services:
  shop: {title: Online shop, url: "https://shop.example/", objective: 99.9, needs: [postgres]}
  postgres: {title: Database, url: "https://postgres.example/", objective: 99.5}
  cache: {url: "https://cache.example/", objective: 99.9}
  wiki: {url: "https://wiki.example/", objective: 99.9}
  sales: {title: Sales data API, url: "https://sales.example/", objective: 99.9}
  calendar: {title: Calendar, url: "https://calendar.example/", objective: 99.9}
  smtp: {url: "https://smtp.example/", objective: 99.9}
  search: {url: "https://search.example/", objective: 99.9}
  backup: {heartbeat: {every: 24h, token_file: token}}
"""
UPDATE = "Orders work again."


def _shared_incident() -> Incident:
    cause = outage(at(5, 18, 5), 840, 840, "Disk full; alert added.", 503, service="postgres")
    shop = outage(at(5, 18, 5), 840, 840, "", service="shop", router="10.1.2.3")
    updates = (
        TimelineEntry(at=at(5, 19), event=event, severity="page", reason=event, by="on-call", note=text)
        for event, text in (("published", UPDATE), ("published", "Sent by mistake."), ("retracted", None))
    )
    *response, note = cause.timeline
    return replace(
        cause,
        services=("postgres", "shop"),
        affected=cause.affected + shop.affected,
        timeline=(*response, note, *updates),
    )


INCIDENTS = (
    outage(at(1, 9, 12), 130, 130, "Restarted.", 502, service="calendar"),
    _shared_incident(),
    outage(at(5, 18, 40), 180, 180, "", asked="POST /login", service="shop"),
)
SHORT_AND_PLANNED = (
    RecordedOutage(id="b", service="shop", started_at=0, stretches=(Stretch(at(2, 3), at(2, 3) + 10),), is_blip=True),
    RecordedOutage(id="p", service="shop", started_at=0, stretches=(Stretch(at(6, 2, 5), at(6, 2, 25)),)),
)


class Ledger(CountedLedger):
    """A ledger of five-minute rows, and of readings with their slots."""

    def __init__(self, rows: Sequence[IntervalRow], readings: Sequence[Reading] = ()) -> None:
        super().__init__(readings, rows)

    async def unobserved(self, start, end):
        """No probe was missed."""
        return []

    async def excluded_times(self):
        """Nothing is excluded."""
        return []


def _rows(service: str, outages: Sequence[RecordedOutage], step: int) -> Iterator[IntervalRow]:
    for zone in ("frankfurt", "dublin"):
        series = make_series(
            operation=OperationClass.CHECK, resource=service, check=f"{service}-health", zone=zone, partition=None
        )
        for start in range(WEEK.start, WEEK.end, step):
            down = sum(max(0, min(one.ended_at, start + step) - max(one.stretches[0].start, start)) for one in outages)
            counts = {Outcome.SUCCESS: (step - down) // 10, Outcome.SERVER_FAULT: down // 10}
            yield IntervalRow(series=series, start=start, version=1, counts=counts)


async def company_report(folder: Path, audience: Audience = OPERATORS, step: int = 86400) -> Report:
    """The week's report. The ledger has a row every ``step`` seconds."""
    (folder / "fivenines.yaml").write_text(SETTINGS)
    (folder / "token").write_text("0123456789abcdef" * 2)
    config = load(folder / "fivenines.yaml").cfa
    names = [name for name, service in config.inventory.services.items() if service.checks]
    work = Excuse(at(6, 2), at(6, 3), {"service": "shop"})
    record = record_of(names, INCIDENTS, [(WEEK.start, at(7, 8))], [work]).with_outages(SHORT_AND_PLANNED)
    rows = [row for name in names for row in _rows(name, list(record.outages.get(name, {}).values()), step)]
    incidents = [ReportedIncident.of(one, config.inventory) for one in INCIDENTS]
    return await compute_report(config, WEEK, Ledger(rows), incidents, at(7, 8), record=record, audience=audience)


def draw(path: Path) -> None:
    """The summary and the list of services, as a PNG."""
    from playwright.sync_api import sync_playwright

    with tempfile.TemporaryDirectory() as folder:
        report = asyncio.run(company_report(Path(folder)))
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=shutil.which("chromium")).new_page()
        page.set_content(render(report))
        page.add_style_tag(content="#services ~ * { display: none; } body { padding-bottom: 1rem; }")
        page.locator("body").screenshot(path=path)
