"""The types of query parameters, and of the bodies that no reader needs a class for (pure)."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, defstruct

from fivenines_core.wire.api_monitoring import Mute
from fivenines_core.wire.api_status import Availability
from fivenines_core.wire.people import Role, User
from fivenines_core.wire.service_points import MAX_SERVICES


def _object(title: str, doc: str = "", /, *, optional: tuple[str, ...] = (), **fields: Any) -> type:
    """Return a Struct type with a field for each keyword. The fields named in ``optional`` may be absent."""
    specs = [(name, kind, UNSET) if name in optional else (name, kind) for name, kind in fields.items()]
    return defstruct(title, specs, kw_only=True, namespace={"__doc__": doc})


def _list(item: Any) -> Any:
    """Return ``list[item]``. A type checker rejects that expression where ``item`` is a type made by ``_object``."""
    return list[item]


Time = Annotated[float, Meta(ge=0, lt=1e10, description="Seconds since 1970")]
Limit = Annotated[int, Meta(ge=0, le=1_000)]
Offset = Annotated[int, Meta(ge=0, le=10**9)]
Names = Annotated[list[str], Meta(max_length=MAX_SERVICES)]
Period = Annotated[str, Meta(examples=["2026-W47", "2026-11", "2026-Q4", "2026", "2026-11-16"])]
OnlyConfigured = Annotated[Literal["true"], Meta(description="Respond with 404 unless every `service` is configured")]
AnyObject = dict[str, Any]

Error = _object("Error", "A code with a ``detail``, or a sentence alone.", error=str, detail=str, optional=("detail",))
Ready = _object("Ready", ready=bool, reason=str, error=str, optional=("ready", "reason", "error"))
Computing = _object("Computing", "The response to ``wait=false`` until it is ready.", period=str, computing=bool)
Author = _object("Author", by=str)
AvailabilityList = _object("AvailabilityList", at=float, availability=list[Availability])
StoredPing = _object("StoredPing", service=str)
Users = _object("Users", users=list[User])
Invitation = _object("Invitation", name=str, role=Role, url=str, expires_at=float)
RemovedUser = _object("RemovedUser", name=str)

_Action = _object(
    "Action",
    number=int,
    at=float,
    kind=str,
    by=str,
    subject=str,
    text=str,
    mute=Mute | None,
    services=list[str],
    given_at=float | None,
    worse_since=list[str],
)
Actions = _object("Actions", actions=_list(_Action))

_DrillDelivery = _object("DrillDelivery", name=str, seconds=float | None, in_time=bool | None, error=str | None)
_FireDrill = _object(
    "FireDrill",
    "``passed`` is null while it is open, and if it ended before the objective could be evaluated.",
    id=str,
    scope=dict[str, str],
    began_at=float,
    ended_at=float | None,
    ended_because=str | None,
    acknowledged_at=float | None,
    acknowledged_by=str | None,
    passed=bool | None,
    destinations=_list(_DrillDelivery),
)
FireDrills = _object(
    "FireDrills", next_at=float | None, objective_seconds=float, last=_FireDrill | None, drills=_list(_FireDrill)
)

Mitigations = _object(
    "Mitigations",
    "An action has hook, incident, scope, decided_at, dry_run, done_at, error, recovered_at and undone_at.",
    mode=str,
    hooks=list[AnyObject],
    decisions=_list(_object("Decision", incident=str, reason=str)),
    actions=list[AnyObject],
)
