"""Messages by which a collector asks canaries in other zones to repeat a probe that has just failed (pure).

The repeated probe is called a *confirmation*: it shows whether other zones see the same failure.

``GET /v1/asks?after=NUMBER&wait=SECONDS`` returns one :class:`ConfirmationRequests`, waiting up to ``wait`` seconds for
the first request after ``NUMBER``. Without ``after``, the collector responds at once with the number to start from.
With JetStream, the same message is published on :data:`SUBJECT`, over core NATS and without storage, since a request is
only useful immediately.
"""

import msgspec

from fivenines_core.wire.categories import Connection, OperationClass

SUBJECT = "fivenines.asks"
WAIT_SECONDS_MAX = 30.0


class ConfirmationRequest(msgspec.Struct, frozen=True, kw_only=True):
    """A failed probe that canaries in other zones should repeat. ``at`` is the collector's UTC time.

    ``zone`` and ``host`` name the canary that saw the failure. The repeated probe uses the same ``partition`` and
    ``address`` if they are known.
    """

    number: int
    at: float
    zone: str
    host: str
    check: str = msgspec.field(name="endpoint")
    operation: OperationClass
    connection: Connection
    partition: str | None = None
    address: str | None = None


class ConfirmationRequests(msgspec.Struct, frozen=True):
    """New confirmation requests (``asks``), oldest first, and the number to poll from next (``after``)."""

    after: int
    asks: tuple[ConfirmationRequest, ...] = ()


def decode_confirmation_requests(data: bytes) -> ConfirmationRequests:
    """Decode confirmation requests from JSON. Raises ``ValueError`` if the data is malformed."""
    return msgspec.json.decode(data, type=ConfirmationRequests)
