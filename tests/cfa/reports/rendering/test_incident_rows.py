"""An incident's row in the annex agrees with its page in the console. 99.99 % allows 259.2 s in 30 days."""

import html
import re
from dataclasses import replace

import msgspec
import pytest

from cfa.incidents.incident import Incident
from cfa.incidents.lifecycle import reopen_incident
from cfa.reports.generating.build import ReportTerms
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.report import Report
from dashboards.console import incident_page
from fivenines.analysis.frames import outage_frame
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.wire import api_incidents
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.traffic import FailedShare, FailingTraffic
from tests.cfa.reports.as_read import render
from tests.cfa.reports.from_rows import build_report
from tests.cfa.sample_report import WEEK, at, outage, record_of, table_rows

CHECK = MonitoredCheck(id="home", interval_seconds=5, timeout_seconds=5)
INVENTORY = Inventory(
    {name: MonitoredService(name=name, objective=0.9999, checks={name: CHECK}) for name in ("shop", "wiki")}
)
TERMS = ReportTerms(region="local", objective=0.9999, resources={}, inventory=INVENTORY)
BEGAN = at(1, 5)


def incident(began: int = BEGAN, service: str = "shop", **entry) -> Incident:
    """An incident of 50 s in which 74 % of the probes failed."""
    whole = outage(began, 50, 37, "", asked="POST /login", service=service)
    return replace(whole, affected=(replace(whole.affected[0], **entry),))


def of_traffic(summary: str, seconds: float, *parts: FailedShare) -> Incident:
    traffic = FailingTraffic(
        since=BEGAN, sources=(FailedShare("clients", 0.33),), part_label="tenant", worst_parts=parts
    )
    return incident(checks=(), summary=summary, downtime_seconds=seconds, traffic=traffic)


def report_of(one: Incident, recorded: Incident | None = None) -> Report:
    record = record_of(list(INVENTORY.services), [recorded or one], [(WEEK.start, WEEK.end)])
    listed = [ReportedIncident.of(one, INVENTORY)]
    # The annex lists incidents only if something is counted in requests, as the demo's store is.
    return build_report(TERMS, WEEK, table_rows("payments"), (), listed, now=WEEK.end + 7200, record=record)


def annex_rows(report: Report) -> list[str]:
    table = render(report).rpartition("<h3>Incidents</h3>")[2].partition("<tbody>")[2].partition("</tbody>")[0]
    return [" ".join(html.unescape(re.sub("<[^>]+>", " ", row)).split()) for row in table.split("</tr>")[:-1]]


def console_facts(one: Incident) -> str:
    shown = api_incidents.Incident(id=one.id, services=("shop",), affected=one.affected)
    services = {
        name: Service(name=name, objective=0.9999, downtime_allowed_seconds=259.2) for name in INVENTORY.services
    }
    facts = incident_page.build(shown, services, [], WEEK.end).facts
    return " ".join(" ".join(f"{fact.value} {fact.detail}" for fact in facts).split())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("one", "used"), [(incident(downtime_seconds=23), "8.9 %"), (of_traffic("33 % of requests fail", 14.3), "5.5 %")]
)
def test_the_budget_used_is_the_consoles(one, used):
    (row,) = annex_rows(report_of(one))
    assert row.endswith(f" {used} page")
    assert used in console_facts(one)


@pytest.mark.slow
def test_a_tenants_outage_says_whose_budget_it_used():
    one = of_traffic("tenant elm is down", 4.3, FailedShare("elm", 1, downtime_seconds=43))
    (row,) = annex_rows(report_of(one))
    assert "17 % of elm's, 1.7 % of shop's" in row
    assert "Downtime 43 s for elm, 4 s for the whole service" in row
    assert re.search("17 % of its .* 1.7 % of its", console_facts(one))


@pytest.mark.slow
def test_a_row_of_several_services_names_the_one_that_was_down_longest():
    shop, wiki = incident(downtime_seconds=23), incident(service="wiki", downtime_seconds=40)
    one = replace(shop, scope={}, services=("shop", "wiki"), affected=shop.affected + wiki.affected)
    (row,) = annex_rows(report_of(one))
    assert "15 % of wiki's" in row
    assert "15 %" in console_facts(one)


@pytest.mark.slow
def test_an_incident_of_an_older_release_takes_its_downtime_from_the_record():
    (row,) = annex_rows(report_of(incident(downtime_seconds=None)))
    assert row.endswith(" 14 % page")


@pytest.mark.slow
def test_an_open_incident_takes_its_downtime_so_far_from_the_record():
    stored = replace(incident(state="failing", until=None, downtime_seconds=15), state="open", closed_at=None)
    (row,) = annex_rows(report_of(stored, recorded=incident()))
    assert row.endswith(" 14 % so far page")


@pytest.mark.slow
def test_failed_probes_are_not_called_requests():
    (row,) = annex_rows(report_of(incident(downtime_seconds=23)))
    assert "requests" not in row
    assert "Downtime 23 s" in row


@pytest.mark.slow
def test_the_exported_figures_stay_the_detectors():
    one = incident(downtime_seconds=23)
    report = report_of(one)
    exported = report.outages[0]
    assert (exported.budget_burned, exported.failure_ratio) == (one.evidence.budget_burned, 0.74)
    assert msgspec.json.decode(msgspec.json.encode(report), type=Report).incidents == report.incidents


def reopened(first: Incident) -> Incident:
    later = incident(BEGAN + 200, downtime_seconds=45)
    return replace(later, earlier=reopen_incident(first, later.opened_at, later.first_failure_at).earlier)


@pytest.mark.slow
def test_each_episode_keeps_its_own_cause_and_cost():
    first = of_traffic("33 % of requests fail", 23.3)
    earlier, latest = annex_rows(report_of(reopened(first)))
    assert re.search("shop: 33 % of requests fail .* 9 % page", earlier)
    assert re.search("shop: HTTP 500 on POST /login .* 17 % page", latest)


@pytest.mark.slow
def test_an_episode_without_a_stored_description_does_not_borrow_the_later_one():
    earlier, _ = annex_rows(report_of(reopened(replace(incident(), affected=()))))
    assert "shop: an earlier episode" in earlier
    assert "HTTP 500" not in earlier


@pytest.mark.slow
def test_the_data_frame_gives_each_episode_its_own_title():
    report = report_of(reopened(of_traffic("33 % of requests fail", 23.3)))
    titles = outage_frame(report.incidents, WEEK)["title"].tolist()
    assert titles == ["shop: 33 % of requests fail", "shop: HTTP 500 on POST /login"]
