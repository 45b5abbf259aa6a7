"""Give each object of a JSON array a line, for the exports of platforms and the batches of shippers (pure)."""

import json
import re

from collector.logs.lines.wrappers import UNREADABLE_LINE

OBJECT_LENGTH_MAX = 1024 * 1024
_BEGINNING = re.compile(rb'(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)?[\s\0]*+\[[\s\0]*+\{[\s\0]*+"')
_BETWEEN_OBJECTS = re.compile(r"[\s,\[\]]*+")
_decode = json.JSONDecoder().raw_decode


def is_json_array(first_bytes: bytes) -> bool:
    """Return whether a file begins like an array of objects, in UTF-8 or UTF-16."""
    return bool(_BEGINNING.match(first_bytes))


def objects_as_lines(text: str) -> tuple[str, str]:
    """Return a line for each whole object at the start of a text, and the rest of it."""
    lines = []
    start = 0
    while between := _BETWEEN_OBJECTS.match(text, start):
        start = between.end()
        try:
            _, end = _decode(text, start)
        except ValueError, RecursionError:
            break
        lines.append(text[start:end].replace("\n", "") + "\n")
        start = end
    if len(text) - start > OBJECT_LENGTH_MAX:
        return "".join(lines) + as_unreadable(text[start:]), ""
    return "".join(lines), text[start:]


def as_unreadable(rest: str) -> str:
    """Return a line for each object that may follow some damage, so that their number is not understated."""
    return f"{UNREADABLE_LINE}\n" * (1 + len(re.findall(r"\}\s*+,\s*+\{", rest)))
