"""Say what a result rests on, and which option leaves that out (pure)."""

import shlex

from fivenines.log_report.resting import Doubt
from fivenines_core.model.formatting import duration, join_names, uptime_percent

NAMES_MAX = 4
OPTION_LENGTH_MAX = 4_000
UNTRIED = "The logs are too large to read again, or a pipe. So check yourself that this was no real outage."


def describe_doubt(doubt: Doubt) -> str:
    """Return the note for every reader of the operator's report."""
    suspect = doubt.suspect
    names = doubt.names[:NAMES_MAX]
    if more := doubt.names[NAMES_MAX:]:
        names.append(f"{len(more):,} more")
    whose = f"for {names[0]}, " if len(names) > 1 else ""
    counts = f"{whose}they are {suspect.failures:,} of {suspect.all_failures:,} failures"
    rests = "rests" if doubt.is_tried else "probably rests"
    sentences = [f"The result for {join_names(names)} {rests} on {suspect.kind.requests}: {counts}."]
    if doubt.remaining and doubt.remaining.uptime is not None:
        down = duration(doubt.remaining.downtime_seconds or 0.0)
        uptime = uptime_percent(doubt.remaining.uptime)
        sentences.append(f"Without them, {names[0]} has {uptime} uptime (down {down}).")
    sentences.append(_objection(doubt) or suspect.kind.reason)
    return " ".join(sentences)


def remedy_for(doubt: Doubt) -> list[str]:
    """Return the lines with the option that leaves the kind out; none if that should not be done."""
    kind = doubt.suspect.kind
    if _objection(doubt) or len(kind.matcher) > OPTION_LENGTH_MAX:
        return []
    untried = [] if doubt.is_tried else [UNTRIED]
    option = f"--excluded {shlex.quote(kind.matcher)}"
    return [*untried, f"This option leaves them out, but {kind.risk}:", f"  {option}"]


def _objection(doubt: Doubt) -> str:
    """Return why the kind should not be left out, or "" if nothing speaks against that."""
    suspect = doubt.suspect
    # The failures of a host or a user agent that has worked are as real as any.
    if suspect.kind.must_be_dead and suspect.may_have_worked:
        have = "have also" if suspect.has_worked else "may also have"
        return f"But such requests {have} succeeded, so this may be a real outage."
    if doubt.may_hide_outage:
        return "But at times they came in a burst or in place of successes, so this may be a real outage."
    return ""
