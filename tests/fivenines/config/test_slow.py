"""``slow`` of a service: an objective of the alarm engine, apart from availability."""

import pytest

from cfa.config.slow import SlowObjective
from fivenines.config import ConfigError, parse


def slow_of(words: str, service: str = "checks: https://shop.example/") -> dict[str, SlowObjective]:
    """What follows from one service."""
    config = parse(f"services:\n  shop:\n    {service}\n    slow: {words}\n", "my.yaml")
    assert config.cfa.objectives.tables == {}
    return config.cfa.objectives.slow


@pytest.mark.parametrize(
    ("words", "limit_ms", "objective"),
    [
        ("500 ms", 500, 0.99),
        ("500ms", 500, 0.99),
        ("0.5 s", 500, 0.99),
        ("1s", 1000, 0.99),
        ("1.5 s", 1500, 0.99),
        ("0.02 s", 20, 0.99),
        ("{limit: 2 s}", 2000, 0.99),
        ("{limit: 200 ms, objective: 99.9 %}", 200, 0.999),
    ],
)
def test_a_limit_is_read_as_people_write_it(words: str, limit_ms: float, objective: float) -> None:
    assert slow_of(words) == {"shop": SlowObjective(limit_ms=limit_ms, objective=objective)}


def test_a_dynamodb_service_has_its_limit_where_it_has_its_objective() -> None:
    """Its canaries' counts stand under its table's name."""
    assert set(slow_of("10 ms", "dynamodb: https://db.example\n    table: mine")) == {"shop", "shop/mine"}


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("500", "services.shop.slow: 500 has no unit; write it like 500 ms or 0.5 s"),
        ("'0.5'", "services.shop.slow: 0.5 has no unit"),
        ("soon", "services.shop.slow: 'soon' is not a duration; write it like 500ms"),
        ("0 ms", "services.shop.slow: write at least 1 ms"),
        ("{limit: 1 s, objective: 100 %}", "services.shop.slow.objective: 100 % is not an objective"),
        ("{limit: 1 s, objectiv: 99 %}", "services.shop.slow.objectiv: no such key; did you mean 'objective'?"),
    ],
)
def test_a_malformed_limit_is_refused_with_a_remedy(words: str, expected: str) -> None:
    with pytest.raises(ConfigError) as refused:
        slow_of(words)
    assert str(refused.value).startswith(f"my.yaml:4: {expected}")
    assert len(str(refused.value).splitlines()) == 1


def test_explicit_settings_win() -> None:
    """Setting by setting, also for a table that is no service."""
    by_hand = "cfa: {objectives: {slow: {shop: {limit_ms: 200}, orders: {limit_ms: 10, objective: 0.999}}}}"
    config = parse(f"services: {{shop: {{checks: 'https://a.example/', slow: 1 s}}}}\n{by_hand}", "my.yaml")
    assert config.cfa.objectives.slow == {
        "shop": SlowObjective(limit_ms=200, objective=0.99),
        "orders": SlowObjective(limit_ms=10, objective=0.999),
    }


COUNTERS = "counters: {scrape: 'a:1', total: t, bad: 'code=\"500\"', duration: d_seconds}"


def test_dynamodb_needs_a_standard_bound() -> None:
    with pytest.raises(ConfigError, match=r"services.shop.slow: no latency bucket .* write 200 ms or 500 ms"):
        slow_of("300 ms", "dynamodb: https://db.example")


def test_every_source_of_requests_gets_any_limit() -> None:
    sources = [COUNTERS, "clients: {log: /var/log/access.log}", "clients: {hosts: a.example}"]
    services = "".join(f"  s{number}: {{slow: 250 ms, {source}}}\n" for number, source in enumerate(sources))
    collector = parse(f"services:\n{services}", "my.yaml").collector
    assert [collector.service_counters[0].slow_ms, collector.logs[0].slow_ms] == [250, 250]
    assert collector.customers.slow_ms == {"s2": 250}


@pytest.mark.parametrize("resource", ["shop", "shop/cart"])
def test_another_limit_cannot_be_the_bound_that_slow_has_replaced(resource: str) -> None:
    by_hand = f"cfa: {{objectives: {{slow: {{{resource}: {{limit_ms: 500}}}}}}}}"
    with pytest.raises(ConfigError, match="no latency bucket ends at 500 ms; write 250 ms or 1000 ms"):
        parse(f"services: {{shop: {{slow: 250 ms, {COUNTERS}}}}}\n{by_hand}", "my.yaml")


def test_a_limit_above_the_timeout_is_warned_of() -> None:
    config = parse("services:\n  shop:\n    url: https://a.example/\n    slow: 5s\n", "my.yaml")
    (warning,) = config.origin.warnings
    assert warning.startswith("my.yaml:4: services.shop.slow: shop can never be slow")
    assert "set within above 5 s" in warning
