"""Probe results with a certificate's expiry date."""

from msgspec import structs

from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading
from tests.cfa.service_world import failure, series
from tests.cfa.world import START


def answered(second: int, *, ends: str | None, check: str = "shop-tls", service: str = "shop") -> FeedEntry:
    """One success of a check; ``ends``: what it warns of."""
    one = series("az1-canary-1", service, check, "az1")
    warning = structs.replace(
        failure(START + second, one), outcome=Outcome.SUCCESS, reason="certificate_expires_soon", detail=ends
    )
    reading = Reading(
        series=one, at=int(START) + second, counts={Outcome.SUCCESS: 1}, failures=() if ends is None else (warning,)
    )
    return FeedEntry(
        cursor=second + 1,
        received_at=START + second + 0.5,
        host=one.host,
        zone="az1",
        source=Source.CANARY,
        readings=(reading,),
    )
