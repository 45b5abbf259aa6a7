"""A running `up` with only web checks has imported no optional feature."""

import json
import subprocess
import sys

import pytest

from tests.architecture import slow_shop
from tests.ports import free_port

OPTIONAL = {
    "canary": "dynamodb joining probes.function reporting.jetstream",
    "cfa": "api.openapi customers.contract_pages customers.subscriptions delivery.fire_drills deployments "
    "dynamodb pagerduty reports standby",
    "cluster": "api contract node storage",
    "collector": "audit clients.metric_receivers dynamodb.bulk.storage dynamodb.sdk export gateway.routes history "
    "jetstream logs scrape",
    "dashboards": "boards rules subscribing",
    "fivenines": "analysis backup dynamodb guessing importing kubernetes log_report practice",
}
PROGRAM = """
import asyncio, json, sys
from pathlib import Path
from fivenines.commands.running import up

async def main():
    async with up.run_monitoring(up.make_reloader(None, None)):
        log = Path(".fivenines/cfa/pages.log")
        while not (log.exists() and log.read_text()):
            await asyncio.sleep(0.1)
        Path("modules.json").write_text(json.dumps(list(sys.modules)))

asyncio.run(main())
"""


@pytest.mark.slow
def test_a_web_check_pages_without_importing_optional_features(tmp_path):
    settings = {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
    settings["canary"] = {"admin_ports": {"local": free_port()}}
    settings["services"] = {"shop": {"url": f"http://127.0.0.1:{free_port()}/", "page_after": "1s"}}
    settings["notify"] = {"webhook": f"http://127.0.0.1:{free_port()}/"}
    (tmp_path / "fivenines.yaml").write_text(json.dumps(settings))
    subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, check=True, timeout=120)
    imported = json.loads((tmp_path / "modules.json").read_text())
    optional = {f"{package}.{name}" for package, names in OPTIONAL.items() for name in names.split()}
    assert "cfa.detectors.checks" in imported
    assert not optional.intersection(imported)
    assert not {"apprise", "google.protobuf", "promql_parser"}.intersection(imported)


@pytest.mark.slow
def test_a_service_with_tenants_pages_as_slow_without_importing_the_code_for_tables(tmp_path):
    slow_shop.write_settings(tmp_path)
    subprocess.run([sys.executable, "-c", slow_shop.PROGRAM], cwd=tmp_path, check=True, timeout=180)
    assert "cfa.dynamodb" not in slow_shop.check_page_and_counts(tmp_path)
