"""What the manual's text puts in quotation marks is something that fivenines says.

A quotation is cut into phrases at punctuation, numbers and "…", where a message has its variable parts. Each phrase
must be in a string or template of the source, or in one of the page's own examples, such as a service's title.
In the manual, write "…" for a name within a message, and use italics for words that are not a message.
"""

import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ["canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core"]
# These pages quote the messages of older releases, and ideas that were rejected.
HISTORY = {ROOT / "docs/reference/upgrade.md", *ROOT.glob("docs/internals/decisions/*.md")}
PAGES = sorted({ROOT / "README.md", *ROOT.glob("docs/**/*.md")} - HISTORY)

CODE = re.compile(r"^```.*?^```|`[^`\n]+`", re.DOTALL | re.MULTILINE)
HTML_TAG = re.compile(r"<\w[^>\n]*>")
QUOTATION = re.compile(r'["“]([^"”\n]+)["”]')
PHRASE_END = re.compile(r"[…:;,.()]|\d+(?: (?:%|(?:ms|s|min|h)\b))?")

# A regular expression is exact enough for formatted code, and many times faster than parsing every module.
PYTHON_TOKEN = re.compile(
    r"""
      \#[^\n]*                                          # a comment
    | \n[ ]*r?"{3}.*?"{3}                               # a docstring
    | ( "{3}.*?"{3} | "(?:[^"\\\n]|\\.)*" | '[^'\n]*' )  # a string
    """,
    re.DOTALL | re.VERBOSE,
)
STRING_CONTINUES = re.compile(r'(?<!")"\n +f?"(?!")')


def strings_in(code: str) -> list[str]:
    """Return the strings of a Python module, without its docstrings."""
    joined = STRING_CONTINUES.sub("", code)
    return [string for string in PYTHON_TOKEN.findall("\n" + joined) if string]


@cache
def source_messages() -> str:
    """Return all strings and templates of the source as one text, in lower case."""
    texts = []
    for package in PACKAGES:
        for path in (ROOT / package).rglob("*"):
            if path.suffix == ".py":
                texts += strings_in(path.read_text(encoding="utf-8"))
            elif path.suffix in (".html", ".j2", ".js"):
                texts.append(path.read_text(encoding="utf-8"))
    return "\n".join(texts).lower()


def unknown_phrases(page: str) -> list[str]:
    """Return the quoted phrases that are neither in the source nor in the page's examples. Case is ignored."""
    examples = "\n".join(CODE.findall(page)).lower()
    prose = HTML_TAG.sub("", CODE.sub("…", page)).lower()
    phrases = [phrase.strip() for quotation in QUOTATION.findall(prose) for phrase in PHRASE_END.split(quotation)]
    return [phrase for phrase in phrases if phrase not in examples and phrase not in source_messages()]


@pytest.mark.slow
def test_every_quoted_message_is_in_the_source() -> None:
    unknown = [
        f"{page.relative_to(ROOT)}: {phrase}"
        for page in PAGES
        for phrase in unknown_phrases(page.read_text(encoding="utf-8"))
    ]
    assert not unknown, "\n".join(unknown)


@pytest.mark.slow
@pytest.mark.parametrize("stale", ["no canary was heard", "nobody watches …", "no such counter"])
def test_a_message_that_was_reworded_is_noticed(stale: str) -> None:
    page = (ROOT / "docs/guide/troubleshooting.md").read_text(encoding="utf-8")
    assert unknown_phrases(f'{page}\nIt says "{stale}".') == [stale.removesuffix(" …")]


def test_comments_and_docstrings_are_not_messages() -> None:
    assert strings_in('"""A docstring."""\nprint(f"{name} is down")  # a "comment"') == ['"{name} is down"']
