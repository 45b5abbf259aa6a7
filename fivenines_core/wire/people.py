"""Messages between the console and the alarm engine about users, sessions and links (pure)."""

from typing import Literal

import msgspec

Role = Literal["operator", "viewer"]
SESSION_SCHEME = "Session"
"""The scheme of the ``Authorization`` header in which the console passes on a browser's session."""


class User(msgspec.Struct, frozen=True):
    """A person. The holder of the operator's token has no name."""

    name: str
    role: Role
    last_seen_at: float | None = None


class LinkRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request to open a sign-in or acknowledgement ``link``. Without ``confirm``, it only shows what the link is for."""

    link: str
    confirm: bool = False


class SignIn(msgspec.Struct, frozen=True):
    """The user of a sign-in link, and the ``session`` once the link is used."""

    user: User
    session: str = ""


class LinkedPage(msgspec.Struct, frozen=True):
    """The message that carried an acknowledgement link, and whether all of its alerts are acknowledged by now."""

    incident: str
    title: str
    lead: str
    facts: list[tuple[str, str]]
    is_acknowledged: bool
