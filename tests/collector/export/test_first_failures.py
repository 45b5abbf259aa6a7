"""Counters are exported at zero in advance, so that Prometheus sees the first failures as an increase."""

from collector.api.totals_page import TotalsCollector
from tests.cfa.shell_world import entry


def test_outcomes_that_have_not_occurred_are_zero() -> None:
    """After one success, its cell shows every outcome, the others with 0."""
    page = TotalsCollector()
    page.totals.add_readings(entry(1).readings, untrusted=False)
    (family,) = (found for found in page.collect() if found.name == "canary_probe_attempts")
    values = {sample.labels["outcome"]: sample.value for sample in family.samples}
    assert (values["success"], values["server_fault"], values["timeout"]) == (1, 0, 0)
