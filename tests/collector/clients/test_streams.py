"""Increases of metric streams across restarts, renames and duplicate senders, in virtual time."""

from collections.abc import Iterable, Mapping

from collector.clients import otlp
from collector.clients.otlp import CUMULATIVE, DELTA, DataPoint, OtlpMetric
from collector.clients.remote_write import START, CounterMapper, RemoteSample, read
from collector.clients.streams import StreamTracker, digest_of
from collector.config.customers import CounterRule, CustomersConfig
from collector.ingest.submission import LastPoint
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.latency_limit import buckets_within
from tests.collector.stored_samples import field

STARTED_AT = 1_800_000_000
"""When the collector begins, in seconds."""
MONTH, DAY, HOUR, MINUTE = 30 * 86400, 86400, 3600, 60
RESOURCE = {"service.name": "shop"}


def streams(known: Iterable[LastPoint] = (), *, started_at: int = STARTED_AT) -> StreamTracker:
    return StreamTracker(1000, born_ns=started_at * 10**9, known=sorted(known, key=lambda one: one.at_ns))


def exported(
    memory: StreamTracker,
    value: int,
    *,
    start: float,
    at: float,
    scope: str = "sdk",
    temporality: int = CUMULATIVE,
    **attributes: str | int,
) -> int | str:
    """Return what one point of an OpenTelemetry counter adds. ``start`` and ``at`` count from the collector's start."""
    times = {"start_ns": int((STARTED_AT + start) * 10**9), "at_ns": int((STARTED_AT + at) * 10**9)}
    point = DataPoint(attributes=attributes, values=(value,), **times)
    metric = OtlpMetric(
        resource=RESOURCE, scope=scope, name="fivenines.customer.calls", temporality=temporality, points=(point,)
    )
    grown = memory.apply(otlp.to_stream_point(metric, point))
    return grown if isinstance(grown, str) else grown[0]


def test_replicas_under_one_name_are_counted_separately() -> None:
    """Their start times distinguish them. A late one adds no history, and a new or restarted one counts from zero."""
    memory = streams()
    assert exported(memory, 1000, start=-MONTH, at=1) == "baseline"
    assert exported(memory, 1003, start=-MONTH, at=61) == 3
    assert exported(memory, 9000, start=-DAY, at=62) == "baseline"  # it could not reach us before
    assert exported(memory, 1004, start=-MONTH, at=121) == 1
    assert exported(memory, 9005, start=-DAY, at=122) == 5
    assert exported(memory, 7, start=130, at=182) == 7
    assert exported(memory, 1006, start=-MONTH, at=181) == 2


def test_workers_that_were_forked_after_the_start_are_never_counted_too_often() -> None:
    """They share even the start; a lower value of such a stream is another worker's and no reset."""
    memory = streams()
    values = [exported(memory, value, start=-DAY, at=at) for at, value in enumerate((1000, 400, 1001, 401, 1002), 1)]
    assert values == ["baseline", "repeated", 1, "repeated", 1]


def test_libraries_that_count_under_the_same_name_are_two_streams() -> None:
    """An instrumentation's name is part of a stream's identity: both bring points with the same time and the same attributes."""
    memory = streams()
    for scope, value in (("requests", 500), ("httpx", 20)):
        assert exported(memory, value, start=-DAY, at=1, scope=scope) == "baseline"
    assert exported(memory, 501, start=-DAY, at=61, scope="requests") == 1
    assert exported(memory, 22, start=-DAY, at=61, scope="httpx") == 2


def test_a_programs_first_failure_counts_after_a_collector_restart() -> None:
    """A stream that was absent when its program first reported began at zero, however old the program is."""
    memory, kept = streams(), list[LastPoint]()
    assert exported(memory, 1000, start=-MONTH, at=1, outcome="success") == "baseline"
    assert exported(memory, 1, start=-MONTH, at=61, outcome="timeout") == 1
    kept += memory.unwritten
    again = streams(kept, started_at=STARTED_AT + 70)
    assert exported(again, 2, start=-MONTH, at=75, outcome="server_fault") == 2


