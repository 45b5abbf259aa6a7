"""The interface of a log format, and the fields that all formats share (pure)."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol

TIME, STATUS, DURATION = "time", "status", "duration"
HOST, PATH, METHOD, USER_AGENT = "host", "path", "method", "user_agent"
FLAGS = "flags"
"""How the connection ended, as HAProxy and Envoy abbreviate it."""

Columns = dict[str, Sequence[str]]
"""The value of each field in each of some lines. It is empty where a line lacks the field."""


@dataclass(frozen=True, slots=True)
class Conventions:
    """The meaning of a format's fields."""

    name: str
    duration_unit_seconds: float = 1.0
    is_time_of_start: bool = False
    host_remedy: str = ""
    """How to make the server log the host."""
    may_be_traefik: bool = False


class Parsed(NamedTuple):
    """The lines of a block that have one format, and the ``rest`` of its lines."""

    columns: Columns
    rest: list[str]


class LogFormat(Protocol):
    """One way to write a request on a line."""

    conventions: Conventions

    def parse(self, block: str, fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the lines in a block, each of which ends with a line feed."""

    def fields_of(self, line: str) -> list[str]:
        """Return the fields that a line has, or none if it is not in this format."""
