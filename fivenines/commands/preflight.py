"""Test everything in a configuration once, for ``fivenines config check --ask`` (shell).

This runs each check, looks up the table at each DynamoDB endpoint, scrapes each service's counters, and sends a test
page to each destination.
"""

import asyncio
from typing import Any

import msgspec

from fivenines.commands import answers
from fivenines.commands.answers import FAILS, OK
from fivenines.commands.check_table import Looked, look
from fivenines.commands.counting import Counted, count
from fivenines.commands.probe_once import ask
from fivenines.commands.test_page import Told, tell
from fivenines.config import Config


class Tried(msgspec.Struct, frozen=True):
    """The results for checks (``asked``), tables (``looked``), counters (``counted``) and test pages (``told``)."""

    asked: list[answers.Answer] = []
    looked: list[Looked] = []
    counted: list[Counted] = []
    told: list[Told] = []

    def rows(self) -> list[tuple[str, ...]]:
        """Return one table row per result: status, name, target and details."""
        return [
            *map(answers.row, self.asked),
            *(
                (_mark(result.error), result.endpoint, f"table {result.table}", result.error or "active")
                for result in self.looked
            ),
            *((_mark(result.problem), result.server, result.counter, result.said) for result in self.counted),
            *(
                (
                    _mark(result.error),
                    result.destination,
                    "a test page",
                    result.error or f"taken, {result.seconds * 1000:.0f} ms",
                )
                for result in self.told
            ),
        ]

    def as_json(self) -> dict[str, Any]:
        """Return the results as a JSON object for ``--json``."""
        return {
            "checks": [answers.as_json(result) for result in self.asked],
            "endpoints": [
                {"name": result.endpoint, "ok": result.error is None, "error": result.error} for result in self.looked
            ],
            "counters": [
                {"name": result.server, "ok": not result.problem, "reason": result.problem or None, "said": result.said}
                for result in self.counted
            ],
            "destinations": [
                {"name": result.destination, "ok": result.error is None, "error": result.error} for result in self.told
            ],
        }


async def try_once(config: Config, by: str) -> Tried:
    """Run all tests, sending the pages in the name of ``by``; raise RuntimeError if a destination lacks its package."""
    checks, tables, counters = await asyncio.gather(
        ask(config.canary.checks, config.canary), look(config.canary), count(config.collector)
    )
    return Tried(checks, tables, counters, await tell(config.cfa, by))


def _mark(error: str | None) -> str:
    return FAILS if error else OK
