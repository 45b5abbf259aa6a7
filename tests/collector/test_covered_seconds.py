"""Each count says over how many seconds its requests were made."""

import json
import time
from dataclasses import replace

import pytest

from collector.clients.remote_write import CounterMapper, RemoteSample
from collector.clients.streams import SECOND_NS, StreamPoint, StreamTracker, digest_of
from collector.config.customers import CustomersConfig
from collector.ingest.submission import LastPoint
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import Batch, decode_batch, encode_readings
from fivenines_core.wire.series import Reading, Series
from tests.collector.scrape.service_ledger import Ledger


def batch_covering(seconds):
    series = Series(
        source=Source.CUSTOMER, host="web", zone="", operation=OperationClass.CHECK, resource="api/requests"
    )
    reading = Reading(series=series, at=int(time.time()), counts={Outcome.SUCCESS: 1}, covered_seconds=seconds)
    return Batch(host="web", zone="", boot="one", sequence=1, sent_at=reading.at, readings=(reading,))


def test_a_single_second_is_not_sent_because_it_is_the_default():
    assert b"covered_seconds" not in encode_readings(batch_covering(1))
    assert decode_batch(encode_readings(batch_covering(15))).readings[0].covered_seconds == 15


@pytest.mark.parametrize("seconds", [0, 1.5, 86_401], ids=["zero", "a fraction", "more than a day"])
async def test_an_impossible_time_is_refused(client, seconds):
    status, body = await client.post(batch_covering(seconds))
    assert status == 400
    assert "covered_seconds" in json.dumps(body)


def test_a_page_covers_the_time_since_its_replicas_last_stored_page():
    ledger = Ledger(part=None)

    def covered(started_at, count, **options):
        page = f'process_start_time_seconds {started_at}\nshop_requests_total{{code="200"}} {count}\n'
        return [reading.covered_seconds for reading in ledger.read(page, **options).by_part]

    # Two replicas answer at one address, and differ in their start times. Each read comes 2 s after the previous one.
    first, second = 100, 200
    assert covered(first, count=10) == covered(second, count=10) == []  # nothing to compare with yet
    assert covered(first, count=11) == [4]  # its last page was two reads ago
    assert covered(first, count=12, is_written=False) == [2]
    assert covered(first, count=13) == [4]  # the page that was not stored does not count
    ledger.at += 60  # missed scrapes
    assert covered(second, count=50) == [60 + 4 * 2]  # the gap, and four reads
    ledger.at += 60
    restarted_at = ledger.at - 5
    assert covered(restarted_at, count=3) == [5 + 2]  # only the time since the restart


def test_remote_write_dates_a_new_series_by_the_samples_of_the_others():
    mapper, tracker = CounterMapper(CustomersConfig()), StreamTracker(10, born_ns=0)
    covered = []
    for outcome, at in (("200", 1000), ("200", 1200), ("200", 1215), ("200", 1230), ("500", 1215)):
        labels = {"__name__": "fivenines_customer_attempts_total", "job": "web", "outcome": outcome}
        point = mapper.to_stream_point(labels, RemoteSample(at * 1000, at))
        covered.append(tracker.covered_seconds(point))
        tracker.apply(point)
    # Series "200" covers the gaps between its own samples. The new "500" at 1215 goes back to the sample at 1200.
    assert covered[1:] == [200, 15, 15, 15]


def test_after_a_restart_failures_are_not_spread_over_the_time_in_which_their_counter_stood_still():
    # The collector stored its last point at second 4000, and restarted at 4005. Failures last rose at second 1000.
    known = [LastPoint(digest_of(name), at * SECOND_NS, 0, (1,)) for name, at in (("bad", 1000), ("good", 4000))]
    tracker = StreamTracker(10, born_ns=4005 * SECOND_NS, known=known)
    point = StreamPoint(stream="good", source="web", at_ns=4010 * SECOND_NS, values=(9,))
    assert tracker.covered_seconds(point) == 10
    # The failures go back one usual reporting interval of 60 s before second 4000, and not to second 1000.
    assert tracker.covered_seconds(replace(point, stream="bad")) == 60 + 10
