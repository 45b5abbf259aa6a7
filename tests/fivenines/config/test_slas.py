"""A contract's definition of downtime is read as people type it, or refused with its line and a remedy."""

import datetime as dt

import pytest

from fivenines.config import parse
from fivenines.embedded.resolved import read_resolved, save
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.model.contracts import Threshold
from tests.fivenines.config.errors import problem

COUNTERS = "total: requests_total, bad: 'code=\"500\"', part: tenant"
SCRAPED = f"counters: {{{COUNTERS}, scrape: ['127.0.0.1:9']}}"
QUERIED = f"counters: {{{COUNTERS}, prometheus: 'http://127.0.0.1:9'}}"
PUSHED = "counters: {service_name: api, part: tenant}"
LOGGED = "counters: {log: pushed, part: host}"
HOLIDAYS = (dt.date(2027, 5, 1), dt.date(2027, 12, 25))


def written(settings):
    """Return an SLA whose settings, which ``|`` separates, begin in line 4."""
    return "slas:\n  gold:\n    target: 99.9 %\n" + "".join(f"    {each}\n" for each in settings.split(" | "))


def with_customers(settings, service):
    customers = "{a: {sla: gold, services: api/a}, b: {sla: gold, services: [api/b, api]}}"
    return f"{written(settings)}services: {{api: {{{service}}}}}\ncustomers: {customers}\n"


@pytest.mark.parametrize(
    ("key", "forms", "field", "expected"),
    [
        ("down_at", ["5%", "5", "At least 5 %", "≥5%", "'>= 5 %'", "5 percent or more"], "down_at", Threshold(0.05)),
        ("down_at", ["over 5 %", "More than 5%", "'> 5 %'"], "down_at", Threshold(0.05, must_exceed=True)),
        ("down_at", ["0,5 %", "0.5\N{NO-BREAK SPACE}%"], "down_at", Threshold(0.005)),
        ("down_at", ["100 %"], "down_at", Threshold(1.0)),
        ("interval", ["1 min", "60s", "per minute"], "interval", "1m"),
        ("interval", ["Hourly", "60 minutes"], "interval", "1h"),
        ("interval: Period | min_requests", ["2000", "2,000", "2 000 requests"], "min_requests", 2_000),
        (
            "down_at: 5 % | min_outage",
            ["6m", "at least 6 min", "over 5m", "longer than 330s"],
            "min_outage_seconds",
            360,
        ),
        ("uptime_from: checks | min_outage", ["over 5m"], "min_outage_seconds", 300.001),
        ("max_maintenance", ["0", "0h"], "max_maintenance_seconds", 0),
        ("uptime_from", ["Requests", "clients, counters"], "uptime_from", ("servers", "clients")),
        ("holidays", ["[2027-12-25, 1.5.2027, 1 May 2027]", "[5/1/2027, 12/25/2027]"], "holidays", HOLIDAYS),
        ("holidays", ["May 1, 2027, Dec 25, 2027", "2027-05-01, 2027-12-25"], "holidays", HOLIDAYS),
    ],
)
def test_a_value_is_read_as_people_type_it(key, forms, field, expected):
    for form in forms:
        config = parse(written(f"{key}: {form}"), "my.yaml")
        assert getattr(config.slas["gold"].counting(), field) == expected, form
        assert not config.origin.warnings


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ("down_at: 0.05", "write 0.05 % or 5 %"),
        ("down_at: 0 %", "write over 0 %"),
        ("down_at: over 100 %", "100 % or less"),
        ("down_at: below 95 %", "not a share of failed requests"),
        ("down_at: over 5 % or more", "not a share"),
        ("down_at: 5 % | interval: period", "the whole period"),
        ("interval: 60", "write 1m, 5m or 1h"),
        ("interval: 1M", "or period"),
        ("interval: 10m | min_requests: 5", "write 1m, 5m or 1h"),
        ("min_requests: 2.000 | interval: 1m", "without a point"),
        ("min_requests: 5", "add interval or down_at"),
        ("min_requests: 5 | down_at: 5 % | uptime_from: checks", "only checks"),
        ("min_outage: 5 | down_at: 5 %", "write 5s, 5m or 5h"),
        ("min_outage: 5m | interval: 1m", "add down_at"),
        ("min_outage: 241m | down_at: 5 %", "at most 4h"),
        ("min_outage: 30s | down_at: 5 %", "shorter than the interval"),
        ("max_maintenance: 4", "write 4s, 4m or 4h"),
        ("max_maintenance: 10h per year", "set by every"),
        ("hours: Mon-Fri 00:00-23:59", "round 23:59"),
        ("hours: Mon-Fri 08:30-18:00 | interval: 1h", "08:30 would cut"),
        ("hours: Mon-Fri 08:00-18:00 CET", "time_zone"),
        ("holidays: [25 Dec]", "with its year"),
        ("holidays: [5/1/2027]", "write 2027-01-05 or 2027-05-01"),
        ("holidays: [0227-01-01]", "check the year"),
        ("holidays: {2027-01-01: New Year}", "only dates"),
        ("time_zone: Berlin", "Europe/Berlin"),
        ("uptime_from: []", "at least 1"),
        ("max_credit: 25 %", "no credits to limit"),
        ("max_credit: 10x | credits: 100x", "no limit for a credit"),
        ("max_credit: 3 days | credits: 100x", "write a percentage"),
        ("max_credit: 15 | credits: {99: 3 days}", "write days"),
        ("credits: {99: 3 days, 95: 10 %}", "one unit"),
    ],
)
def test_a_wrong_setting_is_refused_at_its_line(settings, message):
    (error,) = problem(written(settings)).splitlines()
    assert error.startswith(f"my.yaml:4: slas.gold.{settings.partition(':')[0]}: ")
    assert message in error


