"""What the console and the terminal say about failing tenants and standing errors."""

import pytest

from cfa.reports.model.incidents import ReportedIncident
from cfa.services.history import incident_spans
from dashboards.console import incident_page, sources
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_services import Service, ServiceDetail, SourceFigures
from fivenines_core.wire.incident import UNCONFIRMED_ENDS, AffectedService, TimelineEntry
from fivenines_core.wire.traffic import FailedShare, FailingTraffic
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.dashboards.console.page_support import text_of
from tests.dashboards.real_engine import readers_of


def test_the_worst_tenants_cost_stands_beside_the_services():
    parts = (FailedShare("birch", 1, downtime_seconds=20), FailedShare("acme", 1, downtime_seconds=130))
    sources = (FailedShare("servers", 0.01),)
    traffic = FailingTraffic(
        since=0, sources=sources, status="HTTP 503", part_label="tenant", worst_parts=parts, part_count=12
    )
    affected = AffectedService(service="api", state="failing", scope={}, traffic=traffic, downtime_seconds=0.5)
    services = {"api": Service(name="api", downtime_allowed_seconds=260)}
    page = incident_page.build(Incident(id="i", services=("api",), affected=(affected,)), services, [], 130)
    costs = {fact.label: " ".join(fact.value.split()) for fact in page.facts[1:3]}
    assert costs == {"Downtime of tenant acme": "2 min 10 s", "Downtime of all of api": "under 1 s"}
    assert (page.parts_heading, [part.name for part in page.parts]) == (
        "Worst of 12 tenants",
        ["api/acme", "api/birch"],
    )
    assert ("Commonest status", "HTTP 503") in page.traffic


@pytest.mark.parametrize("reason", UNCONFIRMED_ENDS)
def test_an_end_without_a_recovery_is_only_closed(reason):
    ended = {"state": "recovered", "scope": {}, "since": 1, "until": 9, "end_reason": reason}
    incident = Incident(
        id="i",
        state="closed",
        services=("api", "shop"),
        affected=(AffectedService(service="api", **ended), AffectedService(service="shop", **ended)),
        timeline=(TimelineEntry(at=9, event="closed", severity="page", reason=reason),),
    )
    page = incident_page.build(incident, {}, [], 10)
    assert (page.timeline[0].event, page.services[0].mood) == ("Closed", "unknown")
    assert page.services[0].detail.startswith("closed after")


def test_a_services_page_says_that_some_replicas_cannot_be_read():
    service = ServiceDetail(name="api", at=0, sources=[SourceFigures(name="servers", targets=3, unreadable_targets=2)])
    assert sources.unreadable(service) == ["The counters of 2 of 3 servers cannot be read"]


@pytest.mark.slow
async def test_standing_errors_change_no_banner_and_are_no_outage(tmp_path):
    story = TrafficStory({"api": {"counters": COUNTED}}, every=10)
    story.per_second = {"acme": 400, "birch": 400}
    story.play(260, failing(0.003, part="acme"))
    (ticket,) = story.evaluator.incidents()
    async with readers_of(story.evaluator, tmp_path) as readers:
        page, _ = await readers.incident(ticket.id)
        assert "no outage, and page nobody" in text_of(page)
        assert "services/api/part?part=acme" in page
        assert "do-acknowledge" not in await readers.page("/")
        assert (await readers.fetch("/v1/status"))["state"] == "OK"
        assert "1 incident" not in await readers.status()
    assert ReportedIncident.of(ticket).outages_of("api") == []
    assert incident_spans([ticket], "api", range(2**32)) == []


@pytest.mark.slow
async def test_the_page_and_the_terminal_list_each_fault(tmp_path):
    story = TrafficStory()
    story.play(60)
    story.play(200, failing(1, part="elm"))
    story.play(60, lambda stream: stream.part != "acme")
    story.play(60, failing(1, part="elm"))
    async with readers_of(story.evaluator, tmp_path) as readers:
        page, shown = await readers.incident(story.sent[-1].incident.id)
    for text in (text_of(page), shown):
        assert "tenant elm is down; no recovery seen, paged after 39 s" in text
        assert "tenant birch is down; lasted 58 s, paged after 39 s" in text
