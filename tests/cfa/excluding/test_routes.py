"""An exclusion does what its preview says, outlasts a restart, and can be undone."""

import pytest

from tests.cfa.customers.closed_month import closed_month

pytestmark = pytest.mark.slow


async def test_only_the_named_tenant_changes_and_as_announced(tmp_path):
    async with closed_month(tmp_path) as site:
        before = await site.rows()
        preview = await site.call("GET", f"/v1/incidents/{site.shared.id}/exclusions/preview?service=api/acme")
        of_acme, of_service = preview["changes"]
        assert (of_acme["customer"], of_service["service"]) == ("acme", "api")
        assert (of_acme["before"]["credit_percent"], of_acme["after"]["credit_percent"]) == (10, 0)

        await site.exclude(site.shared, "api/acme")
        await site.restart()
        after = await site.rows()
        line = after["acme"]["lines"][0]
        assert of_acme["after"].items() <= line.items()
        assert line["excluded_downtime_seconds"] == 3600
        assert [name for name in before if before[name] != after[name]] == ["acme"]

        await site.include(site.shared)
        assert await site.rows() == before


async def test_a_public_reason_for_one_tenants_outage_must_say_whom_it_is_for(tmp_path):
    async with closed_month(tmp_path) as site:
        path = f"/v1/incidents/{site.shared.id}"
        body = {"by": "ada", "reason": "their fault", "public_reason": "Acme broke its VPN"}
        reply = await site.engine("POST", f"{path}/exclude", body=body)
        assert reply.status == 422
        assert "--for api/NAME" in reply.text
        assert await site.call("GET", f"{path}/exclusions") == {"exclusions": []}
