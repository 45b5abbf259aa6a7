"""Choose a line to show, and mark where its format stops fitting (pure)."""

import re
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress

from collector.logs.lines.formats import FormatSetting, formats_for
from collector.logs.lines.log_format import GIVEN_FORMAT
from collector.logs.lines.templates import TextFormat
from collector.logs.lines.wrappers import Unwrapped
from fivenines.log_report.refusal.guessing import has_time

SHOWN_CHARACTERS = 160
BEFORE_THE_MARK = 100


def typical(lines: Sequence[Unwrapped]) -> list[Unwrapped]:
    """Return the lines whose shape is more than half as frequent as the commonest one.

    A line's shape is its first three separators: blanks, and punctuation other than ``.``, ``:`` and ``_``.
    """
    shapes = [re.sub(r"[\w.:]", "", line.text)[:3] for line in lines]
    counts = Counter(shapes)
    most = max(counts.values(), default=0)
    return [line for line, shape in zip(lines, shapes, strict=True) if 2 * counts[shape] > most]


def shown(line: str) -> str:
    """Return the beginning of a line, without characters that a terminal would obey."""
    text = harmless(line)
    return f"  {text[:SHOWN_CHARACTERS]}…" if len(text) > SHOWN_CHARACTERS else f"  {text}"


def marked(line: str, setting: FormatSetting) -> str:
    """Return a line, and below it a ``^`` at the place where the format stops fitting.

    If ``setting`` gives no format, the mark is for the known format that fits the longest part of the line.
    """
    formats = [each for each in formats_for(setting).exact if isinstance(each, TextFormat)]
    if not formats or (setting is None and line.startswith("{")):  # keys have no order
        return shown(line)
    lengths = {each.conventions.name: _fitting_length(each.pattern, line) for each in formats}
    # Any words fit the first fields of a format, so it is near only once its time fits too.
    near = [name for name, length in lengths.items() if has_time(line[:length])]
    name = max(near, key=lengths.__getitem__, default=formats[0].conventions.name)
    before = harmless(line[: lengths[name]])
    if len(before) > BEFORE_THE_MARK:
        before = f"…{before[-BEFORE_THE_MARK:]}"
    remark = "" if name == GIVEN_FORMAT else ", which is the nearest"
    return f"{shown(before + line[lengths[name] :])}\n  {' ' * len(before)}^ reading stops here in {name}{remark}"


def harmless(text: str) -> str:
    """Return a text with escapes for the characters that cannot be printed."""
    return "".join(each if each.isprintable() else each.encode("unicode_escape").decode() for each in text)


def _fitting_length(pattern: str, line: str) -> int:
    """Return how much of a line matches, once enough fields are taken off the end of a pattern."""
    pattern = re.sub(r"\?P<\w+>", "?:", pattern)  # named groups become plain ones
    # Cut the pattern before each opening bracket and after each blank, and try the longest remainder first.
    for cut in reversed(list(re.finditer(r"(?=\()|(?<= )", pattern))):
        with suppress(re.error):  # the cut lies within brackets
            if match := re.match(pattern[: cut.start()], line, re.ASCII):
                return match.end()
    return 0
