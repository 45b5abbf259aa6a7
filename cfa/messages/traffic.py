"""Say who sees a service's real requests fail, and where to look first (pure)."""

from collections.abc import Iterator

from cfa.messages.description import MAX_NAME_CHARS
from cfa.messages.message import Fact
from fivenines_core.model.formatting import failed_percent, join_names
from fivenines_core.model.part_wording import plural_label
from fivenines_core.model.plain_text import shorten
from fivenines_core.wire.traffic import ALL_SOURCES, OTHER, FailingTraffic

STANDS_OUT_FACTOR = 1.1
"""Parts are named if the worst has this many times the failed share of the whole."""
REQUESTS_FAIL = "requests_fail"
"""The failure reason of a service whose checks do not fail."""


def how_requests_fail(traffic: FailingTraffic) -> str:
    """Return a text such as ``20 % of requests fail``, or ``100 % of requests fail for tenant elm``."""
    if traffic.lone_client:
        return f"requests fail for the client {shorten(traffic.lone_client, MAX_NAME_CHARS)}"
    for part in traffic.worst_parts:
        if part.name == traffic.only_part:
            return f"{failed_percent(part.share)} of requests fail for {_named(traffic, part.name)}"
    return f"{failed_percent(traffic.share)} of requests fail"


def who_sees_it(traffic: FailingTraffic) -> str:
    """Return a text such as ``20 % of all requests fail at the clients; servers and checks see nothing``."""
    first, *others = sorted(traffic.sources, key=lambda source: ALL_SOURCES.index(source.name))
    text = f"{failed_percent(first.share)} of all requests fail at the {first.name}"
    for other in others:
        text += f" and {failed_percent(other.share)} at the {other.name}"
    if traffic.healthy_sources:
        text += f"; {join_names(traffic.healthy_sources)} see nothing"
    return text


def outstanding_parts(traffic: FailingTraffic) -> str:
    """Return a text such as ``elm 100 %, birch 40 %``. It is empty if only one part fails, or all fail alike."""
    if not traffic.worst_parts or traffic.only_part:
        return ""
    if traffic.worst_parts[0].share < STANDS_OUT_FACTOR * traffic.sources[-1].share:
        return ""
    return ", ".join(
        f"{shorten(part.name, MAX_NAME_CHARS)} {failed_percent(part.share)}" for part in traffic.worst_parts
    )


def traffic_facts(traffic: FailingTraffic) -> Iterator[Fact]:
    """Yield where the failures are concentrated, and the worst parts."""
    places = [f"zone {traffic.zone}"] if traffic.zone else []
    if traffic.version:
        places.append(f"version {traffic.version}")
    if places:
        yield Fact("Concentrated in", ", ".join(places))
    if traffic.worst_parts and not traffic.only_part:
        yield Fact(f"Worst by {_label(traffic)}", outstanding_parts(traffic) or "all about alike")
    if traffic.further_parts:
        names = [_named(traffic, name) for name in traffic.further_parts]
        yield Fact("Failed later", ", then ".join(names))


def first_step(traffic: FailingTraffic) -> str:
    """Say what to do first."""
    if traffic.lone_client:
        return "check that client and its network; the others work"
    if "servers" in traffic.healthy_sources:
        return "check what lies between clients and servers: the load balancer, DNS, the network"
    if traffic.version:
        return f"roll back version {traffic.version}, or check its log"
    if traffic.zone:
        return f"take {traffic.zone} out of the load balancer, then check its log"
    if traffic.only_part == OTHER:
        return f"check its log; these requests name no {_label(traffic)}, or one beyond parts_max"
    if traffic.only_part:
        return f"check the log for this {_label(traffic)}, and the last deployment"
    return "check its log and its last deployment"


def _named(traffic: FailingTraffic, part: str) -> str:
    if part == OTHER:
        return f"the {plural_label(_label(traffic))} counted as “{OTHER}”"
    return f"{_label(traffic)} {shorten(part, MAX_NAME_CHARS)}"


def _label(traffic: FailingTraffic) -> str:
    return traffic.part_label or "part"
