"""The terminal: one screen of status, completion, and the spinner."""

import asyncio
import io
import sys
from fnmatch import fnmatchcase
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.commands.shared import progress
from fivenines.commands.shared.command_table import COMMANDS
from tests.cfa.api.running_engine import engine
from tests.cfa.process_support import config_for, get
from tests.cfa.service_world import feed
from tests.cfa.shell_world import FakeCollector, eventually, serving


@pytest.mark.slow
async def test_the_status_of_many_services_fits_24_rows_by_80_columns_worst_first(tmp_path: Path) -> None:
    collector = FakeCollector(list(feed(15, lambda second, service, *_: service == "shop" and second > 4)))
    names = {f"{'a-long-name-' * 5}{n:02}": 2 for n in range(40)}
    async with serving(collector.application()) as url, engine(config_for(tmp_path, url, services=names)) as config:

        async def is_failing() -> bool:
            return bool((await get(config, "/v1/services"))[1]["counts"]["failing"])

        await eventually(is_failing, 60)
        words = ["status", "--cfa", f"{config.host}:{config.port}"]
        screen, shop, detail = [
            await asyncio.to_thread(CliRunner().invoke, app, words + more, env={"COLUMNS": "80"})
            for more in ([], ["shop"], ["--detail"])
        ]
    lines = screen.stdout.splitlines()
    assert (screen.exit_code, len(lines), max(map(len, lines)) <= 80) == (1, 23, True)
    rows = lines[lines.index("") + 2 : -2]
    assert rows[0].split()[1:3] == ["shop", "failing"]
    assert fnmatchcase(rows[1], "? a-long-nam*…*g-name-00  unknown *")  # the name takes the room that the figures leave
    assert lines[-1].startswith(f"{43 - len(rows)} more services")
    assert ("check shop-orders" in shop.stdout, "carts" in shop.stdout, "carts-list" in detail.stdout) == (
        True,
        False,
        True,
    )


def test_the_help_lists_every_command_with_a_whole_sentence() -> None:
    listing = CliRunner().invoke(app, ["--help"]).stdout.partition("Start and configure:")[2]
    assert all(f"\n  {name.split()[0]} " in listing for name in COMMANDS)
    assert "..." not in listing


def test_the_shell_completes_values() -> None:
    completions = {
        "_FIVENINES_COMPLETE": "complete_bash",
        "COMP_WORDS": "fivenines maintenance add --repeat w",
        "COMP_CWORD": "4",
    }
    assert CliRunner().invoke(app, env=completions).stdout.split() == ["weekdays", "weekly"]


async def test_slow_work_shows_on_the_terminal_and_not_in_the_output(capsys: pytest.CaptureFixture[str]) -> None:
    terminal = io.StringIO()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stderr", terminal)
        patch.setattr(progress, "QUIET_SECONDS", 0.0)
        patch.setenv("TTY_COMPATIBLE", "1")
        patch.setenv("TERM", "xterm")
        with progress.spinner("reading [it]"):
            await eventually(lambda: "reading [it]" in terminal.getvalue(), 60)
            sys.stdout.write("{}")
    assert capsys.readouterr().out == "{}"
