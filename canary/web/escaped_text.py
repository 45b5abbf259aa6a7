r"""Find a text in a body that may have it escaped, such as ``We&#39;re down`` or ``We\u0027re down`` (pure).

The text becomes a pattern, because unescaping a whole page for each probe would hold up the other probes.
"""

import json
import re
from functools import lru_cache
from html.entities import html5

_NEVER_ESCAPED = re.compile(r"[A-Za-z0-9 ]*")


def contains_text(body: str, text: str) -> bool:
    """Return whether the body has the text, with any of its characters escaped as in HTML or JSON."""
    if text in body:
        return True
    if _NEVER_ESCAPED.fullmatch(text):
        return False
    return re.search("".join(map(_pattern_of, text)), body) is not None


@lru_cache(maxsize=4096)
def _pattern_of(character: str) -> str:
    """Return a pattern for all spellings of a character. It is atomic, so that no search takes exponential time."""
    if _NEVER_ESCAPED.fullmatch(character):
        return character
    named = [f"&{name}" for name, meaning in html5.items() if meaning == character and name.endswith(";")]
    utf16 = character.encode("utf-16-be", "surrogatepass").hex(" ", 2).split()
    json_number = "".join(rf"\\u{unit}" for unit in utf16)
    numbered = f"(?i:&#0*{ord(character)};|&#x0*{ord(character):x};|{json_number})"
    # JSON may escape a slash, as PHP does, although Python does not.
    with_backslash = r"\/" if character == "/" else json.dumps(character)[1:-1]
    return f"(?>{'|'.join([*named, numbered, re.escape(with_backslash), re.escape(character)])})"
