"""Put the current names of services into stored incidents, mutes and alerts (pure)."""

from functools import partial
from typing import Any

from cfa.incidents.silence import patterns_in
from fivenines_core.model.renames import Renames
from fivenines_core.wire.marked_values import Changes, change_marked
from fivenines_core.wire.marks import Mark

_SCOPE_KEYS_WITH_A_SERVICE = ("service", "table", "group")
"""A table or a group of tables may be a service's route, such as ``shop/checkout``."""


def with_current_names(stored: Any, stored_type: Any, renames: Renames) -> Any:
    """Return decoded JSON or msgpack with the names that ``stored_type`` marks translated.

    Sentences, such as an incident's summary, stay as they were written.
    """
    changes: Changes = {
        Mark.SERVICE_NAME: renames.name,
        Mark.SCOPE: partial(_rename_scope, renames),
        Mark.MUTE_SCOPE: partial(_rename_mute_scope, renames),
    }
    return change_marked(stored, stored_type, changes)


def _rename_scope(renames: Renames, scope: dict[str, str]) -> dict[str, str]:
    renamed = dict(scope)
    for key in _SCOPE_KEYS_WITH_A_SERVICE:
        if key in scope:
            renamed[key] = renames.name(scope[key])
    return renamed


def _rename_mute_scope(renames: Renames, scope: dict[str, str]) -> dict[str, str]:
    renamed = _rename_scope(renames, scope)
    lists_several_services = "," in scope.get("service", "")
    if lists_several_services:
        patterns = patterns_in("service", scope["service"])
        renamed["service"] = ",".join(renames.name(pattern) for pattern in patterns)
    return renamed
