"""Decide what in a batch belongs to the location that sent it (pure).

Only the fields that name a sender or a target are decoded. The collector validates the rest.

A *target* is a check or an endpoint. ``given`` holds those that the centre has assigned to the location.
"""

from collections.abc import Collection, Iterable

import msgspec

from fivenines_core.model.resources import is_check, service_of
from fivenines_core.wire.assignment import AssignedProbe
from fivenines_core.wire.categories import Source

HOST_INFIX = "-canary-"


class _Sender(msgspec.Struct, gc=False):
    host: str
    zone: str


class _Result(msgspec.Struct, gc=False, kw_only=True):
    operation: str
    resource: str = msgspec.field(name="table")
    check: str | None = msgspec.field(name="endpoint", default=None)

    @property
    def target(self) -> AssignedProbe:
        """The check or endpoint that the result is for, in the form in which it was assigned."""
        # For a check, ``resource`` holds the service. For a probe of a DynamoDB table, the table's own name is left out
        # of the target, because a canary may take it from an environment variable that the centre does not know.
        service = self.resource if is_check(self.operation) else service_of(self.resource, self.operation)
        return AssignedProbe(self.check or "", service, is_check(self.operation))


class _Series(_Result, kw_only=True):
    host: str
    zone: str
    source: str = msgspec.field(name="vantage")


class _Reading(msgspec.Struct, gc=False):
    series: _Series
    failures: tuple[_Result, ...] = ()


class _Unobserved(msgspec.Struct, gc=False):
    check: str = msgspec.field(name="endpoint")
    operation: str


class BatchOutline(_Sender):
    """The senders and targets that a batch names."""

    readings: tuple[_Reading, ...] = ()
    unobserved: tuple[_Unobserved, ...] = ()
    health: _Sender | None = None


_DECODER = msgspec.json.Decoder(BatchOutline)


def read_outline(body: bytes) -> BatchOutline:
    """Decode the outline of a batch. Raises ``ValueError`` if ``body`` is not a batch."""
    try:
        return _DECODER.decode(body)
    except RecursionError as error:
        raise ValueError("nested too deeply") from error


def owner_of_host(host: str, locations: Iterable[str]) -> str | None:
    """Return the location of a host named ``LOCATION-canary-ID``.

    The longest name decides, so ``a-canary-canary-1`` belongs to ``a-canary`` and not to ``a``.
    """
    return max((name for name in locations if host.startswith(name + HOST_INFIX)), key=len, default=None)


def foreign_part(batch: BatchOutline, location: str, locations: Iterable[str]) -> str | None:
    """Describe the first location, host or source in a batch that is not ``location``'s own; None if there is none.

    ``locations`` are all that exist.
    """
    senders: list[_Sender | _Series] = [
        batch,
        *(reading.series for reading in batch.readings),
        *filter(None, [batch.health]),
    ]
    for sender in senders:
        if sender.zone != location:
            return f"the location {sender.zone[:80]!r}"
        if sender.host != batch.host:
            return f"the host {sender.host[:80]!r}"
        if isinstance(sender, _Series) and sender.source != Source.CANARY.value:
            return f"the vantage {sender.source[:80]!r}"
    return None if owner_of_host(batch.host, locations) == location else f"the host {batch.host[:80]!r}"


def names_not_given(batch: BatchOutline, given: Collection[AssignedProbe]) -> set[str]:
    """Return the checks and endpoints that a batch reports on in any way that ``given`` does not cover."""
    results = (result for reading in batch.readings for result in (reading.series, *reading.failures))
    names = {target.name for result in results if (target := result.target) not in given}
    return names | {batch.unobserved[index].check for index in _unobserved_not_given(batch, given)}


def only_given(body: bytes, batch: BatchOutline, given: Collection[AssignedProbe]) -> bytes:
    """Return ``body`` with only the results for ``given`` targets. The rest stays raw, for the collector to validate."""
    fields = msgspec.json.decode(body, type=dict[str, msgspec.Raw])
    readings = [
        _with_given_failures(raw, reading, given)
        for raw, reading in zip(_items(fields, "readings"), batch.readings, strict=True)
        if reading.series.target in given
    ]
    dropped = _unobserved_not_given(batch, given)
    unobserved = [raw for index, raw in enumerate(_items(fields, "unobserved")) if index not in dropped]
    return msgspec.json.encode({**fields, "readings": readings, "unobserved": unobserved})


def _with_given_failures(raw: msgspec.Raw, reading: _Reading, given: Collection[AssignedProbe]) -> dict[str, object]:
    fields = msgspec.json.decode(raw, type=dict[str, msgspec.Raw])
    failures = zip(_items(fields, "failures"), reading.failures, strict=True)
    return {**fields, "failures": [item for item, failure in failures if failure.target in given]}


def _unobserved_not_given(batch: BatchOutline, given: Collection[AssignedProbe]) -> set[int]:
    """Return the positions of the unobserved counts that ``given`` does not cover. They name no service."""
    names = {(target.name, target.is_check) for target in given} if batch.unobserved else set()
    return {index for index, row in enumerate(batch.unobserved) if (row.check, is_check(row.operation)) not in names}


def _items(fields: dict[str, msgspec.Raw], name: str) -> list[msgspec.Raw]:
    return msgspec.json.decode(fields.get(name, b"[]"), type=list[msgspec.Raw])
