"""The steps of a dialogue over TCP, and the matching of what the server sends (pure)."""

import re
from collections.abc import Sequence
from typing import Annotated, Self

from pydantic import AfterValidator, Field, model_validator

from canary.config.checks import Pattern
from canary.patterns.match import Search
from fivenines_core.model.setting_rules import PATTERN_ERRORS
from fivenines_core.model.settings import Frozen, Holds, Unset

_PLACEHOLDER = re.compile(rb"\{\{\s*(\w+)\s*\}\}")

_CHARACTER_CLASS = re.compile(r"\[[^]]*]")
_REQUIRED_LINE_ENDING = re.compile(r"(?<!\\)\\[rn](?![*?])|[\r\n](?![*?])")
r"""A line ending in a user's pattern, escaped or literal, with no * or ? after it: ``OK\n``, but not ``OK\n?``."""


def _validate_bytes_pattern(text: str) -> str:
    try:
        re.compile(text.encode())
    except PATTERN_ERRORS as error:
        raise ValueError(f"not a regular expression for bytes: {error}") from error
    return text


def _validate_hex(text: str) -> str:
    try:
        bytes.fromhex(text)
    except ValueError:
        raise ValueError("write pairs of hexadecimal digits, such as '00 0a ff'") from None
    return text


BytesPattern = Annotated[Pattern, AfterValidator(_validate_bytes_pattern)]


class TalkStep(Frozen):
    """One step of a dialogue. It sends, then waits for what it expects, then starts TLS; each part is optional."""

    send: Annotated[str | None, Holds.BODY, Unset.STAYS] = Field(
        None,
        max_length=4096,
        repr=False,
        description="The text to send, with its line ending. {{1}} or {{NAME}} stands for a group of an earlier expect.",
    )
    send_hex: Annotated[str, AfterValidator(_validate_hex)] | None = Field(
        None, max_length=12288, repr=False, description="The bytes to send, in hexadecimal."
    )
    expect: Annotated[BytesPattern | None, Holds.EXPECTATION, Unset.STAYS] = Field(
        None, description="A regular expression. Lines are read until one matches."
    )
    expect_bytes: Annotated[str | None, Holds.EXPECTATION] = Field(
        None, min_length=1, max_length=4096, description="The exact text that comes next, which need not end a line."
    )
    starttls: bool = Field(False, description="If true, the TLS handshake follows.")

    @model_validator(mode="after")
    def _check_parts(self) -> Self:
        for first, second in (("send", "send_hex"), ("expect", "expect_bytes")):
            if getattr(self, first) is not None and getattr(self, second) is not None:
                raise ValueError(f"a step has either {first} or {second}")
        if not (self.sends or self.expect is not None or self.expect_bytes or self.starttls):
            raise ValueError("a step needs send, expect or starttls: true")
        # A line ending within a class, as in [^\r\n], is not required, so the classes are removed first.
        if _REQUIRED_LINE_ENDING.search(_CHARACTER_CLASS.sub("", self.expect or "")):
            raise ValueError("expect is matched against one line without its line ending; write $ for the end")
        return self

    @property
    def sends(self) -> bool:
        """True if the step sends anything."""
        return bool(self.send or self.send_hex)


def validate_dialogue(steps: Sequence[TalkStep], *, starts_with_tls: bool) -> None:
    """Raise ``ValueError`` if TLS starts twice, or a step uses a group that no earlier step has."""
    if starts_with_tls + sum(step.starttls for step in steps) > 1:
        raise ValueError("TLS can start only once: keep either tls: true or one step with starttls")
    groups: set[str] = set()
    for number, step in enumerate(steps, 1):
        for name in map(bytes.decode, _PLACEHOLDER.findall((step.send or "").encode())):
            if name not in groups:
                raise ValueError(f"step {number} sends {{{{{name}}}}}, but no earlier expect has such a group")
        if step.expect is not None:
            pattern = re.compile(step.expect)
            groups |= {*pattern.groupindex, *map(str, range(pattern.groups + 1))}


class Dialogue:
    """The state of one dialogue: the bytes that no step has consumed, and the groups that have matched."""

    def __init__(self) -> None:
        self.unread = b""
        self._groups: dict[str, bytes] = {}

    def message(self, step: TalkStep) -> bytes:
        """Return the bytes that the step sends."""
        if step.send_hex is not None:
            return bytes.fromhex(step.send_hex)
        return _PLACEHOLDER.sub(lambda name: self._groups[name[1].decode()], (step.send or "").encode())

    async def consume(self, step: TalkStep, search: Search, *, has_ended: bool) -> bool | None:
        """Return whether the unread bytes meet the step's expectation, or None if that depends on further ones."""
        if step.expect is not None:
            is_met = await self._consume_lines(step.expect.encode(), search, has_ended=has_ended)
        else:
            is_met = self._consume_bytes((step.expect_bytes or "").encode())
        return False if is_met is None and has_ended else is_met

    def _consume_bytes(self, expected: bytes) -> bool | None:
        if self.unread.startswith(expected):
            self.unread = self.unread.removeprefix(expected)
            return True
        return None if expected.startswith(self.unread) else False

    async def _consume_lines(self, pattern: bytes, search: Search, *, has_ended: bool) -> bool | None:
        """Consume lines up to the first that matches, and keep its groups. Return None if none has matched yet."""
        while b"\n" in self.unread or (has_ended and self.unread):
            line, _, self.unread = self.unread.partition(b"\n")
            if match := await search(pattern, line.removesuffix(b"\r")):
                groups = [*enumerate((match.whole, *match.groups)), *match.named.items()]
                self._groups |= {str(name): group or b"" for name, group in groups}
                return True
        return None
