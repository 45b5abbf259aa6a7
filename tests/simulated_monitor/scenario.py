"""Describe a virtual world, and parse it into the configuration that a user's file would give (pure).

Times are seconds since the start of the world.
"""

import json
from dataclasses import dataclass
from typing import Literal, NamedTuple

from fivenines.config import Config, parse
from tests.simulated_monitor.faults import Fault

EPOCH = 1_764_000_000.0
"""The UTC time at which every world starts."""


class Restart(NamedTuple):
    """A period in which one component does not run. ``location`` selects the canary."""

    start: float
    end: float
    component: Literal["canary", "collector", "engine"]
    location: int = 0


class Silence(NamedTuple):
    """A period for which an operator silences one service."""

    start: float
    end: float
    service: int


@dataclass(frozen=True, kw_only=True)
class Scenario:
    """Everything that determines a run.

    ``services`` holds each service's settings as written in ``fivenines.yaml``, such as ``{"every": "60s"}``. Each
    service has a host of its own and one HTTP check. Each location has one canary host.
    """

    services: tuple[dict[str, str], ...]
    seconds: float
    faults: tuple[Fault, ...] = ()
    locations: int = 1
    restarts: tuple[Restart, ...] = ()
    silences: tuple[Silence, ...] = ()
    seed: int = 0

    def config(self) -> Config:
        """Parse the configuration. Raises ``ConfigError`` if a setting is invalid."""
        services = {
            service_name(number): {"url": f"http://{service_name(number)}.example/", **settings}
            for number, settings in enumerate(self.services)
        }
        zones = [f"location{number}" for number in range(self.locations)]
        return parse(json.dumps({"services": services, "canary": {"zones": zones}}), "fivenines.yaml")


def service_name(number: int) -> str:
    """Return the name of a service in the configuration."""
    return f"service{number}"


def service_number(name: str) -> int:
    """Reverse :func:`service_name`."""
    return int(name.removeprefix("service"))
