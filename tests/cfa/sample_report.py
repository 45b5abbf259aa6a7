"""A made-up month of three services, and its report: for tests and for the pictures in the docs."""

import shutil
from collections.abc import Iterator
from pathlib import Path

from cfa.config.slow import SlowObjective
from cfa.incidents.incident import Incident, IncidentEvidence, RecoveryEvidence, TimelineEntry
from cfa.reports.build import ReportTerms, build_report
from cfa.reports.model import Report, ReportedIncident
from cfa.reports.page import render
from cfa.reports.period import Period
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.observation import OperationClass, Outcome, Vantage
from fivenines_core.wire.series import Series

WEEK = Period.parse("2026-W50", "Europe/Berlin")
OBJECTIVES = {"shop": 0.999, "payments": 0.9995, "search": 0.995}


def at(day: int, hour: int, minute: int = 0) -> int:
    """Day 0 is the week's Monday."""
    return WEEK.start + day * 86400 + hour * 3600 + minute * 60


FAILURES = {
    "shop": {
        at(-19, 3): 150,
        at(-5, 9): 280,
        at(1, 14, 40): 100,
        at(1, 14, 45): 100,
        at(1, 14, 50): 40,
        at(3, 8, 40): 24,
    },
    "payments": {at(-9, 11): 60, at(4, 18): 300, at(4, 18, 5): 210},
    "search": {at(2, 4): 1},
}


def rows(service: str) -> Iterator[IntervalRow]:
    """A check a second; Thursday morning is slow, and the canary is off for a while on Saturday."""
    series = Series(
        vantage=Vantage.CANARY,
        host="canary",
        zone="local",
        operation=OperationClass.CHECK,
        table=service,
        endpoint=service,
    )
    for start in range(at(-23, 0), WEEK.end, 300):
        if not at(5, 2) <= start < at(5, 2, 25):
            bad, slow = FAILURES[service].get(start, 0), 200 * (at(3, 8) <= start < at(3, 9))
            latency = (0, 0, 0, 0, 0, 0, 300 - bad - slow, 0, 0, 0, slow, 0, 0)
            counts = {Outcome.SUCCESS: 300 - bad, Outcome.SERVER_FAULT: bad}
            yield IntervalRow(series=series, start=start, version=1, counts=counts, latency=latency)


def outage(began: int, seconds: int, failures: int, summary: str, note: str, **scope: str) -> Incident:
    """A page that was closed 40 s after its last failure."""
    noted = TimelineEntry(at=began + 60, event="noted", severity="page", reason="note", by="on-call", note=note)
    return Incident(
        id=f"i-{began}",
        state="closed",
        severity="page",
        scope=scope,
        operations=("check",),
        side="client",
        opened_at=began + 2,
        first_failure_at=began,
        paged_at=began + 2.4 * seconds / failures,
        closed_at=began + seconds + 40,
        reason="failing",
        summary=f"{summary}, {100 * failures // seconds} % since 12:00:00; {failures} of {seconds} attempts",
        evidence=IncidentEvidence(failures=failures, attempts=seconds),
        recovery=RecoveryEvidence(last_failure_at=began + seconds, quiet_seconds=40, successes=40),
        timeline=(noted,),
    )


INCIDENTS = (
    outage(at(1, 14, 40), 720, 240, "shop, az1 (10.0.1.5): HTTP 500 on POST /orders", "The database's disk was full.", service="shop", zone="az1"),
    outage(at(3, 8, 40), 120, 24, "shop: no answer in time on GET /health", "Release 2.14.0, rolled back.", service="shop"),
    outage(at(4, 18), 510, 510, "payments: certificate expired", "Renewal is automatic now.", service="payments"),
)  # fmt: skip


def sample(*services: str) -> Report:
    """The report of these services."""
    terms = ReportTerms(region="local", objective=0.9999, tables=OBJECTIVES, slow={"shop": SlowObjective(limit_ms=500)})
    incidents = [ReportedIncident.of(one) for one in INCIDENTS if one.scope["service"] in services]
    return build_report(terms, WEEK, [row for name in services for row in rows(name)], (), incidents, now=at(7, 8))


def draw(path: Path) -> None:
    """The shop's page, without the annex, as a PNG."""
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=shutil.which("chromium")).new_page()
        page.set_content(render(sample("shop")))
        page.add_style_tag(content=".annex { display: none; } body { padding-bottom: 1rem; }")
        page.locator("body").screenshot(path=path)
