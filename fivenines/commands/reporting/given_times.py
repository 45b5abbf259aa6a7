"""The options ``--downtime``, ``--idle`` and ``--vouch`` of ``report --log``, and the times that they settle (shell)."""

import re
import shlex
import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial
from zoneinfo import ZoneInfo

from cfa.reports.model.period import Period
from fivenines.commands.display.plain_lines import wrapped
from fivenines.commands.reporting.log_options import LogOptions
from fivenines.commands.shared.flag_kinds import Time
from fivenines.commands.shared.gap_lines import MAX_LISTED, gap_lines, longest_times
from fivenines.commands.shared.times import format_time, read_past_range
from fivenines.log_report.record import GivenTime
from fivenines_core.model.gap_wording import time_range
from fivenines_core.model.part_name import part_name
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.unknown_wording import sentences, spans_of
from fivenines_core.wire.part import parse_part
from fivenines_core.wire.progress import UnknownTime
from fivenines_core.wire.recorded_times import RecordedKind
lazy from fivenines.commands.shared.name_checks import suggest_names
lazy from fivenines.commands.shared.options_operators import escape_invalid_utf8

_VALUE = re.compile(r"(?:from\s+)?(?P<start>.+?)\s+to\s+(?P<end>.+?)(?:\s+for\s+(?P<part>.+))?", re.IGNORECASE)
_REMEDY = (
    "A gap does not count as downtime. If the service was down, run this again with the option below. "
    "If it was only idle, write --idle instead of --downtime."
)
_UNKNOWN_REMEDY = (
    "If you have more logs of that time, name them too. If you know that the service worked, run this again with the "
    "option below. If it was down, write --downtime instead of --vouch. If only one tenant was, also add "
    "'for TENANT' to the time."
)
_FLAGS: dict[RecordedKind, str] = {"downtime": "--downtime", "idle": "--idle", "vouched": "--vouch"}


def read_given_times(options: LogOptions, zone: str) -> list[GivenTime]:
    """Return the times of these options, which are in ``zone`` unless they name another. Raises ``ValueError``."""
    given = [_read("downtime", text, zone) for text in options.downtime or ()]
    given += [_read("idle", text, zone) for text in options.idle or ()]
    given += [_read("vouched", text, zone) for text in options.vouch or ()]
    if not options.part and any(each.part for each in given):
        raise ValueError("a time for a tenant needs --part, which says where the logs have the tenant")
    return list(dict.fromkeys(given))


def _read(kind: RecordedKind, text: str, zone: str) -> GivenTime:
    flag = _FLAGS[kind]
    match = _VALUE.fullmatch(text.strip())
    if match is None:
        raise ValueError(f"{flag}: {text!r} needs a start and an end; write it like '2026-12-22 10:15 to 11:40'")
    if match["part"] and kind == "vouched":
        raise ValueError(f"{flag} is for the whole service; leave out {'for ' + match['part']!r}")
    start, end = read_past_range(
        Time(f"the start of {flag}", match["start"]), Time(f"the end of {flag}", match["end"]), ZoneInfo(zone)
    )
    if end > time.time():
        raise ValueError(f"{flag}: {text!r} ends in the future; give only times that are over")
    return GivenTime(kind, (start, end), match["part"] and part_name(escape_invalid_utf8(match["part"])))


def require_known_parts(given: Iterable[GivenTime], parts: Collection[str]) -> None:
    """Raise ``ValueError`` for a misspelt tenant, who would silently miss the downtime."""
    for each in given:
        if each.part and each.part not in parts:
            raise ValueError(
                one_line(f"--{each.kind}: the logs have no tenant {each.part!r}. {suggest_names(each.part, parts)}")
            )


def describe_given(given: Iterable[GivenTime], period: Period) -> Iterator[str]:
    """Yield how each time was understood."""
    for kind, span, part in given:
        whose = f" for {part}" if part else ""
        how = "Vouched for" if kind == "vouched" else f"Recorded as {kind}"
        text = one_line(f"{how}{whose}: {time_range(span, period.zone)}.")
        yield text if clip([span], period.start, period.end) else f"{text} That is outside {period.name}."


def gaps_with_options(name: str, gaps: Sequence[Span], zone: str, left_out: Sequence[Span]) -> Iterator[str]:
    """Yield the lines that name the gaps of a log or of one tenant, each with the option that counts it as downtime."""
    part = parse_part(name)
    option = partial(_option, "downtime", zone, whose=f" for {one_line(part.name)}" if part else "")
    return gap_lines(name, gaps, zone, remedy=_REMEDY, words_for=option, most=MAX_LISTED, left_out=left_out)


def unknown_with_options(service: str, unknown: Sequence[UnknownTime], zone: str) -> Iterator[str]:
    """Yield the lines that name the unknown times which leave a result open, each with the option that vouches for it."""
    if not unknown:
        return
    for paragraph in (*sentences(service, unknown, zone), _UNKNOWN_REMEDY):
        yield from wrapped(paragraph)
    yield from longest_times(spans_of(unknown), partial(_option, "vouched", zone), MAX_LISTED)


def _option(kind: RecordedKind, zone: str, span: Span, whose: str = "") -> str:
    start, end = (format_time(at, ZoneInfo(zone)) for at in span)
    return shlex.join([_FLAGS[kind], f"{start} to {end}{whose}"])
