"""A service that is renamed during an outage keeps its incident, its history and its recipients."""

import json

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from tests.end_to_end.reload_support import FIVENINES, Setup, failures, notifications, until
from tests.site import site

pytestmark = pytest.mark.end_to_end


@pytest.mark.slow
def test_a_service_is_renamed_by_a_reload_and_restarted_without_was(tmp_path):
    with site() as shop, site() as hook:
        service = {"url": shop.url(), "every": "500ms", "notify": {"webhook": hook.url()}}
        setup = Setup(tmp_path, services={"shop": service})

        def command(*words):
            result = CliRunner().invoke(app, [*words, "--config", str(setup.file)])
            assert result.exit_code == 0, result.output
            return result.output

        def summary():
            return json.loads(setup.get("cfa", "/v1/status-page"))

        with setup.running(FIVENINES, "up"):
            shop.status = 500
            until(lambda: notifications(hook, "trigger"))
            page = notifications(hook, "trigger")[0]["id"]
            command("incidents", "ack", page, "--by", "ada")
            before = failures(setup, "shop")
            command("silence", "add", "--scope", "service=shop", "--severity", "watch", "--for", "1h", "--by", "ada")
            setup.write(services={"market": service})
            warnings = command("config", "check")
            assert ("add 'was: shop'" in warnings, "has no effect: there is no service 'shop'" in warnings) == (
                True,
                True,
            )
            assert setup.reload(0, services={"market": service | {"was": "shop"}})["warnings"] == []
            assert failures(setup, "market") >= before > 0
        setup.write(services={"market": service})
        with setup.running(FIVENINES, "up"):
            incident = json.loads(setup.get("cfa", f"/v1/incidents/{page}"))
            assert (incident["state"], incident["acknowledged_by"], incident["services"]) == ("open", "ada", ["market"])
            assert json.loads(setup.get("cfa", "/v1/silences"))["silences"][0]["scope"] == {"service": "market"}
            assert [row["name"] for row in summary()["services"]] == ["market"]
            assert setup.get("console", "/status/badges/shop/state.svg").count("market")
            shop.status = 200
            until(lambda: notifications(hook, "resolve"))
        # A slow restart also sends a ticket about the gap.
        posts = [body for _, body in hook.posts if body["incident"]["category"] != "monitoring"]
        assert [(body["notify"], body["incident"]["id"]) for body in posts if body["notify"] != "update"] == [
            ("trigger", page),
            ("resolve", page),
        ]
