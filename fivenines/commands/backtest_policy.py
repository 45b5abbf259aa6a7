"""The policy file of a backtest: what it changes in the judgement's configuration (pure)."""

from collections.abc import Mapping
from typing import Any

from pydantic import ValidationError

from cfa.config import CfaConfig
from fivenines_core.io.validation_errors import explained
from fivenines_core.io.yaml_tree import document
from fivenines_core.io.yaml_values import shape_of, values_of


def policy_of(current: CfaConfig, text: str, file: str = "policy") -> CfaConfig:
    """``current`` with what ``text`` says: keys of the section ``cfa``, or a whole ``fivenines.yaml`` with that section.

    Mappings are merged key by key, anything else is replaced. Raises ValueError, which names each wrong key.
    """
    whole, shape = document(text, file), shape_of(CfaConfig)
    changes = whole.mapping().get("cfa", whole)
    if changes.is_null or not changes.mapping():
        raise changes.refuse("the section cfa is empty", "say what is to be changed")
    try:
        return CfaConfig.model_validate(_merged(current.model_dump(), values_of(changes, shape)))
    except ValidationError as error:
        raise ValueError(explained(error.errors(), changes, shape)) from None


def _merged(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    found = dict(base)
    for key, value in changes.items():
        both = isinstance(value, Mapping) and isinstance(found.get(key), Mapping)
        found[key] = _merged(found[key], value) if both else value
    return found
