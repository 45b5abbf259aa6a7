"""How two configurations differ, and which differences a running process cannot take up (pure)."""

from collections.abc import Collection
from typing import Any

from cfa.config.destinations import Destination, named
from fivenines.config import Config

FIXED = (
    "state_dir",
    "cluster",  # a restart of the store would be an outage
    "collector.data_dir",
    "collector.jetstream.shards",
    "cfa.data_dir",
    "cfa.region",  # open incidents and the lease are named after it
    "canary.spool.dir",
    "canary.zones",  # results that wait on disk belong to a host of a zone
    "canary.hosts_per_zone",
    "canary.jetstream.shards",
)


def settings(config: Config) -> dict[str, Any]:
    """As plain values, with the burn-rate rules in place of their file's name."""
    values = config.model_dump()
    values["cfa"]["burn_rate_rules"] = config.cfa.burn_rates
    return values


def changed(old: Any, new: Any, key: str = "") -> list[str]:
    """The dotted keys whose values differ; never the values, which may be secret."""
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return [] if old == new else [key]
    prefix = f"{key}." if key else ""
    return [one for name in old | new for one in changed(old.get(name), new.get(name), f"{prefix}{name}")]


def within(keys: list[str], parents: Collection[str]) -> list[str]:
    """Those of ``keys`` that are one of ``parents``, or below one."""
    return [key for key in keys if any(f"{key}.".startswith(f"{parent}.") for parent in parents)]


def watched(config: Config) -> set[str]:
    """Services, checks and endpoints, as the scope of an incident names them."""
    probed = [one.name for one in config.canary.checks] + [one.name for one in config.canary.endpoints]
    return {f"service={name}" for name in config.services} | {f"endpoint={name}" for name in probed}


def renumbered(old: Config, new: Config) -> list[str]:
    """A problem for each destination that would take another's name: the end of an open page goes to a name."""
    before, after = named(old.cfa.destinations), named(new.cfa.destinations)
    return [
        f"the destination {was} would be called {name} and miss the end of its open pages; "
        f"add new ones after it, or give it 'name: {was}'"
        for name, one in after.items()
        for was, other in before.items()
        if _same(one, other) and not _same(one, after.get(was)) and not _same(one, before.get(name))
        if was in after or name in before
    ]


def _same(one: Destination, other: Destination | None) -> bool:
    return other is not None and one.model_dump(exclude={"name"}) == other.model_dump(exclude={"name"})
