"""Which tenants the report names as hit harder than their service."""

from dataclasses import replace

import pytest

from cfa.reports.contracts.judging import empty_report
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.period import Period
from cfa.reports.model.report import ReportedPart, ServiceUptime
from cfa.reports.rendering.part_lines import hit_hardest, missed_parts_lines
from fivenines_core.model.contracts import Customer, Sla

NOBODY = Customer(name="", title="", sla=Sla(name="sla", target=0.999), services=())
EMPTY = empty_report(ContractPeriod(NOBODY, Period.parse("2026-W49")), now=0.0)


def tenant(name, seconds, **fields):
    figures = {"uptime_verdict": "missed", "downtime_seconds": seconds, "requests": 9, "failed_requests": 9} | fields
    return ReportedPart(service="api", label="tenant", part=name, objective=0.999, **figures)


def report_of(service_seconds, *parts, **fields):
    whole = ServiceUptime(service="api", objective=0.999, downtime_seconds=service_seconds, **fields)
    return replace(EMPTY, uptime=(whole,), parts=parts)


@pytest.mark.parametrize(
    ("service_seconds", "tenant_seconds", "is_named"),
    [(3_357, 3_320, False), (3_357, 3_600, False), (3_357, 4_500, True), (40, 70, False), (5, 700, True)],
)
def test_only_a_clear_difference_counts(service_seconds, tenant_seconds, is_named):
    assert ("elm" in hit_hardest(report_of(service_seconds, tenant("elm", tenant_seconds)), "api")) == is_named


def test_a_tenant_without_any_success_stands_out_unless_nobody_had_one():
    elm = tenant("elm", 10, has_only_failures=True)
    assert "elm" in hit_hardest(report_of(600, elm), "api")
    assert hit_hardest(report_of(600, elm, has_only_failures=True), "api") == ""


def test_the_summary_still_names_a_tenant_who_narrowly_missed_what_the_service_met():
    report = report_of(590, tenant("elm", 610))
    ((_, text),) = missed_parts_lines(report, explained=[])
    assert "missed only for elm" in text
    assert hit_hardest(report, "api") == ""
