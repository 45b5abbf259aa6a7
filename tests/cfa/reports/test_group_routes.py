"""The engine's routes limit a report to a group, and refuse one that does not exist."""

import aiohttp
import pytest

from cfa.reports.generating.fetching import fetch_report
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.process_support import config_for
from tests.cfa.reports.grouped_week import ODD_TITLE, config_of


@pytest.mark.slow
async def test_a_group_is_chosen_by_its_title_and_never_falls_back_to_all_services(tmp_path):
    async with collector(tmp_path / "ledger") as client:
        grouped = config_for(tmp_path, client.base).model_copy(update={"inventory": config_of().inventory})
        async with engine(grouped) as config, aiohttp.ClientSession() as session:
            url = f"http://{config.host}:{config.port}"
            report = await fetch_report(url, "2026-W40", query={"group": ODD_TITLE})
            assert (report.title, report.services) == (ODD_TITLE, ("api", "hooks"))
            async with session.get(f"{url}/v1/report/last-week?group=Storefront") as response:
                assert "<h1>Storefront</h1>" in await response.text()
            for query, problem in {
                "?week=2026-W40&group=Storefrnt": "did you mean 'Storefront'",
                "?week=2026-W40&group=": "there is no group",
                "?week=2026-W40&group=Storefront&public=true": "cannot be combined",
                "/this-week?group=Storefrnt": "there is no group",
            }.items():
                async with session.get(f"{url}/v1/report{query}") as response:
                    assert response.status == 400
                    assert problem in await response.text()
