"""Translate Go's regular expressions and globs into Python's regular expressions (pure)."""

import re
import warnings

from fivenines.importing.texts import VARIABLE
from fivenines_core.model.setting_rules import PATTERN_ERRORS

_POSIX_CLASSES = {
    "alnum": "0-9A-Za-z",
    "alpha": "A-Za-z",
    "blank": r"\t ",
    "digit": "0-9",
    "graph": "!-~",
    "lower": "a-z",
    "print": " -~",
    "punct": r"!-/:-@\[-`{-~",
    "space": r"\s",
    "upper": "A-Z",
    "word": r"\w",
    "xdigit": "0-9A-Fa-f",
}
# One token is a quoted text (\Q…\E), an escape, a character class, a variable, the start of a named group, a repeated
# anchor (^+), or any other character.
_GO_TOKEN = re.compile(r"(?s)\\Q.*?(?:\\E|\Z)|\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]|\$\{\w+\}|\(\?<|\^\+|.")
_GLOB_TOKEN = re.compile(rf"(?s){VARIABLE.pattern}|\\.|\[\^?(?:\\.|[^\]])+\]|.")
_VARIABLE_OR_SPECIAL = re.compile(VARIABLE.pattern + r"|(?P<special>[\\.^$*+?()\[\]{}|])")
_FLAGS = re.compile(r"\(\?([ims]+)\)")


def escape(text: str) -> str:
    """Escape only what a regular expression would misread, so that the result stays readable. Variables stay."""
    return _VARIABLE_OR_SPECIAL.sub(lambda match: f"\\{match[0]}" if match["special"] else match[0], text)


def from_go(pattern: str, *, multiline_text: bool = False) -> str:
    """Return the Python form of an RE2 expression. Raises ``ValueError`` if there is none.

    Set ``multiline_text`` if the text to search may have line breaks. ``$`` is then translated too, because unlike
    Go's, Python's also matches before a final line break.
    """
    spellings = {r"\z": r"\Z", "(?<": "(?P<", "^+": "^"}
    if multiline_text and not re.search(r"\(\?[is]*m", pattern):
        spellings["$"] = r"\Z"

    def translate(match: re.Match[str]) -> str:
        piece = match[0]
        if piece.startswith(r"\Q"):
            return escape(piece[2:].removesuffix(r"\E"))
        if piece.startswith("["):
            return re.sub(r"\[:(\w+):\]", lambda name: _POSIX_CLASSES.get(name[1], name[0]), piece)
        return spellings.get(piece, piece)

    result = _GO_TOKEN.sub(translate, pattern)
    try:
        with warnings.catch_warnings(action="ignore"):
            re.compile(result)
    except PATTERN_ERRORS as error:
        raise ValueError(f"the pattern {pattern} has no equivalent in Python: {error}") from None
    return result


def grouped(pattern: str) -> str:
    """Return ``pattern`` as a group that can be part of a larger one. For example, ``(?i)a`` gives ``(?i:a)``."""
    flags = _FLAGS.match(pattern)
    return f"(?{flags[1]}:{pattern[flags.end() :]})" if flags else f"(?:{pattern})"


def any_of(patterns: list[str]) -> str:
    """Return a pattern that is found where one of ``patterns`` is."""
    return patterns[0] if len(patterns) == 1 else "|".join(map(grouped, patterns))


def all_of(patterns: list[str]) -> str:
    """Return a pattern that is found in a line that has all of ``patterns``."""
    return patterns[0] if len(patterns) == 1 else "^" + "".join(f"(?=.*{grouped(part)})" for part in patterns)


def from_glob(glob: str, start: str = "^", end: str = "$") -> str:
    """Return a regular expression in which the glob matches everything between the patterns ``start`` and ``end``.

    For example, ``a*b*c`` becomes ``(?s)^a(?>.*?b).*c$``. If the glob ends with a star, ``end`` is left out.
    """
    # These are the patterns for the pieces between the glob's stars.
    parts = [""]
    for match in _GLOB_TOKEN.finditer(glob):
        piece = match[0]
        if piece == "*":
            parts.append("")
        elif piece == "?":
            parts[-1] += "."
        elif piece.startswith("[") and piece != "[":  # a character class is the same in both
            parts[-1] += piece
        else:
            parts[-1] += escape(piece.removeprefix("\\"))
    if len(parts) == 1:
        return f"(?s){start}{parts[0]}{end}" if "?" in glob else f"{start}{parts[0]}{end}"
    first, *middle, last = parts
    inner = "".join(f"(?>.*?{part})" for part in middle if part)  # atomic, or a large body could take hours
    return f"(?s){start}{first}{inner}" + (f".*{last}{end}" if last else "")
