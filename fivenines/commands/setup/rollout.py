"""Wait for the canaries of other locations to apply a reload, and describe the result (shell)."""

import time
from collections.abc import Collection, Mapping
from pathlib import Path

import msgspec

from fivenines.clients.alarm_engine import EngineUnreachable
from fivenines.clients.instance import Instance
from fivenines.commands.setup.location_list import read_fleet
from fivenines.config import ConfigError, load
from fivenines.embedded.resolved import FOR_COMMANDS, read_resolved
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.fleet import Fleet, LocationStatus

WAIT_SECONDS = 5.0
POLL_SECONDS = 0.2
_ABSENT = {"waiting": "has never reported", "silent": "is silent"}


class Rollout(msgspec.Struct, frozen=True):
    """The locations whose canaries run the new configuration, and the reason of each that does not.

    ``incomplete`` has those that run it without some of its checks. ``error`` says why nothing is known.
    """

    applied: list[str] = []
    not_applied: dict[str, str] = {}
    incomplete: dict[str, str] = {}
    error: str | None = None

    def __str__(self) -> str:
        if self.error:
            return f"canaries: it is unknown which applied the change. {self.error}"
        total = len(self.applied) + len(self.not_applied)
        reasons = (f"{name} {reason}" for name, reason in (self.not_applied | self.incomplete).items())
        return "\n  ".join([f"canaries: {len(self.applied)} of {total} locations applied the change.", *reasons])


def wait_for_rollout(path: Path | None, state_dir: Path | None, processes: Collection[str]) -> Rollout | None:
    """Return the result after the named processes have reloaded, or None if no other location depends on them."""
    try:
        config = load(path, FOR_COMMANDS).with_state_dir(state_dir)
    except ConfigError:  # this shell may lack a variable that the processes have
        return None
    inventory = config.cfa.inventory
    # ``processes`` has "cfa" only if the alarm engine runs as a component of its own, and "up" if all run together.
    # A separately run alarm engine may have other locations that read their own copy of the file. Otherwise, only the
    # locations that joined through the gateway count as others.
    has_others = len(inventory.locations) > 1 if "cfa" in processes else bool(inventory.joined)
    if not has_others or {"up", "cfa", "gateway"}.isdisjoint(processes):
        return None
    resolved = read_resolved(config)
    instance = Instance.from_config(resolved)
    digests = resolved.cfa.inventory.digests if config.cfa.pair else None
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            fleet = read_fleet(instance)
        except EngineUnreachable as error:
            rollout, settled = Rollout(error=str(error)), False
        else:
            rollout = summarize(fleet, digests)
            settled = rollout.error is not None or all(
                location.up_to_date or location.state in _ABSENT for location in fleet.locations
            )
        if settled or time.monotonic() >= deadline:
            return rollout
        time.sleep(POLL_SECONDS)


def summarize(fleet: Fleet, digests: Mapping[str, str] | None = None) -> Rollout:
    """Group the locations by whether they run the current configuration.

    ``digests`` identify the checks that this machine's file gives each location. Pass them in a pair of alarm engines:
    ``fleet`` may then come from the other machine, which compares the locations with its own, possibly older, file.
    """
    if digests is not None and fleet.digests != digests:
        return Rollout(error="The other machine of the pair has other settings; copy the file, and reload there too.")
    rollout = Rollout()
    for location in fleet.locations:
        if location.state in _ABSENT or not location.up_to_date:
            rollout.not_applied[location.name] = _reason(location)
            continue
        rollout.applied.append(location.name)
        if location.unusable:
            checks = (f"{check.check} ({check.detail or check.reason})" for check in location.unusable)
            rollout.incomplete[location.name] = one_line(f"cannot run {'; '.join(checks)}")
    return rollout


def _reason(location: LocationStatus) -> str:
    if location.state in _ABSENT:
        remedy = "it gets its checks when it connects" if location.joined else "see fivenines locations"
        return f"{_ABSENT[location.state]}; {remedy}"
    if location.joined:
        return "has not confirmed it yet; see fivenines locations"
    return "has not confirmed it; copy the file to its machine, and reload there"
