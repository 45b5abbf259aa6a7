"""A simulated feed of users' services: six canary hosts probe each check at each address."""

from collections.abc import Callable, Iterator, Mapping

from msgspec import structs

from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Phase, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.world import START, ZONES

SHOPS: Mapping[str, tuple[str, ...]] = {
    "shop": ("shop-home", "shop-orders"),
    "search": ("search-find",),
    "carts": ("carts-list",),
}
"""Checks by service."""

Fails = Callable[[int, str, str, str], bool]
"""Whether it fails in this second: service, check, zone of the target."""


def series(host: str, service: str, check: str, zone: str) -> Series:
    """What is counted of a check at its address in ``zone``."""
    return Series(
        source=Source.CANARY,
        host=host,
        zone=host.split("-", 1)[0],
        operation=OperationClass.CHECK,
        resource=service,
        check=check,
        connection=Connection.FRESH,
        address=f"{service}-{zone}",
        address_zone=zone,
    )


def failure(at: float, s: Series) -> Observation:
    """HTTP 500, whole."""
    address = f"10.0.{ZONES.index(s.address_zone or ZONES[0]) + 1}.5:443"
    return Observation(
        at=at,
        check=s.check or "",
        connection=Connection.FRESH,
        operation=s.operation,
        resource=s.resource,
        outcome=Outcome.SERVER_FAULT,
        reason="unexpected_status",
        phase=Phase.HTTP,
        peer=address,
        address=s.address,
        address_zone=s.address_zone,
        status=500,
        detail="status 500, expected 200",
        asked="POST https://shop.example/orders" if s.check == "shop-orders" else None,
    )


def feed(
    seconds: int, fails: Fails, services: Mapping[str, tuple[str, ...]] = SHOPS, *, zoned: bool = True
) -> Iterator[FeedEntry]:
    """Return a feed in which every host probes every check once a second, at each address in turn.

    With ``zoned``, the addresses' zones are known.
    """
    cursor = 0
    for second in range(seconds):
        late: list[tuple[float, str, tuple[Reading, ...]]] = []
        for number, host in enumerate(f"{zone}-canary-{k}" for zone in ZONES for k in (1, 2)):
            good = []
            for nth, (service, check) in enumerate((s, c) for s, checks in services.items() for c in checks):
                zone, at = ZONES[(second + number + nth) % 3], START + second + number / 6
                one = series(host, service, check, zone)
                one = one if zoned else structs.replace(one, address_zone=None)
                if fails(second, service, check, zone):
                    bad = Reading(
                        series=one, at=int(at), counts={Outcome.SERVER_FAULT: 1}, failures=(failure(at, one),)
                    )
                    late.append((at + 0.01, host, (bad,)))
                else:
                    good.append(Reading(series=one, at=int(at), counts={Outcome.SUCCESS: 1}))
            late.append((START + second + 1.05 + number / 100, host, tuple(good)))
        for at, host, readings in sorted(late, key=lambda one: one[0]):
            cursor += 1
            yield FeedEntry(
                cursor=cursor,
                received_at=at,
                host=host,
                zone=host.split("-", 1)[0],
                source=Source.CANARY,
                readings=readings,
            )
