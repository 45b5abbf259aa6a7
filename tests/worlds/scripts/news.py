"""Scripts for "What a page covers" in the reference of alerts, and for flapping."""

from tests.worlds.scripts.script import Script
from tests.worlds.traffic.draft import BOTH
from tests.worlds.traffic.model import CLIENTS, RARE_PART, SERVERS


def _is_paged_and_acknowledged(script: Script) -> None:
    """The failure from second 40 pages, and somebody takes it."""
    script.pages(40)
    script.add(105, "acknowledge")


def twice_the_share_is_covered_and_four_times_is_news(script: Script) -> None:
    script.change_traffic(rate=2000)
    script.fail(40, 90, 0.05)
    _is_paged_and_acknowledged(script)
    script.fail(130, 90, 0.125)
    script.fail(220, 80, 0.19)
    script.pages(220)
    script.clears(300)


def twenty_points_are_covered_and_forty_are_news(script: Script) -> None:
    script.change_traffic(rate=2000)
    script.fail(40, 90, 0.4, part="globex")
    _is_paged_and_acknowledged(script)
    script.fail(130, 90, 0.62, part="globex")
    script.fail(220, 80, 0.8, part="globex")
    script.pages(220)
    script.clears(300)


def growth_counts_from_a_share_that_has_held_for_ten_minutes(script: Script) -> None:
    script.fail(40, 90, 0.6)
    _is_paged_and_acknowledged(script)
    script.fail(130, 650, 0.05)
    script.fail(780, 80, 0.6)
    script.pages(780)
    script.clears(860)


def a_short_peak_is_no_growth(script: Script) -> None:
    script.fail(40, 200, 0.1)
    _is_paged_and_acknowledged(script)
    script.fail(150, 9, 1.0)
    script.clears(240)


def a_short_dip_does_not_lower_what_is_covered(script: Script) -> None:
    script.fail(40, 100, 0.6)
    _is_paged_and_acknowledged(script)
    script.fail(150, 100, 0.6)
    script.fail(250, 150, 0.05)
    script.fail(400, 80, 0.6)
    script.clears(480)


def news_waits_two_minutes_behind_an_unanswered_page(script: Script) -> None:
    script.fail(40, 220, 1.0, part="initech")
    script.pages(40)
    script.fail(115, 145, 1.0, part="hooli")
    script.expect("UPDATE", 145, 145, says="hooli")
    script.pages(40, wait=150, says="hooli")
    script.clears(260)


def news_that_is_over_by_then_does_not_page(script: Script) -> None:
    script.fail(40, 220, 1.0, part="initech")
    script.pages(40)
    script.fail(105, 45, 1.0, part="hooli")
    script.clears(260)


def a_failure_that_moves_to_another_zone_is_news(script: Script) -> None:
    script.change_traffic(sources=(SERVERS,), servers=3)
    script.fail(40, 100, 1.0, host="server1")
    _is_paged_and_acknowledged(script)
    script.fail(140, 120, 1.0, host="server2")
    script.expect("PAGE", 160, 190, says="az2")
    script.clears(260)


def a_tenant_that_is_late_to_show_is_covered(script: Script) -> None:
    script.change_traffic(rare_every=10)
    script.fail(40, 220, 1.0, part="globex")
    script.fail(40, 220, 1.0, part=RARE_PART)
    _is_paged_and_acknowledged(script)
    script.expect("RESOLVED", 280, 450)


def a_tenant_that_first_shows_after_two_minutes_is_news(script: Script) -> None:
    script.fail(40, 280, 1.0, part="globex")
    _is_paged_and_acknowledged(script)
    script.add(30, "idle", seconds=210, part="hooli")
    script.fail(240, 80, 1.0, part="hooli")
    script.pages(240, says="hooli")
    script.clears(320)


def the_same_requests_at_the_other_source_are_covered(script: Script) -> None:
    script.change_traffic(sources=BOTH)
    script.add(30, "unreadable", seconds=90, sources=(script.pick(*BOTH),))
    script.fail(40, 200, 0.5, part="globex")
    _is_paged_and_acknowledged(script)
    script.clears(240)


def a_source_that_was_seen_to_work_is_news(script: Script) -> None:
    script.change_traffic(sources=BOTH)
    script.fail(40, 180, 0.3, sources=(SERVERS,))
    _is_paged_and_acknowledged(script)
    script.fail(140, 80, 0.3, sources=(CLIENTS,))
    script.pages(140)
    script.clears(220)


def a_relapse_is_news_only_after_two_minutes(script: Script) -> None:
    script.fail(40, 480, 1.0, part="initech")
    script.fail(40, 80, 1.0, part="globex")
    _is_paged_and_acknowledged(script)
    script.fail(190, 80, 1.0, part="globex")
    script.fail(350, 170, 1.0, part="globex")
    script.pages(350, wait=120, says="globex")
    script.clears(520)


def a_check_is_news_under_a_tenants_page(script: Script) -> None:
    script.change(has_checks=True, addresses=3)
    script.fail(40, 180, 1.0, part="initech")
    _is_paged_and_acknowledged(script)
    script.add(140, "error", seconds=15, spared_addresses=2)
    script.pages(140, wait=3)
    script.clears(220)


def one_address_is_covered_by_a_page_about_the_whole(script: Script) -> None:
    script.change(has_checks=True, addresses=3)
    script.fail(40, 180, 0.5)
    _is_paged_and_acknowledged(script)
    script.add(140, "error", seconds=15, spared_addresses=2)
    script.clears(220)


def a_return_is_an_update_until_it_stays_down(script: Script) -> None:
    script.fail(40, 70, 1.0, part="globex")
    script.pages(40)
    script.clears(110)
    script.fail(200, 170, 1.0, part="globex")
    script.expect("UPDATE", 230, 230)
    script.pages(200, wait=120)
    script.expect("RESOLVED", 970, 1000)


def fewer_tenants_are_no_return(script: Script) -> None:
    script.fail(40, 70, 1.0, part="globex")
    script.fail(40, 70, 1.0, part="hooli")
    script.pages(40)
    script.clears(110)
    script.fail(200, 70, 1.0, part="globex")
    script.pages(200, omits="hooli")
    script.clears(270, omits="hooli")


def more_tenants_are_no_return(script: Script) -> None:
    script.fail(40, 70, 1.0, part="globex")
    script.pages(40)
    script.clears(110)
    script.fail(200, 70, 1.0, part="globex")
    script.fail(200, 70, 1.0, part="hooli")
    script.pages(200)
    script.clears(270)


def a_later_page_tells_only_its_own_news(script: Script) -> None:
    script.fail(40, 280, 1.0, part="initech")
    _is_paged_and_acknowledged(script)
    script.fail(130, 190, 1.0, part="hooli")
    script.pages(130, says="Failed later: [^.]*hooli")
    script.add(200, "acknowledge")
    script.fail(240, 80, 0.3)
    script.pages(240, omits="Failed later: [^.]*hooli")
    script.clears(320)
