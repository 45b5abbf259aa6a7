"""Build each location's share of the checks and endpoints, and its digest (shell).

A location's *share* is its assignment: all that its canaries need to know to run their probes.

A joined location has no copy of the file, and gets its share from the gateway. Settings with variables are sent
*unfilled*, as they are written. A check whose credential is written in the file is *withheld*: only the name of that
setting is sent. Canaries report the digest back, which shows whether they run the current configuration.
"""

import hashlib
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Any

import msgspec

from canary.config import CanaryConfig, EndpointConfig
from canary.config.checks import Check
from canary.config.names import host_and_port
from canary.config.share import SETTING_GROUPS, ServiceTiming, Share
from fivenines.config.unfilled import Unfilled
from fivenines.config.written_secrets import written_secret
from fivenines_core.model.inventory import Inventory

type CheckOrEndpoint = Check | EndpointConfig


class TargetEntry:
    """The :class:`~canary.config.share.ShareEntry` of one check or endpoint, as JSON values.

    ``whole`` is the entry with nothing withheld. It has the validated ``settings``, and for a target with variables
    also the keys of ``unfilled``: ``written`` and perhaps ``inherited``, each with the ``values`` from the file.
    """

    def __init__(self, target: CheckOrEndpoint, unfilled: dict[str, Any] | None) -> None:
        self.target, self.unfilled = target, unfilled
        # A target with variables is sent entirely as written. Only its service is taken from the validated settings.
        included = {"service"} if unfilled else None
        settings = target.model_dump(
            mode="json", include=included, exclude={"name", "locations"}, exclude_defaults=True
        )
        self.whole: dict[str, Any] = {"settings": settings} | (unfilled or {})

    @cached_property
    def secret(self) -> tuple[str, ...]:
        """The keys that lead to a credential which is written in the file, or () if there is none."""
        sources = [self.whole["settings"], *(written["values"] for written in (self.unfilled or {}).values())]
        return next(filter(None, map(written_secret, sources)), ())

    @property
    def sent(self) -> dict[str, Any]:
        """The entry as a joined location gets it."""
        return {"withheld": ".".join(self.secret)} if self.secret else self.whole


@dataclass(frozen=True)
class EntryCache:
    """The entries of one loaded file, which all copies of its configuration share. It does not count in comparisons."""

    _by_name: dict[str, TargetEntry] = field(default_factory=dict, compare=False, repr=False)

    def entry(self, target: CheckOrEndpoint, unfilled: Unfilled) -> TargetEntry:
        """Return the target's entry, which is built only once."""
        entry, written = self._by_name.get(target.name), unfilled.targets.get(target.name)
        if entry is None or entry.target is not target or entry.unfilled is not written:
            entry = self._by_name[target.name] = TargetEntry(target, written)
        return entry


class Shares:
    """The shares of one configuration. ``inventory.digests`` may still be empty, since this class computes them."""

    def __init__(
        self, canary: CanaryConfig, inventory: Inventory, unfilled: Unfilled, state_dir: Path, cache: EntryCache
    ) -> None:
        self._own_zones = canary.zones
        self._inventory = inventory
        self._checks = [cache.entry(check, unfilled) for check in canary.checks]
        self._endpoints = [cache.entry(endpoint, unfilled) for endpoint in canary.endpoints]
        self._groups = {name: _group(canary, name, unfilled.groups.get(name, {}), state_dir) for name in SETTING_GROUPS}
        # A hop that is named after its own address comes from a service's ``zones``. The others are real routers.
        self._zone_of = {hop.address: hop.zone for hop in canary.path_hops if hop.router == hop.address}

    def share(self, location: str, *, withhold: bool = True) -> Share:
        """Return the share of a location. With ``withhold``, it has no credential that is written in the file."""
        checks = [entry for entry in self._checks if entry.target.runs_at(location)]
        endpoints = [entry for entry in self._endpoints if entry.target.runs_at(location)]
        is_used = {"general": checks or endpoints, "dynamodb": endpoints}
        return Share(
            groups={name: group for name, group in self._groups.items() if group and is_used[name]},
            checks={entry.target.name: entry.sent if withhold else entry.whole for entry in checks},
            endpoints={entry.target.name: entry.sent if withhold else entry.whole for entry in endpoints},
            services=self._timings(entry.target.service or entry.target.name for entry in checks),
            zones=self._zones([*checks, *endpoints]),
            is_private=self._inventory.is_private,
        )

    def digest(self, location: str) -> str:
        """Return the digest of a share. For a canary that reads the file itself, it covers withheld checks too."""
        share = self.share(location, withhold=location not in self._own_zones)
        return hashlib.sha256(msgspec.json.encode(share)).hexdigest()[:16]

    def withheld(self, joined: Collection[str]) -> dict[str, tuple[str, ...]]:
        """Return the keys of the credential in each check that is withheld from one of the ``joined`` locations."""
        sent = (entry for entry in self._checks if any(map(entry.target.runs_at, joined)))
        return {entry.target.name: entry.secret for entry in sent if entry.secret}

    def _timings(self, names: Iterable[str]) -> dict[str, ServiceTiming]:
        """Return the alert settings that a canary gets for these services. ``needs`` names only others among them."""
        services = {name: self._inventory.services[name] for name in names}
        return {
            name: ServiceTiming(
                objective=service.objective,
                page_after_seconds=service.page_after_seconds,
                slow_ms=service.slow_ms,
                needs=tuple(sorted(self._inventory.dependencies_of(name) & services.keys())) if service.needs else (),
            )
            for name, service in services.items()
        }

    def _zones(self, entries: list[TargetEntry]) -> dict[str, str]:
        """Return the zones of the addresses that these targets list. An address without a port matches all ports."""
        if not self._zone_of:
            return {}
        listed = (address for entry in entries for address in entry.whole["settings"].get("addresses", ()))
        candidates = (name for address in listed for name in (address, host_and_port(address, 0)[0]))
        return {address: self._zone_of[address] for address in candidates if address in self._zone_of}


def _group(canary: CanaryConfig, name: str, unfilled: dict[str, Any], state_dir: Path) -> dict[str, Any]:
    """Return the entry of a group of settings, without the files that ``up`` made for the bundled store.

    A group has settings of the ``canary`` section that belong to no single check: ``general`` or ``dynamodb``.
    """
    keys = set(SETTING_GROUPS[name])
    if unfilled:  # these are sent as they are written
        keys -= set(unfilled["written"]["values"])
    generated = (state_dir / "secrets", state_dir / "certificates")
    keys -= {key for key in keys if isinstance(path := getattr(canary, key), Path) and path.parent in generated}
    routers = tuple(hop for hop in canary.path_hops if hop.router != hop.address)  # the others are in Share.zones
    settings = canary.model_copy(update={"path_hops": routers}).model_dump(
        mode="json", include=keys, exclude_defaults=True
    )
    return ({"settings": settings} if settings else {}) | unfilled
