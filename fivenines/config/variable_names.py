"""Name the checks whose target holds a variable (shell).

The name comes from the text as written: ``https://shop.example/${KEY}/cart`` gives ``shop-KEY-cart``. It therefore
shows no value, survives a change of the value, and is the same on a machine that lacks the variable.
"""

import re
from contextlib import suppress
from typing import Any

from canary.kinds.registry import KINDS
from canary.kinds.short_checks import TARGET_KEYS, UNNAMED, expand_check
from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.variables import REFERENCE
from fivenines_core.io.yaml_node import Node
from fivenines_core.io.yaml_values import values_of
from fivenines_core.model.nested_values import map_texts


def with_check_names(values: dict[str, Any], written: Node) -> dict[str, Any]:
    """Return the file's ``values`` with these names added. ``written`` is the file before variables were filled in."""
    services = written.get("services")
    if services is None or not isinstance(services.value, dict):
        return values
    named = {
        name: _name_checks(name, values["services"][name], values_of(node, SchemaShape()))
        for name, node in services.value.items()
        if any("${" in leaf.text() for _, leaf in node.leaves())
    }
    return values | {"services": values["services"] | named}


def _name_checks(service: str, filled: Any, written: Any) -> Any:
    """Return ``filled`` with a name for each check that has none, and whose target holds a variable.

    ``filled`` is a service, a list of checks, or one check. ``written`` is the same before variables were filled in.
    """
    if isinstance(written, list):
        return [_name_checks(service, *pair) for pair in zip(filled, written, strict=True)]
    if isinstance(written, str):
        return _name_checks(service, {"url": filled}, {"url": written}) if "${" in written else filled
    if not isinstance(written, dict):
        return filled
    if "checks" in written:
        return filled | {
            key: _name_checks(service, filled[key], written[key]) for key in ("url", "checks") if key in written
        }
    target = {key: written[key] for key in TARGET_KEYS if key in written}
    if "${" not in str(target):
        return filled
    return {"name": _default_name(service, _with_names_of_variables(target))} | dict(filled)


def _default_name(service: str, target: dict[str, Any]) -> str:
    """Return the name that a check of ``target`` gets by default.

    If a variable stands for the scheme or the port, the target may not be valid. It is then named like an HTTP check of
    the same path.
    """
    url = next((value for value in target.values() if isinstance(value, str)), "")
    path = re.sub(r"^(\w+://)?[^/?]*", "", url)  # all that follows the scheme, the host and the port
    for candidate in (target, {"url": f"https://host{path}"}):
        with suppress(ValueError):
            settings = expand_check(candidate)
            return KINDS[settings["kind"]].model_validate(settings).default_name(service)
    return UNNAMED


def _with_names_of_variables(value: Any) -> Any:
    """Replace each ``${NAME}`` by ``NAME``, and the escape ``$${`` by ``${``."""
    return map_texts(value, lambda text: REFERENCE.sub(lambda match: match["name"] or "${", text))
