"""Failed requests carry their status from the counter's labels into the feed."""

import msgspec
import pytest

from collector.scrape.statuses import STATUS_LENGTH_MAX, STATUSES_MAX, status_of
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import encode_readings
from fivenines_core.wire.series import FeedEntry
from tests.collector.scrape.service_ledger import scraped


@pytest.mark.parametrize(
    ("labels", "status"),
    [
        ({"method": "GET", "code": "503"}, "HTTP 503"),
        ({"status": "5XX"}, "HTTP 5xx"),
        ({"envoy_response_code_class": "5"}, "HTTP 5xx"),
        ({"grpc_method": "Pay", "grpc_code": "Unavailable"}, "gRPC Unavailable"),
        ({"code": "200", "rpc.grpc.status_code": "14"}, "gRPC Unavailable"),
        ({"outcome": "error"}, "outcome=error"),
        ({"shard": "503"}, "shard=503"),
        ({"code": ""}, None),
        ({"error": "two\nlines"}, None),
    ],
)
def test_a_status_is_named_as_people_know_it(labels, status):
    assert status_of(labels) == status


def test_only_new_failures_have_a_status():
    counts = {("a", 200): 9, ("a", 404): 5, ("a", 500): 0, ("a", 503): 3, ("b", 503): 2, ("b", 502): 1}
    increases = {f'route="{route}",code="{code}"': count for (route, code), count in counts.items()}
    parts = scraped(increases, bad='code!="200"', excluded='code="404"')
    assert parts.statuses == {"HTTP 503": {"a": 3, "b": 2}, "HTTP 502": {"b": 1}}


def test_only_the_commonest_statuses_are_kept_but_all_failures_count():
    parts = scraped({f'route="a",error="{n} {"x" * 100}"': n for n in range(1, 21)}, bad='error!=""')
    assert [counts["a"] for counts in parts.statuses.values()] == list(range(20, 20 - STATUSES_MAX, -1))
    assert max(map(len, parts.statuses)) <= STATUS_LENGTH_MAX
    assert parts.counts[Outcome.SERVER_FAULT] == {"a": 210}


@pytest.mark.parametrize("code", [200, 503])
def test_the_feed_has_statuses_only_for_failures(code):
    parts = scraped({f'route="a",code="{code}"': 1})
    entry = FeedEntry(cursor=1, received_at=1.0, host="", zone="", source=Source.SERVER, by_part=(parts,))
    encoded = encode_readings(entry)
    assert (b"statuses" in encoded) == (code == 503)
    assert msgspec.json.decode(encoded, type=FeedEntry) == entry
