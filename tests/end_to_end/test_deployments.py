"""A deployment reaches the page, the console, the commands and the metrics, and nothing that is public."""

import json
import subprocess
from contextlib import contextmanager

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from tests.end_to_end.reload_support import FIVENINES, Setup, notifications, until
from tests.site import site

pytestmark = pytest.mark.end_to_end
VERSION = "4.18.2<i>"
PUBLIC_PATHS = ("/status/", "/status/summary.json", "/status/feed.atom")


@contextmanager
def killed_afterwards(setup):
    with subprocess.Popen([FIVENINES, "up", "--config", setup.file]) as process:
        try:
            yield
        finally:
            process.kill()


@pytest.mark.slow
def test_a_deployment_is_shown_to_the_team_and_outlasts_a_kill(tmp_path):
    with site() as shop, site() as hook:
        shop.headers = {"X-Version": "4.17.0"}
        service = {
            "url": shop.url(),
            "every": "500ms",
            "version_header": "X-Version",
            "notify": {"webhook": hook.url()},
        }
        setup = Setup(tmp_path, services={"shop": service})

        def command(*words, status=0):
            result = CliRunner().invoke(app, [*words, "--config", str(setup.file)])
            assert result.exit_code == status, result.output
            return result.output

        def listed():
            found = json.loads(setup.get("cfa", "/v1/deployments?service=shop"))["deployments"]
            return [(each["version"], each["source"], each["by"]) for each in found]

        with killed_afterwards(setup):
            until(lambda: shop.asked > 12)
            assert listed() == []
            shop.headers = {"X-Version": "4.18.0"}
            until(listed)
            assert "no service 'shpo'; try shop" in command("deployed", "shpo", "1", status=2)
            assert "the version is empty" in command("deployed", "shop", " ", status=2)
            recorded = json.loads(command("deployed", "shop", VERSION, "--by", "ci", "--json"))
            assert "recorded by ci" in command("deployed", "shop", VERSION, "--by", "a retry")
            shop.headers, shop.status = {"X-Version": VERSION}, 500
            until(lambda: notifications(hook, "trigger"))
            page = notifications(hook, "trigger")[0]
            assert page["deployments"] == [recorded]

        with setup.running(FIVENINES, "up"):
            until(lambda: json.loads(setup.get("cfa", "/ready")))
            assert listed() == [(VERSION, "operator", "ci"), ("4.18.0", "checks", None)]
            assert f"shop {VERSION} was deployed at" in command("incidents", "show", page["id"], status=1)
            metric = f'cfa_service_deployment_timestamp_seconds{{service="shop",version="{VERSION}"}}'
            assert metric in setup.get("cfa", "/metrics")
            assert "shop 4.18.2&lt;i&gt;, " in setup.get("console", f"/incidents/{page['id']}")
            until(lambda: "4.18.2&lt;i&gt; deployed, recorded by ci" in setup.get("console", "/services/shop?range=1h"))

            command("incidents", "publish", page["id"], "We are looking into it.", "--by", "ada")
            until(lambda: all("We are looking into it." in setup.get("console", path) for path in PUBLIC_PATHS))
            for text in (setup.get("cfa", "/v1/status-page"), *(setup.get("console", path) for path in PUBLIC_PATHS)):
                assert "4.18" not in text
                assert "deploy" not in text.lower()
