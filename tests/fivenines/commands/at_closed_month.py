"""Run a command against an installation whose last month is over."""

import asyncio
import shlex

from typer.testing import CliRunner

from fivenines.cli import app
from tests.cfa.customers.closed_month import ClosedMonth


async def run(site: ClosedMonth, line: str, *, answer: str = "", status: int = 0):
    """Return the result of a command that must end with this status."""
    words = [*shlex.split(line), "--config", str(site.config_file)]
    result = await asyncio.to_thread(CliRunner().invoke, app, words, input=answer, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result
