"""Requests that got a 4xx reach the feed as refusals, from a metrics page and through Prometheus alike."""

from dataclasses import replace

import pytest

from collector.scrape.checkpoint import added, without_stored
from collector.scrape.error_counter import undivided, without_errors
from collector.scrape.exposition import labels_of
from fivenines_core.wire.categories import Outcome
from tests.collector.scrape.prometheus_samples import response, through_prometheus
from tests.collector.scrape.service_ledger import scraped


def queried(increases, **settings):
    ledger = through_prometheus(**settings)
    metrics = {labels: {"__name__": "shop_requests_total", **labels_of(f"{{{labels}}}")} for labels in increases}
    ledger.read(response(*({"metric": metric, "values": [[990, "1"]]} for metric in metrics.values())))
    later = ({"metric": metrics[labels], "values": [[1000, str(1 + count)]]} for labels, count in increases.items())
    (parts,) = ledger.read(response(*later)).by_part
    return parts


each_way = pytest.mark.parametrize("read", [scraped, queried])


def by_code(**counts):
    return {f'route="{key[0]}",code="{key[1:]}"': count for key, count in counts.items()}


@each_way
def test_a_4xx_that_counts_as_a_success_is_a_refusal_too(read):
    parts = read(by_code(a200=9, a404=5, b404=2, b401=1, b429=30, b499=40), bad='code=~"5..|429"')
    assert parts.refusals == {"HTTP 404": 7, "HTTP 401": 1}
    assert parts.refusals_by_part == {"HTTP 404": {"a": 5, "b": 2}, "HTTP 401": {"b": 1}}
    assert parts.refused_successes == {"a": 5, "b": 3}
    assert parts.counts[Outcome.SUCCESS] == {"a": 14, "b": 43}


@each_way
def test_one_that_is_excluded_for_its_status_is_a_refusal_but_a_health_check_is_not(read):
    parts = read(by_code(a404=5, h404=2, h200=1), excluded=('code=~"4.."', 'route="h"'))
    assert (parts.refusals, parts.refused_successes) == ({"HTTP 404": 5}, {})


@each_way
@pytest.mark.parametrize(
    ("labels", "status"),
    [
        ('status="4xx"', "HTTP 4xx"),
        ('envoy_response_code_class="4"', "HTTP 4xx"),
        ('outcome="CLIENT_ERROR"', "HTTP 4xx"),
        ('outcome="CLIENT_ERROR",status="403"', "HTTP 403"),
        ('outcome="CLIENT_ERROR",status="499"', None),
        ('status="CLIENT_ERROR"', None),
        ('grpc_code="4"', None),
        ('area_code="404"', None),
    ],
)
def test_the_status_may_be_in_a_label_that_no_setting_tests(read, labels, status):
    parts = read({f'route="a",result="ok",{labels}': 3}, bad='result="failed"')
    assert parts.refusals == ({status: 3} if status else {})


def test_what_was_stored_before_a_restart_is_not_refused_twice():
    stored = added(scraped(by_code(a404=2)), scraped(by_code(a404=1, a200=4)))
    (left,), _ = without_stored([scraped(by_code(a404=10, a200=4))], stored)
    assert (left.refusals, left.refused_successes) == ({"HTTP 404": 7}, {"a": 7})
    assert left.refusals_by_part == {"HTTP 404": {"a": 7}}


def test_there_are_never_more_refused_successes_than_successes():
    parts = scraped(by_code(a404=10))
    of_another_replica = replace(scraped(by_code(a404=4)), refusals={}, refused_successes={})
    (left,), _ = without_stored([parts], of_another_replica)
    assert left.refused_successes == {"a": 6}

    with_errors = replace(parts, counts=parts.counts | {Outcome.SERVER_FAULT: {"a": 7}})
    (left,), _ = without_errors([with_errors], {})
    assert left.refused_successes == {"a": 3}


def test_refused_successes_follow_their_requests_into_other():
    parts = undivided(scraped(by_code(a404=1, b404=2)))
    assert parts.refused_successes == {"other": 3}
    assert parts.refusals_by_part == {"HTTP 404": {"other": 3}}
