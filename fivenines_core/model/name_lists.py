"""Split a list that was typed as one text, in a setting or on the command line (pure)."""

import re
from urllib.parse import unquote

_SEPARATOR = re.compile(r"[,;\n]")
_AND = re.compile(r" (and|&) ")
_DIRECTORY_NAME = re.compile(r"\w+=[^,]+(, ?\w+=[^,]+)+")
"""A name such as ``CN=ops,DC=example``."""
_QUOTED_NAME = re.compile(r'"[^"<>]*"\s*(?=<)')
"""The name in ``"Doe, Ann" <ann@example.org>``."""
_NAMED_ADDRESS = re.compile(r"(?:^|(?<=[,;\s]))[^<>@/,;\n]{0,200}<([^<>\s]+@[^<>\s]+)>")
"""All of ``Ops <ops@example.org>``, with the address as its group."""
_MAILTO_LINK = re.compile(r"(?i)\bmailto:(?://)?([^\s,;<>]*)")
_MESSAGE_FIELD = re.compile(r"(?i)[?&](subject|body)=[^&]*")
"""The end of ``mailto:ann@example.org?subject=Help``."""
_ADDRESS_WITH_ITS_LINK = re.compile(r"(?<![^\s,;<])([^\s,;<>@]+@[^\s,;<>@]+) ?<\1>")
"""Outlook writes a linked address twice in plain text: ``ann@example.org<ann@example.org>``."""
_ENCLOSED_ADDRESS = re.compile(
    r"""
    (?<![^\s,;]) [\[(]? (?P<quote>['"]?)
    (?P<address> [^\s,;@"()\[\]/]+ @ [\w.-]+ )
    (?P=quote) [\])]? (?![^\s,;])
    """,
    re.VERBOSE,
)
"""A whole word that is an address in quotes, brackets or both, such as ``['ann@example.org']``."""


def split_names(text: str) -> list[str]:
    """Split at commas, semicolons and line breaks. A name may have blanks, like the group ``Domain Admins``."""
    names: list[str] = []
    for line in text.splitlines():
        # An LDAP name such as CN=ops,DC=example stays whole. Its piece DC=example would match every group there.
        is_one_name = _DIRECTORY_NAME.search(line)
        names += [line] if is_one_name else _SEPARATOR.split(line)
    return [name.strip() for name in names if name.strip()]


def split_words(text: str) -> list[str]:
    """Split at commas, semicolons, line breaks, blanks and the word ``and``."""
    words = []
    for line in text.splitlines():
        # A line with a URL's query stays whole, because a query may contain any of the separators.
        has_query = re.search(r"\?\S*=", line)
        words += [line.strip()] if has_query else _SEPARATOR.sub(" ", _AND.sub(" ", line)).split()
    return words


def split_recipients(text: str) -> list[str]:
    """Return the bare addresses in a text such as ``Ops <ops@example.org>; mailto:ann@example.org``."""
    return [word.rstrip(".") for word in split_words(with_bare_addresses(text))]


def with_bare_addresses(text: str) -> str:
    """Remove what surrounds each mail address: a name as in ``Ops <ops@example.org>``, a link, quotes or brackets."""
    # The later patterns expect plain addresses, and names without commas. So links and quoted names go first.
    text = _MAILTO_LINK.sub(_address_of_link, text)
    text = _ADDRESS_WITH_ITS_LINK.sub(r"\1", text)
    text = _QUOTED_NAME.sub("", text)
    text = _NAMED_ADDRESS.sub(r"\1", text)
    return _ENCLOSED_ADDRESS.sub(r"\g<address>", text)


def _address_of_link(link: re.Match[str]) -> str:
    # A field such as cc stays, so that the address is refused. Otherwise its recipient would be dropped unnoticed.
    return unquote(_MESSAGE_FIELD.sub("", link[1]))


def unknown_name_remedy(name: str) -> str | None:
    """Return a remedy if a name that nothing has seems to be meant as several."""
    if name.lower() == "all":
        return "'all' is read as a name, so list the names, or leave the list out where that means all"
    if re.search(r"[{}|]|^~", name):
        return "braces and regular expressions are not expanded, so write each name, with commas between them"
    if " " in name and "," not in name:
        return "if these are several names, put commas between them"
    return None
