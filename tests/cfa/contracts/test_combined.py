"""Under a combined contract, the worst line counts at each moment."""

import csv
import io
from dataclasses import asdict, replace
from itertools import pairwise

import pytest

from cfa.customers.export import export
from cfa.customers.releasing import needs_review
from cfa.excluding.changes import changes_of_customer
from cfa.reports.rendering.public_page import public_text
from fivenines.commands.customers.table import customer_lines
from fivenines.config import ConfigError, parse
from fivenines_core.model.contracts import Counting
from fivenines_core.wire.api_customers import CustomerList
from fivenines_core.wire.part import parse_name
from tests.cfa.contracts.product import DAY, HOUR, Product, eventful_product, recipes
from tests.cfa.reports.sample_contracts import BY_MINUTES, sla
from tests.cfa.uptime.uptime_support import START

OWN = Counting()
ONLY_CHECKS = Counting(interval="period", uptime_from=("checks",))
BOTH = ("api/acme", "app/acme")
BUSY = range(0, 2 * HOUR, 10)


def together(counting, **terms):
    return sla(counting, combined=True, **terms)


async def downtime(product, counting, names=BOTH):
    row, report = await product.statement(together(counting), *names)
    (line,) = row.lines
    assert sum(each.downtime_seconds for each in report.downtime) == pytest.approx(line.downtime_seconds, abs=0.002)
    return line.downtime_seconds


@pytest.mark.parametrize("counting", [OWN, BY_MINUTES])
async def test_outages_at_different_times_add_up_to_one_credit(counting):
    product = Product().serve("api", BUSY, (600, 660)).serve("app", BUSY, (HOUR, HOUR + 60))
    apart, _ = await product.statement(sla(counting), *BOTH)
    assert [(line.uptime_verdict, line.credit) for line in apart.lines] == [("met", 0), ("met", 0)]
    row, report = await product.statement(together(counting), *BOTH)
    (line,) = row.lines
    assert (line.service, line.downtime_seconds, line.credit) == ("api/acme + app/acme", 120, 10)
    assert [(each.service, each.downtime_seconds) for each in line.members] == [("api/acme", 60), ("app/acme", 60)]
    assert [(each.uptime_verdict, each.credit) for each in report.single_lines] == [(None, None)] * 2
    assert [each.services for each in report.downtime] == [("api/acme",), ("app/acme",)]


@pytest.mark.parametrize("counting", [OWN, BY_MINUTES])
async def test_an_outage_of_both_counts_once_and_is_one_row(counting):
    product = Product().serve("api", BUSY, (600, 720)).serve("app", BUSY, (660, 780))
    _, report = await product.statement(together(counting), *BOTH)
    (row,) = report.downtime
    assert (row.began_at - START, row.ended_at - START, row.downtime_seconds, row.services) == (600, 780, 180, BOTH)


async def test_requests_are_never_pooled():
    product = Product().serve("api", range(HOUR)).serve("app", range(0, HOUR, 60), (600, 601))
    assert await downtime(product, BY_MINUTES) == 60
    assert await downtime(product, replace(BY_MINUTES, min_requests=2)) == 0


async def test_checks_and_recorded_downtime_are_united_to_the_second():
    product = Product().fail_checks("api", 0, 100).record("app", 50, 200).fail_checks("app", 280, 300, share=0.5)
    assert await downtime(product, Counting(interval="5m"), ("api", "app")) == 210
    assert await downtime(product, ONLY_CHECKS, ("api", "app")) == 210


async def test_a_cost_without_slots_is_spread_evenly_over_its_interval():
    # Three failures in 300 requests cost 3 s, of which 0.6 s lie in the other service's minute.
    product = Product().serve("api", range(HOUR), failing=[601, 700, 800]).serve("app", BUSY, (600, 660))
    assert await downtime(product, OWN) == 62.4


async def test_the_shortest_outage_applies_to_the_result():
    product = Product().serve("api", BUSY, (600, 960)).serve("app", BUSY, (960, 1320), (HOUR, HOUR + 540))
    _, report = await product.statement(together(replace(BY_MINUTES, min_outage_seconds=600)), *BOTH)
    assert [(row.downtime_seconds, row.services) for row in report.downtime] == [(720, BOTH)]
    assert "do count if another service fails next" in " ".join(public_text(report, most=100).split())
    checks = Product().fail_checks("api", 600, 960).fail_checks("app", 960, 1320).fail_checks("app", HOUR, HOUR + 540)
    assert await downtime(checks, replace(ONLY_CHECKS, min_outage_seconds=600), ("api", "app")) == 720


