"""Lay out messages for chat services, escaped and split to fit each service's length limit (pure).

The Apprise library sends the result. By itself, it would send a text of any length, and let a service read markup and
mentions in that text.

A message has a first line, a first paragraph (``lead``), and then details and links. A digest shows several messages in
short form.
"""

import json
from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from cfa.delivery.destinations.chat_markup import DISCORD, GOOGLE_CHAT, MARKDOWN, PLAIN, ZULIP, Markup, without_mentions
from cfa.delivery.destinations.layout import SYMBOLS, Tone, WordedNotification, digest_headline
from cfa.messages.message import Link


def utf16_length(text: str) -> int:
    """Return the length in UTF-16 code units, in which an emoji counts twice."""
    return len(text.encode("utf-16-le")) // 2


def json_length(text: str) -> int:
    """Return the size of the text inside a JSON request, which is at least its size in UTF-8."""
    return len(json.dumps(text)) - 2  # without the enclosing quotes


@dataclass(frozen=True, slots=True, kw_only=True)
class Dialect:
    """The markup and the length limit of a service.

    With ``has_title``, the first line is sent as a title, which does not count towards ``max_length``. With
    ``has_symbols``, the first line begins with a coloured circle.
    """

    max_length: int
    length: Callable[[str], int] = utf16_length
    markup: Markup = PLAIN
    newline: str = "\n"
    has_title: bool = False
    has_symbols: bool = True

    def fits(self, text: str) -> bool:
        """Return whether the service accepts a text of this length."""
        return self.length(text) <= self.max_length


