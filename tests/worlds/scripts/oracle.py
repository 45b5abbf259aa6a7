"""Compare the messages of a scripted world with its script. Downtime and words follow the general rules."""

import re
from collections.abc import Iterator

from tests.worlds.record import Record
from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import SLACK, Violation
from tests.worlds.scripts.script import CHAT
from tests.worlds.traffic.downtime import wrong_downtime
from tests.worlds.traffic.true_words import untrue_words
from tests.worlds.traffic.truth import TrafficTruth
from tests.worlds.world import Destination, Expected


def judge_script(record: Record) -> list[Violation]:
    """Return the broken promises, earliest first."""
    truth = TrafficTruth(record)
    violations = [Violation(record.world.seconds, "no_exception", error) for error in record.errors[:1]]
    for service in record.world.services:
        violations += wrong_downtime(truth, service)
    for destination in record.world.destinations:
        if destination.kind == "webhook":
            violations += _differences_from_script(truth, destination)
        else:
            violations += _differences_from_chat(truth, destination)
    # A resolve by hand begins a new outage, which the general rules would date from the first.
    resolved_at = min((act.at for act in record.acts if act.kind == "resolve"), default=record.world.seconds)
    for message in truth.messages[CHAT]:
        if message.at < resolved_at:
            violations += untrue_words(truth, message)
    return sorted(set(violations))


def _differences_from_script(truth: TrafficTruth, chat: Destination) -> Iterator[Violation]:
    """A chat gets each expected message once. Apart from updates of a page, it gets nothing else."""
    left = list(truth.messages[chat.name])
    for expected in truth.world.expected:
        if expected.destination != chat.name:
            continue
        if message := next((each for each in left if _is_meant(expected, each)), None):
            left.remove(message)
            yield from _wrong_words(expected, message)
        elif not expected.is_optional:
            yield Violation(expected.until, "scripted_message", f"{truth.world.script}: there is no {expected}")
    for message in left:
        if message.kind != "update" or message.is_ticket:
            yield Violation(message.at, "unscripted_message", f"{truth.world.script}: {message}")


def _is_meant(expected: Expected, message: Message) -> bool:
    return bool(re.match(expected.heading, message.text)) and expected.since <= message.at <= expected.until


def _wrong_words(expected: Expected, message: Message) -> Iterator[Violation]:
    if not re.search(expected.says, message.text, re.DOTALL):
        yield Violation(message.at, "scripted_words", f"{message}, which lacks {expected.says!r}")
    if expected.omits and (found := re.search(expected.omits, message.text)):
        yield Violation(message.at, "scripted_words", f"{message}, which says {found[0]!r}")


def _differences_from_chat(truth: TrafficTruth, other: Destination) -> Iterator[Violation]:
    """The team's other destination is woken whenever its chat is, and is left with no alert that the chat has not."""
    end = truth.world.seconds
    for name in truth.services:
        for page in truth.messages[CHAT]:
            wakes = page.kind == "page"
            if other.is_pager and "Failing again since" in page.text:  # a pager is woken when a return begins
                wakes = "(failing again)" in page.text
            if wakes and name in page.failing and not truth.pages_about(name, other, page.at - SLACK, page.at + SLACK):
                yield Violation(page.at, "same_pages", f"{page}, but {other.name} is not woken")
        is_open_in_chat = any(each.service == name and not each.ending for each in truth.beliefs[CHAT])
        if truth.is_held_for_failing(name, other, end) != is_open_in_chat:
            yield Violation(end, "same_all_clears", f"{other.name} and {CHAT} disagree on whether {name} fails")
