"""Read the alarm engine's response, so that one odd incident does not hide the others (pure)."""

from dataclasses import is_dataclass
from functools import cache
from types import UnionType
from typing import Any, Union, cast, get_args, get_origin, get_type_hints

import msgspec

from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.stored_names import fields_by_stored_name

_field_types = cache(get_type_hints)


def read[T](value: object, kind: type[T]) -> T:
    """Convert decoded JSON to ``kind``, or raise ``msgspec.ValidationError``.

    An incident's field of the wrong type is left out. An infinite number, for example, arrives as null.
    """
    return cast("T", _read(value, kind))


def _read(value: object, kind: Any) -> object:
    try:
        return msgspec.convert(value, kind, strict=False)
    except msgspec.ValidationError:
        # The value does not fit as a whole, so its members are converted one by one. ``...`` marks a tuple[X, ...].
        origin, arguments = get_origin(kind), get_args(kind)
        if origin in (Union, UnionType):  # X | None
            return _read(value, arguments[0])
        if (origin is list or ... in arguments) and isinstance(value, list | tuple):
            return origin(_read(item, arguments[0]) for item in value)
        if (is_dataclass(kind) or hasattr(kind, "__struct_fields__")) and isinstance(value, dict):
            return _read_record(value, kind)
        raise


def _read_record(value: dict[str, object], kind: Any) -> object:
    fields, types, field_names = {}, _field_types(kind), fields_by_stored_name(kind)
    for name in value.keys() & field_names.keys():
        try:
            fields[field_names[name]] = _read(value[name], types[field_names[name]])
        except msgspec.ValidationError as error:
            if kind is not Incident:
                raise msgspec.ValidationError(f"{name}: {error}") from error
    try:
        return kind(**fields)
    except TypeError as error:  # a required field is missing
        raise msgspec.ValidationError(str(error)) from error