def test_a_stream_that_was_idle_for_days_is_not_counted_again_after_a_restart() -> None:
    """The ledger forgets silent streams after a day, so one that reports without growing must still be written."""
    memory, ledger = streams(), dict[bytes, LastPoint]()
    assert exported(memory, 5, start=-MONTH, at=1, outcome="timeout") == "baseline"
    for at in range(1, 3 * DAY, 10 * MINUTE):
        exported(memory, 1000 + at, start=-MONTH, at=at + 1, outcome="success")
        exported(memory, 5, start=-MONTH, at=at + 1, outcome="timeout")
        ledger |= {one.stream: one for one in memory.unwritten}
        memory.unwritten.clear()
    kept = [one for one in ledger.values() if one.at_ns > (STARTED_AT + 2 * DAY) * 10**9]
    again = streams(kept, started_at=STARTED_AT + 3 * DAY)
    assert exported(again, 5, start=-MONTH, at=3 * DAY + 9, outcome="timeout") == 0


def test_an_attribute_added_to_all_streams_adds_no_history() -> None:
    """Adding ``team`` to a program's metrics only renames its streams."""
    memory = streams()
    assert exported(memory, 1000, start=-MONTH, at=1, outcome="success") == "baseline"
    assert exported(memory, 1009, start=-MONTH, at=HOUR, outcome="success", team="red") == "baseline"
    assert exported(memory, 1010, start=-MONTH, at=HOUR + 9, outcome="success", team="red") == 1


def test_programs_that_started_while_the_collector_was_away_are_counted_from_their_start() -> None:
    """After an hour's absence nothing is lost. After a week's, that week is not counted as the present."""
    memory = streams()
    exported(memory, 1000, start=-MONTH, at=1)
    hour, week = (
        streams(memory.unwritten, started_at=STARTED_AT + HOUR),
        streams(memory.unwritten, started_at=STARTED_AT + 7 * DAY),
    )
    assert exported(hour, 70, start=MINUTE, at=HOUR + 5) == 70
    assert exported(hour, 1100, start=-MONTH, at=HOUR + 5) == 100
    assert exported(week, 70_000, start=MINUTE, at=7 * DAY + 5) == "baseline"
    assert exported(week, 90_000, start=-MONTH, at=7 * DAY + 5) == "baseline"


def test_a_sequence_that_is_resumed_at_an_unknown_start_is_a_baseline() -> None:
    """Its first point has no duration; what grows after it counts."""
    memory = streams()
    assert exported(memory, 5_000_000, start=-MONTH, at=1) == "baseline"
    assert exported(memory, 5_000_100, start=30, at=30) == "baseline"
    assert exported(memory, 5_000_110, start=30, at=40) == 10


def test_deltas_and_totals_of_one_name_are_two_streams() -> None:
    """A reconfigured program may switch from one to the other, and neither is subtracted from the other."""
    memory = streams()
    assert exported(memory, 5, start=0, at=1, temporality=DELTA) == 5
    assert exported(memory, 1005, start=-STARTED_AT, at=2) == "baseline"
    assert exported(memory, 7, start=1, at=3, temporality=DELTA) == 7
    assert exported(memory, 1012, start=-STARTED_AT, at=4) == 7


def test_buckets_that_do_not_add_up_to_their_count_are_no_latencies() -> None:
    """The requests count all the same."""
    point = DataPoint(attributes={}, start_ns=1, at_ns=2, values=(3, 1, 2), bounds=(0.1,))
    metric = OtlpMetric(
        resource=RESOURCE, scope="", name="db.client.operation.duration", temporality=DELTA, points=(point,)
    )
    assert sum(otlp.latency_buckets(metric, point, (3, 1, 2)).values()) == 3
    assert otlp.latency_buckets(metric, point, (3, 1, 1)) == {}


def test_a_call_is_slow_only_if_its_whole_bucket_is() -> None:
    def slow_calls(bounds, *counts):
        point = DataPoint(attributes={}, start_ns=1, at_ns=2, values=(sum(counts), *counts), bounds=bounds)
        metric = OtlpMetric(
            resource=RESOURCE, scope="", name="db.client.operation.duration", temporality=DELTA, points=(point,)
        )
        buckets = otlp.latency_buckets(metric, point, point.values)
        return sum(count for index, count in buckets.items() if index >= buckets_within(100)) if buckets else None

    assert slow_calls((0.0, 5.0), 0, 90, 7) == 7  # the SDK's default bounds, meant for milliseconds
    assert slow_calls((0.05, 0.1), 80, 10, 7) == 7
    assert slow_calls((0.05,), 80, 17) == 0
    assert slow_calls((), 97) is None


