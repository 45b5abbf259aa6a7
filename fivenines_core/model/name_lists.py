"""Split a list that was typed as one text, in a setting or on the command line (pure)."""

import re

_SEPARATOR = re.compile(r"[,;\n]")
_AND = re.compile(r" (and|&) ")
_DIRECTORY_NAME = re.compile(r"\w+=[^,]+(, ?\w+=[^,]+)+")
_QUOTED_NAME = re.compile(r'"[^"<>]*"\s*(?=<)')
_NAMED_ADDRESS = re.compile(r"(?:^|(?<=[,;\s]))[^<>@/,;\n]{0,200}<([^<>\s]+@[^<>\s]+)>")


def split_names(text: str) -> list[str]:
    """Split at commas, semicolons and line breaks. A name may have blanks, like the group ``Domain Admins``."""
    names: list[str] = []
    for line in text.splitlines():
        # The pieces of CN=ops,DC=example would match the members of every group in that directory.
        is_one_name = _DIRECTORY_NAME.search(line)
        names += [line] if is_one_name else _SEPARATOR.split(line)
    return [name.strip() for name in names if name.strip()]


def split_words(text: str) -> list[str]:
    """Split at commas, semicolons, line breaks, blanks and the word ``and``."""
    words = []
    for line in text.splitlines():
        # A URL's query may have any of these signs.
        has_query = re.search(r"\?\S*=", line)
        words += [line.strip()] if has_query else _SEPARATOR.sub(" ", _AND.sub(" ", line)).split()
    return words


def split_recipients(text: str) -> list[str]:
    """Return the bare addresses in a text such as ``Ops <ops@example.org>; mailto:ann@example.org``."""
    return [word.removeprefix("mailto:").rstrip(".") for word in split_words(without_display_names(text))]


def without_display_names(text: str) -> str:
    """Replace each ``Ops <ops@example.org>`` by its address."""
    return _NAMED_ADDRESS.sub(r"\1", _QUOTED_NAME.sub("", text))


def unknown_name_remedy(name: str) -> str | None:
    """Return a remedy if a name that nothing has seems to be meant as several."""
    if name.lower() == "all":
        return "'all' is read as a name, so list the names, or leave the list out where that means all"
    if re.search(r"[{}|]|^~", name):
        return "braces and regular expressions are not expanded, so write each name, with commas between them"
    if " " in name and "," not in name:
        return "if these are several names, put commas between them"
    return None
