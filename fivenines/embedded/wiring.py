"""Fill in the addresses, directories and secret files that connect the components on one machine (pure).

For example, the canaries get the collector's URL and token, and the console gets the URL of the alarm engine (section
``cfa``). The result is the "resolved" configuration. Only settings that still have their default value are filled in.
"""

from collections.abc import Collection
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from canary.config import CanaryConfig
from canary.schedule.plan import cells
from cfa.config import Destination
from fivenines.config import Config
from fivenines_core.model.listening import listener_url


def secrets_dir(state_dir: Path) -> Path:
    """Return the directory (mode 0700) of the stack's generated secrets."""
    return state_dir / "secrets"


def with_read_token(config: Config, state_dir: Path | None = None) -> Config:
    """Make the alarm engine require the generated token for reading, if the console is private and no token is set."""
    if not config.console.private or config.cfa.read_token_file:
        return config
    token_file = secrets_dir(state_dir or config.state_dir) / "read_token"
    return config.model_copy(update={"cfa": config.cfa.model_copy(update={"read_token_file": token_file})})


def resolve_monitoring(config: Config, state_dir: Path) -> Config:
    """Connect the collector, canaries, alarm engine and console to each other, keeping the user's own settings."""
    secrets = secrets_dir(state_dir)
    collector = fill_defaults(
        config.collector, {"data_dir": state_dir / "collector", "token_file": secrets / "collector_token"}
    )
    collector_url = listener_url(collector.host, collector.port, tls=bool(collector.tls_certificate_file))
    cfa = with_read_token(config, state_dir).cfa
    canary = fill_defaults(
        config.canary,
        {
            "collectors": (collector_url,),
            "collector_token_file": collector.token_file,
            "spool": fill_defaults(config.canary.spool, {"dir": state_dir / "canary"}),
            "admin_token_file": secrets / "admin_token",
            "read_token_file": cfa.read_token_file if config.console.private else None,
        },
    )
    rare_operations = _rare_operations(canary)
    cfa = fill_defaults(
        cfa,
        {
            "matrix_cells": _required_cells(canary, rare_operations) if config.services else 0,
            "collector": collector_url,
            "collector_token_file": collector.token_file,
            "operator_token_file": secrets / "operator_token",
            "data_dir": state_dir / "cfa",
            "seldom_asked_seconds": rare_operations,
            "console_url": listener_url(config.console.host, config.console.port),
            "destinations": (Destination(kind="log"),),
        },
    )
    console = fill_defaults(
        config.console, {"cfa": listener_url(cfa.host, cfa.port), "cfa_token_file": cfa.read_token_file}
    )
    if console.login:
        login = fill_defaults(console.login, {"token_file": cfa.operator_token_file})
        console = console.model_copy(update={"login": login})
    sections = {"collector": collector, "canary": canary, "cfa": cfa, "console": console}
    return config.model_copy(update={"state_dir": state_dir, **sections}).with_inventory()


def _required_cells(canary: CanaryConfig, rare_operations: Collection[str]) -> int:
    """Count the cells that must have a result before the alarm engine reports that it is ready.

    A cell is one combination of zone, check, operation and connection type that the canaries probe. Cells of rarely
    probed operations are not counted, so that startup does not wait for them. Nor does it wait for joined locations.
    """
    shares = (canary.share_of(zone) for zone in canary.zones)
    return sum(cell.operation.value not in rare_operations for share in shares for cell in cells(share))


def _rare_operations(canary: CanaryConfig) -> dict[str, float]:
    """Return the operations that have a probe interval of their own, with that interval in seconds.

    All checks count as one operation, ``check``. It is listed with the longest interval of any check, if that is longer
    than the default.
    """
    slowest = max((check.cadence_seconds or 0.0 for check in canary.checks), default=0.0)
    cadences: dict[str, float] = dict(canary.operation_cadence_seconds.items())
    return cadences | ({"check": slowest} if slowest > canary.cadence_seconds else {})


def fill_defaults[Section: BaseModel](section: Section, values: dict[str, Any]) -> Section:
    """Return ``section``, validated again, with ``values`` applied to the fields that still have their default."""
    fields = type(section).model_fields
    default = {name: field.get_default(call_default_factory=True) for name, field in fields.items()}
    current = {name: getattr(section, name) for name in fields}
    unset = {name: value for name, value in values.items() if current[name] == default[name]}
    return type(section).model_validate({**current, **unset})
