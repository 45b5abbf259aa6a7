"""The registry of joined locations and of the hashes of their secrets (pure).

A removed location stays as a tombstone. So a revoked token can be named as such, and the two gateways of a pair can
merge their registries in any order: of two entries with one name, the later one wins.
"""

import re
from collections.abc import Collection, Mapping
from typing import Self

import msgspec

from fivenines_core.model.secret_digest import secret_digest

VERSION = 2
NAME_LENGTH_MAX = 40
REVOKED_MAX = 8
"""The number of revoked tokens that are remembered for a location. Older ones are refused as unknown."""
_NAME = re.compile(r"[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*")


class Entry(msgspec.Struct, frozen=True, order=True):
    """One location. ``secret_hash`` is empty once it is removed; ``revoked`` has the hashes of its earlier secrets."""

    changed_at: float
    secret_hash: str
    revoked: tuple[str, ...] = ()
    is_declared: bool = False
    """True if the secret is from a file in ``gateway.tokens_dir``, so that the location ends with that file."""


class Registry(msgspec.Struct, frozen=True):
    """All locations that were ever added, by name."""

    locations: dict[str, Entry]
    version: int = VERSION

    @property
    def names(self) -> tuple[str, ...]:
        """The locations that exist now, sorted."""
        return tuple(sorted(name for name, entry in self.locations.items() if entry.secret_hash))

    @property
    def declared_names(self) -> set[str]:
        """The locations whose secret is from a file."""
        return {name for name, entry in self.locations.items() if entry.is_declared}

    def location_of(self, secret: str) -> str | None:
        """Return the location whose valid secret this is. Hashes are compared, so timing reveals nothing useful."""
        presented = secret_digest(secret)
        return next((name for name, entry in self.locations.items() if entry.secret_hash == presented), None)

    def revoked_location_of(self, secret: str) -> str | None:
        """Return the location whose secret this once was."""
        presented = secret_digest(secret)
        return next((name for name, entry in self.locations.items() if presented in entry.revoked), None)

    def with_secret(self, name: str, secret: str, now: float) -> Self:
        """Return a copy in which ``secret`` is the only valid one of the location."""
        return self._with_hash(name, secret_digest(secret), now)

    def without(self, name: str, now: float) -> Self:
        """Return a copy in which the location is removed."""
        return self._with_hash(name, "", now)

    def without_declared(self, names: Collection[str], now: float) -> Self:
        """Return a copy without these locations, except those that a command has given another token."""
        registry = self
        for name in self.declared_names.intersection(names):
            registry = registry.without(name, now)
        return registry

    def with_declared(self, secrets: Mapping[str, str], now: float) -> Self:
        """Return a copy in which these locations are declared, with these secrets."""
        registry = self
        for name, secret in secrets.items():
            owner = registry.location_of(secret)
            if owner == name and registry.locations[name].is_declared:
                continue
            if owner is not None and owner != name:  # a token belongs to one location
                registry = registry.without(owner, now)
            registry = registry._with_hash(name, secret_digest(secret), now, is_declared=True)
        return registry

    def _with_hash(self, name: str, secret_hash: str, now: float, *, is_declared: bool = False) -> Self:
        old = self.locations.get(name, Entry(0.0, ""))
        revoked = tuple(each for each in (*old.revoked, old.secret_hash) if each and each != secret_hash)
        changed_at = max(now, old.changed_at + 1)  # the old entry may come from a machine whose clock is ahead
        return type(self)(self.locations | {name: Entry(changed_at, secret_hash, revoked[-REVOKED_MAX:], is_declared)})

    def merged(self, other: Registry) -> Self:
        """Return the union of both registries, with the later entry of each location."""
        newer = {name: max(entry, self.locations.get(name, entry)) for name, entry in other.locations.items()}
        return type(self)(self.locations | newer)


def name_problem(name: str, taken: Collection[str]) -> str | None:
    """Return why ``name`` cannot be a new location beside those in ``taken``, or None if it can."""
    if len(name) > NAME_LENGTH_MAX or not _NAME.fullmatch(name):
        return (
            f"{name!r} cannot be a location's name. Use up to {NAME_LENGTH_MAX} letters and digits, with single "
            "dots, hyphens or underscores between them, such as eu-west-1a."
        )
    if similar := next((other for other in taken if other != name and other.lower() == name.lower()), None):
        return f"There is a location {similar} already. Choose a name that differs by more than case."
    return None
