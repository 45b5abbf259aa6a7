"""docs/guide/locations.md, carried out: a centre and three locations watch a service behind HAProxy, and nftables cuts them off.

Run with ``-s`` to see the measured times.
"""

import json
import re
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.dashboards.peers import program
from tests.end_to_end.machines import Machine, blocks, network, posts, triggers
from tests.end_to_end.reload_support import until

pytestmark = pytest.mark.end_to_end
PAGE = "guide/locations.md"
UP, ADD, JOIN, LIST, REMOVE = (block.strip() for block in blocks(PAGE, "Add a location"))
(RELOAD,) = blocks(PAGE, "Choose where a check runs")
LOCATIONS = ("az1", "az2", "az3")
CONFIG = """
notify: {webhook: http://hooks.example/}
services:
  shop: {url: "http://shop.example:8000/health", every: 1s, within: 4s}
"""
NEW_SERVICE = '  blog: {url: "http://shop.example:8000/blog", every: 1s, within: 30s}\n'
HAPROXY = """
global
    nbthread 1
    maxconn 200
    log stdout format raw local0
listen shop
    bind :8000
    mode http
    log global
    log-format "%ci %HP %ST"
    timeout client 30s
    timeout connect 5s
    timeout server 30s
    retries 1
    option redispatch
    http-request return status 500 if { path /health } { var(proc.broken) -m str yes }
    http-request set-var(proc.broken) urlp(broken) if { urlp(broken) -m found }
    balance roundrobin
    server one 127.0.0.1:8001
    server two 127.0.0.1:8002
"""


@contextmanager
def dropped(machine: Machine, outgoing: str = "oifname eth0", incoming: str = "iifname eth0") -> Iterator[None]:
    """Drop the matching packets; by default, the machine's whole uplink."""
    machine.run(f"""nft -f - <<END
table inet cut {{
    chain outgoing {{ type filter hook output priority 0; {outgoing} drop; }}
    chain incoming {{ type filter hook input priority 0; {incoming} drop; }}
}}
END""")
    yield
    machine.run("nft delete table inet cut")


@contextmanager
def timed(what: str) -> Iterator[None]:
    began = time.monotonic()
    yield
    print(f"\n{time.monotonic() - began:.1f} s: {what}")


