"""A stored failure requests confirmation once, within a budget; a confirmation probe never does."""

import asyncio
from pathlib import Path
from typing import Any

from collector.api.confirmation_requests import AGAIN_SECONDS, OLD_SECONDS, ConfirmationBoard
from collector.config import CollectorConfig
from fivenines_core.wire.categories import Connection, Level, Outcome
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import ConfirmationRequests, decode_confirmation_requests
from fivenines_core.wire.series import Reading
from tests.collector.samples import make_batch, make_failure, make_health, make_series, running
from tests.ports import free_port
from tests.timing import at_once

NOW = 1_764_000_000.0


def failing(*, at: float = NOW, level: Level = Level.ATTEMPT, **changes: Any) -> Batch:
    """A batch with one failure."""
    failure = make_failure(at, **changes)
    series = make_series(level=level, check=failure.check, connection=failure.connection)
    reading = Reading(series=series, at=int(at), counts={failure.outcome: 1}, failures=(failure,))
    return make_batch(at=at, readings=(reading,))


def test_a_first_failure_requests_one_confirmation_with_its_location() -> None:
    """Zone, cell, partition and address travel; the same cell again only after a while."""
    board = ConfirmationBoard(10, 100)
    (ask,) = board.create_requests(failing(partition="p-1", peer="127.0.1.1:8443"), NOW)
    assert (ask.number, ask.zone, ask.check, ask.partition, ask.address) == (101, "az1", "standard", "p-1", "127.0.1.1:8443")  # fmt: skip
    assert board.create_requests(failing(at=NOW + 1), NOW + 1) == ()
    assert len(board.create_requests(failing(connection=Connection.POOLED), NOW + 1)) == 1
    assert len(board.create_requests(failing(at=NOW + AGAIN_SECONDS), NOW + AGAIN_SECONDS)) == 1
    assert board.counts == {"asked": 3, "lately": 1, "budget": 0}


def test_each_endpoint_has_its_own_budget() -> None:
    """What is over the budget is counted; another endpoint's is untouched, and a minute later there is a new one."""
    board = ConfirmationBoard(2, 0)
    cells = [failing(connection=connection, check="fips") for connection in Connection]
    assert [len(board.create_requests(batch, NOW)) for batch in cells] == [1, 1]
    assert board.create_requests(failing(at=NOW + 20, check="fips"), NOW + 20) == ()
    assert len(board.create_requests(failing(at=NOW + 20), NOW + 20)) == 1
    assert len(board.create_requests(failing(at=NOW + 61, check="fips"), NOW + 61)) == 1
    assert board.counts["budget"] == 1
    assert ConfirmationBoard(0, 0).create_requests(failing(), NOW) == ()


def test_confirmations_old_results_and_untrusted_hosts_request_no_confirmation() -> None:
    """Calls and throttles do not either."""
    board = ConfirmationBoard(10, 0)
    for level in (Level.CONFIRM, Level.CALL):
        assert board.create_requests(failing(level=level), NOW) == ()
    assert board.create_requests(failing(), NOW + OLD_SECONDS + 1) == ()
    assert board.create_requests(failing(outcome=Outcome.THROTTLED, reason="throttled"), NOW) == ()
    board.create_requests(make_batch(at=NOW, readings=(), health=make_health(NOW, untrusted=True)), NOW)
    assert board.create_requests(failing(), NOW) == ()
    board.create_requests(make_batch(at=NOW, readings=(), health=make_health(NOW)), NOW)
    assert len(board.create_requests(failing(), NOW)) == 1


def test_old_requests_expire() -> None:
    """A canary that was away does not confirm past failures."""
    board = ConfirmationBoard(10, 0)
    board.create_requests(failing(), NOW)
    assert [ask.number for ask in board.list_after(0, NOW + 1).asks] == [1]
    assert board.list_after(1, NOW + 1) == ConfirmationRequests(1)
    assert board.list_after(0, NOW + OLD_SECONDS + 1) == ConfirmationRequests(1)


async def test_a_long_poll_returns_as_soon_as_a_failure_is_durable(tmp_path: Path) -> None:
    """Without a failure it returns empty."""
    async with running(CollectorConfig(port=free_port(), data_dir=tmp_path / "ledger")) as client:

        async def asks(query: str) -> ConfirmationRequests:
            async with client.session.get(f"{client.base}/v1/asks{query}") as answer:
                assert answer.status == 200
                return decode_confirmation_requests(await answer.read())

        start = (await asks("")).after
        waiting = asyncio.create_task(asks(f"?after={start}&wait=10"))
        await asyncio.sleep(0.05)
        with at_once():
            assert (await client.post(make_batch()))[0] == 200
            (ask,) = (await waiting).asks
        assert (ask.zone, ask.host, ask.check) == ("az1", "az1-canary-1", "standard")
        assert (await asks(f"?after={ask.number}&wait=0.05")).asks == ()
        assert (await client.get("/v1/asks?after=x"))[0] == 400
        page = (await client.get("/metrics"))[1]
        assert 'collector_confirm_asks_total{result="asked"} 1.0' in page


def test_a_failing_service_does_not_starve_anothers_first_failure() -> None:
    """Neither a long outage nor a burst of a thousand failing checks takes the request of another service."""
    board = ConfirmationBoard(2, 0)
    for second in range(50):
        board.create_requests(failing(at=NOW + second, check="shop", resource="shop"), NOW + second)
    assert board.counts["budget"] > 0
    at, polled = NOW + 50, board.last
    board.create_requests(failing(at=at, check="api", resource="api"), at)
    for number in range(1000):
        board.create_requests(failing(at=at, check=f"shop-{number}", resource="shop"), at)
    page = board.list_after(polled, at)
    assert page.asks[0].check == "api"
    assert len(page.asks) + len(board.list_after(page.after, at).asks) == 1001


def test_a_long_timeout_is_confirmed_too() -> None:
    """A probe that has just timed out after 20 s is a recent failure."""
    timeout = failing(outcome=Outcome.TIMEOUT, reason="deadline", total_ms=20_000.0)
    assert ConfirmationBoard(10, 0).create_requests(timeout, NOW + 21 + OLD_SECONDS) == ()
    assert len(ConfirmationBoard(10, 0).create_requests(timeout, NOW + 20.1)) == 1
