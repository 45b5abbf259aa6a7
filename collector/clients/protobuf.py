"""Describe and parse Protocol Buffers messages, within a limit on memory (pure).

A nested message may take two bytes in a request, and over a hundred once it is parsed. The library has no limit for
that, so the nested messages are counted first.
"""

import io
from typing import Any

from google.protobuf import text_format
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message import DecodeError, Message
from google.protobuf.message_factory import GetMessages

MESSAGES_MAX = 2_000_000
"""A label or an attribute is one or two messages. A request of 16 MiB has this many if they average eight bytes."""
DEPTH_MAX = 32
"""The value of a point's attribute is at depth 7, and each list or map within it adds two or three."""


def message_class(name: str, schema: str) -> Any:
    """Return the class of one message in a schema, which is a ``FileDescriptorProto`` in the text format."""
    file = text_format.Parse(schema, FileDescriptorProto(name=name, syntax="proto3"))
    return GetMessages([file], DescriptorPool())[name]


_BYTES_FIELD = 'field {{ number: {0}  name: "field{0}"  type: TYPE_BYTES  label: LABEL_REPEATED }}'
_BYTES_FIELDS = " ".join(_BYTES_FIELD.format(number) for number in range(1, 64))
_Unparsed = message_class("Unparsed", f'message_type {{ name: "Unparsed" {_BYTES_FIELDS} }}')
"""Any message whose fields have numbers below 64, with its nested messages left as bytes."""


def parse[M: Message](kind: type[M], body: bytes) -> M:
    """Parse a message. Raises ``ValueError`` if it is damaged, or has too many others in it."""
    try:
        _check_nested_messages(kind.DESCRIPTOR, body)
        return kind.FromString(body)
    except DecodeError as error:
        raise ValueError(f"not a valid {kind.__name__} in protobuf") from error


def _check_nested_messages(outermost: Any, body: bytes) -> None:
    count = 0
    waiting = [(outermost, body, 0)]
    while waiting:
        kind, content, depth = waiting.pop()
        if depth > DEPTH_MAX:
            raise ValueError(f"messages are nested more than {DEPTH_MAX} deep")
        unparsed = _Unparsed.FromString(content)
        for field in kind.fields:
            nested = getattr(unparsed, f"field{field.number}")
            if field.message_type is None or not nested:
                continue
            count += len(nested)
            if count > MESSAGES_MAX:
                raise ValueError(f"more than {MESSAGES_MAX} nested messages")
            # Messages that are joined read as one with all their fields, so a single step counts what is in them.
            joined = io.BytesIO()
            joined.writelines(nested)  # ``bytes.join`` would need a hundred bytes for each
            waiting.append((field.message_type, joined.getvalue(), depth + 1))