# --- Prometheus ---------------------------------------------------------------------------------------------------------------

RULES = CustomersConfig(counters=(CounterRule(metric="orders_total"),))
TARGET = {"job": "shop", "instance": "10.0.0.1:9000"}


def scraped(memory: StreamTracker, rules: CounterMapper, value: float, at: float, **labels: str) -> int | str:
    """Return what one sample of a program's counter adds. ``at`` counts from the collector's start."""
    named = {"__name__": "orders_total", "outcome": "success", **TARGET, **labels}
    point = rules.to_stream_point(named, RemoteSample(int((STARTED_AT + at) * 1000), value))
    grown = point if isinstance(point, str) else memory.apply(point)
    return grown if isinstance(grown, str) else grown[0]


def started(rules: CounterMapper, start: float, **labels: str) -> None:
    """Report a program's start time."""
    rules.learn({"__name__": START, **TARGET, **labels}, (RemoteSample(0, STARTED_AT + start),))


def test_only_one_server_of_a_redundant_pair_is_followed() -> None:
    """The other's older value is no reset. It takes over when the first is silent, and nothing is lost."""
    memory, rules = streams(), CounterMapper(RULES)
    one, other = {"prometheus_replica": "a"}, {"prometheus_replica": "b"}
    assert scraped(memory, rules, 1000, 0, **one) == "baseline"
    assert scraped(memory, rules, 999, 0.5, **other) == "repeated"  # its scrape was faster
    assert scraped(memory, rules, 1010, 15, **one) == 10
    assert scraped(memory, rules, 1009, 15.5, **other) == "repeated"
    assert scraped(memory, rules, 1050, 60.5, **other) == "repeated"
    assert scraped(memory, rules, 1060, 75.5, **other) == 50
    assert scraped(memory, rules, 1061, 76, **one) == "repeated"
    assert scraped(memory, rules, 1070, 90.5, **other) == 10


def test_a_pair_is_counted_once_after_a_collector_restart() -> None:
    """The choice of server is not stored, so the first to report waits until an older value cannot look like a reset."""
    memory, rules = streams(), CounterMapper(RULES)
    scraped(memory, rules, 1000, 0, __replica__="a")
    again = streams(memory.unwritten, started_at=STARTED_AT + 5)
    assert scraped(again, rules, 999, 0.5, __replica__="b") == "repeated"
    assert scraped(again, rules, 1050, 60.5, __replica__="b") == 50


def test_programs_of_two_clusters_may_have_the_same_job_and_address() -> None:
    """When one restarts, the other's counter is not taken for new, and neither serves as the other's baseline."""
    memory, rules = streams(), CounterMapper(RULES)
    started(rules, -DAY, cluster="a")
    assert scraped(memory, rules, 500, 1, cluster="a") == "baseline"
    started(rules, -DAY, cluster="b")
    assert scraped(memory, rules, 700, HOUR, cluster="b") == "baseline"
    started(rules, HOUR + 20, cluster="b")
    assert scraped(memory, rules, 4, HOUR + 30, cluster="b") == 4
    assert scraped(memory, rules, 501, HOUR + 30, cluster="a") == 1


def test_a_label_that_prometheus_adds_to_everything_adds_no_history() -> None:
    """An external label renames all series. A new outcome of a known program counts from zero."""
    for knows_start in (False, True):
        memory, rules = streams(), CounterMapper(RULES)
        for region in ({}, {"region": "eu"}):
            after = HOUR if region else 0
            if knows_start:
                started(rules, 1, **region)
            first = scraped(memory, rules, 1000 + after, 2 + after, **region)
            assert first == (1000 if knows_start and not region else "baseline")
            assert scraped(memory, rules, 3, 10 * MINUTE + after, outcome="timeout", **region) == 3


