"""Say what a result rests on, and which option leaves that out (pure)."""

import shlex

from fivenines.log_report.resting import Doubt, may_be_left_out
from fivenines_core.model.formatting import duration, join_names, uptime_percent

NAMES_MAX = 4
OPTION_LENGTH_MAX = 4_000


def describe_doubt(doubt: Doubt) -> str:
    """Return the note for every reader of the operator's report."""
    suspect = doubt.suspect
    names = doubt.names[:NAMES_MAX]
    if more := doubt.names[NAMES_MAX:]:
        names.append(f"{len(more):,} more")
    whose = f"for {names[0]}, " if len(names) > 1 else ""
    counts = f"{whose}they are {suspect.failures:,} of {suspect.all_failures:,} failures"
    sentences = [f"The result for {join_names(names)} rests on {suspect.kind.requests}: {counts}."]
    if doubt.remaining and doubt.remaining.uptime is not None:
        down = duration(doubt.remaining.downtime_seconds or 0.0)
        uptime = uptime_percent(doubt.remaining.uptime)
        sentences.append(f"Without them, {names[0]} has {uptime} uptime (down {down}).")
    sentences.append(suspect.kind.reason if _seems_harmless(doubt) else "This may be a real outage.")
    return " ".join(sentences)


def remedy_for(doubt: Doubt) -> str:
    """Return the sentence with the option that leaves the kind out, or "" if that should not be done."""
    kind = doubt.suspect.kind
    if not _seems_harmless(doubt) or len(kind.matcher) > OPTION_LENGTH_MAX:
        return ""
    return f"--excluded {shlex.quote(kind.matcher)} leaves them out, but {kind.risk}."


def _seems_harmless(doubt: Doubt) -> bool:
    return may_be_left_out(doubt.suspect) and not doubt.may_hide_outage