class Deployment:
    """The machines, and what the centre and the load balancer have recorded."""

    def __init__(self, world: Machine, centre: Machine, *canaries: Machine) -> None:
        self.world, self.centre, self.canaries = world, centre, canaries
        self.tokens: dict[str, str] = {}

    def start_service(self) -> None:
        """Start two instances behind HAProxy."""
        for port in (8001, 8002):
            self.world.start(f"instance{port}", f"python world.py {port}")
        (self.world.folder / "haproxy.cfg").write_text(HAPROXY)
        self.world.start("haproxy", "haproxy -db -f haproxy.cfg")
        until(lambda: len(self.world.run("ss -Hlnt").splitlines()) == 4)

    def start_centre(self) -> None:
        """Start the centre, and wait until it listens."""
        self.centre.start("up", UP)
        until(lambda: self.centre.run("ss -Hlnt sport = 8443") and self.centre.run("ss -Hlnt sport = 8082"))

    def join(self, canary: Machine) -> None:
        """Add a location, and run the printed command in an empty folder."""
        printed = self.centre.run(ADD.replace("az1", canary.name))
        self.tokens[canary.name] = token = re.findall(r"--token (\S+)", printed)[0]
        assert JOIN.replace("TOKEN", token) in printed
        canary.start("join", "mkdir empty; cd empty\n" + JOIN.replace("TOKEN", token))

    @contextmanager
    def centre_stopped(self) -> Iterator[None]:
        """Stop the centre, and start it again afterwards."""
        self.centre.stop("up")
        yield
        self.start_centre()

    def get(self, port: int, path: str):
        """Return the JSON of one of the centre's own ports."""
        token = "Authorization: Bearer $(cat .fivenines/secrets/collector_token)"
        return json.loads(
            self.centre.run(f'curl -sSf --retry 9 --retry-all-errors -H "{token}" "127.0.0.1:{port}{path}"')
        )

    def ledger(self, route: str):
        """Return a collector route's rows for the whole run."""
        return self.get(8081, f"/v1/{route}?start={time.time() - 7200}&end={time.time() + 600}")

    def recorded(self, service: str) -> Counter:
        """Count the ledger's successes by joined location."""
        counts = Counter()
        for row in self.ledger("intervals"):
            if row["series"]["table"] == service and row["series"]["zone"] in LOCATIONS:
                counts[row["series"]["zone"]] += row["counts"].get("success", 0)
        return +counts

    def served(self, path: str) -> Counter:
        """Count the load balancer's successes by joined location."""
        lines = Counter(self.world.read("haproxy.log").splitlines())
        return +Counter({canary.name: lines[f"{canary.address} {path} 200"] for canary in self.canaries})

    def incidents(self):
        """Return all incidents, also the closed ones."""
        return self.get(8082, "/v1/incidents?state=all")["incidents"]

    def false_alarms(self) -> set[str]:
        """Return the incidents whose recipients were notified that the centre had been cut off."""
        incidents = [post["incident"] for post in posts(self.world)]
        return {incident["id"] for incident in incidents if incident["closed_reason"] == "centre_cut_off"}

    def pages(self, *, false_too: bool = False):
        """Return the pages about services. A centre that is cut off also pages about its unreachable webhook."""
        ignored = set() if false_too else self.false_alarms()
        pages = [page for page in triggers(self.world, "page") if page["incident"]["category"] != "monitoring"]
        return [page for page in pages if page["incident"]["id"] not in ignored]

    def failures(self) -> dict[str, int]:
        """Return the failed probes that each service's budget has paid for."""
        return {row["name"]: row["bad"] for row in self.get(8082, "/v1/services")["services"]}

    def wait_until_calm(self, service: str = "shop") -> None:
        """Wait until every location has delivered new results and its backlog, and no incident is open."""
        before = self.recorded(service)
        until(lambda: all(self.recorded(service)[name] > before[name] + 1 for name in LOCATIONS))
        until(lambda: all(row["state"] == "ok" for row in self.get(8082, "/v1/locations")["locations"]))
        try:
            until(lambda: not self.open_titles())
        finally:
            print(f"open incidents: {self.open_titles()}")

    def open_titles(self) -> list[str]:
        """Return the titles of the incidents that are not closed."""
        return [incident["title"] for incident in self.incidents() if incident["state"] != "closed"]

    def wait_for_ticket(self, *words: str) -> None:
        """Wait for one new ticket, whose title has these words."""

        def titles() -> list[str]:
            titles = [post["incident"]["title"] for post in triggers(self.world, "ticket")[earlier:]]
            return [title for title in titles if all(word in title for word in words)]

        earlier = len(triggers(self.world, "ticket"))
        with timed("from the cut to the ticket"):
            until(titles, seconds=240)
        print(titles()[0])
        assert len(triggers(self.world, "ticket")) == earlier + 1


@pytest.fixture
def deployment(tmp_path: Path) -> Iterator[Deployment]:
    """One command on each canary, which then has no configuration file and no listening socket."""
    for name in ("haproxy", "nft", "curl"):
        program(name)
    with network(tmp_path, "mon", *LOCATIONS) as machines:
        deployment = Deployment(*machines)
        deployment.start_service()
        (deployment.centre.folder / "fivenines.yaml").write_text(CONFIG)
        deployment.start_centre()
        with ThreadPoolExecutor() as pool:
            list(pool.map(deployment.join, deployment.canaries))
        deployment.wait_until_calm()
        listed = deployment.centre.run(LIST)
        for canary in deployment.canaries:
            assert canary.name in listed
            assert canary.run("ss -Hlntu; ls empty") == ""
        yield deployment


def cut_an_uplink(deployment: Deployment, until_ticket: bool) -> None:
    with dropped(deployment.canaries[0]):
        if until_ticket:
            deployment.wait_for_ticket("az1")
        else:
            time.sleep(8)
        assert deployment.failures() == {"shop": 0}
    until(lambda: "no_uplink" in json.dumps(deployment.ledger("unobserved")))
    deployment.wait_until_calm()
    assert deployment.failures() == {"shop": 0}


def cut_a_path(deployment: Deployment) -> None:
    with dropped(deployment.canaries[1], "tcp dport 8000", "tcp sport 8000"):
        deployment.wait_for_ticket("az2", "shop")
    deployment.wait_until_calm()


def add_a_check(deployment: Deployment) -> None:
    """A reload reaches every location within seconds. The command's own start, which a busy machine stretches, is not counted."""
    (deployment.centre.folder / "fivenines.yaml").write_text(CONFIG + NEW_SERVICE)
    deployment.centre.start("reload", RELOAD)
    until(lambda: not deployment.centre.is_running("reload"))
    until(lambda: len(deployment.served("/blog")) == len(LOCATIONS), seconds=15)
    (deployment.centre.folder / "reload.pid").unlink()
    print(deployment.centre.read("reload.log"))
    assert "services.blog" in deployment.centre.read("reload.log")


