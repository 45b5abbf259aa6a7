"""A stopped installation with a ledger, its history, bulk counters, an engine's database, secrets and includes."""

import asyncio
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner

from cfa.state.database import EngineDatabase
from fivenines.cli import app
from fivenines.config import load
from fivenines.embedded import secrets
from fivenines.embedded.resolved import save
from fivenines.embedded.wiring import resolve_monitoring
from tests.collector.dynamodb.bulk.frames import NOW, counts, names, open_storage
from tests.collector.history.history_samples import DAY
from tests.collector.ledger.sealing_world import World, fill

CONFIG = "include: services.d/*.yaml\ncollector: {history: {url: .fivenines/collector/history}}\ncfa: {read_token_file: tokens/read}\n"


async def _build_ledger(folder):
    world = World(folder)
    await fill(world, 1)
    await world.seal(DAY + 2 * 3600)
    await world.keep(DAY + 2 * 3600)
    await world.close()


@pytest.fixture(scope="package")
def template(tmp_path_factory):
    folder = tmp_path_factory.mktemp("template")
    state = folder / ".fivenines"
    for name, text in {
        "fivenines.yaml": CONFIG,
        "services.d/shop.yaml": "services: {shop: 'http://127.0.0.1:9/'}\n",
        "tokens/read": "a-token-of-sufficient-length",
        ".fivenines/cfa/reports/2026-W47/report.html": "<p>a report",
        ".fivenines/gateway/certificate.pem": "a key",
        ".fivenines/logs/fivenines.log": "a log",
    }.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    asyncio.run(_build_ledger(state / "collector"))
    counters = open_storage(state / "collector" / "counters")
    counters.apply([names("az1-a", range(4)), counts("az1-a", 1, NOW, {"success": {0: 5}})], at=NOW)
    counters.close()
    EngineDatabase(state / "cfa" / "cfa.sqlite").close()
    secrets.ensure(state)
    config = load(folder / "fivenines.yaml")
    save(state, config, resolve_monitoring(config, state))
    return folder


@pytest.fixture
def original(template, tmp_path):
    return Path(shutil.copytree(template, tmp_path / "original"))


@pytest.fixture
def empty(tmp_path):
    (tmp_path / "empty").mkdir()
    return tmp_path / "empty"


@pytest.fixture
def fivenines(monkeypatch):
    """Run a command in a folder, and check its exit status."""

    def run(folder, *arguments, status=0):
        monkeypatch.chdir(folder)
        result = CliRunner().invoke(app, list(map(str, arguments)), catch_exceptions=False)
        assert result.exit_code == status, result.output
        return result

    return run


@pytest.fixture
def archive(fivenines, original, tmp_path):
    fivenines(original, "backup", tmp_path / "backup.tar")
    return tmp_path / "backup.tar"
