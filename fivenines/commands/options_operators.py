"""What commands for operators share: the alarm engine's address, the operators' token, who acts (shell)."""

import getpass
import re
import time
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Annotated

import typer

from fivenines.clients.alarm_engine import JudgementClient
from fivenines.commands.options import fail, resolved
from fivenines.commands.times import duration, moment, next_moment
from fivenines.embedded import secrets

ByOption = Annotated[str | None, typer.Option("--by", help="Your name. Default: login name.")]
CfaOption = Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")]
ScopeOption = Annotated[
    list[str] | None,
    typer.Option(
        "--scope", help="key=value, once for each key; all must fit: zone=az1, endpoint=fips, table=orders-* …"
    ),
]
ForOption = Annotated[str | None, typer.Option("--for", help="Duration, e.g. 30m or 2h.")]
StartOption = Annotated[
    str | None,
    typer.Option(
        "--start", help="A UTC time like 2026-11-24T12:00:00Z, or the next 02:00 or 'sun 02:00'. Default: now."
    ),
]
EndOption = Annotated[str | None, typer.Option("--end", help="A UTC time, instead of --for.")]
AllOption = Annotated[bool, typer.Option("--all", help="Include those that have ended.")]
CommentOption = Annotated[str, typer.Option("--comment", help="The reason, shown to everyone on call.")]


def judgement(config: Path | None, url: str | None) -> JudgementClient:
    """A client of the configured alarm engine, with the operators' token if there is one."""
    settings = resolved(config).cfa
    token_file = settings.operator_token_file
    try:
        token = secrets.read(token_file) if token_file is not None and token_file.exists() else None
    except OSError as error:
        fail(
            f"Cannot read cfa.operator_token_file {token_file}: {error.strerror}. Run this as the user that runs the alarm engine."
        )
    return JudgementClient.of(settings, url, token)


def who(by: str | None) -> str:
    """Who acts."""
    if by:
        return by
    try:
        return getpass.getuser()
    except (OSError, KeyError):
        fail("No login name here. Pass --by NAME.")


def pasted(text: str) -> str:
    """Free text from the command line; bytes that are not UTF-8 are kept as escapes."""
    return text.encode(errors="surrogateescape").decode(errors="backslashreplace")


def scope_of(words: list[str] | None) -> dict[str, str]:
    """``["zone=az1"]`` as a scope; ends with what would be right when it is not one."""
    scope: dict[str, str] = {}
    for word in words or ():
        key, _, value = (part.strip() for part in word.partition("="))
        if not key or not value or re.search(r"[,;\s]\w+=", value):
            fail(f"Each --scope is one key=value, for example --scope zone=az1 --scope endpoint=fips, not {word!r}")
        if scope.setdefault(key, value) != value:
            fail(
                f"--scope names {key} twice: {scope[key]} and {value}. Run the command once for each, or use a pattern such as zone=az[12]."
            )
    return scope


def span(lasts: str | None, start: str | None, end: str | None, zone: tzinfo = UTC) -> dict[str, float]:
    """``--for``, ``--start`` and ``--end`` as the API's fields."""
    if (lasts is None) == (end is None):
        fail("say when it ends: --for 1h, or --end 2026-11-24T13:00:00Z")
    now = time.time()
    found = {"starts_at": next_moment(start, zone, now) or moment("--start", start, zone)} if start else {}
    if end is not None:
        return found | {"ends_at": next_moment(end, zone, found.get("starts_at", now)) or moment("--end", end, zone)}
    return found | {"for_seconds": duration("--for", lasts or "")}
