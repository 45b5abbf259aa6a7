"""What the console says about gaps, runs of failures that do not count, and recorded times."""

import re

import aiohttp
import msgspec
import pytest

from dashboards.console.customers import credit_changes, sending_warnings
from dashboards.console.excluding import recording_choices
from fivenines_core.wire.api_customers import CustomerList
from fivenines_core.wire.api_exclusions import Change, Figures
from fivenines_core.wire.recorded_times import RecordingChoices
from tests.dashboards import sample_traffic, samples
from tests.dashboards.conftest import console
from tests.dashboards.console.page_support import missing, pages
from tests.dashboards.sample_customers import DOWNTIME_PAGE, START, customer_list, report

DAY = 86_400
GAP = (START + 36_900, START + 42_000)
RUN = {"start": START + DAY, "end": START + 21 * DAY, "failed_requests": 98}
RECORD = {"id": "o-1", "kind": "downtime", "start": GAP[0], "end": GAP[1], "at": START + DAY, "by": "ada"}
RECORD |= {"reason": "A <dead> proxy", "public_reason": "Our <fault>"}


def with_lines(*changes):
    """Return a list of drafts, one for each of these changes to its line."""
    listed = customer_list(len(changes))
    listed["customers"] = listed["customers"][-len(changes) :]
    for customer, change in zip(listed["customers"], changes, strict=True):
        customer["lines"][0].update(change)
    return listed


def rows_of(listed):
    return msgspec.convert(listed, CustomerList).customers


async def list_page(listed):
    (page,) = await pages(samples.state("well") | {"customers": listed}, "/customers", has_customers=True)
    return page


async def test_a_gap_is_named_once_although_customers_have_different_pieces_of_it():
    page = await list_page(with_lines({"gaps": [GAP]}, {"gaps": [(GAP[0] + 600, GAP[1])]}, {}))
    assert page.count("Record as downtime…") == page.count("Mark as idle…") == 1
    assert not missing(page, "Thu 1 Oct, 10:15 to 11:40 UTC", "the verdict or credit of 2 customers")
    assert not missing(page, "1 h 25 min in a gap", "1 h 15 min in a gap")
    assert 'data-start="2026-10-01 10:15" data-end="2026-10-01 11:40"' in page


async def test_of_many_gaps_none_is_folded_away_and_they_are_in_order_of_time():
    gaps = [(START + day * DAY, START + day * DAY + hours * 3_600) for day, hours in enumerate((9, 8, 1, 7, 6), 1)]
    page = await list_page(with_lines({"gaps": gaps}))
    panel = page.partition('id="gaps"')[2].partition("</section>")[0]
    assert re.findall(r"had no requests for (\d) h", panel.replace("\xa0", " ")) == ["9", "8", "1", "7", "6"]
    assert "<details" not in panel


async def test_the_gaps_of_two_services_are_one_row_that_counts_each_customer_once():
    listed = with_lines({"gaps": [GAP]}, {"gaps": [GAP]})
    first = listed["customers"][0]
    first["lines"] = [*first["lines"], first["lines"][0] | {"service": "shop", "gaps": [(GAP[0] + 77, GAP[1] - 200)]}]
    page = await list_page(listed)
    assert page.count("Record as downtime…") == 1
    assert not missing(page, "api and shop had no requests", "the verdict or credit of 2 customers")


async def test_a_long_gap_is_listed_without_a_word_of_credits_and_says_what_arrived():
    page = await list_page(with_lines({"long_gaps": [GAP], "left_out_gaps": [GAP]}))
    assert not missing(page, "api had only left-out requests", "Record as downtime…")
    assert "the verdict or credit of" not in page


async def test_a_tenants_own_gap_is_recorded_for_that_tenant_alone():
    own = (GAP[0] + DAY, GAP[1] + DAY)
    listed = with_lines({"service": "api/acme", "gaps": [GAP, own], "refused_gaps": [own]}, {"gaps": [GAP]})
    page = await list_page(listed)
    of_service, of_tenant = page.partition('id="gaps"')[2].partition("</section>")[0].split("<li>")[1:]
    assert re.search(r"api</bdi> had no requests.*of 2\scustomers", of_service, re.DOTALL)
    assert re.search(r"api/acme</bdi> had requests refused.*of 1\scustomer\.", of_tenant, re.DOTALL)
    assert ("api/acme" in of_service, of_tenant.count("api/acme")) == (False, 3)  # the sentence and two buttons
    warnings = " ".join(sending_warnings(rows_of(listed), "UTC", ()))
    assert "api/acme had requests refused" in warnings


async def test_a_past_that_is_still_being_read_offers_no_gaps():
    page = await list_page(with_lines({"gaps": [GAP]}) | {"reading_past": ["api"]})
    for text in ("Record as downtime…", "in a gap", "usually has some"):
        assert text not in page


async def test_a_row_names_its_uncounted_or_open_run():
    page = await list_page(with_lines({"uncounted_run": RUN}, {"has_open_run": True}))
    assert not missing(page, "No request of api/t0 succeeded", "98 failed", "The last request of api/t1")


def test_the_confirmations_name_each_gap_once_and_the_first_runs():
    rows = rows_of(with_lines(*[{"gaps": [GAP], "uncounted_run": RUN}] * 5))
    of_one = "\n".join(sending_warnings(rows[:1], "UTC", reading_past=()))
    of_all = "\n".join(sending_warnings(rows, "Europe/Berlin", reading_past=()))
    assert "1 Oct 10:15 to 11:40 UTC" in of_one
    assert "98 failed" in of_one
    assert of_all.count("1 Oct 12:15 to 13:40 CEST") == 1
    assert "credit of 5 customers" in of_all
    assert of_all.count("98 failed") == 3
    assert "2 more such warnings" in of_all


