"""An incident's figures and its table of tenants, from a real collector, alarm engine and console."""

import csv
import io

import pytest

from cfa.services import incident_downtime
from tests.cfa.customers.closed_month import closed_month

pytestmark = pytest.mark.slow


async def test_each_tenant_that_was_hit_is_listed_with_the_downtime_that_counts(tmp_path, monkeypatch):
    monkeypatch.setattr(incident_downtime, "PATIENT_SECONDS", 120)
    monkeypatch.setattr(incident_downtime, "REST_FACTOR", 0)
    async with closed_month(tmp_path) as site:

        async def seconds_by_tenant():
            incident = await site.call("GET", f"/v1/incidents/{site.shared.id}")
            return {each["part"]: (each["downtime_seconds"], each["excused_seconds"]) for each in incident["parts"]}

        assert await seconds_by_tenant() == {"acme": (3600, 0), "birch": (600, 0)}
        await site.exclude(site.shared, "api/birch")
        assert await seconds_by_tenant() == {"acme": (3600, 0), "birch": (0, 600)}

        download = await site.console("GET", f"/incidents/{site.shared.id}/parts.csv")
        rows = csv.DictReader(io.StringIO(download.text))
        assert [(row["part"], float(row["downtime_seconds"])) for row in rows] == [("acme", 3600), ("birch", 0)]
        assert (await site.engine("GET", "/v1/incidents/i-none/parts.csv")).status == 404
