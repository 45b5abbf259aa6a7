"""Locked-out tenants are shown as refused, and neither as failed nor as healthy."""

import time

import msgspec
import pytest
from rich.console import Console

from fivenines.commands.display.part_views import parts_lines
from fivenines.commands.display.views import breakdown_table
from fivenines_core.wire.api_parts import Parts
from fivenines_core.wire.api_services import ServiceComponent, ServiceDetail, WindowCounts
from tests.cfa.detectors.traffic.tenants_story import THREE, TenantsStory, get
from tests.dashboards import samples
from tests.dashboards.console.page_support import missing, pages, text_of
from tests.dashboards.real_engine import readers_of
from tests.dashboards.sample_traffic import tenants


@pytest.mark.slow
async def test_the_incident_says_that_their_requests_were_refused(tmp_path):
    story = TenantsStory().serve(260, get(403))
    async with readers_of(story.evaluator, tmp_path) as readers:
        readers.engine.now = lambda: story.evaluator.at
        page, _ = await readers.incident(story.sent[-1].incident.id)
    text = " ".join(text_of(page).split())
    assert "acme (100 % refused)" in text
    assert "100 % of its requests were refused" in text
    assert "of its requests failed" not in text


@pytest.mark.slow
@pytest.mark.parametrize("refused", [THREE, THREE[:1]], ids=["page", "ticket"])
def test_parts_are_listed_as_locked_out_while_a_message_says_so(refused):
    story = TenantsStory().serve(150, get(403, refused))
    assert story.evaluator.traffic.locked_out_parts("api") == []
    assert story.serve(110, get(403, refused)).evaluator.traffic.locked_out_parts("api") == list(refused)
    assert story.serve(70).evaluator.traffic.locked_out_parts("api") == []


async def test_the_list_of_parts_marks_them():
    answers = tenants(time.time())
    answers["parts"]["locked_out"] = ["acme"]
    (listing,) = await pages(samples.state("well") | answers, "/services/shop/parts")
    assert not missing(listing, "acme ✕ Refused now")
    lines = [line.plain for line in parts_lines(msgspec.convert(answers["parts"], Parts))]
    assert "Refused now, which is not downtime: acme." in lines


def test_the_terminal_marks_them_and_lists_them_first(capsys):
    windows = {name: WindowCounts() for name in ("5m", "1h", "1d", "30d")}
    parts = [
        ServiceComponent(scope={"table": f"api/{name}"}, source="server", windows=windows) for name in ("acme", "elm")
    ]
    service = ServiceDetail(name="api", has_uptime=True, windows=windows, parts=parts, locked_out=["elm"])
    Console().print(breakdown_table(service))
    first, second = [line for line in capsys.readouterr().out.splitlines() if "(servers)" in line]
    assert "elm (servers) ✖ refused now" in first
    assert "refused" not in second
