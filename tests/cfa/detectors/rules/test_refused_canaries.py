"""A service that rejects the canaries' key gets a ticket with the reason, never an outage."""

import itertools

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines.config import parse
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series, Unobserved

START = 1_795_000_000.0
CURSOR = itertools.count(1)


def probe_second(
    evaluator: Evaluator,
    at: float,
    *,
    refused: tuple[str, ...] = (),
    good: tuple[str, ...] = (),
    operation: OperationClass = OperationClass.WRITE,
) -> list[IncidentEvent]:
    """One second of one canary: endpoints that refuse it, and endpoints that answer."""
    rest = {"connection": Connection.FRESH, "operation": operation}
    second = int(START + at)
    entry = FeedEntry(
        cursor=next(CURSOR),
        received_at=START + at,
        host="az1-canary-1",
        zone="az1",
        source=Source.CANARY,
        unobserved=tuple(Unobserved(check=e, at=second, count=1, reason="key_expired", **rest) for e in refused),
        readings=tuple(
            Reading(
                series=Series(
                    source=Source.CANARY, host="az1-canary-1", zone="az1", resource=f"{e}/canary", check=e, **rest
                ),
                at=second,
                counts={Outcome.SUCCESS: 1},
            )
            for e in good
        ),
    )
    return evaluator.step(entry)


def test_an_expired_key_is_one_ticket_that_ends_with_a_new_key() -> None:
    """It opens after ten seconds, also across a restart, and closes with the first answer."""
    evaluator, config = Evaluator(CfaConfig()), CfaConfig()
    probe_second(evaluator, 0.0, good=("carts", "users"))
    events = [
        event for at in range(1, 30) for event in probe_second(evaluator, at, refused=("carts",), good=("users",))
    ]
    (opened,) = events
    assert (opened.event, opened.incident.severity, opened.incident.scope) == (
        "opened",
        "ticket",
        {"endpoint": "carts"},
    )
    assert opened.incident.finding == "monitoring_blind"
    assert "carts: the canary's key has expired" in opened.incident.summary
    again = Evaluator.restore(config, evaluator.snapshot())
    assert probe_second(again, 30.0, refused=("carts",), good=("users",)) == []
    assert [event.event for event in probe_second(again, 31.0, good=("carts", "users"))] == ["closed"]


def test_a_briefly_rejected_key_sends_no_message() -> None:
    """The key may be in rotation, or only one server may reject it."""
    evaluator = Evaluator(CfaConfig())
    for at in range(60):
        assert probe_second(evaluator, at, refused=("carts",), good=("carts",) if at % 5 == 0 else ()) == []


def test_listing_tables_does_not_prove_that_the_canaries_table_exists() -> None:
    evaluator = Evaluator(CfaConfig())
    opened = [event.event for at in range(15) for event in probe_second(evaluator, at, refused=("carts",))]
    assert opened == ["opened"]
    assert probe_second(evaluator, 15, good=("carts",), operation=OperationClass.CONTROL) == []


def test_the_ticket_of_a_rare_check_stays_open_between_its_probes() -> None:
    config = parse(
        "{services: {carts: {url: 'http://carts.example/', every: 10m}}, canary: {zones: [az1]}}", "f.yaml"
    ).cfa
    evaluator, events = Evaluator(config), []
    for at in range(0, 1_300, 10):
        events += probe_second(evaluator, at, refused=() if at % 600 else ("carts",), good=("users",))
    assert [event.event for event in events] == ["opened"]
