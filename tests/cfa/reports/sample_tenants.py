"""A made-up month of an API with two tenants. Everything that acme must not learn of holds one of the ``MARKERS``."""

from dataclasses import replace

from cfa.migrations.readers.traffic_outages import OldOutage
from cfa.reports.generating.compute import compute_report, incidents_needed_from
from cfa.reports.model.audience import Audience
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.incident import TimelineEntry
from fivenines_core.wire.progress import LostTime
from fivenines_core.wire.series import Series
from tests.cfa.migrations.old_outages import with_migrated
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_report import outage
from tests.cfa.sample_requests import reading

SETTINGS = """
services:
  api:
    title: Orders API
    objective: 99.95
    checks: https://api.example/health
    counters: {scrape: "api.example:9090", total: requests_total, bad: 'code=~"5.."', part: tenant}
  shop: {title: Online shop, url: "https://shop.example/", objective: 99.9}
"""
CONFIG = parse(SETTINGS, "fivenines.yaml").cfa
YEAR = Period.parse("2026")
MONTH = Period.parse("2026-02")
DAY = 86_400
ZEBRA_FAILS = MONTH.start + 3 * DAY + 9 * 3600 + 17 * 60
ACME_FAILS = ZEBRA_FAILS + 1380
CHECKS_FAIL = MONTH.start + 11 * DAY + 14 * 3600
WORK_ON_ZEBRA = MONTH.start + 17 * DAY + 3 * 3600 + 41 * 60
WORK_ON_ACME = MONTH.start + 20 * DAY + 2 * 3600
TO_ACME = "Your orders go through again."
TO_ALL = "A faulty release has been rolled back."


def _update(text: str, to: str, page: str) -> TimelineEntry:
    entry = TimelineEntry(at=ACME_FAILS, event="published", severity="page", reason="published", by="marker-person")
    return replace(entry, note=text, services=(to,), pages=(page,))


def _incident(began: int, seconds: int, *updates: TimelineEntry) -> ReportedIncident:
    incident = outage(
        began, seconds, seconds, "marker-note", asked="GET /marker-path", service="api", router="10.9.8.7"
    )
    return ReportedIncident.of(replace(incident, timeline=(*incident.timeline, *updates)), CONFIG.inventory)


def _down(start: int, seconds: int, share: float = 1.0) -> tuple[Stretch]:
    return (Stretch(start, start + seconds, share),)


def _row(tenant: str, start: int, good: int, bad: int = 0) -> IntervalRow:
    series = Series(
        source=Source.SERVER, host="a", zone="marker-zone", operation=OperationClass.CHECK, resource=f"api/{tenant}"
    )
    return IntervalRow(series=series, start=start, version=1, counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad})


SHARED = _incident(
    ZEBRA_FAILS, 7351, _update("marker-update", "api/zebra", "marker-page"), _update(TO_ACME, "api/acme", "acme")
)
OF_CHECKS = _incident(CHECKS_FAIL, 240, _update(TO_ALL, "api", "/status"))
OUTAGES = (
    OldOutage(
        id=str(ZEBRA_FAILS),
        service="api",
        started_at=ZEBRA_FAILS,
        stretches=_down(ZEBRA_FAILS, 7351, 0.5),
        source="servers",
        incident=SHARED.id,
        parts={"zebra": _down(ZEBRA_FAILS, 7351), "acme": _down(ACME_FAILS, 600)},
        is_limited_to_parts=True,
    ),
    RecordedOutage(
        id=str(CHECKS_FAIL),
        service="api",
        started_at=CHECKS_FAIL,
        stretches=_down(CHECKS_FAIL, 240),
        summary="marker-response",
        incident=OF_CHECKS.id,
    ),
)
FAILURES_IN_WORK = [reading("api/zebra", at, 10, failed=10) for at in range(WORK_ON_ZEBRA, WORK_ON_ZEBRA + 2710, 10)]
WINDOWS = (
    Excuse(WORK_ON_ZEBRA, WORK_ON_ZEBRA + 2713, {"service": "api", "table": "api/zebra"}),
    Excuse(WORK_ON_ACME, WORK_ON_ACME + 1800, {"service": "api", "table": "api/acme"}),
)
ROWS = (
    _row("zebra", YEAR.start, 1000),
    _row("zebra", MONTH.start, 918_273 - 2710),
    _row("acme", MONTH.start, 1000),
    *(_row("acme", MONTH.start + DAY + 300 * number, 975, 25) for number in range(4)),
)
ACMES_DOWNTIME = 30 + 600 + 240

MARKERS = (
    *("zebra", "tenants", "918273", SHARED.id, OF_CHECKS.id, "10.9.8.7"),
    *(f"marker-{what}" for what in ("person", "note", "path", "response", "zone", "update", "page")),
    *(str(WORK_ON_ZEBRA), "Feb 03:41", "2713", "45 min 13 s", "2710"),
)
MARKERS_OF_ZEBRAS_OUTAGE = (str(ZEBRA_FAILS), "Feb 09:17", "7351", "3675.5", "1 h 1 min")
"""It is downtime of the whole service too."""


async def tenants_report(
    *names: str, public: bool = True, period: Period = MONTH, now: float = YEAR.end + 3600, rows=ROWS, unscraped=()
) -> Report:
    """The report of these services and parts, which were watched all year."""
    always = [(YEAR.start, now)]
    watched = WatchedTime(always, {"api": always, "shop": always}, {"api": always})
    for span in unscraped:
        watched.lose("api", "servers", LostTime(*span, "unscraped"))
    record = UptimeRecord(since=incidents_needed_from(period, now), watched=watched, windows=WINDOWS)
    record = with_migrated(record, OUTAGES)
    ledger = Ledger(rows, FAILURES_IN_WORK if rows else ())
    audience = Audience(services=names, public=public)
    return await compute_report(CONFIG, period, ledger, [SHARED, OF_CHECKS], now, record=record, audience=audience)
