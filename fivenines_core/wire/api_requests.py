"""The bodies of operators' requests (pure)."""

from typing import Annotated, Literal

import msgspec

from fivenines_core.wire.incident import Severity
from fivenines_core.wire.people import Role

Int64 = Annotated[int, msgspec.Meta(ge=-(2**63), le=2**63 - 1)]
"""An integer that fits 64 bits. A larger one could not be stored, and would make every snapshot of the engine fail."""

WARNING_HEADER = "Fivenines-Warning"
"""The header of a response that says why a change, although it was made, may not last."""


class IncidentActionBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body of an action on an incident."""

    by: str
    text: str = ""
    services: Annotated[tuple[str, ...], msgspec.Meta(min_length=1)] = ()


class RetractBody(IncidentActionBody, frozen=True, forbid_unknown_fields=True):
    """The request body of a retraction. ``update`` counts all of the incident's public updates, from 1.

    Without it, the newest update that is still standing is retracted.
    """

    update: Annotated[int, msgspec.Meta(ge=1)] | None = None


class UpdateBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body for a public update. ``to`` names services, parts or ``/status``."""

    by: str
    text: str = ""
    to: tuple[str, ...] = ()


class MuteBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body for a new silence or maintenance window. An ``id`` makes the request idempotent.

    With ``check_names``, a name or pattern that matches nothing is refused. With ``dry_run``, nothing is added.
    """

    by: str
    scope: dict[str, str] = {}
    ends_at: float | None = None
    for_seconds: float | None = None
    starts_at: float | None = None
    operations: tuple[str, ...] = ()
    severity: Severity = "page"
    comment: str = ""
    exclude: bool = False
    exclusion: Int64 | None = None
    id: str | None = None
    repeat: Literal["daily", "weekdays", "weekly"] | None = None
    time_zone: str | None = None
    public_message: str = ""
    check_names: bool = False
    dry_run: bool = False


class NoticeBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body for a new notice."""

    by: str
    text: str
    services: tuple[str, ...] = ()


class DeploymentBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body for a deployment that begins now."""

    by: str
    service: str
    version: str


class NewUser(msgspec.Struct, forbid_unknown_fields=True):
    """The request body for a sign-in link, which adds the user if need be."""

    name: str
    role: Role | None = None
