"""A canary's report on its own software and configuration (pure).

The hook in customers' programs imports this module, so it uses only the standard library.
"""

from dataclasses import dataclass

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
    ``silent_name_servers`` are those of the ``machine`` that it runs on, if none of them answers.
    """

    version: str
    digest: str
    checks: int
    unusable_count: int = 0
    unusable: tuple[UnusableCheck, ...] = ()
    clock_offset_seconds: float | None = None
    machine: str = ""
    silent_name_servers: tuple[str, ...] = ()
