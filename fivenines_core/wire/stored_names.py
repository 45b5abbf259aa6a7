"""Find a record's fields by the names under which they are stored and sent (pure).

Files, labels and JSON call some things by other names than the code does. A record declares such a name with
``msgspec.field(name=...)``, so encoding and decoding translate it. These occur in many records:

* ``table`` is the ``resource``: a service, one of its parts, or a database table.
* ``endpoint`` is the ``check``, and ``router`` the ``address`` that it went to.
* ``vantage`` is the ``source``, and ``recused`` is ``untrusted``.
"""

from functools import cache
from typing import Any, get_type_hints

import msgspec


@cache
def fields_by_stored_name(record_type: Any) -> dict[str, str]:
    """Return the name of each field of a struct or a dataclass, by its stored name."""
    if issubclass(record_type, msgspec.Struct):
        return {field.encode_name: field.name for field in msgspec.structs.fields(record_type)}
    return {name: name for name in get_type_hints(record_type)}


def stored_value(record: object, stored_name: str) -> Any:
    """Return the value of the field that is stored as ``stored_name``, such as a series' resource for ``table``."""
    record_type: Any = type(record)
    return getattr(record, fields_by_stored_name(record_type)[stored_name])