def fail_while_the_centre_is_away(deployment: Deployment, absence, seconds: float) -> None:
    """The shop is down for eight seconds; afterwards an incident has the true times."""
    with absence:
        back_at = time.monotonic() + seconds
        time.sleep(seconds / 10)
        began = time.time()
        deployment.world.run("curl -sS 127.0.0.1:8000/?broken=yes; sleep 8; curl -sS 127.0.0.1:8000/?broken=no")
        ended = time.time()
        time.sleep(max(0, back_at - time.monotonic()))

    def on_record():
        return [
            incident
            for incident in deployment.incidents()
            if incident["services"] == ["shop"]
            and incident["severity"] != "watch"
            and began - 4 <= incident["first_failure_at"] <= (incident["ended_at"] or 0) <= ended + 10
        ]

    with timed(f"from the centre's return after {seconds} s until the outage is on record"):
        until(on_record)
    deployment.wait_until_calm("blog")
    (outage,) = on_record()
    assert "unexpected_status" in outage["reasons"]
    assert deployment.failures()["blog"] == 0


def stop_the_service(deployment: Deployment) -> None:
    """One page comes. Successes then stop, so the ledger must reach exactly the load balancer's own count."""
    assert deployment.pages() == []
    with timed("from stopping both instances to the page"):
        for port in (8001, 8002):
            deployment.world.stop(f"instance{port}")
        until(deployment.pages)
    until(lambda: deployment.recorded("blog") == deployment.served("/blog"))
    print(f"served and recorded: {dict(deployment.served('/blog'))}")
    until(lambda: {row["state"] for row in deployment.get(8082, "/v1/services")["services"]} == {"failing"})
    (page,) = deployment.pages()
    assert "503" in page["incident"]["summary"]


def resume_a_canary(deployment: Deployment) -> None:
    az1 = deployment.canaries[0]
    az1.stop("join")
    before = deployment.served("/health")["az1"]
    az1.start("join", "cd empty\nfivenines up")
    until(lambda: deployment.served("/health")["az1"] > before + 1)


def refuse_bad_tokens(deployment: Deployment) -> None:
    az1 = deployment.canaries[0]

    def refusal(token: str) -> str:
        output = az1.run(f"cd $(mktemp -d -p .); {JOIN.replace('TOKEN', token)} 2>&1 || echo status $?")
        print(output)
        assert output.endswith("status 2\n")
        assert "Traceback" not in output
        assert secret not in output
        return output

    prefix, secret, pin = deployment.tokens["az1"].split(".")
    assert "locations add" in refusal(f"{prefix}.{secret[::-1]}.{pin}")
    other_centre = az1.run(f"mkdir other; cd other; echo '{CONFIG}' > fivenines.yaml; {ADD} --token-only")
    assert "certificate" in refusal(other_centre.strip())
    deployment.centre.run(REMOVE)
    until(lambda: not az1.is_running("join"))
    assert "locations add" in az1.read("join.log")
    assert "locations add" in refusal(deployment.tokens["az1"])


@pytest.mark.proof(part="deployments", ci=True)
def test_three_locations_through_short_faults(deployment: Deployment) -> None:
    cut_an_uplink(deployment, until_ticket=False)
    resume_a_canary(deployment)
    add_a_check(deployment)
    fail_while_the_centre_is_away(deployment, deployment.centre_stopped(), 26)
    stop_the_service(deployment)
    refuse_bad_tokens(deployment)


@pytest.mark.proof(part="deployments")
def test_a_cut_uplink_and_a_cut_path_are_tickets(deployment: Deployment) -> None:
    cut_an_uplink(deployment, until_ticket=True)
    cut_a_path(deployment)
    assert triggers(deployment.world, "page") == []


@pytest.mark.proof(part="deployments")
@pytest.mark.parametrize("how", ["stopped", "cut_off"])
def test_a_long_absence_of_the_centre_loses_no_result(deployment: Deployment, how: str) -> None:
    """It outlasts every timeout between canary and centre, and the minute after which a location counts as silent.

    A centre that is cut off also fails its own probes, which ends as a false alarm.
    """
    add_a_check(deployment)
    absence = deployment.centre_stopped() if how == "stopped" else dropped(deployment.centre)
    fail_while_the_centre_is_away(deployment, absence, 90)
    until(lambda: len(deployment.false_alarms()) == (how == "cut_off"))
    print(f"pages that were delivered before they could be withdrawn: {len(deployment.pages(false_too=True))}")
    stop_the_service(deployment)
