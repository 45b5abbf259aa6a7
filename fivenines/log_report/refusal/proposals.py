"""Find settings with which the real parser reads a refused log (pure)."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from collector.config.logs import LoggedRequests
from collector.logs.lines.log_format import USUAL_STATUS
from collector.logs.lines.notes import looks_like_a_failed_request, may_be_a_request
from collector.logs.lines.wrappers import Unwrapped
from collector.logs.tally import Tally
from fivenines.log_report.refusal.excerpt import Excerpt
from fivenines.log_report.refusal.guessing import (
    STATUS_SHARE,
    guess_keys,
    guess_templates,
    guess_time_forms,
    share_of_statuses,
)
from fivenines.log_report.refusal.showing import harmless

EXAMPLES = 3
BEGINNINGS_MAX = 20
A_STATUS = re.compile(rf"(?<![\w./-])(?<!\d:)(?<!:\d\d,)(?:{USUAL_STATUS})(?![\w./:-])")
"""A status that stands alone. The 200 in ``/items/200``, ``10.0.0.200`` or ``09:05:01,200`` is none."""


class Proposal(NamedTuple):
    """A change of settings with which the excerpt can be read.

    ``settings`` has ``format``, ``skip`` or both, as the user would type them. ``log`` has all of the log's settings
    after that change, and ``tally`` counts the excerpt's lines as they are then read.
    """

    settings: dict[str, str]
    log: LoggedRequests
    tally: Tally


def is_message(line: Unwrapped) -> bool:
    """Return whether a line has no sign of a request."""
    return not (may_be_a_request(line.text) or A_STATUS.search(line.text))


def proposals_for(excerpt: Excerpt, log: LoggedRequests, lines: Sequence[Unwrapped]) -> list[Proposal]:
    """Guess settings from these lines, and return the proposal that leaves the fewest unreadable, if any works.

    If the dates can be read just as well with the month before the day, that is a second proposal.
    """
    # The present format may be right, and only need the server's messages to be skipped.
    if only_skip := _tried(excerpt, log, {}):
        return [only_skip]
    guesses = dict.fromkeys(_guesses(lines, excerpt.heading))
    working = [proposal for guess in guesses if (proposal := _tried(excerpt, log, {"format": guess}))]
    if not working:
        return []
    best = min(working, key=lambda each: each.tally.unreadable)
    with_month_first = re.sub("%d(.)%m", r"%m\1%d", best.settings["format"])
    equally_good = [each for each in working if each.tally.unreadable == best.tally.unreadable]
    return [each for each in equally_good if each is best or each.settings["format"] == with_month_first]


def _guesses(lines: Sequence[Unwrapped], heading: str) -> Iterator[str]:
    whole = [line.prefix + line.text for line in lines]
    bare = [line.text for line in lines]
    yield from guess_keys(whole, heading)
    for texts in [bare] if bare == whole else [bare, whole]:  # a prefix may hold the only time
        step = len(texts) // EXAMPLES + 1
        for example in texts[::step]:
            yield from guess_time_forms(example)
            yield from guess_templates(example, texts)


def _tried(excerpt: Excerpt, log: LoggedRequests, settings: dict[str, str]) -> Proposal | None:
    """Return a proposal if the excerpt is read with these settings, and with ``skip`` if that is needed too."""
    try:
        changed = LoggedRequests.model_validate(log.model_dump() | settings)
    except ValueError:
        return None
    judged = excerpt.read(changed)
    tally = judged.tally
    statuses = [str(status) for _, requests in judged.requests for status in requests.status.tolist()]
    # A guessed format may have taken some other number for the status.
    if "format" in settings and share_of_statuses(statuses) < STATUS_SHARE:
        return None
    reads_nothing = tally.unreadable == tally.possible_requests
    if reads_nothing or not all(map(str.isprintable, settings.values())):
        return None
    if not tally.is_unreadable:
        # A format that reads only the successes would hide an outage.
        if "format" in settings and any(looks_like_a_failed_request(line.text) for line in judged.unknown):
            return None
        return Proposal(settings, changed, tally) if settings else None
    # Too many lines are still unreadable. Try once more, and skip those that are only messages.
    if "skip" not in settings and (pattern := _pattern_of_messages(judged.unknown)):
        return _tried(excerpt, log, settings | {"skip": f"{log.skip}|{pattern}" if log.skip else pattern})
    return None


def _pattern_of_messages(unknown: Sequence[Unwrapped]) -> str | None:
    """Return a pattern for the commonest beginnings that no possible request has."""
    requests = [line.text for line in unknown if not is_message(line)]
    counts = Counter(_beginning(line.text) for line in unknown if is_message(line))
    commonest = [beginning for beginning, _ in counts.most_common(BEGINNINGS_MAX)]
    safe = [each for each in commonest if not any(re.match(each, request) for request in requests)]
    return f"^({'|'.join(safe)})" if safe else None


def _beginning(line: str) -> str:
    r"""Return a pattern for a line up to the end of its first word, in which each number may be any other.

    For ``[12] worker started``, it is ``\[\d+\] worker``.
    """
    first_word = re.match(r".{0,40}?[^\W\d]{2,30}", line)
    text = first_word[0] if first_word else line[:40]
    literal = re.sub(r"[\\.^$*+?{}\[\]|()]", r"\\\g<0>", text)  # re.escape would escape blanks too
    return harmless(re.sub(r"\d+", r"\\d+", literal))
