"""An exclusion does what its preview says, outlasts a restart, and can be undone."""

import msgspec
import pytest

from fivenines.commands.display.exclusion_preview import preview_text
from fivenines_core.model.outage_id import outage_id
from fivenines_core.wire.api_exclusions import Preview
from fivenines_core.wire.part import Part
from tests.cfa.customers.closed_month import SLAS, closed_month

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


async def test_a_contracts_interval_can_be_excluded_where_our_own_figure_has_no_outage(tmp_path):
    strict = {"target": "99.9 %", "interval": "5m", "down_at": "0.01 %"}
    async with closed_month(tmp_path, slas=SLAS | {"premium": strict}) as site:
        report = await site.call("GET", f"/v1/customers/report?customer=cedar&period={site.month.name}&format=json")
        start = report["proof"][0]["start"][0]
        name = outage_id(Part("api", "cedar"), start, start + 300)
        assert (await site.call("GET", f"/v1/outages/{name}"))["outages"] == []

        change, *_ = (await site.call("GET", f"/v1/incidents/{name}/exclusions/preview"))["changes"]
        await site.call("POST", f"/v1/incidents/{name}/exclude", {"by": "ada", "reason": "their fault"})
        (line,) = (await site.rows())["cedar"]["lines"]
        assert change["after"].items() <= line.items()
        assert line["excluded_downtime_seconds"] == 300


async def test_the_preview_gives_a_credit_in_days(tmp_path):
    in_days = {"target": "99.9 %", "credits": {"99.9 %": "3 days"}}
    async with closed_month(tmp_path, slas=SLAS | {"standard": in_days}) as site:
        preview = await site.call("GET", f"/v1/incidents/{site.shared.id}/exclusions/preview?service=api/acme")
        assert "credit    3 days → none" in preview_text(msgspec.convert(preview, Preview))
