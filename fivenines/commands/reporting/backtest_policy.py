"""Apply a policy file to the alarm engine's configuration, the ``cfa`` section (pure).

A policy file holds changed alarm settings, which ``fivenines backtest`` tries out on recorded results.
"""

from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from cfa.config import CfaConfig
from fivenines.config.inventory import with_alert_settings
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.io.validation_errors import explain_errors
from fivenines_core.io.yaml_tree import parse_document
from fivenines_core.io.yaml_values import values_of


def apply_policy(current: CfaConfig, text: str, file: str = "policy") -> CfaConfig:
    """Return ``current`` with the changes in ``text``: keys of the ``cfa`` section, or a full ``fivenines.yaml``.

    Mappings are merged key by key; other values are replaced. Raises ValueError naming each invalid key.
    """
    root, shape = parse_document(text, file), shape_of(CfaConfig)
    changes = root.mapping().get("cfa", root)
    if changes.is_null or not changes.mapping():
        raise changes.error("the section cfa is empty", "add the settings to change")
    try:
        changed = CfaConfig.model_validate(_deep_merge(current.model_dump(), values_of(changes, shape)))
    except ValidationError as error:
        raise ValueError(explain_errors(error.errors(), changes, shape)) from None
    return changed.model_copy(update={"inventory": with_alert_settings(current.inventory, changed)})


def _deep_merge(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(base)
    for key, value in changes.items():
        both_mappings = isinstance(value, Mapping) and isinstance(merged.get(key), Mapping)
        merged[key] = _deep_merge(merged[key], value) if both_mappings else value
    return merged
