"""Reads of the tenants' failing intervals are shorter when more tenants fail."""

import numpy as np
import pytest

from cfa.services.chunks import failing_chunk_seconds
from fivenines_core.wire.categories import Level, OperationClass, Source
from fivenines_core.wire.totals import KINDS, TotalKey, Totals

DAY = 86_400


def sums_of_a_day(tenants, failed_each):
    counted = {"source": Source.SERVER, "level": Level.ATTEMPT, "operation": OperationClass.CHECK}
    keys = tuple(TotalKey(**counted, resource=f"api/{number}") for number in range(tenants))
    counts = np.zeros((len(KINDS["tables"]), tenants), np.int64)
    counts[KINDS["tables"].index("server_fault")] = failed_each
    zeros = np.zeros(tenants, np.int64)
    return Totals("tables", keys, np.arange(tenants), zeros, zeros, counts)


@pytest.mark.parametrize(
    ("tenants", "failed_each", "hours"),
    [(10_000, 0, 24), (10_000, 10, 24), (10_000, 200, 6), (10_000, 10**9, 4), (10, 10**9, 24)],
)
def test_the_hours_of_one_read(tenants, failed_each, hours):
    assert failing_chunk_seconds(sums_of_a_day(tenants, failed_each), DAY) == hours * 3600
