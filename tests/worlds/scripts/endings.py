"""Scripts for "When traffic has recovered" in the reference of alerts."""

from tests.worlds.scripts.script import Script
from tests.worlds.traffic.draft import BOTH
from tests.worlds.traffic.model import CLIENTS, SERVERS


def a_subject_is_healthy_only_below_half_of_its_limit(script: Script) -> None:
    script.change_traffic(rate=20_000, label="")
    script.fail(40, 80, 0.3)
    script.pages(40)
    script.fail(120, 120, 0.01)
    script.add(240, "background", seconds=80, share=0.0015, sources=script.main.traffic.sources)
    script.clears(240)


def an_outage_counts_towards_no_later_page_or_ticket(script: Script) -> None:
    script.fail(40, 100, 1.0, part=script.pick("", "globex"))
    script.pages(40)
    script.clears(140)
    script.add(210, "background", seconds=240, share=0.0001, sources=script.main.traffic.sources)


def the_alert_ends_with_its_last_failure(script: Script) -> None:
    script.fail(40, 80, 1.0, part="acme")
    script.fail(40, 200, 1.0, part="initech")
    script.pages(40)
    script.clears(240, says="back after 3 min")


def a_tenants_page_stays_open_while_nothing_can_be_read(script: Script) -> None:
    script.fail(40, 540, 1.0, part="hooli")
    script.pages(40)
    script.add(120, "unreadable", seconds=400, sources=BOTH)
    script.clears(580)


def a_failing_server_that_vanishes_is_closed(script: Script) -> None:
    script.change_traffic(sources=(SERVERS,), servers=3)
    script.fail(40, 80, 1.0, host="server2", part=script.pick("", "globex"))
    script.pages(40)
    script.add(120, "unreadable", seconds=380, sources=(SERVERS,), host="server2")
    script.expect("CLOSED", 420, 430, omits="back after")


def a_failing_client_that_vanishes_is_closed(script: Script) -> None:
    script.change_traffic(sources=(CLIENTS,), clients=3)
    script.fail(40, 80, 1.0, host="client2")
    script.pages(40)
    script.add(120, "unreadable", seconds=380, sources=(CLIENTS,), host="client2")
    script.expect("CLOSED", 420, 430, omits="back after")


def a_healthy_server_that_vanishes_holds_nothing_back(script: Script) -> None:
    script.change_traffic(sources=(SERVERS,), servers=3)
    script.fail(40, 80, 1.0, host="server2")
    script.pages(40)
    script.add(110, "unreadable", seconds=100, sources=(SERVERS,), host="server3")
    script.clears(120)


def a_tenant_without_requests_is_closed(script: Script) -> None:
    script.fail(40, 80, 1.0, part="hooli")
    script.pages(40)
    script.add(120, "idle", seconds=360, part="hooli")
    script.expect("CLOSED", 420, 430, omits="back after")


def the_service_is_not_closed_for_lack_of_requests(script: Script) -> None:
    script.fail(40, 80, 1.0)
    script.pages(40)
    script.add(120, "idle", seconds=380)
    script.expect("RESOLVED", 500, 530)


def a_failure_that_is_resolved_by_hand_pages_again(script: Script) -> None:
    script.fail(40, 180, 1.0, part="hooli")
    script.pages(40)
    script.add(120, "resolve")
    script.expect("RESOLVED|CLOSED", 120, 120)
    script.expect("PAGE", 120, 150)
    script.clears(220)
