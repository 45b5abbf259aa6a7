"""The tally of routes stays small, whatever strangers request."""

import pickle

import pytest

from collector.config.logs import LoggedRequests
from collector.logs.judging import NO_TIME_LIMIT
from collector.logs.reader import ValidTimes
from fivenines.commands.shared.route_lines import route_lines
from fivenines.guessing.log_sample import LogSample
from fivenines.log_report.refusal.excerpt import Excerpt
from tests.collector.logs.sample_lines import NOW, line

AS_LETTERS = str.maketrans("0123456789", "abcdefghij")


def invented(numbers):
    paths = (line(path=f"/{number}".translate(AS_LETTERS), status=500) for number in numbers)
    addresses = (line(path="/pay", client=f"2001:db8::{number:x}", status=500) for number in numbers)
    return "".join([*paths, *addresses])


@pytest.mark.slow
def test_invented_paths_and_addresses_take_no_more_memory_and_the_worst_routes_stay():
    sample = LogSample(LoggedRequests(service="shop"), NO_TIME_LIMIT)
    sizes = []
    for text in (invented(range(10_000)), invented(range(10_000, 20_000)), line(path="/late", status=500) * 400):
        sample.add([text], Excerpt("a log", ValidTimes(NOW)))
        sizes.append(len(pickle.dumps(sample.routes)))

    assert max(sizes) < 1.01 * sizes[0]
    _, first, second, *_ = (" ".join(row.split()) for row in route_lines(sample.routes.result()))
    assert first == "/pay 20,000 50 % at least 200"
    assert second == "/late at least 400 0.99 % at least 1"
