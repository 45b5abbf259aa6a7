"""Extract the lines of a process's log that explain why it failed (pure)."""

import re

_MAX_LINES = 3
_MARGIN = re.compile(r"\s+\| ")  # the margin in an exception group's traceback
# Lines to skip: traceback frames, the text between chained tracebacks, and log lines below ERROR.
_NOT_AN_ERROR = re.compile(r"\s|Traceback |During |The above |\S+Z (DEBUG|INFO|WARNING) ")


def last_errors(text: str) -> list[str]:
    """Return the last few error lines of a log, or its last line if there are none."""
    lines = [_MARGIN.sub("", line, count=1) for line in text.splitlines() if line.strip()]
    errors = [line for line in lines if not _NOT_AN_ERROR.match(line)]
    return [line.strip()[:500] for line in (errors or lines[-1:])[-_MAX_LINES:]]
