"""The public status page over real HTTP."""

from pathlib import Path

import pytest

from tests.dashboards import sample_services, samples
from tests.dashboards.conftest import console
from tests.dashboards.test_console_http import get


async def test_the_status_page_tells_customers_nothing_internal() -> None:
    """It has no address, zone, error, person or link into the console, not even when the alarm engine fails."""
    async with console(sample_services.bad_night()) as running:
        page = (await get(f"{running.url}/status"))[1]
        _, badge, headers = await get(f"{running.url}/status/badges/shop/availability.svg")
    async with console(
        samples.state("well") | {"status": samples.status(ready="?")}, public_services=["shop"]
    ) as running:
        blind = (await get(f"{running.url}/status"))[1]
    assert all(word in page for word in ("There is a disruption", "Disrupted", "ongoing"))
    assert "shop: 99.9679" in badge
    assert headers["Cross-Origin-Resource-Policy"] == "cross-origin"
    assert "No data" in blind
    internal = ("10.0.1.5", "az1", "HTTP 500", "/orders", "oncall", "canary", "budget", "engine", "<a ", '"/static')
    assert [word for word in internal if word in page + blind] == []


@pytest.mark.parametrize(("published", "status"), [([], 401), (["shop"], 200)])
async def test_closed_reading_opens_only_published_services(published: list[str], status: int, tmp_path: Path) -> None:
    """Nothing is public until it is named; other services and pages stay closed."""
    token = tmp_path / "token"
    token.write_text("s3cret")
    async with console(sample_services.bad_night(), read_token_file=token, public_services=published) as running:
        for path in ("/status", "/status/static/console.css", "/status/badges/shop/state.svg"):
            found = await get(running.url + path)
            assert (found[0], "carts" in found[1]) == (status, False)
        assert (await get(f"{running.url}/status/badges/carts/state.svg"))[0] == (404 if published else 401)
        for path in ("/", "/services/shop", "/api/status", "/reports/2025-W47/report.csv"):
            assert (await get(running.url + path))[0] == 401
