"""A canary's report on its own configuration, and the alarm engine's view of each location (pure)."""

from dataclasses import dataclass
from typing import Literal

import msgspec

REPORT_SECONDS = 15.0
"""A canary sends its report whenever it changes, and repeats it this often."""
UNUSABLE_MAX = 20
"""A report names at most this many checks that cannot run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class UnusableCheck:
    """A check or DynamoDB endpoint that a canary cannot run. ``detail`` gives cause and remedy, without secrets.

    ``reason`` is ``secret_missing``, ``secret_in_file``, ``not_allowed``, ``canary_too_old`` or ``cannot_prepare``.
    """

    check: str
    reason: str
    detail: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class CanaryReport:
    """The software and configuration that a canary host runs.

    ``digest`` is that of its location's assignment. ``checks`` counts those that it runs, and ``unusable_count`` those
    that it cannot run. ``clock_offset_seconds`` is its clock minus the centre's, if it has measured that.
    """

    version: str
    digest: str
    checks: int
    unusable_count: int = 0
    unusable: tuple[UnusableCheck, ...] = ()
    clock_offset_seconds: float | None = None


class LocationProblem(msgspec.Struct, frozen=True):
    """A problem of a location: a reason code, and a sentence with the remedy."""

    reason: str
    text: str


class LocationStatus(msgspec.Struct, frozen=True, kw_only=True):
    """One location, as ``GET /v1/locations`` of the alarm engine lists it. None means unknown.

    ``waiting`` means that it has never reported. ``hosts`` are those that report now, or else those that reported last.
    ``up_to_date`` is true if all of them run the centre's configuration.
    """

    name: str
    state: Literal["ok", "waiting", "silent", "problem"]
    joined: bool
    last_seen_at: float | None = None
    hosts: tuple[str, ...] = ()
    version: str | None = None
    checks: int | None = None
    assigned_checks: int = 0
    up_to_date: bool | None = None
    clock_offset_seconds: float | None = None
    unusable: tuple[UnusableCheck, ...] = ()
    problems: tuple[LocationProblem, ...] = ()


class Fleet(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/locations``. ``unwatched`` names the checks that no location runs.

    ``digests`` identify the configuration of each location that ``up_to_date`` refers to.
    """

    at: float
    locations: tuple[LocationStatus, ...]
    unwatched: tuple[str, ...] = ()
    digests: dict[str, str] = {}
