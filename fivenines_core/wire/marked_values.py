"""Change the marked values in decoded JSON or msgpack, guided by the type that the data was encoded from (pure).

A *mark* is an annotation that says what a value means, such as a timestamp or a service's name (``marks.py``). With it,
all stored times can be moved after the clock was set back, and all stored names changed after a service was renamed.
"""

from collections.abc import Callable, Mapping
from functools import cache
from types import NoneType, UnionType
from typing import Annotated, Any, TypeAliasType, Union, get_args, get_origin, get_type_hints

import msgspec

from fivenines_core.wire.marks import Mark

type Changes = Mapping[Mark, Callable[[Any], Any]]
"""The function to apply to the values with each mark."""


def change_marked(data: Any, data_type: Any, changes: Changes) -> Any:
    """Return ``data`` with its marked values changed. What ``data_type`` does not describe stays as it is."""
    if data is None or data_type is Any:
        return data
    if isinstance(data_type, TypeAliasType):
        return change_marked(data, data_type.__value__, changes)
    origin = get_origin(data_type)
    arguments = get_args(data_type)
    if origin is Annotated:
        change = changes.get(arguments[1])
        return change(data) if change else data
    if origin in (Union, UnionType):
        # A union is taken to be ``X | None``: only its first type other than None is followed.
        present_type = next(each for each in arguments if each is not NoneType)
        return change_marked(data, present_type, changes)
    if origin is dict:
        key_type, value_type = arguments
        return {
            _change_key(key, key_type, changes): change_marked(value, value_type, changes)
            for key, value in data.items()
        }
    if origin is list or (origin is tuple and ... in arguments):
        return [change_marked(item, arguments[0], changes) for item in data]
    if origin is tuple:
        return _change_row(data, arguments, changes)
    # What remains is a record, stored as a mapping or as a list, or else a scalar without a mark.
    if origin is None and isinstance(data, dict):
        field_types = stored_fields(data_type)
        return {name: change_marked(value, field_types.get(name, Any), changes) for name, value in data.items()}
    if origin is None and isinstance(data, list | tuple):
        return _change_row(data, tuple(stored_fields(data_type).values()), changes)
    return data


def _change_key(key: Any, key_type: Any, changes: Changes) -> Any:
    changed = change_marked(key, key_type, changes)
    return tuple(changed) if isinstance(changed, list) else changed  # a record must stay hashable


def _change_row(row: Any, column_types: tuple[Any, ...], changes: Changes) -> list[Any]:
    """Change a record that is stored as a list. It may leave out last columns that have defaults."""
    changed = list(row)
    for index, column_type in enumerate(column_types[: len(row)]):
        changed[index] = change_marked(row[index], column_type, changes)
    return changed


@cache
def stored_fields(record_type: Any) -> dict[str, Any]:
    """Return the fields of a struct, dataclass, named tuple or typed dictionary, in order and by their stored names."""
    if hasattr(record_type, "__struct_fields__"):
        return {field.encode_name: field.type for field in msgspec.structs.fields(record_type)}
    return get_type_hints(record_type, include_extras=True)