def test_a_counter_that_falls_slightly_adds_no_history() -> None:
    """A sum over programs may be rounded or lose one. A restarted counter is near zero, and counts."""
    memory, rules = streams(), CounterMapper(RULES)
    assert scraped(memory, rules, 2.0**60, 0) == "baseline"
    assert scraped(memory, rules, 2.0**60 - 256, 15) == "repeated"
    assert scraped(memory, rules, 2.0**60 + 256, 30) == 256
    assert scraped(memory, rules, 1000, 0, outcome="timeout") == "baseline"
    assert scraped(memory, rules, 900, 61, outcome="timeout") == "baseline"
    assert scraped(memory, rules, 903, 76, outcome="timeout") == 3
    assert scraped(memory, rules, 40, 91, outcome="timeout") == 40
    assert scraped(memory, rules, 2, 106, outcome="timeout") == 2
    assert scraped(memory, rules, 1, 121, outcome="timeout") == 1
    assert scraped(memory, rules, float("nan"), 136, outcome="timeout") == "not_a_count"
    assert scraped(memory, rules, 2, 151, outcome="timeout") == 1


def test_a_gauge_is_not_counted() -> None:
    """Prometheus sends its type once a minute, and its changes are ignored from then on."""
    memory, rules = streams(), CounterMapper(RULES)
    assert scraped(memory, rules, 5, 0) == "baseline"
    metadata = field(3, b"\x08\x02" + field(2, b"orders_total")) + field(3, b"\x08\x01" + field(2, b"others_total"))
    for labels, samples in read(metadata):
        rules.learn(labels, samples)
    assert rules.dimensions_of({"__name__": "orders_total"}) == "not_a_counter"


def test_a_program_whose_clock_is_ahead_restarts_once() -> None:
    """Its start is in our future for a while; that does not make each scrape a restart."""
    memory, rules = streams(), CounterMapper(RULES)
    assert scraped(memory, rules, 50, 0) == "baseline"
    started(rules, 200)
    assert [scraped(memory, rules, value, 15 * n) for n, value in enumerate((60, 61, 62), 1)] == [60, 1, 1]


# --- what came of a request -----------------------------------------------------------------------------------------------------


def outcome(attributes: Mapping[str, str | int]) -> Outcome | None:
    """Of a duration's point with these attributes."""
    point = DataPoint(attributes={"db.system.name": "aws.dynamodb", **attributes}, start_ns=0, at_ns=1, values=(1,))
    metric = OtlpMetric(
        resource=RESOURCE, scope="", name="db.client.operation.duration", temporality=CUMULATIVE, points=(point,)
    )
    meaning = otlp.dimensions_of(metric, point, CustomersConfig())
    assert not isinstance(meaning, str)
    return meaning.outcome


def test_an_errors_name_is_read_in_any_languages_spelling() -> None:
    """Packages, modules and namespaces are dropped, and a status may be text.

    An unreadable name is neither good nor bad.
    """
    condition, status = "ConditionalCheckFailedException", "http.response.status_code"
    for name in (
        f"aws.sdk.model.{condition}",
        f"Aws::DynamoDB::Errors::{condition}",
        f"com.amazonaws#{condition}",
        condition,
    ):
        assert outcome({"error.type": name}) is Outcome.CUSTOMER_FAULT
    assert outcome({"error.type": "x.model.InternalServerErrorException"}) is Outcome.SERVER_FAULT
    assert outcome({"error.type": "x.model.RequestLimitExceededException", status: 400}) is Outcome.THROTTLED
    assert outcome({"error.type": "java.net.SocketTimeoutException", status: 200}) is Outcome.TIMEOUT
    assert outcome({"error.type": "java.net.UnknownHostException"}) is Outcome.UNREACHABLE
    assert outcome({status: "500"}) is Outcome.SERVER_FAULT
    assert outcome({"db.response.status_code": "ThrottlingException"}) is Outcome.THROTTLED
    assert outcome({}) is outcome({status: "200"}) is Outcome.SUCCESS
    assert outcome({status: 0}) is outcome({status: "?"}) is outcome({"error.type": "x.DynamoDbException"}) is None


def test_a_stream_goes_on_from_the_point_that_the_first_release_stored() -> None:
    former = digest_of((tuple(RESOURCE.items()), "fivenines.customer.calls", ()))
    known = [LastPoint(former, (STARTED_AT - MINUTE) * 10**9, (STARTED_AT - HOUR) * 10**9, (100,))]
    assert exported(streams(known), 130, start=-HOUR, at=10) == 30
    assert exported(streams(known), 130, start=-DAY, at=10) == "baseline"
