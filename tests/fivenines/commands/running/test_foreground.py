"""What `up` prints while its components start."""

import asyncio
import contextlib
import logging

from cfa.config import CfaConfig
from cfa.migrations.database import rows
from cfa.migrations.database.copying import migrated_file
from fivenines.commands.running.foreground import run_in_foreground
from fivenines.config import Config
from fivenines.embedded.reloading import Reloader
from tests.promises.support import engine_file


async def test_a_long_migration_shows_its_progress(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(rows, "PROGRESS_SECONDS", 0)
    monkeypatch.setattr(logging.getLogger("cfa.migrations"), "handlers", [])

    @contextlib.asynccontextmanager
    async def migrating():
        migrated_file(engine_file(tmp_path, "5a8cf96e-groups"), CfaConfig())
        yield

    def press_ctrl_c(_):
        raise asyncio.CancelledError

    await run_in_foreground(migrating(), press_ctrl_c, Reloader(Config(), None), quiet=True)
    first_line = capsys.readouterr().err.splitlines()[0]
    assert first_line.startswith("fivenines: migrating the alarm engine's incidents: 0 of ")
    assert first_line.endswith("pages wait until that is done")
