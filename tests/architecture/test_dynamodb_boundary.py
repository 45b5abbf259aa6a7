"""What only DynamoDB, the bundled store and the drills need can be skipped, and even deleted."""

import json
import os
import re
import shutil
import subprocess
import sys
from datetime import UTC, datetime, timedelta

import pytest

from tests.architecture import slow_shop
from tests.architecture.source_tree import PACKAGES, ROOT
from tests.ports import free_port

MARKED = (
    "canary/dynamodb",
    "cfa/dynamodb",
    "collector/dynamodb",
    "fivenines/dynamodb",
    "fivenines/practice",
    "fivenines_core/dynamodb",
    "cluster",
)
STORE_SETTINGS = "cluster/config"
"""The store's settings are a section of the one configuration file, so they are always loaded."""
RE_EXPORTS = ("collector/bulk", "collector/customers")
WIRING = {
    "canary/running/dynamodb_wiring.py",
    "cfa/engine/dynamodb_wiring.py",
    "collector/dynamodb_wiring.py",
    "fivenines/embedded/dynamodb_wiring.py",
}
LEADS_THERE = re.compile(
    r"""
    ^\ *(?:lazy\ )?(?:from|import)\ (?:\w+\.(?:dynamodb|practice)\b|cluster\b(?!\.config)|collector\.(?:bulk|customers)\b)
    | ^\ *(?:lazy\ )?from\ \w+\ import\ .*\b(?:dynamodb|practice)\b
    | "(?:dynamodb|practice)\.[\w.]+:\w+"  # a command that is imported by its name
    """,
    re.MULTILINE | re.VERBOSE,
)

WITHOUT_BULK_COUNTERS = """
class BulkCounters:
    def __init__(self, *_): ...
    def add_routes(self, *_, **__): ...
    async def start(self): ...
    run = close = start

build_sdk_listener = audit_bulk_counters = None
"""
WATCH_UNTIL_PAGED = """
import asyncio
from pathlib import Path
from fivenines.commands.running import up

async def main():
    assert Path(up.__file__).is_relative_to(Path("source").resolve())
    async with up.run_monitoring(up.make_reloader(None, None)):
        log = Path(".fivenines/cfa/pages.log")
        while not (log.exists() and log.read_text()):
            await asyncio.sleep(0.1)
    print(log.read_text())

asyncio.run(main())
"""


def lies_in(path, folders):
    return any(path.is_relative_to(ROOT / folder) for folder in folders)


def test_each_package_reaches_the_marked_folders_at_one_wiring_point():
    sources = [path for package in PACKAGES for path in (ROOT / package).rglob("*.py")]
    outside = [path for path in sources if not lies_in(path, (*MARKED, *RE_EXPORTS, "collector/column_batch.py"))]
    leading_there = [path for path in outside if LEADS_THERE.search(path.read_text(encoding="utf-8"))]
    assert {str(path.relative_to(ROOT)) for path in leading_there} == WIRING


@pytest.fixture
def run_without_marked_folders(tmp_path):
    """A function that runs Python on a copy of the source, in which only one wiring point had to be changed."""
    copy = tmp_path / "source"
    for package in PACKAGES:
        shutil.copytree(ROOT / package, copy / package)
    for folder in (*MARKED, *RE_EXPORTS):
        shutil.rmtree(copy / folder)
    shutil.copytree(ROOT / STORE_SETTINGS, copy / STORE_SETTINGS)
    (copy / "cluster/__init__.py").touch()  # or the installed package would be found first
    (copy / "collector/dynamodb_wiring.py").write_text(WITHOUT_BULK_COUNTERS)
    environment = os.environ | {"PYTHONPATH": str(copy)}

    def run(*arguments):
        command = [sys.executable, *arguments]
        return subprocess.check_output(
            command, cwd=tmp_path, env=environment, stderr=subprocess.STDOUT, text=True, timeout=180
        )

    return run


@pytest.mark.slow
def test_a_check_pages_without_the_marked_folders(tmp_path, run_without_marked_folders):
    settings = {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
    settings["canary"] = {"admin_ports": {"local": free_port()}}
    settings["services"] = {"shop": {"url": f"http://127.0.0.1:{free_port()}/", "page_after": "1s"}}
    (tmp_path / "fivenines.yaml").write_text(json.dumps(settings))
    assert "PAGE shop: connection refused" in run_without_marked_folders("-c", WATCH_UNTIL_PAGED)


@pytest.mark.slow
def test_a_slow_service_pages_without_the_marked_folders(tmp_path, run_without_marked_folders):
    slow_shop.write_settings(tmp_path)
    run_without_marked_folders("-c", slow_shop.PROGRAM)
    slow_shop.check_page_and_counts(tmp_path)


@pytest.mark.slow
def test_a_log_gives_its_credit_without_the_marked_folders(tmp_path, run_without_marked_folders):
    start = datetime(2026, 11, 1, tzinfo=UTC)
    with (tmp_path / "access.log").open("w") as log:
        for minute in range(30 * 1440):
            status = 503 if 600 <= minute < 720 else 200
            time = f"{start + timedelta(minutes=minute):%d/%b/%Y:%H:%M:%S +0000}"
            log.write(f'10.0.{minute % 200}.1 - - [{time}] "GET /orders HTTP/1.1" {status} 12 "-" "shop"\n')
    sla = {"target": "99.9 %", "down_at": "5 %", "uptime_from": ["requests"], "credits": {"99.9 %": "10 %"}}
    (tmp_path / "sla.yaml").write_text(json.dumps({"slas": {"premium": sla}}))
    report = ["report", "--log", "access.log", "--month", "2026-11", "--config", "sla.yaml", "--sla", "premium"]
    output = run_without_marked_folders("-m", "fivenines", *report)
    assert re.search(r"missed +2\sh +10\s%", output), output
