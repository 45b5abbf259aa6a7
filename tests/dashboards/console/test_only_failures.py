"""A tenant without a single success has no percentage, and its estimated downtime stands apart."""

import time

import msgspec
from rich.console import Console

from fivenines.commands.display.part_views import render_part
from fivenines_core.wire.api_parts import PartWithOutages
from tests.dashboards import samples
from tests.dashboards.console.page_support import missing, pages
from tests.dashboards.sample_traffic import tenants


def dead_tenant():
    answers = tenants(time.time())
    basis = {"failed_requests": 89, "estimated_downtime_seconds": 3600}
    answers["part"] |= basis | {"uptime": 0.0, "uptime_estimated": True, "has_only_failures": True, "requests": 89}
    answers["part"]["outages"][0] |= basis | {"summary": "100 % of requests failed", "seen_by": ["servers"]}
    answers["parts"]["parts"] = [answers["part"]]
    return answers


async def test_the_console_says_that_all_requests_failed():
    paths = ("/services/shop/parts", "/services/shop/part?part=acme")
    listing, own = await pages(samples.state("well") | dead_tenant(), *paths)
    assert not missing(listing, "all 89 requests failed", "1 h of it estimated")
    assert not missing(own, "All 89 requests failed objective", "1 h of it estimated · 89 failed requests")


def test_the_terminal_says_that_all_requests_failed(capsys):
    Console(width=200).print(render_part(msgspec.convert(dead_tenant()["part"], PartWithOutages)))
    shown = capsys.readouterr().out
    assert "all 89 requests failed   missed" in shown
    assert "1 h of it estimated; 89 failed requests" in shown