def test_a_sign_that_yaml_cannot_read_leads_to_the_word():
    assert "write 'over' or 'at least'" in problem(written("down_at: > 5 %"))


def test_a_target_of_100_percent_needs_a_multiple():
    assert "credits: 100x" in problem("slas: {a: {target: 100 %, credits: {100 %: 5 %}}}")
    sla = parse("slas: {a: {target: 100 %, credits: 100x, max_credit: 25 %}}", "my.yaml").slas["a"].sla("a")
    assert [sla.credit(seconds, 1_000) for seconds in (0, 1, 3)] == [0, 10, 25]


def test_a_contract_must_name_a_source_of_each_line():
    assert "api has no results from checks; add servers" in problem(with_customers("uptime_from: checks", LOGGED))
    error = problem(with_customers("uptime_from: clients", LOGGED + ", clients: {log: pushed}"))
    assert error.startswith("my.yaml:4: slas.gold.uptime_from: api/a has no results from clients")
    assert "\n" not in error


@pytest.mark.parametrize(
    ("settings", "service", "scrape_seconds", "message"),
    [
        ("interval: 1m", SCRAPED, 15, None),
        ("interval: 1m", SCRAPED, 16, "scrape_interval_seconds to at most 15"),
        ("down_at: 5 %", QUERIED, 2, "every 60 s"),
        ("down_at: 5 %", PUSHED, 2, "every 60 s"),
        ("interval: 5m", PUSHED, 2, None),
        ("interval: 1m", LOGGED, 60, None),
        ("interval: 1m | uptime_from: checks", PUSHED + ", url: 'http://127.0.0.1:9/'", 2, None),
    ],
)
def test_long_samples_get_one_warning(settings, service, scrape_seconds, message):
    text = with_customers(settings, service) + f"collector: {{scrape_interval_seconds: {scrape_seconds}}}"
    warnings = [each for each in parse(text, "my.yaml").origin.warnings if "slas.gold" in each]
    assert len(warnings) == (1 if message else 0)
    assert all(message in each for each in warnings)


@pytest.mark.parametrize(
    ("settings", "share"),
    [
        ("every: month", 0.05),
        ("down_at: 10 %", 0.05),
        ("down_at: over 1 %", 0.01),
        ("down_at: 1 % | interval: 5m", 0.05),
        ("interval: 1m", 0),
        ("interval: 1m | uptime_from: checks", 0.05),
    ],
)
def test_the_collector_keeps_the_slots_that_a_contract_needs(settings, share):
    assert parse(written(settings), "my.yaml").collector.kept_share == share


def test_the_components_get_the_contract_as_it_was_written(tmp_path):
    settings = (
        "down_at: '> 0,5 %' | min_outage: over 5m | min_requests: 2,000 | holidays: 1.5.2027 | hours: 8am-6pm"
        " | max_maintenance: 4h | uptime_from: counters | credits: 10x | max_credit: 25 | time_zone: asia/tokyo"
    )
    config = parse(with_customers(settings, SCRAPED) + f"state_dir: {tmp_path}", "my.yaml")
    save(tmp_path, config, resolve_monitoring(config, tmp_path))
    saved = read_resolved(config)
    assert saved is not config
    assert saved.cfa.customers == config.cfa.customers
    assert saved.collector.kept_share == 0.005
    assert saved.cfa.inventory.services["api"].sample_seconds == {"servers": 2}


def test_a_saved_target_of_100_percent_can_be_read_again(tmp_path):
    text = "services: {shop: 'http://127.0.0.1:9/'}\nslas: {all: {target: 100 %, credits: 100x}}\n"
    config = parse(text + f"state_dir: {tmp_path}", "my.yaml")
    save(tmp_path, config, resolve_monitoring(config, tmp_path))
    saved = read_resolved(config)
    assert saved is not config
    assert saved.slas == config.slas
