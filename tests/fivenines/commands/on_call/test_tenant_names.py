"""A tenant is typed and shown as api/acme, and stored as a table."""

import json

import pytest

from cfa.incidents.renaming import with_current_names
from cfa.incidents.silence import Mute, matches
from collector.api.ledger import ExclusionRequest, build_exclusion
from fivenines.commands.display.views import mute_text
from fivenines_core.model.part_scopes import exact_services, stored_scope, typed_scope, with_services_of_parts
from fivenines_core.model.renames import Renames
from fivenines_core.wire import api_monitoring
from fivenines_core.wire.api_reading import read
from tests.dashboards.customer_outage import customer_outage


@pytest.mark.parametrize("names", ["api", "blog,shop", "api/acme", "api/a*,api/birch,shop/cart/items", "api/a[,]b"])
def test_a_scope_is_shown_as_it_was_typed(names):
    typed = {"service": names, "zone": "az1"}
    stored = stored_scope(typed)
    assert typed_scope(stored) == typed_scope(with_services_of_parts(stored)) == typed


@pytest.mark.parametrize("scope", [{"service": "blog,api/acme"}, {"service": "api/acme", "table": "api/elm"}])
def test_a_scope_that_would_lose_a_name_is_refused(scope):
    with pytest.raises(ValueError, match="part"):
        stored_scope(scope)


def test_a_comma_separates_tenants_unless_it_is_in_a_name():
    names = ["api/Acme, Inc.", "api/birch", "api/Acme", "api"]
    assert [name for name in names if matches("table", exact_services(names[:2]), name)] == names[:2]
    assert [name for name in names if matches("table", "api/Acme, Inc.", name)] == names[:1]


def test_each_tenant_follows_a_renamed_service():
    stored = {"scope": {"table": "api/acme,shop/cart,api/elm"}}
    renamed = with_current_names(stored, Mute, Renames({"api": "core"}))
    assert renamed["scope"] == {"table": "core/acme,shop/cart,core/elm"}


def test_an_exclusion_takes_a_tenant_as_its_service():
    request = ExclusionRequest(reason="move", who="ann", start=1, end=2, where={"service": "api/Acme, Inc."})
    assert build_exclusion(request, [], at=3).where == (("table", "api/Acme, Inc."),)


@pytest.mark.slow
async def test_the_commands_take_and_show_tenants(tmp_path):
    tenants = "api/acme,api/birch"
    async with customer_outage(tmp_path) as outage:
        assert (await outage.command("incidents", "--service", "api/birch")).exit_code == 1
        assert (await outage.command("incidents", "--service", "api/acme")).exit_code == 0
        ack = ("incidents", "ack", outage.incident, "--service")
        assert (await outage.command(*ack, "api/acme")).exit_code == 2
        assert "acknowledged: api in" in (await outage.command(*ack, "api/birch")).output

        for command, enclosing in (("silence", {}), ("maintenance", {"service": "api"})):
            for key in ("service", "table"):
                added = await outage.command(
                    command, "add", "--scope", f"{key}={tenants}", "--for", "1h", "--anyway", "--json"
                )
                assert json.loads(added.stdout)["scope"] == {"table": tenants, **enclosing}
                assert f"  service={tenants}  " in mute_text(read(json.loads(added.stdout), api_monitoring.Mute))

        past = ("--start", "2020-01-01T10:00:00Z", "--for", "1h", "--exclude")
        hint = await outage.command(
            "maintenance", "add", "--scope", "service=api", "--scope", f"table={tenants}", *past
        )
        assert [line.split()[4] for line in hint.stderr.splitlines()[3:]] == ["api/acme", "api/birch"]
        assert "incidents exclude ID --for api/acme --for api/birch " in hint.stderr
