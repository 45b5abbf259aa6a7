"""Name the causes of a refusal that no setting can mend, each with its remedy (pure)."""

import re
import shlex
from collections.abc import Sequence
from pathlib import PurePath

from collector.logs.lines.durations import seconds_in
from collector.logs.lines.log_format import DURATION, METHODS
from collector.logs.lines.times import CUT_TO_MINUTES, ROUNDED
from collector.logs.lines.wrappers import LINE_LENGTH_MAX, UNREADABLE_LINE, Unwrapped
from collector.logs.reader import JudgedBlock
from fivenines.log_report.refusal.excerpt import Excerpt
from fivenines.log_report.refusal.guessing import has_time
from fivenines.log_report.refusal.proposals import A_STATUS
from fivenines.log_report.refusal.showing import harmless

BINARY_SHARE = 0.2
"""A text is binary data if more than this share of it is control characters or could not be decoded."""
LACKING_SHARE = 0.3
_UNPACKERS = {".gz": "gzip", ".bz2": "bzip2", ".xz": "xz", ".zst": "zstd"}
_W3C_ROW = re.compile(rf"\d{{4}}-\d\d-\d\d\s[\d:]{{8}}\s(?:\S+\s){{1,4}}(?:{METHODS})(?:\s\S+){{8}}")
"""A date, a time, up to four fields, a method and eight more fields, as in the logs of IIS."""
_CSV_ROW = re.compile(r"(?!\{)(?:[^,;]*[,;](?! )){3}")
"""A line that is neither JSON nor prose: no blank follows any of its first three commas or semicolons."""
_JSON_ARRAY = re.compile(r'\[\s*(?:$|\{\s*(?:$|"))')
"""The first line of a JSON array of objects: ``[`` or ``[{`` alone, or ``[{"time": …``."""
_LIST_WITHIN_JSON = re.compile(r'\{\s*"([A-Za-z]\w*)": ?\[\s*\{')
"""The beginning of a text such as ``{"events": [{…``. The group is the list's key."""


def cause_in_the_file(excerpt: Excerpt, line: str) -> str | None:
    """Return the cause if a file does not consist of lines to read. ``line`` is a typical one."""
    text = excerpt.block.text[:LINE_LENGTH_MAX]
    if len(re.findall(r"[\ufffd\x01-\x08\x0e-\x1a]", text)) > BINARY_SHARE * len(text):
        return (
            "This is binary data. Leave the file out, or export it as text; for a journal, use journalctl -o short-iso."
        )
    if _JSON_ARRAY.match(excerpt.heading):
        return "This is a JSON array, which cannot be followed. Have each request written on a line of its own."
    if listing := _LIST_WITHIN_JSON.match(text):
        return f"This is a list within JSON. Put each request on a line:\n{_through_jq(f'.{listing[1]}[]', excerpt)}"
    if line == UNREADABLE_LINE:
        cause = f"The line is cut off or damaged, or has more than {LINE_LENGTH_MAX:,} characters."
        if excerpt.heading != UNREADABLE_LINE:
            return cause
        # Even the first line is too long, so the text that would show a list is gone.
        return f"{cause} If it is a batch from Azure's Event Hubs, use:\n{_through_jq('.records[]', excerpt)}"
    if excerpt.heading.strip() == "{":
        return f"This JSON is spread over many lines. Put each request on one:\n{_through_jq('.', excerpt)}"
    return None


def _through_jq(selection: str, excerpt: Excerpt) -> str:
    path = PurePath(excerpt.name)
    if path.suffix in _UNPACKERS:
        command = f"{_UNPACKERS[path.suffix]} -dc {shlex.quote(excerpt.name)} | jq -c '{selection}'"
    elif path.is_relative_to("/dev"):
        command = f"… | jq -c '{selection}'"
    else:
        command = f"jq -c '{selection}' {shlex.quote(excerpt.name)}"
    return f"  {command} | fivenines report --log -"


def spoilt_time(line: str) -> str | None:
    """Return the cause if a line's time has lost digits, so that the length of an outage cannot be known."""
    remedy = "Use the original export, or have the spreadsheet show all digits of the time before you save it."
    if has_time(line):
        return None
    if rounded := ROUNDED.search(line):
        return f"The time {rounded[0]} has been rounded, as a spreadsheet does. {remedy}"
    if CUT_TO_MINUTES.search(line):
        return f"The time has no seconds, as when a spreadsheet has saved it. {remedy}"
    return None


def unreadable_duration(judged: JudgedBlock, line: str) -> str | None:
    """Return the cause if this line is among those whose duration cannot be read."""
    for lines, _ in judged.requests:
        for text in lines.columns[DURATION].values:
            written = text.removesuffix("ms")  # a key such as duration_ms has added the unit
            if seconds_in(text, lines.conventions.duration_unit_seconds) is None and written in line:
                return (
                    f"The duration '{harmless(written[:40])}' is not understood, or is ambiguous, and --fails-after "
                    "(the setting fails_after) needs it. Write a number such as 31500 or 31.5, or leave the cell empty."
                )
    return None


def missing_header(excerpt: Excerpt, line: str) -> str | None:
    """Return the cause if a line is a row of a table whose columns have no names."""
    if excerpt.block.header:
        return None
    if _W3C_ROW.match(line):
        return (
            "This looks like a W3C log without its header. Put the server's line '#Fields: …' at the top of the file."
        )
    if _CSV_ROW.match(line) and has_time(excerpt.heading):  # a line with a time is data, and names no columns
        return (
            "This looks like CSV without a header. Add a first line that names the columns, such as time,path,status."
        )
    return None


def missing_field(lines: Sequence[Unwrapped]) -> str | None:
    """Return the cause if too many of these lines lack a time or a status."""
    too_many = LACKING_SHARE * len(lines)
    if sum(not A_STATUS.search(line.text) for line in lines) >= too_many:
        return (
            "Many of these lines have no status. Have the server log each request on one line, with its status, or read "
            "the log of the proxy in front of it."
        )
    if sum(not has_time(line.prefix + line.text) for line in lines) >= too_many:
        return (
            "No time with a whole date is found in these lines. Have the server log it, or get the lines with "
            "`docker logs -t`, `kubectl logs --timestamps` or `journalctl -o short-iso`."
        )
    return None
