"""Put the current names of services into stored incidents, mutes and alerts (pure)."""

from functools import partial
from typing import Any

from cfa.incidents.silence import patterns_in
from fivenines_core.model.renames import Renames
from fivenines_core.wire.marked_values import Changes, change_marked
from fivenines_core.wire.marks import Mark

_SCOPE_KEYS_WITH_A_SERVICE = ("service", "table", "group")
"""The keys whose value may contain a service's name, in a scope such as ``{"service": "shop"}``.

``table`` and ``group`` are listed because they may hold one of a service's routes, such as ``shop/checkout``, in place
of database tables.
"""


def with_current_names(stored: Any, stored_type: Any, renames: Renames) -> Any:
    """Return ``stored``, which is decoded JSON or msgpack, with each former name of a service replaced.

    ``stored_type`` is the type that the data was encoded from. Its annotations carry a :class:`Mark` on each field that
    holds a service's name or a scope, and only those fields are changed. Sentences, such as an incident's summary, stay
    as they were written.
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
    for key, value in scope.items():
        patterns = patterns_in(key, value)
        if len(patterns) > 1:
            renamed[key] = ",".join(renames.name(pattern) for pattern in patterns)
    return renamed
