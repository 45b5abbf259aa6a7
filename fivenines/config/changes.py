"""Compare two configurations for a reload, and identify changes that cannot be applied while running (pure)."""

from collections.abc import Collection, Iterable
from typing import Any

from cfa.config.destinations import Destination, destinations_by_name
from fivenines.config import Config
from fivenines.config.shorthand import Watched
from fivenines_core.model.settings import Reload, keys_with

RESTART_ONLY_KEYS = tuple(keys_with(Config, Reload.REFUSED))


def comparable_settings(config: Config) -> dict[str, Any]:
    """Return the configuration as plain values, with the burn-rate rules in place of their file name."""
    values = config.model_dump()
    values["cfa"]["burn_rate_rules"] = config.cfa.burn_rates
    return values


def changed_keys(old: Any, new: Any, key: str = "") -> list[str]:
    """Return the dotted keys whose values differ, but not the values, which may be secret."""
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return [] if old == new else [key]
    prefix = f"{key}." if key else ""
    return [
        changed_key
        for name in old | new
        for changed_key in changed_keys(old.get(name), new.get(name), f"{prefix}{name}")
    ]


def edited_keys(old: Config, new: Config, changed: list[str]) -> list[str]:
    """Return the keys that the user edited, such as ``services.shop``, given the keys of the ``changed`` settings.

    An edit of ``services.shop`` shows in ``changed`` under derived keys, such as ``canary.checks``. So the two files
    are compared as they are written: in the sections that have a change, and in all shorthand sections (``Watched``).
    """
    if not changed:
        return []
    sections = {key.partition(".")[0] for key in changed}.union(Watched.model_fields)
    before, after = old.origin.tree.as_written(), new.origin.tree.as_written()
    return [
        key
        for section in after | before
        if section in sections
        for key in changed_keys(before.get(section) or {}, after.get(section) or {}, section)
    ]


def keys_under(keys: list[str], parents: Collection[str]) -> list[str]:
    """Return the keys that equal one of ``parents`` or are nested under one."""
    return [key for key in keys if any(f"{key}.".startswith(f"{parent}.") for parent in parents)]


def monitored_scopes(config: Config) -> set[str]:
    """Return the monitored services, checks and endpoints as incident scopes, such as ``service=shop``."""
    probed = [target.name for target in config.canary.checks] + [target.name for target in config.canary.endpoints]
    return {f"service={name}" for name in config.services} | {f"endpoint={name}" for name in probed}


def services_in(scopes: Iterable[str]) -> list[str]:
    """Return the services among stored :func:`monitored_scopes`."""
    pairs = (scope.partition("=") for scope in scopes)
    return [name for key, _, name in pairs if key == "service"]


def renamed_destination_problems(old: Config, new: Config) -> list[str]:
    """Return an error message for each notification destination that a reload would rename unsafely.

    Unnamed destinations are numbered by their position, so inserting a new one renames those after it. When an incident
    ends, the resolution is sent to the names that received its page. A renamed destination would therefore never learn
    that the incident has ended.
    """
    before, after = destinations_by_name(old.cfa.destinations), destinations_by_name(new.cfa.destinations)
    problems = []
    for name, destination in after.items():
        for old_name, old_destination in before.items():
            # The same destination has left its old name, and did not have the new one before.
            is_renamed = (
                _same_except_name(destination, old_destination)
                and not _same_except_name(destination, after.get(old_name))
                and not _same_except_name(destination, before.get(name))
            )
            # Only a name that passes from one destination to another is refused. A change to an unused name is allowed.
            is_name_reused = old_name in after or name in before
            if is_renamed and is_name_reused:
                problems.append(
                    f"the destination {old_name} would be called {name} and miss the end of its open pages; "
                    f"add new ones after it, or give it 'name: {old_name}'"
                )
    return problems


def _same_except_name(destination: Destination, other: Destination | None) -> bool:
    return other is not None and destination.model_dump(exclude={"name"}) == other.model_dump(exclude={"name"})
