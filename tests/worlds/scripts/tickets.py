"""Scripts for "Standing errors" in the reference of alerts."""

from tests.worlds.scripts.script import Script
from tests.worlds.traffic.model import RARE_PART


def a_tenants_errors_are_a_ticket_that_hides_no_page(script: Script) -> None:
    script.change_traffic(rate=2000)
    script.fail(20, 320, 0.04, part="initech")
    script.expect("TICKET", 145, 215, says=r"standing errors for tenant initech.*initech [34][.\d]* %")
    script.fail(260, 80, 1.0, part="initech")
    script.pages(260)
    script.clears(340)


def everybodys_errors_are_no_tenants(script: Script) -> None:
    script.change_traffic(rate=5000)
    script.fail(0, 240, 0.002)
    script.expect("TICKET", 120, 200, says=r"\(0\.(19|2|20|21) %\).*Cost: (6\d|7[012]) %", omits="errors for tenant")


def an_outage_stays_out_of_the_tickets_figures(script: Script) -> None:
    script.change_traffic(rate=20_000)
    script.add(0, "background", seconds=560, share=0.0005, sources=script.main.traffic.sources)
    script.fail(40, 180, 1.0)
    script.pages(40)
    script.clears(220)
    script.expect("TICKET", 120, 520, says=r"\(0\.0(4[5-9]|5\d?) %\)")


def less_than_twice_the_allowed_share_is_no_ticket(script: Script) -> None:
    script.change_traffic(rate=50_000, label="")
    script.fail(0, 260, 0.00014)


def three_times_the_allowed_share_is_a_ticket(script: Script) -> None:
    script.change_traffic(rate=50_000, label="")
    script.fail(0, 260, 0.0003)
    script.expect("TICKET", 120, 210)


def fewer_than_thirty_failures_are_no_ticket(script: Script) -> None:
    script.change_traffic(rare_every=1)
    script.change(page_after=60)
    script.fail(40, 25, 1.0, part=RARE_PART)
    script.add(280, "change")


def the_ticket_ends_when_the_objective_is_met_again(script: Script) -> None:
    script.change_traffic(rate=50_000, label="")
    script.fail(0, 220, 0.0003)
    script.expect("TICKET", 120, 210)
    script.expect("RESOLVED", 590, 780)


def a_tenants_route_gets_its_ticket(script: Script) -> None:
    script.change_traffic(rate=2000)
    script.route("initech")
    script.route("hooli")
    script.fail(20, 220, 0.04, part="initech")
    script.expect("TICKET", 145, 215)
    script.expect("TICKET", 145, 215, to="for-initech")


def a_renamed_service_keeps_its_ticket(script: Script) -> None:
    script.change_traffic(rate=2000)
    script.fail(20, 480, 0.04, part="initech")
    script.expect("TICKET", 145, 215)
    script.add(260, "rename")
