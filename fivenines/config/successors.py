"""Carry derived names over a rename, and notice renames that lack ``was`` (pure).

The names of a service's own destinations and of its DynamoDB endpoint are derived from the service's name. Open pages
and stored counts refer to them, so they stay as they were, like the names of its checks
(:mod:`fivenines.config.check_names`).
"""

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from typing import Any

from cfa.config import CfaConfig
from fivenines.config import Config
from fivenines.config.check_names import REQUEST_KEYS, keep_check_names, name_under
from fivenines.config.misfits import nearest_name
from fivenines_core.io.validation_errors import locate

type Saved = Mapping[str, Any]
"""A resolved configuration as JSON values. It is not validated, so any setting may be missing."""
_SECTIONS: dict[str, Any] = {
    "canary": {"checks", "endpoints"},
    "collector": {"service_counters", "logs", "customers"},
    "cfa": {"destinations", "jobs"},
}


def as_saved(config: Config) -> Saved:
    """Return the parts of a configuration that this module reads."""
    return config.model_dump(mode="json", include=_SECTIONS)


def _entries(saved: Saved, section: str, key: str) -> Sequence[Any]:
    entries: Sequence[Any] = saved.get(section, {}).get(key, ())
    return entries


def keep_names(config: Config, previous: Saved) -> Config:
    """Return ``config`` with its checks, endpoints and destinations under the names that they had in ``previous``."""
    config = keep_check_names(config, _entries(previous, "canary", "checks"))
    if not config.cfa.inventory.renames:
        return config
    probes = {target.name for target in config.canary.checks} | {target.name for target in config.canary.endpoints}
    owners = {endpoint.name: endpoint.service or "" for endpoint in config.canary.endpoints}
    names = _kept_names(config, owners, probes, _entries(previous, "canary", "endpoints"))
    endpoints = tuple(old.model_copy(update={"name": names.get(old.name, old.name)}) for old in config.canary.endpoints)
    update = {
        "canary": config.canary.model_copy(update={"endpoints": endpoints}),
        "unfilled": config.unfilled.renamed(names),
        "cfa": _with_destination_names(config.cfa, _kept_destination_names(config, previous)),
    }
    return config.model_copy(update=update).with_inventory()


def _kept_destination_names(config: Config, previous: Saved) -> dict[str, str]:
    """Map the destinations whose names were derived from a renamed service to their names in ``previous``."""
    # The names that the user wrote, and those of the teams' destinations, do not come from a service's name.
    chosen = {notice.destination.name for service in config.services.values() for notice in service.notify}
    chosen |= {destination.name for destination in config.cfa.destinations if destination.team}
    # The route for a service's own ``notify`` has the service's name first in ``tables``.
    owners = {name: route.tables[0] for route in config.cfa.routes if route.tables for name in route.to}
    derived = {name: service for name, service in owners.items() if name not in chosen}
    in_use = {destination.name or "" for destination in config.cfa.destinations}
    return _kept_names(config, derived, in_use, _entries(previous, "cfa", "destinations"))


def _kept_names(
    config: Config, owners: Mapping[str, str], in_use: Collection[str], previous: Sequence[Saved]
) -> dict[str, str]:
    """Map each name that changed with its service to the one in ``previous``: ``store-slack`` to ``shop-slack``.

    ``owners`` maps each derived name to its service. A former name that is ``in_use`` again is not taken.
    """
    previous_names = {entry.get("name") for entry in previous}
    kept = {}
    for name, service in owners.items():
        if name in previous_names:
            continue
        _current, *former_services = config.cfa.inventory.renames.all_names(service)
        for former_service in former_services:
            former_name = name_under(name, service, former_service)
            if former_name in previous_names and former_name not in in_use:
                kept[name] = former_name
    return kept


def _with_destination_names(cfa: CfaConfig, names: Mapping[str, str]) -> CfaConfig:
    def kept(name: str | None) -> str | None:
        return names.get(name or "", name)

    destinations = (
        old.model_copy(update={"name": kept(old.name), "fallback": kept(old.fallback)}) for old in cfa.destinations
    )
    update = {
        key: tuple(rule.model_copy(update={"to": tuple(map(kept, rule.to))}) for rule in getattr(cfa, key))
        for key in ("routes", "escalations")
    }
    return cfa.model_copy(update={"destinations": tuple(destinations), **update})


def rename_hints(config: Config, previous: Saved) -> Iterator[str]:
    """Yield a warning for each new service that monitors the same as one that is gone, and for a misspelt ``was``."""
    before, inventory = _monitored(previous), config.cfa.inventory
    renames = inventory.renames
    # The services that were removed, by what they monitored. A new one that monitors the same is looked up here.
    gone = {targets: name for name, targets in before.items() if renames.name(name) not in inventory.services}
    if not gone:
        return
    after = _monitored(as_saved(config))
    for name, service in config.services.items():
        if name in before:
            continue
        path, node, line = locate(("services", name), config.origin.tree)
        place = f"{node.file}:{line}: {'.'.join(map(str, path))}"
        if former := gone.get(after.get(name, frozenset())):
            yield (
                f"{place}: it has the same checks as {former}, which is gone; if you renamed it, add 'was: {former}' "
                "to keep its history, silences and maintenance windows"
            )
        elif service.was and before.keys().isdisjoint(renames.all_names(name)):
            yield f"{place}.was: no service here was called '{service.was[0]}'{nearest_name(service.was[0], gone.values())}"


def _monitored(saved: Saved) -> dict[str, frozenset[Hashable]]:
    """Return what each service monitors, without anything that is derived from its name."""
    targets: dict[str, set[Hashable]] = defaultdict(set)
    for probe in (*_entries(saved, "canary", "checks"), *_entries(saved, "canary", "endpoints")):
        targets[probe.get("service") or probe["name"]].add(repr([probe.get(key) for key in REQUEST_KEYS]))
    for counters in _entries(saved, "collector", "service_counters"):
        targets[counters["service"]] |= {(counters["total"], target["url"]) for target in counters["targets"]}
    for log in _entries(saved, "collector", "logs"):
        targets[log["service"]] |= {(repr(log.get("total")), str(file)) for file in log.get("files", ())}
    for name, hosts in saved.get("collector", {}).get("customers", {}).get("service_hosts", {}).items():
        targets[name].update(hosts)
    for source in saved.get("collector", {}).get("customers", {}).get("pushed", ()):
        if source.get("service_name"):
            targets[source["service"]].add(source["service_name"])
    for name, job in saved.get("cfa", {}).get("jobs", {}).items():
        targets[name].add((job.get("token_file"), job.get("token_sha256")))
    return {name: frozenset(own) for name, own in targets.items()}
