"""The collector can read a router's record of requests, although neither package imports the other."""

import msgspec

from cluster.api.seen import SeenRequests
from collector.ingest.server_outcome import ServerOutcome, classify_request, decode
from fivenines_core.wire.categories import Connection, OperationClass, Outcome
from fivenines_core.wire.observation import Observation


def test_the_collector_reads_a_routers_own_outcomes() -> None:
    """A request that failed, one still under way, and one that never came."""
    seen = SeenRequests(0.0)
    seen.arrived(1, "failed", 100.1)
    seen.answered(1, 500, "InternalServerError", 0.2)
    seen.arrived(2, "waits", 100.1)
    outcomes = decode(msgspec.json.encode(seen.find(["failed", "waits", "lost"], 103.0)))
    assert outcomes is not None

    def fate(name: str) -> ServerOutcome:
        one = Observation(
            at=100.0,
            check="standard",
            connection=Connection.FRESH,
            operation=OperationClass.WRITE,
            resource="canary",
            outcome=Outcome.TIMEOUT,
            reason="deadline",
            request_id=name,
            total_ms=2000.0,
        )
        return classify_request(one, outcomes)[0]

    assert [fate(name) for name in ("failed", "waits", "lost")] == [
        ServerOutcome.SEEN_AND_FAILED,
        ServerOutcome.SEEN_AND_FAILED,
        ServerOutcome.NOT_SEEN,
    ]
