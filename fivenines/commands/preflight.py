"""Tries once all that a configuration names: checks, DynamoDB endpoints, services' counters, destinations (shell)."""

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
    """What came of trying everything once."""

    asked: list[answers.Answer] = []
    looked: list[Looked] = []
    counted: list[Counted] = []
    told: list[Told] = []

    def rows(self) -> list[tuple[str, ...]]:
        """For people: whether it is well, its name, what was tried, and what came of it."""
        return [
            *map(answers.row, self.asked),
            *((_mark(one.error), one.endpoint, f"table {one.table}", one.error or "active") for one in self.looked),
            *((_mark(one.problem), one.server, one.counter, one.said) for one in self.counted),
            *(
                (_mark(one.error), one.destination, "a test page", one.error or f"taken, {one.seconds * 1000:.0f} ms")
                for one in self.told
            ),
        ]

    def as_json(self) -> dict[str, Any]:
        """For scripts."""
        return {
            "checks": [answers.as_json(one) for one in self.asked],
            "endpoints": [{"name": one.endpoint, "ok": one.error is None, "error": one.error} for one in self.looked],
            "counters": [
                {"name": one.server, "ok": not one.problem, "reason": one.problem or None, "said": one.said}
                for one in self.counted
            ],
            "destinations": [
                {"name": one.destination, "ok": one.error is None, "error": one.error} for one in self.told
            ],
        }


async def try_once(config: Config, by: str) -> Tried:
    """``by``: who sends the test pages. Raises ``RuntimeError`` when a destination's package is missing."""
    asked, looked, counted = await asyncio.gather(
        ask(config.canary.checks, config.canary), look(config.canary), count(config.collector)
    )
    return Tried(asked, looked, counted, await tell(config.cfa, by))


def _mark(error: str | None) -> str:
    return FAILS if error else OK
