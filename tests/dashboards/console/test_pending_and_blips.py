"""How the console and the terminal show a service that has not paged yet, its blips and its budget."""

import io
from typing import Any

import aiohttp
import pytest
from msgspec import convert
from rich.console import Console, RenderableType

from dashboards.console import overview
from fivenines.commands.display.overview import render_service_detail
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_services import Service, ServiceDetail
from tests.dashboards.conftest import console
from tests.dashboards.sample_services import row
from tests.dashboards.samples import NOW, state

BLIP = {
    "id": "i-blip",
    "title": "shop: HTTP 502 on GET /",
    "first_failure_at": NOW - 906,
    "closed_at": NOW - 900,
    "duration_seconds": 6,
}
PENDING = row(
    "shop", 6, state="degraded", since=NOW - 4, pending_seconds=4.2, page_after_seconds=30.0, kind="service",
    page_after_reason="recent_short_outage", budget_remaining=-40.0, full_budget_remaining=0.88, watched_since=1_766_707_200.0,
    traffic={"servers": {"good": 990, "bad": 10, "availability": 0.99}}, blips=[BLIP], blips_total=1, watched_seconds=7200,
)  # fmt: skip
FACTS = ("for 4 s, pages at 30 s", "43 min 6 s", "in the 2 h measured", "10 of 1")
DETAILS = ("Pages after 30 s of downtime, because it had an outage of under two minutes", "shop: HTTP 502 on GET /")


def printed(view: RenderableType) -> str:
    output = io.StringIO()
    Console(file=output, width=120).print(view)
    return output.getvalue()


def test_the_terminal_shows_the_countdown_the_rule_and_the_blips() -> None:
    text = printed(
        render_service_detail(read(PENDING | {"at": NOW, "matrix": [], "parts": [], "windows": {}}, ServiceDetail))
    )
    assert [fact for fact in (*FACTS, *DETAILS) if fact not in text] == []


@pytest.mark.slow
async def test_the_console_shows_the_same() -> None:
    async with console(state("well") | {"services": [PENDING]}) as running, aiohttp.ClientSession() as session:
        home, detail = [
            (await (await session.get(running.url + path)).text()).replace("\xa0", " ")
            for path in ("/", "/services/shop")
        ]
    assert [fact for fact in FACTS if fact not in home] == []
    assert [fact for fact in (*FACTS, *DETAILS) if fact not in detail] == []


@pytest.mark.parametrize("changes", [{"state": "maintenance"}, {"state": "failing"}, {"pending_seconds": None}])
def test_only_a_pending_service_counts_down(changes: dict[str, Any]) -> None:
    assert overview.page_countdown(convert(PENDING | changes, Service)) == ""
