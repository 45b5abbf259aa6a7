"""Decide whether everything in a batch belongs to the location that sent it (pure).

Only the fields that name a sender are decoded. The collector validates the rest.
"""

from collections.abc import Iterable

import msgspec

from fivenines_core.wire.observation import Vantage

HOST_INFIX = "-canary-"


class _Sender(msgspec.Struct, gc=False):
    host: str
    zone: str


class _Series(_Sender):
    vantage: str


class _Reading(msgspec.Struct, gc=False):
    series: _Series


class _Batch(_Sender):
    readings: tuple[_Reading, ...] = ()
    health: _Sender | None = None


_DECODER = msgspec.json.Decoder(_Batch)


def owner_of_host(host: str, locations: Iterable[str]) -> str | None:
    """Return the location of a host named ``LOCATION-canary-ID``.

    The longest name decides, so ``a-canary-canary-1`` belongs to ``a-canary`` and not to ``a``.
    """
    return max((name for name in locations if host.startswith(name + HOST_INFIX)), key=len, default=None)


def foreign_part(body: bytes, location: str, locations: Iterable[str]) -> str | None:
    """Describe the first part of a batch that is not ``location``'s own, or return None if there is none.

    ``locations`` are all that exist. Raises ``ValueError`` if ``body`` is not a batch.
    """
    try:
        batch = _DECODER.decode(body)
    except RecursionError as error:
        raise ValueError("nested too deeply") from error
    senders = [batch, *(reading.series for reading in batch.readings), *filter(None, [batch.health])]
    for sender in senders:
        if sender.zone != location:
            return f"the location {sender.zone[:80]!r}"
        if sender.host != batch.host:
            return f"the host {sender.host[:80]!r}"
        if isinstance(sender, _Series) and sender.vantage != Vantage.CANARY.value:
            return f"the vantage {sender.vantage[:80]!r}"
    return None if owner_of_host(batch.host, locations) == location else f"the host {batch.host[:80]!r}"
