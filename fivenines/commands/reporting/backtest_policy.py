"""Apply a policy file to the alarm engine's configuration, the ``cfa`` section (pure).

A policy file holds changed alarm settings, which ``fivenines backtest`` tries out on recorded results.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from pydantic import ValidationError

from cfa.config import CfaConfig
from fivenines.config.inventory import with_alert_settings
from fivenines.config.misfits import misfit_references, unknown_service
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.io.validation_errors import explain_errors, locate
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.io.yaml_tree import parse_document
from fivenines_core.io.yaml_values import values_of
from fivenines_core.model.resources import STORE


def apply_policy(current: CfaConfig, text: str, file: str = "policy") -> CfaConfig:
    """Return ``current`` with the changes in ``text``: keys of the ``cfa`` section, or a full ``fivenines.yaml``.

    Mappings are merged key by key; other values are replaced. Raises ValueError naming each invalid key, or
    each unknown service.
    """
    root, shape = parse_document(text, file), shape_of(CfaConfig)
    changes = root.mapping().get("cfa", root)
    if changes.is_null or not changes.mapping():
        raise changes.error("the section cfa is empty", "add the settings to change")
    try:
        changed = CfaConfig.model_validate(_deep_merge(current.model_dump(), values_of(changes, shape)))
    except ValidationError as error:
        raise ValueError(explain_errors(error.errors(), changes, shape)) from None
    changed = changed.model_copy(update={"inventory": with_alert_settings(current.inventory, changed)})
    _refuse_unknown_services(current, changed, changes)
    return changed


def _refuse_unknown_services(current: CfaConfig, changed: CfaConfig, changes: Node) -> None:
    """Raise ValueError if a policy names an unknown service. It would change nothing, and so would look safe."""
    # The configuration only gets a warning for some unknown names. The policy is not to blame for those.
    tolerated = set(_unknown_services(current))
    problems = []
    for location, name in _unknown_services(changed):
        if (location, name) not in tolerated:
            path, node, line = locate(location[1:], changes)  # ``changes`` is the content of the section cfa
            problems.append(
                f"{node.file}:{line}: {'.'.join(map(str, path))}: {unknown_service(name, changed.inventory)}"
            )
    if problems:
        raise ValueError("\n".join(problems))


def _unknown_services(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the name of each service that the settings name, and that is not monitored."""
    known = cfa.inventory.services
    has_store = bool(cfa.inventory.endpoints)
    for service, settings in cfa.alerts.services.items():
        if service not in known:
            yield ("cfa", "alerts", "services", service), service
        for needed in settings.needs:
            if needed not in known and not (has_store and needed == STORE):
                yield ("cfa", "alerts", "services", service, "needs"), needed
    for key, services in (("services", cfa.services), ("jobs", cfa.jobs)):
        for service in services:
            if service not in known:
                yield ("cfa", key, service), service
    yield from misfit_references(cfa)


def _deep_merge(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(base)
    for key, value in changes.items():
        both_mappings = isinstance(value, Mapping) and isinstance(merged.get(key), Mapping)
        merged[key] = _deep_merge(merged[key], value) if both_mappings else value
    return merged