@pytest.mark.parametrize("counting", [OWN, BY_MINUTES])
async def test_work_on_one_service_excuses_no_other(counting):
    product = Product().serve("api", BUSY, (600, 900)).serve("app", BUSY, (600, 720)).plan_work("api", 600, 900)
    row, _ = await product.statement(together(counting), *BOTH)
    assert (row.lines[0].downtime_seconds, row.lines[0].planned_downtime_seconds) == (120, 180)


async def test_an_exclusion_is_worth_what_it_takes_from_the_combined_downtime():
    product = Product().serve("api", BUSY, (600, 900)).serve("app", BUSY, (600, 720)).exclude("api", 600, 900)
    _, report = await product.statement(together(BY_MINUTES), *BOTH)
    assert [(row.downtime_seconds, row.services) for row in report.exclusions] == [(180, ("api/acme",))]


@pytest.mark.parametrize("counting", [OWN, BY_MINUTES])
async def test_a_reason_is_shown_only_to_a_customer_who_had_the_outage_of_that_service(counting):
    async def reasons(product):
        product.serve("app", BUSY, (900, 1500)).record("api", 600, 1200, "A locked shard.", kind="explanation")
        _, report = await product.statement(together(counting), *BOTH)
        return [row.public_reason for row in report.downtime]

    assert await reasons(Product().serve("api", BUSY, (600, 1200))) == ["A locked shard."]
    assert await reasons(Product().serve("api", BUSY)) == [""]
    assert await reasons(Product().serve("api", BUSY, (600, 1200)).exclude("api", 600, 1200)) == [""]


async def test_the_preview_of_an_exclusion_has_the_member_even_if_another_was_down_too():
    async def changes(app_is_down):
        product = Product().serve("api", BUSY, (600, 900)).serve("app", BUSY, *app_is_down)
        contract, before = await product.read(together(BY_MINUTES), BOTH)
        _, after = await product.exclude("api", 600, 900).read(together(BY_MINUTES), BOTH)
        found = changes_of_customer(contract, contract.customer.covered, before, after)
        return [(each.service, each.customer, each.members, each.after.downtime_seconds) for each in found]

    assert await changes([]) == [("api/acme + app/acme", "acme", BOTH, 0), ("api/acme", None, (), 0)]
    assert await changes([(600, 900)]) == [("api/acme", None, (), 0)]


async def test_planned_work_has_one_allowance_which_overlapping_windows_use_once():
    product = Product().serve("api", BUSY, (600, 1200)).serve("app", BUSY, (900, 1800))
    product.plan_work("api", 600, 1200).plan_work("app", 900, 1800)
    assert await downtime(product, replace(BY_MINUTES, max_maintenance_seconds=900)) == 300


async def test_the_target_is_met_only_if_each_service_was_watched():
    product = Product(watched_until={"app": START + HOUR})
    row, _ = await product.statement(together(OWN), "api", "app")
    (line,) = row.lines
    assert (line.watched_seconds, line.uptime_verdict, line.credit_is_minimum) == (DAY, "not_enough_watched", True)


async def test_a_line_with_only_failures_misses_the_combined_target():
    product = Product().serve("api", BUSY).serve("app", range(5), (0, 5))
    row, _ = await product.statement(together(OWN), *BOTH)
    assert (row.lines[0].uptime, row.lines[0].uptime_verdict, needs_review(row)) == (0, "missed", True)


async def test_a_tenant_without_requests_keeps_the_report_a_draft():
    healthy = Product().serve("api", BUSY)
    assert needs_review((await healthy.statement(together(BY_MINUTES), *BOTH))[0])
    assert not needs_review((await healthy.serve("app", BUSY).statement(together(BY_MINUTES), *BOTH))[0])


async def test_an_uncounted_run_is_judged_against_the_combined_tiers():
    # The app's five failures cost five minutes, but span 41. Only the run would reach the second tier.
    product = Product().serve("api", BUSY, (HOUR, HOUR + 120)).serve("app", range(0, 2 * HOUR, 600), (600, 3001))
    row, _ = await product.statement(together(BY_MINUTES), *BOTH)
    assert (row.lines[0].credit, [bool(each.uncounted_run) for each in row.single_lines]) == (10, [False, True])
    assert needs_review(row)


