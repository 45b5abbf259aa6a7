"""Strict schema check of a batch's JSON: no unknown fields, bounded strings and bounded counts (pure).

The wire's records tolerate unknown fields when they are decoded. This module mirrors them, once at import, as structs
that forbid unknown fields and bound every number and string, so that the checks run in msgspec's C decoder and its
error message names the offending field.
"""

import dataclasses
import types
from typing import Annotated, Any, Union, get_args, get_origin, get_type_hints

import msgspec

from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import COVERED_SECONDS_MAX
from fivenines_core.wire.stored_names import fields_by_stored_name

TEXT_LENGTH_MAX = 256
LONG_TEXT_LENGTH_MAX = 2048
COUNT_MAX = 1_000_000_000
"""The largest count in one reading; a ledger interval can then sum nine billion such readings in 64 bits."""

_SHORT_TEXT = Annotated[str, msgspec.Meta(max_length=TEXT_LENGTH_MAX)]
_LONG_TEXT = Annotated[str, msgspec.Meta(max_length=LONG_TEXT_LENGTH_MAX)]
_NAME = Annotated[str, msgspec.Meta(min_length=1, max_length=TEXT_LENGTH_MAX)]
_COUNT = Annotated[int, msgspec.Meta(ge=0, le=COUNT_MAX)]
_BY_FIELD: dict[str, Any] = {
    "host": _NAME,
    "boot": _NAME,
    "detail": _LONG_TEXT,
    "attributes": _LONG_TEXT,
    "count": _COUNT,
    "counts": _COUNT,
    "latency": _COUNT,
    "refusals": _COUNT,
    "probes_max": _COUNT,
    "covered_seconds": Annotated[int, msgspec.Meta(ge=1, le=COVERED_SECONDS_MAX)],
    "sequence": Annotated[int, msgspec.Meta(ge=1, le=2**53)],
}


def _make_strict_type(annotation: Any, field: str, strict_structs: dict[Any, Any]) -> Any:
    """Return the strict version of a type: records forbid unknown fields, strings and counts get their limits."""
    if annotation is str or annotation is int:
        return _BY_FIELD.get(field, _SHORT_TEXT if annotation is str else int)
    is_record: bool = dataclasses.is_dataclass(annotation) or (
        isinstance(annotation, type) and issubclass(annotation, msgspec.Struct)
    )
    if is_record:
        return strict_structs.get(annotation) or _make_strict_struct(annotation, strict_structs)
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is tuple:
        return types.GenericAlias(tuple, (_make_strict_type(arguments[0], field, strict_structs), ...))
    if origin is dict:
        key = _SHORT_TEXT if arguments[0] is str else arguments[0]
        return types.GenericAlias(dict, (key, _make_strict_type(arguments[1], field, strict_structs)))
    if origin in (Union, types.UnionType):
        return Union[tuple(_make_strict_type(member, field, strict_structs) for member in arguments)]  # noqa: UP007 (built at run time)
    return annotation


def _make_strict_struct(record_type: Any, strict_structs: dict[Any, Any]) -> type[msgspec.Struct]:
    hints = get_type_hints(record_type)
    fields: list[Any] = []
    for name, required, default in _list_fields(record_type):
        bounded = _make_strict_type(hints[fields_by_stored_name(record_type)[name]], name, strict_structs)
        fields.append((name, bounded) if required else (name, bounded, default))
    strict_structs[record_type] = msgspec.defstruct(
        record_type.__name__, fields, kw_only=True, frozen=True, forbid_unknown_fields=True
    )
    return strict_structs[record_type]  # type: ignore[no-any-return]


def _list_fields(record_type: Any) -> list[tuple[str, bool, Any]]:
    if dataclasses.is_dataclass(record_type):
        return [(f.name, f.default is dataclasses.MISSING, f.default) for f in dataclasses.fields(record_type)]
    return [(f.encode_name, f.required, f.default) for f in msgspec.structs.fields(record_type)]


_DECODER = msgspec.json.Decoder(_make_strict_struct(Batch, {}))


def check(body: bytes) -> None:
    """Raise ValueError unless ``body`` is a valid batch, naming the bad field (``$.readings[3].series.host``)."""
    try:
        _DECODER.decode(body)
    except RecursionError as error:
        raise ValueError("nested too deeply") from error
