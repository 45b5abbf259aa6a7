"""The messages between a joined canary and the centre's gateway (pure).

Every request carries the secret of the location's token as a bearer token. The gateway serves only these routes:

* ``GET /v1/assignment?digest=DIGEST&wait=SECONDS`` → :class:`AssignmentUpdate`. It waits up to ``wait`` seconds for an
  assignment with another digest.
* ``POST /v1/batches`` and the confirmation requests, as a collector does, but only for the token's location.

Errors are ``{"error": code, "detail": text}``. With 503 ``busy`` nothing was stored, so a canary may try either gateway
of a pair. With 503 ``collector_unavailable`` the batch may have been stored, so it is resent only there.

Readers ignore unknown fields, so that versions can be mixed.
"""

from typing import Any, NamedTuple

import msgspec

ASSIGNMENT_PATH = "/v1/assignment"


class AssignedProbe(NamedTuple):
    """A check or a DynamoDB endpoint, and the service that its results count for, if any."""

    name: str
    service: str | None
    is_check: bool


class Assignment(msgspec.Struct, frozen=True, kw_only=True):
    """A location's share of the inventory. It names secrets and never holds them.

    ``settings`` is opaque to the gateway. ``digest`` changes whenever they do. ``targets`` lists what they tell the
    location to probe; the gateway passes on no results for anything else.
    """

    location: str
    digest: str
    settings: dict[str, Any]
    targets: tuple[AssignedProbe, ...] = ()


class GatewayAddress(msgspec.Struct, frozen=True):
    """A gateway's URL, and the pin of its certificate (:mod:`fivenines_core.model.join_token`)."""

    url: str
    pin: str


class AssignmentUpdate(msgspec.Struct, frozen=True, kw_only=True):
    """The response to a request for the assignment, which is None if the canary already has it.

    ``now`` is the centre's UTC time, and ``waited_seconds`` is how long the request was held; together they give the
    canary its clock offset. ``other_gateways`` also accept this token, such as that of a pair's second machine.
    """

    assignment: Assignment | None
    now: float
    waited_seconds: float = 0.0
    other_gateways: tuple[GatewayAddress, ...] = ()