@pytest.mark.slow
async def test_the_gaps_of_all_services_are_judged_against_the_combined_downtime():
    days = range(0, 5 * DAY, 150)

    def silent_in(start):
        return [second for second in days if not start <= second < start + HOUR]

    async def line_of(product, terms):
        row, _ = await product.statement(terms, *BOTH)
        return row.lines[0], needs_review(row)

    five_days = replace(Product().period, end=START + 5 * DAY)
    product = Product(period=five_days).serve("api", silent_in(2 * DAY)).serve("app", silent_in(2 * DAY + 6 * HOUR))
    terms = sla(BY_MINUTES, target=0.985, credits=())  # it allows 108 minutes
    assert not (await line_of(product, terms))[1]
    line, is_held = await line_of(product, replace(terms, combined=True))
    assert (is_held, [len(each.gaps) for each in (line, *line.members)]) == (True, [2, 1, 1])

    # A gap adds nothing while the other service is down anyway.
    product = Product(period=five_days).serve("api", silent_in(2 * DAY)).serve("app", days)
    product.record("app", 2 * DAY - 300, 2 * DAY + HOUR + 300)
    line, is_held = await line_of(product, replace(terms, combined=True))
    assert (line.downtime_seconds, line.gaps, is_held) == (4200, (), False)


async def test_lists_and_exports_have_the_credit_once():
    product = Product().serve("api", BUSY, (600, 660)).serve("app", BUSY, (HOUR, HOUR + 60))
    row, _ = await product.statement(together(BY_MINUTES), *BOTH)
    exported = csv.DictReader(io.StringIO(export([row], "csv").decode("utf-8-sig")))
    assert [(each["service"], each["credit_percent"]) for each in exported] == [("api/acme + app/acme", "10")]
    listed = CustomerList(period=row.period, time_zone="UTC", computed_at=START, customers=(row,))
    _, together_line, *members = customer_lines(listed)
    assert " 10 % " in together_line
    assert [each.split() for each in members] == [[name, "99.9305", "%"] for name in BOTH]


async def test_a_whole_service_shows_no_counts_of_requests():
    product = Product().serve("api", BUSY, (600, 720)).serve("app", BUSY, (660, 780))
    row, report = await product.statement(together(BY_MINUTES), "api", "app/acme")
    assert [each.failed_requests for each in (row.lines[0], *row.single_lines)] == [None, None, 12]
    assert [bool(proof.requests) for proof in report.proof] == [False, False, True]
    assert [each.failed_requests for each in report.downtime] == [None]


def test_one_interval_for_the_whole_period_is_refused_unless_only_checks_count():
    settings = "slas:\n  builds:\n    target: 99.9 %\n    interval: period\n    combined: true\n"
    with pytest.raises(ConfigError, match=r"(?s)5.*combined.*set interval to 1m"):
        parse(settings, "fivenines.yaml")
    parse(settings + "    uptime_from: [checks]\n", "fivenines.yaml")


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
async def test_the_properties_of_a_combined_figure_hold_under_every_recipe(seed):
    product, names = eventful_product(seed)
    whole = (START, START + 2 * DAY, 0.999)
    for recipe, terms in recipes().items():
        contract, lines = await product.read(terms, names)

        def combined(*chosen, contract=contract, lines=lines):
            return lines.combined_figures(
                replace(contract, customer=replace(contract.customer, services=chosen))
            ).figure

        for name in names:
            alone = asdict(lines.figures(parse_name(name), contract).figure.uptime(*whole)) | {"failed_requests": 0}
            together = asdict(combined(name).uptime(*whole))
            assert together.pop("unknown") == alone.pop("unknown")
            assert together == pytest.approx(alone, abs=0.0011), (recipe, name)

        figure = combined(*names)
        total = figure.uptime(*whole)
        assert combined(*names[::-1]).uptime(*whole) == total, recipe
        for fewer, more in pairwise(combined(*names[:count]).uptime(*whole) for count in (1, 2, 3)):
            assert fewer.downtime_seconds <= more.downtime_seconds, recipe

        days = [figure.uptime(*day, 0.999).downtime_seconds or 0 for day in pairwise(range(START, whole[1] + 1, DAY))]
        assert sum(days) == pytest.approx(total.downtime_seconds, abs=0.002), recipe
        assert sum(figure.proof().downtime_seconds) == pytest.approx(total.downtime_seconds, abs=0.001), recipe
        assert sum(each.row.downtime_seconds for each in figure.outages()) <= total.downtime_seconds + 0.001, recipe
        excluded = sum(row.downtime_seconds for row in figure.exclusions())
        assert excluded == pytest.approx(total.excluded_downtime_seconds, abs=0.003), recipe
