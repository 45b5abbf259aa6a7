"""Split an expression into tokens, and report syntax errors with DynamoDB's messages (pure)."""

import re
from dataclasses import dataclass
from enum import Enum, auto

from cluster.model.errors import Invalid

MAX_BYTES = 4096


class TokenKind(Enum):
    """The kind of a token."""

    NAME = auto()  # an attribute name, a keyword or a function name
    NAME_REFERENCE = auto()  # "#name"
    VALUE_REFERENCE = auto()  # ":value"
    INDEX = auto()  # a position in a list
    SIGN = auto()  # an operator or punctuation
    END = auto()


@dataclass(frozen=True, slots=True)
class Token:
    """A piece of the text, from ``start`` to ``end``."""

    kind: TokenKind
    text: str
    start: int
    end: int

    @property
    def word(self) -> str:
        """The token's text, in upper case if it is a bare name, because keywords are case-insensitive."""
        return self.text.upper() if self.kind is TokenKind.NAME else self.text


_TOKEN = re.compile(
    r"\s*(?:(?P<NAME>[A-Za-z][A-Za-z0-9_]*)|(?P<NAME_REFERENCE>\#[A-Za-z0-9_]+)"
    r"|(?P<VALUE_REFERENCE>:[A-Za-z0-9_]+)|(?P<INDEX>[0-9]+)|(?P<SIGN><>|<=|>=|[=<>+\-(),.\[\]]))"
)
_BLANK = re.compile(r"\s*\Z")


class Expression:
    """The tokens of one expression. Every error names its ``kind``, such as ``ConditionExpression``.

    ``limited`` enforces DynamoDB's limit on the length of the text, ``MAX_BYTES``.
    """

    def __init__(self, kind: str, text: str, *, limited: bool) -> None:
        self.kind = kind
        self.text = text
        if not text or _BLANK.match(text):
            raise self.wrong("The expression can not be empty;")
        size = len(text) if text.isascii() else len(text.encode())
        if limited and size > MAX_BYTES:
            raise self.wrong(f"Expression size has exceeded the maximum allowed size; expression size: {size}")
        self.tokens = self._tokenize()

    def wrong(self, complaint: str) -> Invalid:
        """Return the error that says what is wrong with this expression."""
        return Invalid(f"Invalid {self.kind}: {complaint}")

    def syntax_error(self, position: int) -> Invalid:
        """Return a syntax error that quotes the token at ``position`` and its neighbours."""
        token = self.tokens[position]
        before = self.tokens[position - 1].start if position else token.start
        after = self.tokens[min(position + 1, len(self.tokens) - 1)].end
        shown = "<EOF>" if token.kind is TokenKind.END else token.text
        return self.wrong(f'Syntax error; token: "{shown}", near: "{self.text[before:after].strip()}"')

    def _tokenize(self) -> tuple[Token, ...]:
        tokens: list[Token] = []
        offset, text = 0, self.text
        while _BLANK.match(text, offset) is None:
            match = _TOKEN.match(text, offset)
            if match is None:
                start = offset + len(text[offset:]) - len(text[offset:].lstrip())
                near = text[max(0, start - 10) : start + 10].strip()
                raise self.wrong(f'Syntax error; token: "{text[start]}", near: "{near}"')
            group = match.lastgroup or "SIGN"
            tokens.append(Token(TokenKind[group], match[group], match.start(group), match.end()))
            offset = match.end()
        tokens.append(Token(TokenKind.END, "", len(text), len(text)))
        return tuple(tokens)
