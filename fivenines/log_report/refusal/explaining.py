"""Write a *refusal*: the message that explains why too many lines of a log cannot be read (pure).

It quotes one such line, names the cause if that is known, and proposes settings with which the log is read.
"""

import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence

from collector.config.logs import LoggedRequests
from collector.logs.lines.wrappers import without_wrapper
from collector.logs.reader import JudgedBlock
from collector.logs.tally import STRAY_LINES
from collector.logs.verdicts import Verdict
from fivenines.log_report.refusal.causes import (
    cause_in_the_file,
    missing_field,
    missing_header,
    spoilt_time,
    unreadable_duration,
)
from fivenines.log_report.refusal.excerpt import Excerpt
from fivenines.log_report.refusal.proposals import Proposal, is_message, proposals_for
from fivenines.log_report.refusal.showing import marked, shown, typical

type Spelling = Callable[[Mapping[str, str]], str]
"""Writes proposed settings as the user would type them, such as :func:`as_options` or :func:`as_yaml`."""
_OPTIONS = {"format": "--log-format", "skip": "--skip"}
_BY_HAND = (
    "No format could be worked out. Give --log-format (the setting format) the server's log_format or LogFormat, or "
    "keys such as '{time: ts, status: code}'. For lines that are no requests, give --skip (the setting skip) a pattern."
)


def as_options(settings: Mapping[str, str]) -> str:
    """Spell settings for a shell."""
    return "  " + " ".join(f"{_OPTIONS[key]} {shlex.quote(value)}" for key, value in settings.items())


def as_yaml(settings: Mapping[str, str]) -> str:
    """Spell settings for the configuration."""
    return "\n".join("  {}: '{}'".format(key, value.replace("'", "''")) for key, value in settings.items())


def explain(excerpt: Excerpt, log: LoggedRequests, spell: Spelling, elsewhere: str = "") -> Iterator[str]:
    """Return the paragraphs of a refusal of a log that has the settings ``log``.

    ``elsewhere`` has sample lines from beyond the excerpt. A warning is added if the proposed settings fail on them.
    """
    judged = excerpt.read(log)
    is_format_unknown = 2 * len(judged.unknown) > judged.tally.unreadable
    if is_format_unknown:
        return _explain_unknown_format(excerpt, judged, log, spell, elsewhere)
    return _explain_unreadable_values(excerpt, judged, log, spell)


def _explain_unreadable_values(
    excerpt: Excerpt, judged: JudgedBlock, log: LoggedRequests, spell: Spelling
) -> Iterator[str]:
    """Explain lines that are in a known format, but whose time, for example, cannot be used."""
    place, text = excerpt.find(log, _has_unreadable_line_of_known_format)
    duration_cause = unreadable_duration(judged, text) if log.fails_after_seconds else None
    if cause := spoilt_time(text) or duration_cause:
        yield f"{place}:\n{shown(text)}\n{cause}"
        return
    yield f"{place}:\n{shown(text)}\n{_cause_in_a_known_format(judged, excerpt.valid.now)}"
    # If no format was given, a guessed one may read an unusual time. No format helps with times in the future.
    if log.format is None and judged.tally.of(Verdict.UNREADABLE) and not _is_ahead(judged, excerpt.valid.now):
        lines = list(map(without_wrapper, excerpt.block.text.splitlines()))
        yield from _offer(proposals_for(excerpt, log, lines), spell)


def _has_unreadable_line_of_known_format(judged: JudgedBlock) -> bool:
    return judged.tally.unreadable > len(judged.unknown)


def _explain_unknown_format(
    excerpt: Excerpt, judged: JudgedBlock, log: LoggedRequests, spell: Spelling, elsewhere: str
) -> Iterator[str]:
    """Explain lines that no format reads."""
    # Prefer the lines that look like requests to the server's other messages, unless they are only a few strays.
    requests = [line for line in judged.unknown if not is_message(line)]
    lines = requests if len(requests) > STRAY_LINES else judged.unknown
    example = typical(lines)[0]
    place, _ = excerpt.find(log, lambda first_lines: example in first_lines.unknown)
    if cause := cause_in_the_file(excerpt, example.text):
        yield f"{place}:\n{shown(example.text)}\n{cause}"
        return
    yield f"{place}:\n{shown(example.text) if excerpt.block.header else marked(example.text, log.format)}"
    if log.format and _is_read(excerpt.read(log.model_copy(update={"format": None}))):
        yield "These lines are read if you leave out --log-format (the setting format)."
        return

    proposals = proposals_for(excerpt, log, lines)
    if cause := missing_header(excerpt, example.text):
        yield cause
    elif not proposals:
        # A server's message between readable requests needs no time or status. It only needs to be skipped.
        are_messages_among_requests = judged.requests and is_message(example)
        if not are_messages_among_requests:
            cause = spoilt_time(example.text) or missing_field(lines)
        yield cause or _BY_HAND
    yield from _offer(proposals, spell)
    if proposals and excerpt.read(proposals[0].log, elsewhere).tally.is_unreadable:
        yield "Other parts of the log are not read with that. Read the lines of each format separately."


def _is_read(judged: JudgedBlock) -> bool:
    return bool(judged.requests) and not judged.tally.is_unreadable


def _is_ahead(judged: JudgedBlock, now: float) -> bool:
    return any((lines.logged_at > now).any() for lines, _ in judged.requests)


def _cause_in_a_known_format(judged: JudgedBlock, now: float) -> str:
    if not judged.tally.of(Verdict.UNREADABLE):
        # No value is invalid. A line of a known format is then unreadable only if it may repeat a server's failure.
        return "An application logs failures among its server's lines, and they may count twice. Give each its own log."
    if _is_ahead(judged, now):
        return (
            "The times lie in the future. Check the clocks of the server and of this machine. For times without an "
            "offset, set the zone: with --time-zone for a report, and otherwise with TZ."
        )
    return "For an unusual time, write its form into --log-format (the setting format), as in %{%d/%m/%Y %H:%M:%S}t."


def _offer(proposals: Sequence[Proposal], spell: Spelling) -> Iterator[str]:
    """Yield a paragraph for each proposal. A second one differs from the first only in putting the month first."""
    if not proposals:
        return
    first, *others = proposals
    tally = first.tally
    yield (
        f"Tried on {tally.lines:,} lines, this reads {tally.possible_requests - tally.unreadable:,} as requests and "
        f"leaves {tally.unreadable:,} unreadable:\n{spell(first.settings)}"
    )
    for other in others:
        yield f"The dates do not show whether the day comes first. If the month does, use:\n{spell(other.settings)}"
