"""The base of the database checks: the login, the expected result, and the write that is read back (shell)."""

import operator
import re
import secrets
from collections.abc import Iterable
from decimal import Decimal, InvalidOperation
from time import monotonic
from typing import Annotated, Any, Self
from urllib.parse import SplitResult, unquote

from pydantic import Field, model_validator

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed
from canary.config.checks import Pattern
from canary.kinds.server import ServerCheck
from canary.patterns.search import BoundedSearch
from canary.protocols.written_value import WrittenValue
from fivenines_core.io.secret_file import read_secret
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.settings import Holds, TokenFile, Unset
from fivenines_core.wire.categories import Phase

KEEP_SECONDS = 60
"""A written value expires this long after its probe's deadline, in case the probe does not get to delete it."""
_COMPARISON = re.compile(r"(<=|>=|<|>|!=|==)\s*([-+]?\d+(?:\.\d+)?)")
_OPERATORS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge, "!=": operator.ne, "==": operator.eq}  # fmt: skip


class DatabaseCheck(ServerCheck):
    """A check that logs in to a database, reads one result, and optionally writes a value and reads it back."""

    username: Line | None = Field(None, description="The user to log in as.")
    password: Annotated[str | None, Holds.SECRET] = Field(
        None, repr=False, description="The password. Write ${NAME}, or use password_file."
    )
    password_file: TokenFile | None = Field(None, description="The file with the password.")
    expect: Annotated[bool | int | float | str | None, Holds.EXPECTATION, Unset.STAYS] = Field(
        None, description="The expected result: a text, a number, true or false, or a comparison such as '< 30'."
    )
    expect_pattern: Annotated[Pattern | None, Holds.EXPECTATION] = Field(
        None, description="A regular expression that the result must match."
    )
    write: bool = Field(False, description="If true, each probe writes a value of its own, reads it and deletes it.")

    @model_validator(mode="after")
    def _check_login_and_comparison(self) -> Self:
        if self.password is not None and self.password_file:
            raise ValueError("there are two passwords; keep password_file, or the one in the URL or in password")
        begins_like_comparison = isinstance(self.expect, str) and re.match(r"[<>]|[!=]=", self.expect)
        if begins_like_comparison and not _COMPARISON.fullmatch(str(self.expect)):
            raise ValueError("expect compares with a number without a unit, such as '< 30'; else use expect_pattern")
        return self

    @property
    def may_write(self) -> bool:
        """The ``write`` setting."""
        return self.write

    @property
    def has_expectation(self) -> bool:
        """True if the result is compared with anything."""
        return self.expect is not None or self.expect_pattern is not None

    @staticmethod
    def url_settings(url: SplitResult) -> dict[str, Any]:
        """Return the host, port and login that the URL has."""
        login = {"username": unquote(url.username or ""), "password": unquote(url.password or "")}
        return {key: value for key, value in ({"host": url.hostname, "port": url.port} | login).items() if value}

    def current_password(self) -> str | None:
        """Return the password. Raises ``ValueError`` if its file has never been usable."""
        try:
            return read_secret(self.password_file) if self.password_file else self.password
        except OSError as error:
            raise ValueError(str(error)) from error

    def secrets(self) -> Iterable[str]:
        """Return the password."""
        return filter(None, [self.current_password()])

    def new_value(self, probe: Probe) -> WrittenValue:
        """Return a value that no other probe writes, not even an overlapping one of the same check."""
        owner = f"{probe.tools.zone}:{probe.tools.host}:{self.name}"
        return WrittenValue(owner, secrets.token_hex(8), KEEP_SECONDS + int(probe.deadline - monotonic()))

    async def verify_result(self, result: str | None, probe: Probe) -> None:
        """Raise ``AttemptFailed`` unless the result, which is None if there is no row or key, is as expected."""
        trace, search = probe.trace, BoundedSearch(self.name, probe.deadline)
        if self.expect is not None and not is_expected(result, self.expect):
            wanted = str(self.expect).lower() if isinstance(self.expect, bool) else self.expect
        elif self.expect_pattern is not None and (result is None or not await search(self.expect_pattern, result)):
            wanted = f"/{self.expect_pattern}/"
        else:
            return
        trace.phase, trace.body = Phase.SEMANTIC, (result or "").encode()
        raise AttemptFailed("value_mismatch", without_secrets(f"expected {wanted}{'' if result else ', got nothing'}"))


def is_expected(result: str | None, expect: bool | float | str) -> bool:
    """Compare a result's text with a setting. Numbers are compared by value, and booleans also match 1 and 0."""
    if result is None:
        return False
    if isinstance(expect, bool):
        return result.lower() in (("true", "1") if expect else ("false", "0"))
    if not isinstance(expect, str):
        sign, number = "==", str(expect)
    elif comparison := _COMPARISON.fullmatch(expect):
        sign, number = comparison.groups()
    else:
        return result == expect
    try:
        return not Decimal(result).is_nan() and bool(_OPERATORS[sign](Decimal(result), Decimal(number)))
    except InvalidOperation:
        return False
