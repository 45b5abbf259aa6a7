"""Scripts for what takes hours: the usual share, the longest window, and the later life of the ticket."""

from tests.worlds.scripts.script import DAY, HOUR, Script
from tests.worlds.traffic.model import RARE_PART, SERVERS


def _count_rarely(script: Script) -> None:
    """Keep a long world cheap."""
    script.scrape_every = 30
    script.change_traffic(sources=(SERVERS,))


def the_hours_window_pages_once_the_usual_share_is_known(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rate=2000)
    script.fail(HOUR, HOUR, 0.0018)
    script.expect("TICKET", HOUR + 120, HOUR + 700)
    script.expect("PAGE", HOUR + 2400, 2 * HOUR)
    script.clears(2 * HOUR)
    script.expect("RESOLVED .*standing errors", HOUR + 2400, 2 * HOUR + 90, is_optional=True)  # they were an outage


def only_five_times_the_usual_share_pages(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rate=2000)
    script.change(objective=0.999)  # at a higher one, these errors page before they are known to be usual
    script.fail(0, 4500, 0.035, part="initech")
    script.expect("TICKET", 120, 260)
    script.fail(3750, 200, 0.11, part="initech")
    script.fail(4100, 150, 0.22, part="initech")
    script.expect("PAGE", 4130, 4160)
    script.clears(4250)


def a_usual_share_survives_a_rename_and_fills_no_hour(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rate=2000)
    script.fail(0, 4700, 0.003)
    script.expect("TICKET", 120, 260)
    script.add(3700, "rename")
    script.fail(3800, 400, 0.008)
    script.fail(4300, 150, 0.05)
    script.expect("PAGE", 4300, 4360)
    script.clears(4450)


def a_broken_tenant_moves_to_the_ticket_and_pages_when_it_dies(script: Script) -> None:
    _count_rarely(script)
    script.fail(0, 4700, 0.33, part="initech")
    script.expect("PAGE", 30, 90)
    script.add(200, "acknowledge")
    script.expect("CLOSED", HOUR + 200, HOUR + 230, says="not fixed")
    script.expect("TICKET", HOUR + 200, HOUR + 400, says="initech")
    script.fail(4300, 150, 1.0, part="initech")
    script.expect("PAGE", 4330, 4360)
    script.clears(4450)


def a_broken_service_needs_no_more_than_a_tenth(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rate=2000, label="")
    script.fail(0, 4700, 0.05)
    script.expect("PAGE", 30, 90)
    script.add(200, "acknowledge")
    script.expect("CLOSED", HOUR + 200, HOUR + 230, says="not fixed")
    script.expect("TICKET", HOUR + 200, HOUR + 400)
    script.fail(4300, 150, 0.09)
    script.expect("PAGE", 4330, 4360)
    script.clears(4450)


def an_unanswered_page_does_not_move(script: Script) -> None:
    _count_rarely(script)
    script.fail(0, 4000, 1.0, part="initech")
    script.expect("PAGE", 30, 90)
    script.clears(4000)


def nothing_moves_while_a_tenth_of_all_requests_fail(script: Script) -> None:
    _count_rarely(script)
    script.fail(0, 4000, 1.0, part="hooli")
    script.expect("PAGE", 30, 90)
    script.add(200, "acknowledge")
    script.clears(4000)


def a_long_failure_neither_moves_nor_becomes_usual(script: Script) -> None:
    _count_rarely(script)
    script.fail(200, 4000, 0.4, part="initech")
    script.expect("PAGE", 230, 260)
    script.add(350, "acknowledge")
    script.clears(4200)
    script.fail(6200, 150, 0.4, part="initech")
    script.expect("PAGE", 6230, 6260)
    script.clears(6350)


def a_relapse_after_half_an_hour_is_news_at_once(script: Script) -> None:
    script.change_traffic(sources=(SERVERS,))
    script.fail(40, 2060, 1.0, part="initech")
    script.fail(40, 80, 1.0, part="globex")
    script.pages(40)
    script.add(105, "acknowledge")
    script.fail(2020, 80, 1.0, part="globex")
    script.pages(2020)
    script.clears(2100)


def a_dead_tenant_updates_the_ticket_once(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rare_every=150)
    script.fail(0, 7600, 0.01, part="initech")
    script.expect("TICKET", 240, 700)
    script.fail(0, 7600, 1.0, part=RARE_PART)
    script.expect("TICKET|UPDATE", 1500, 1500 + HOUR, says="legacy")


def a_dead_tenants_ticket_ends_when_it_works(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rare_every=150)
    script.fail(0, 1900, 1.0, part=RARE_PART)
    script.expect("TICKET", 1620, 1680, says="legacy")
    script.expect("RESOLVED", 1950, 2200)


def a_quiet_service_pages_with_ten_failures_in_an_hour(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rate=0.00001, rare_every=300, label="")
    script.fail(0, 3200, 1.0)
    script.expect("PAGE", 3000, 3000)


def a_page_that_moves_updates_the_open_ticket(script: Script) -> None:
    _count_rarely(script)
    script.fail(0, 4100, 0.002, part="acme")
    script.fail(0, 4100, 1.0, part="initech")
    script.expect("PAGE", 30, 90)
    script.expect("TICKET", 180, 600, omits="initech")
    script.add(200, "acknowledge")
    script.expect("CLOSED", HOUR + 200, HOUR + 230)
    script.expect("TICKET|UPDATE", HOUR + 200, HOUR + 400, says="initech")


def a_tenant_that_used_to_work_is_dead_for_ten_minutes_first(script: Script) -> None:
    _count_rarely(script)
    script.change_traffic(rare_every=150)
    script.fail(3700, 2300, 1.0, part=RARE_PART)
    script.expect("TICKET", 5700, 5760, says="legacy")


def after_a_day_the_ticket_is_updated_and_a_page_moves_to_it(script: Script) -> None:
    _count_rarely(script)
    script.scrape_every = 60
    script.fail(0, DAY + 1800, 0.002, part="acme")
    script.expect("TICKET", 180, 600)
    script.fail(1000, DAY + 800, 1.0, part="initech")
    script.expect("PAGE", 1030, 1090)
    script.add(1300, "acknowledge")
    script.expect("(TICKET|UPDATE) .*standing", DAY + 180, DAY + 600)
    script.expect("CLOSED", DAY + 1300, DAY + 1360, says="not fixed")
    script.expect("(TICKET|UPDATE) .*standing", DAY + 1300, DAY + 1500, says="initech")
