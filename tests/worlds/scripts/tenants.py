"""Scripts for "Whose failure it is" in the reference of alerts: mutes, routes, balancers and what a page names."""

from tests.worlds.scripts.script import Script
from tests.worlds.traffic.model import CLIENTS, SERVERS
from tests.worlds.world import UNOWNED


def a_page_names_the_tenants_the_status_and_the_worst_cost(script: Script) -> None:
    script.use_balancer()
    script.change_traffic(has_mixed_statuses=True, rate=1000)
    script.fail(40, 90, 0.4, part="hooli")
    script.fail(40, 90, 1.0, part="initech")
    script.pages(40, says="tenants .*mostly HTTP 503.*Cost so far: initech .* budget: 4 min 19 s", omits="acme|globex")
    script.clears(130, says="initech 1 min")


def silenced_tenants_stay_out_of_anothers_figures(script: Script) -> None:
    script.add(30, "silence", seconds=300, part="acme")
    script.add(30, "silence", seconds=300, part="hooli")
    script.fail(40, 360, 1.0, part="acme")
    script.fail(40, 270, 1.0, part="hooli")
    script.fail(140, 100, 1.0, part="initech")
    script.pages(140, says=r"tenant initech is down.*\(\d+ s\).* [456][.\d]* % of all.*Cost so far: initech")
    script.clears(240, says="back after 1 min.*acme")
    script.pages(330, wait=0, says="acme")
    script.clears(400)


def a_silenced_tenant_hides_no_mild_failure_of_the_rest(script: Script) -> None:
    script.change_traffic(rate=2000)
    script.add(30, "silence", seconds=300, part="acme")
    script.fail(40, 260, 1.0, part="acme")
    script.fail(130, 80, 0.025)
    script.pages(130)
    script.clears(210)


def a_balancer_only_repeats_a_silenced_tenant(script: Script) -> None:
    script.use_balancer()
    script.add(30, "silence", seconds=320, part="initech")
    script.fail(40, 280, 1.0, part="initech")
    script.add(130, "unreadable", seconds=100, sources=(SERVERS,))


def a_balancer_fails_beside_a_silenced_tenant(script: Script) -> None:
    script.use_balancer()
    script.add(30, "silence", seconds=360, part="acme")
    script.fail(40, 320, 1.0, part="acme")
    script.fail(130, 140, 0.4, sources=(CLIENTS,))
    script.pages(130)
    script.expect("RESOLVED .*back after", 290, 330)  # the two sources must first agree for up to a minute


def a_balancer_fails_beside_an_acknowledged_tenant(script: Script) -> None:
    script.use_balancer()
    script.fail(40, 300, 1.0, part=script.pick("acme", "globex"))
    script.pages(40, says="tenant")
    script.add(105, "acknowledge")
    script.fail(130, 160, 0.8, sources=(CLIENTS,))
    script.pages(130)
    script.clears(340)


def a_tenant_dies_during_a_general_failure(script: Script) -> None:
    script.fail(40, 120, 0.1)
    script.pages(40, omits="tenant")
    script.fail(160, 80, 0.1)
    script.add(105, "acknowledge")
    script.fail(160, 160, 1.0, part="initech")
    script.pages(160, says="initech")
    script.clears(320)


def one_tenants_route_does_not_take_anothers_page(script: Script) -> None:
    script.change(team=UNOWNED)
    script.fail(40, 80, 1.0, part="globex")
    script.fail(40, 80, 1.0, part="hooli")
    script.route("globex")
    script.pages(40, to="for-globex")
    script.clears(120, to="for-globex")
    script.pages(40, says="hooli")
    script.clears(120)


def a_routed_tenant_alone_wakes_nobody_else(script: Script) -> None:
    script.change(team=UNOWNED)
    script.fail(40, 80, 1.0, part="globex")
    script.route("globex")
    script.route("hooli")
    script.pages(40, to="for-globex")
    script.clears(120, to="for-globex")


def a_tenants_route_hears_of_a_general_outage(script: Script) -> None:
    script.fail(40, 80, script.pick(0.3, 1.0))
    script.route("hooli")
    script.pages(40, to="for-hooli")
    script.clears(120, to="for-hooli")
    script.pages(40)
    script.clears(120)


def a_silenced_tenants_route_stays_quiet(script: Script) -> None:
    script.add(30, "silence", seconds=200, part="hooli")
    script.route("hooli")
    script.fail(40, 80, 1.0, part="hooli")
    script.fail(40, 80, 1.0, part="globex")
    script.pages(40)
    script.clears(120)


def a_recovered_tenant_is_not_called_down(script: Script) -> None:
    script.change(has_checks=True, has_extra_check=True)
    script.add(40, "error", seconds=260, spares_extra_check=True)
    script.pages(40, wait=3)
    script.add(70, "acknowledge")
    script.fail(90, 80, 1.0, part="hooli")
    script.pages(90, says="hooli")
    script.add(155, "acknowledge")
    script.add(250, "error", seconds=50, spares_first_check=True)
    script.pages(250, wait=3, omits="(?<!Earlier problem: )tenant hooli is down")
    script.expect("RESOLVED", 310, 310)