def test_a_preview_names_the_first_customers_whose_credit_changes():
    def change(name, credit):
        before, after = (
            Figures(uptime=1, uptime_verdict="met", downtime_seconds=0, credit_percent=each) for each in (0, credit)
        )
        return Change(service="api", period="2026-10", before=before, after=after, customer=name, customer_title=name)

    assert credit_changes([change("A", 0)]) == "No customer’s credit changes."
    assert credit_changes([change("A Inc.", 10), change("A Inc.", 25)]) == "The credit changes for A Inc."
    assert credit_changes([change(name, 10) for name in "ABCDEFG"]).endswith("A, B, C, D, E and 2 others.")


def test_downtime_can_be_recorded_for_the_service_those_that_were_silent_too_any_other_or_its_own_tenants():
    choices = RecordingChoices(services=("api", "blog", "shop"), with_requests=(), silent_too=("shop",))
    options = recording_choices(["api/zebra"], choices, ["shop/acme", "api/birch", "api"])
    assert list(options) == ["api", "api/zebra", "shop", "blog", "api/birch"]


async def test_the_outages_show_gaps_and_undo_what_was_recorded_together_as_one():
    recorded = [RECORD | {"service": "shop/acme"}, RECORD | {"service": "shop/birch"}]
    recorded.append(RECORD | {"id": "o-2", "kind": "idle", "service": "shop", "reason": "Holiday"})
    answers = sample_traffic.few_services()
    answers["part"] |= {"gaps": [GAP], "recorded": recorded}
    (page,) = await pages(answers, "/outages?service=shop")
    assert not missing(page, "For shop/acme and shop/birch : A <dead> proxy", "Our <fault>", "By ada", "Holiday")
    assert not missing(page, "Record as downtime…", "Mark as idle…", "Record downtime…")
    assert page.count('data-dialog="undo-record"') == 2


async def test_recorded_minutes_are_a_series_of_their_own():
    proof = report([0, 1, 2], recorded=["", "Recorded downtime: <Ours>", "Recorded downtime: <Ours>"])
    (page,) = await pages(sample_traffic.few_services() | {"customer_report": proof}, DOWNTIME_PAGE)
    assert not missing(page, "02:00 to 02:01 CEST", "02:01 to 02:03 CEST", "2 min Recorded downtime: <Ours>")


@pytest.mark.slow
async def test_a_services_page_names_its_gaps_and_leads_to_them():
    answers = sample_traffic.few_services()
    answers["services"][0]["gaps"] = [GAP]
    (page,) = await pages(answers, "/services/shop")
    assert not missing(page, "had no requests for 1 h 25 min", "would use up the budget")
    assert 'outages?service=shop">Review the gap<' in page


@pytest.mark.slow
async def test_a_services_page_names_the_time_in_which_a_server_was_not_scraped():
    answers = sample_traffic.few_services()
    answers["services"][0]["unknown"] = [{"service": "shop", "start": GAP[0], "end": GAP[1], "reason": "unscraped"}]
    (page,) = await pages(answers, "/services/shop")
    assert not missing(page, "1 h 25 min of", "is unknown, because Prometheus could not scrape one of its servers")


@pytest.mark.slow
async def test_a_services_page_says_that_owed_time_settles_itself():
    answers = sample_traffic.few_services()
    answers["services"][0] |= {
        "uptime_verdict": "not_enough_watched",
        "most_downtime_seconds": 5_100,
        "unknown": [{"service": "shop", "start": GAP[0], "end": GAP[1], "reason": "owed"}],
    }
    (page,) = await pages(answers, "/services/shop")
    assert not missing(page, "its requests have not been read yet", "This settles itself")
    assert 'id="unknown"' not in page


async def test_a_tenants_page_says_who_recorded_an_outage():
    answers = sample_traffic.few_services()
    outage = {"kind": "recorded", "began_at": GAP[0], "ended_at": GAP[1], "downtime_seconds": 5_100}
    answers["part"]["outages"] = [outage | {"summary": "recorded by ada: DNS", "public_reason": "Our fault"}]
    (page,) = await pages(answers, "/services/shop/part?part=acme")
    assert not missing(page, "Recorded by ada: DNS Thu 1 Oct", "down 1 h 25 min · customers read Our fault")


@pytest.mark.parametrize(("end", "status"), [("2026-10-25 02:30+01:00", 200), ("2026-10-25 02:30", 422)])
async def test_the_forms_times_are_read_in_the_pages_time_zone(end, status):
    form = {"by": "ada", "kind": "downtime", "services": ["api"], "reason": "DNS"}
    form |= {"start": "2026-10-25 01:30", "end": end, "time_zone": "Europe/Berlin"}
    async with console(samples.state("well")) as running, aiohttp.ClientSession() as session:
        response = await session.post(
            f"{running.url}/api/recorded-times", json=form, headers={"Authorization": "Bearer token"}
        )
    assert response.status == status
    times = [(body["start"], body["end"]) for _, body in running.fake.posted]
    assert times == ([(START + 24 * DAY - 1_800, START + 24 * DAY + 5_400)] if status == 200 else [])
