"""What the metrics say about tenants without downtime, and about a service without tenants."""

from cfa.services.part_metrics import part_metrics
from cfa.services.part_summary import count_verdicts
from cfa.uptime.part_calculator import PartUptime


def flawless(name):
    figures = {"uptime": 1.0, "uptime_verdict": "met", "downtime_seconds": 0.0, "requests": 5, "failed_requests": 0}
    return PartUptime(service="shop", label="tenant", part=name, objective=0.999, most_downtime_seconds=60.0, **figures)


def exported(lines):
    families = part_metrics("shop", lines, count_verdicts(lines), 1_000.0)
    return {family.name: [sample.value for sample in family.samples] for family in families if family.samples}


def test_ten_tenants_are_listed_even_if_none_has_downtime():
    assert exported([flawless(f"t{number}") for number in range(50)]) == {
        "cfa_service_parts_timestamp_seconds": [1_000],
        "cfa_service_parts_missed": [0],
        "cfa_worst_part_uptime_ratio": [1] * 10,
        "cfa_worst_part_downtime_seconds": [0] * 10,
        "cfa_worst_part_most_downtime_seconds": [60] * 10,
        "cfa_worst_part_uptime_verdict": [0] * 10,
    }


def test_the_number_that_missed_is_unknown_until_a_tenant_is_counted():
    assert exported([]) == {"cfa_service_parts_timestamp_seconds": [1_000]}
    assert "cfa_service_parts_missed" not in exported([flawless("other")])