DIALECTS = {
    # Discord allows 2,000 characters. The rest is left for the mentions that ``?ping=`` in the URL adds.
    "discord": Dialect(max_length=1900, markup=DISCORD),
    "tgram": Dialect(max_length=4096),
    "ntfys": Dialect(max_length=4096, length=json_length, has_title=True),
    "workflow": Dialect(max_length=24_000, length=json_length, markup=MARKDOWN, newline="\n\n"),
    "mmosts": Dialect(max_length=4000, markup=MARKDOWN),
    "gchat": Dialect(max_length=4000, markup=GOOGLE_CHAT, has_symbols=False),
    "zulip": Dialect(max_length=10_000, markup=ZULIP, has_symbols=False),
}
"""The services whose rules Apprise does not fully describe, by the URL scheme of their plugin (its TLS form).

Teams (``workflow``) accepts 28 kB including the card around the text, and needs an empty line to break a line.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChatRequest:
    """One request to a service.

    ``tone`` is the message's colour, and ``url`` is the link to its incident. ``completes`` holds the keys of the
    notifications that are fully delivered once this post is accepted. If a text takes several posts, only the last has
    keys.
    """

    title: str
    body: str
    tone: Tone
    url: str
    completes: tuple[str, ...]


def build_posts(entries: Sequence[WordedNotification], dialect: Dialect) -> list[ChatRequest]:
    """Lay out a single message in full, or several as a digest with the first line, lead and link of each."""
    if len(entries) == 1:
        return _posts(entries, _message_lines(entries[0], dialect), dialect)
    # A long digest is split between entries, so that retrying a failed post repeats no entry that was delivered.
    groups: list[list[WordedNotification]] = [[]]
    for entry in entries:
        text_with_entry = dialect.newline.join(_digest_lines([*groups[-1], entry], dialect))
        if groups[-1] and not dialect.fits(text_with_entry):
            groups.append([])
        groups[-1].append(entry)
    return [post for group in groups for post in _posts(group, _digest_lines(group, dialect), dialect)]


def build_single_post(entry: WordedNotification, dialect: Dialect) -> ChatRequest:
    """Fit a message with its link into one post, by leaving out its last facts. Failing that, return its start."""
    facts = list(entry.message.facts)
    in_full = build_posts([entry], dialect)
    posts = in_full
    while len(posts) > 1 and facts:
        facts.pop()
        shorter = replace(entry.message, facts=tuple(facts))
        posts = build_posts([replace(entry, message=shorter)], dialect)
    if len(posts) == 1:
        return posts[0]
    return replace(in_full[0], completes=(entry.notification.key,))


def _first_line(entry: WordedNotification, dialect: Dialect) -> str:
    line = entry.message.first_line
    return f"{SYMBOLS[entry.tone]} {line}" if dialect.has_symbols else line


def _message_lines(entry: WordedNotification, dialect: Dialect) -> Iterator[str]:
    message = entry.message
    if not dialect.has_title:
        yield from _cut(_first_line(entry, dialect), dialect.markup.bold, dialect)
    rows = (f"{row.service}: {row.text}" for row in message.services)
    facts = (f'{label}: "{text}"' if is_quote else f"{label}: {text}" for label, text, is_quote in message.facts)
    for line in (message.lead, *rows, *facts):
        yield from _cut(line, dialect.markup.text, dialect)
    if message.runbook:
        yield _link_line([message.runbook], dialect)
    yield _link_line([message.link, *entry.shorter_links], dialect)


def _digest_lines(entries: Sequence[WordedNotification], dialect: Dialect) -> Iterator[str]:
    for number, entry in enumerate(entries):
        # An empty line sets the entries apart, unless the service has one after every line.
        if number > 0 and dialect.newline == "\n":
            yield ""
        yield from _cut(_first_line(entry, dialect), dialect.markup.bold, dialect)
        yield from _cut(entry.message.brief, dialect.markup.text, dialect)  # the lead, and any further services
        yield _link_line([entry.message.link, *entry.shorter_links], dialect)


def _link_line(choices: Sequence[Link], dialect: Dialect) -> str:
    """Return a line with the first of these links that fits into one post. A link that was cut would not open."""
    for link in choices:
        line = dialect.markup.link(link)
        if dialect.fits(line):
            return line
        # An SMS often has room for a one-tap link only without its label.
        if dialect.markup is PLAIN and dialect.fits(link.url):
            return link.url
    return dialect.markup.text(f"{choices[0].label}: the link is too long to send here")


def _cut(line: str, render: Callable[[str], str], dialect: Dialect) -> Iterator[str]:
    """Yield a line in as many pieces as the length limit requires, each formatted by ``render``.

    The line is cut before it is rendered, so that no cut separates a backslash from the character that it escapes.
    """
    while not dialect.fits(render(line)):
        size = _longest_fitting_start(line, render, dialect)
        # Cut after a space, if there is one in the second half.
        last_space = line.rfind(" ", size // 2, size)
        if last_space >= 0:
            size = last_space + 1
        yield render(line[:size])
        line = line[size:]
    if line:
        yield render(line)


def _longest_fitting_start(line: str, render: Callable[[str], str], dialect: Dialect) -> int:
    """Return how many of a line's first characters fit the limit once they are rendered, but at least one."""
    sizes = range(1, len(line))
    # A binary search counts the sizes that fit. Since the sizes are 1, 2, 3, ..., that count is also the largest one.
    largest_size = bisect_right(sizes, dialect.max_length, key=lambda size: dialect.length(render(line[:size])))
    return max(1, largest_size)


def _posts(entries: Sequence[WordedNotification], lines: Iterator[str], dialect: Dialect) -> list[ChatRequest]:
    """Pack the lines about some notifications into as few posts as possible."""
    bodies = [next(lines)]  # every message has at least one line
    for line in lines:
        joined = f"{bodies[-1]}{dialect.newline}{line}"
        if dialect.fits(joined):
            bodies[-1] = joined
        else:
            bodies.append(line)
    headline = digest_headline(entries)  # the most urgent entry, which gives every post its title, tone and link
    return [
        ChatRequest(
            title=without_mentions(_first_line(headline, dialect)) if dialect.has_title else "",
            body=body,
            tone=headline.tone,
            url=headline.message.link.url,
            completes=tuple(entry.notification.key for entry in entries) if number == len(bodies) else (),
        )
        for number, body in enumerate(bodies, 1)
    ]
