"""A report lists services under their groups, whose uptime is that of a combined contract."""

import re
from dataclasses import replace

import pytest

from cfa.reports.contracts.judging import empty_report
from cfa.reports.figures.downtime import add_uptime
from cfa.reports.figures.groups import group_uptimes
from cfa.reports.generating.readers import NEWER_GROUP
from cfa.reports.model.public_fields import from_document, to_document
from cfa.uptime.terms import TermsHistory
from fivenines.config import ConfigError
from fivenines_core.model.contracts import Counting
from tests.cfa.contracts.product import eventful_product
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.grouped_week import GROUPS, ODD_TITLE, config_of, down, report_of
from tests.cfa.reports.sample_contracts import sla
from tests.cfa.sample_report import WEEK, at

pytestmark = pytest.mark.slow

OUTAGES = (down("shop", at(1, 9), 1200), down("cart", at(1, 9, 10), 1200), down("api", at(3, 9), 60))


def history_of(*settings):
    """Return the terms on record, given each time with the groups from then on."""
    terms = []
    for since, groups in settings:
        config = config_of(groups)
        terms += list(TermsHistory(terms, config.inventory.renames).changes(config, since))
    return terms


def names_in_table(text):
    table = text.partition("\nService ")[2].partition("\n\n")[0]
    return [re.match(r" *\S+( \S+)*", line)[0] for line in table.splitlines()[1:]]


@pytest.mark.parametrize("seed", range(3))
async def test_a_group_equals_a_combined_contract_and_a_group_of_one_its_member(seed):
    product, _ = eventful_product(seed)
    terms = sla(Counting(), combined=True)
    groups = {"api": "Two", "app": "Two", "files": "One"}
    _, statement = await product.statement(terms, "api", "app")
    contract, lines = await product.read(terms, tuple(groups))
    calculator = lines.calculator
    services = {name: replace(calculator.inventory.services[name], group=title) for name, title in groups.items()}
    calculator.inventory = replace(calculator.inventory, services=services)
    report = add_uptime(empty_report(contract, calculator.at), calculator, list(groups), lambda _: 0.999)
    files = next(line for line in report.uptime if line.service == "files")

    for group, line in zip(group_uptimes(report, calculator), (statement.uptime[0], files), strict=True):
        assert line.downtime_seconds > 0
        assert group.downtime_seconds == pytest.approx(line.downtime_seconds, abs=0.002)
        assert group.uptime == pytest.approx(line.uptime, abs=1e-7)


async def test_services_stand_under_their_groups_and_an_overlap_counts_once():
    report = await report_of(*OUTAGES)
    assert [(group.title, group.downtime_seconds) for group in report.groups] == [("Storefront", 1800), (ODD_TITLE, 60)]
    text, html = render_mail_body(report, "")
    assert names_in_table(text) == [
        *("Storefront", "  shop", "  cart", ODD_TITLE, "  api", "  hooks", "Other services", "  wiki")
    ]
    for page in (html, render(report), render(report, on_paper=True)):
        assert "&lt;b&gt;R&amp;D&lt;/b&gt;" in page
        assert "<b>R&D" not in page
    assert from_document(to_document(report)) == report


async def test_a_mail_about_fifty_services_has_every_group_and_the_services_that_missed():
    groups = {f"s{number}": f"Group {number % 6}" for number in range(50)}
    text, _ = render_mail_body(await report_of(down("s7", at(1, 9), 1200), groups=groups), "")
    assert names_in_table(text) == [
        *("Group 0", "Group 1", "  s7", "Group 2", "Group 3", "Group 4", "Group 5", "49 more are in the full report.")
    ]
    assert "8 of 9 services met the objective" in text


async def test_neither_a_public_report_nor_one_without_groups_has_any():
    public = await report_of(*OUTAGES, only=("shop", "cart"), public=True)
    assert "Storefront" not in "".join((str(to_document(public)), render(public), *render_mail_body(public, "")))
    assert "groups" not in to_document(public)
    assert "groups" not in to_document(await report_of(*OUTAGES, groups=dict.fromkeys(GROUPS)))


@pytest.mark.parametrize("group", [None, "Storefront", ODD_TITLE])
async def test_a_later_move_changes_no_report_even_if_it_empties_a_group(group):
    moved = GROUPS | {"api": "Storefront", "hooks": None}
    terms = history_of((WEEK.start, GROUPS), (WEEK.end + 60, moved))
    before = await report_of(*OUTAGES, group=group)
    assert await report_of(*OUTAGES, group=group, groups=moved, terms=terms) == before


async def test_a_groups_report_has_its_title_and_only_its_services():
    report = await report_of(*OUTAGES, group="Storefront")
    assert (report.title, report.services) == ("Storefront", ("shop", "cart"))
    assert {row.service for row in (*report.uptime, *report.downtime)} == {"shop", "cart"}


async def test_a_group_that_is_newer_than_the_period_has_its_present_services_and_says_so():
    moved = GROUPS | {"wiki": "Internal"}
    terms = history_of((WEEK.start, GROUPS), (WEEK.end + 60, moved))
    report = await report_of(group="Internal", groups=moved, terms=terms)
    assert report.services == ("wiki",)
    assert NEWER_GROUP in render_mail_body(report, "")[0]


@pytest.mark.parametrize("title", ["Storefrnt", ""])
async def test_an_unknown_group_is_never_a_report_of_all_services(title):
    with pytest.raises(ValueError, match=f"there is no group '{title}'"):
        await report_of(group=title)


@pytest.mark.parametrize(
    ("entry", "problem"),
    [
        ({"group": "Storefrnt"}, "there is no group 'Storefrnt'; did you mean 'Storefront'"),
        ({"group": ""}, "there is no group ''"),
        ({"group": "Storefront", "public": True}, "a public report takes no group"),
        ({"group": "Storefront", "services": ["wiki"]}, "only one of group, team and services"),
    ],
)
def test_a_wrong_entry_is_refused_with_its_line(entry, problem):
    for written in (entry, [entry]):
        with pytest.raises(ConfigError, match=rf"(?s)fivenines.yaml:1.*group.*{problem}"):
            config_of(report=written)


def test_a_scheduled_report_stays_the_same_one_when_its_members_change():
    entries = [{"group": "Storefront"}, {"group": ODD_TITLE}, {}]
    before = config_of(report=entries)
    after = config_of(GROUPS | {"wiki": "Storefront"}, report=entries)
    assert [each.id for each in before.reports] == [each.id for each in after.reports]
    assert config_of(report=entries[0]).default_report.group is None
