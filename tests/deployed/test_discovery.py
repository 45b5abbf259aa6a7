"""Discovery with a real API server and Traefik, at its default timing. The stories run side by side, in one cluster."""

import json
import math
import re
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.deployed.engine import wait_for
from tests.deployed.routed_cluster import DOMAIN, RoutedCluster, http_route, routed_cluster, site

pytestmark = pytest.mark.proof(part="deployments")
SITES = ["steady", "dying", "deleted", "secure", "moving", "preview"]
SHARED_PORT, DYING_PORT, STEADY_PORT = 9000, 9001, 9002
STEP_SECONDS = 10


def timed(what: str, condition: Callable[[], object], since: float) -> float:
    """Wait for a condition, and print and return the seconds since that time."""
    wait_for(what, condition)
    seconds = time.time() - since
    print(f"{what}: {seconds:.0f} s", flush=True)
    return seconds


def states(routed: RoutedCluster) -> dict[str, str]:
    """The state of each service, by the name of its site."""
    services = wait_for("the alarm engine", lambda: routed.ask("/v1/services"))["services"]
    return {each["name"].removesuffix(f".{DOMAIN}"): each["state"] for each in services}


def has_paged(routed: RoutedCluster, name: str) -> bool:
    """Whether a page, or an update of one, has named a site. Failures that begin together share a page."""
    return any(text.startswith(("PAGE", "UPDATE")) and f"{name}.{DOMAIN}" in text for text in routed.messages())


def has_logged(routed: RoutedCluster, words: str) -> bool:
    return any(words in file.read_text() for file in routed.folder.glob(".fivenines/logs/*"))


def tells_of_deletion(routed: RoutedCluster, name: str) -> bool:
    """Whether a page, or an update of one, says that a site's Ingress was deleted."""
    words = rf"(A route was|Routes were) deleted: .*Ingress shop/{name} at "
    return any(text.startswith(("PAGE", "UPDATE")) and re.search(words, text) for text in routed.messages())


def kinds_serving(routed: RoutedCluster, name: str) -> list[str]:
    routes = json.loads((routed.folder / ".fivenines/discovered.json").read_text())["routes"]
    return [route["kind"] for route in routes if route["name"] == name]


def add_sites(routed: RoutedCluster) -> None:
    created_at = time.time()
    routed.apply(
        *site("steady", STEADY_PORT, tls=True),  # this keeps the wildcard certificate in Traefik
        *site("dying", DYING_PORT),
        *site("deleted", SHARED_PORT),
        *site("secure", SHARED_PORT, tls=True),
        *site("moving", SHARED_PORT),
        *site("preview", SHARED_PORT, "previews"),
    )
    # The hosts cannot have worked before they were created.
    assert timed("new hosts are watched", lambda: states(routed).keys() >= set(SITES), created_at) < 60
    timed("all have a result", lambda: set(states(routed).values()) == {"ok"}, created_at)


def finish_a_step_of_the_history() -> int:
    """Wait until a step with some watched seconds has ended, and return its end.

    A probe may fail while a host changes its route. That would also lower the uptime of a step that was still open.
    """
    end = math.ceil((time.time() + 2) / STEP_SECONDS) * STEP_SECONDS
    wait_for("the end of the step", lambda: time.time() > end)
    return end


def lose_the_api(routed: RoutedCluster) -> None:
    """Take the API away in three ways. None may change what is watched."""
    watched = states(routed).keys()

    def fails_with(words: str, since: float) -> None:
        timed(f"the log says '{words}'", lambda: has_logged(routed, words), since)
        assert states(routed).keys() == watched

    routed.shell.run("kubectl -n fivenines delete secret first")
    fails_with("HTTP 401", time.time())
    routed.shell.run("""
        kubectl -n shop apply view-last-applied rolebinding mon-discovery-fivenines > binding.yaml
        kubectl -n shop delete rolebinding mon-discovery-fivenines
    """)
    routed.issue_token("second")
    fails_with("HTTP 403", time.time())  # so the new token was read, and accepted
    routed.cluster.api_server.kill()
    fails_with("cannot ask", time.time())


def regain_the_api(routed: RoutedCluster) -> None:
    """Bring back the API server and the rights. Discovery must go on without a restart."""
    command = routed.cluster.api_server.args[len(routed.shell.enter) :]
    routed.start("api-server", "env", "--chdir=control-plane", *command)
    wait_for("the API server", lambda: routed.shell.call("kubectl", "get", "--raw=/readyz").returncode == 0)
    routed.shell.run("kubectl apply --filename binding.yaml")
    routed.apply(*site("late", SHARED_PORT))
    wait_for("Traefik to follow the API again", lambda: routed.status_of(f"http://late.{DOMAIN}/") == "200")
    assert timed("a host is watched after the API's return", lambda: "late" in states(routed), time.time()) < 60
    assert states(routed).keys() == {"written", "late", *SITES} - {"preview"}


def test_hosts_are_watched_through_changes_of_the_cluster_and_without_its_api(tmp_path: Path) -> None:
    with routed_cluster(tmp_path, [*SITES, "late"]) as routed:
        backends = {port: routed.start_backend(port) for port in (SHARED_PORT, DYING_PORT, STEADY_PORT)}
        routed.issue_token("first")
        up = routed.start_fivenines()
        assert states(routed).keys() == {"written"}
        add_sites(routed)

        watched_until = finish_a_step_of_the_history()
        history = f"/v1/history?service=moving.{DOMAIN}&only=uptime&start={watched_until - 60}&end={watched_until}"
        routed.apply(http_route("moving"))
        routed.shell.run("""
            kubectl -n shop annotate ingress steady fivenines/page_after=10s
            kubectl -n shop delete ingress deleted secure moving
            kubectl -n previews delete ingress preview
        """)
        backends[DYING_PORT].kill()
        broken_at = time.time()
        wait_for("404 under a valid certificate", lambda: routed.status_of(f"https://secure.{DOMAIN}/") == "404", 30)
        wait_for("the HTTPRoute to work", lambda: routed.status_of(f"http://moving.{DOMAIN}/") == "200", 30)
        timed("the HTTPRoute has taken over", lambda: kinds_serving(routed, "moving") == ["HTTPRoute"], broken_at)
        timed("the preview is dropped", lambda: "preview" not in states(routed), broken_at)

        lose_the_api(routed)
        for name in ("dying", "deleted", "secure"):
            assert timed(f"{name} pages", lambda name=name: has_paged(routed, name), broken_at) < 200
        assert [name for name in SITES if tells_of_deletion(routed, name)] == ["deleted", "secure"]

        up.terminate()
        up.wait()
        backends[STEADY_PORT].kill()
        restarted_at = time.time()
        routed.start_fivenines()
        assert states(routed).keys() == {"written", *SITES} - {"preview"}
        # This is sooner than the default, so the annotation was remembered too.
        assert timed("an outage after the restart pages", lambda: has_paged(routed, "steady"), restarted_at) < 120

        assert states(routed)["moving"] == "ok"
        messages = routed.messages()
        print(*messages, sep="\n\n")
        assert 1.0 in routed.ask(history)["services"][f"moving.{DOMAIN}"]["uptime"]
        assert any(text.startswith("TICKET") and "discover" in text.lower() for text in messages)
        assert not [text for text in messages if f"preview.{DOMAIN}" in text or f"moving.{DOMAIN}" in text]
        # The restart leaves a gap in the monitoring, whose own ticket ends. No host has recovered.
        endings = [text for text in messages if text.startswith(("RESOLVED", "CLOSED"))]
        assert all(text.startswith("RESOLVED monitoring:") for text in endings)

        regain_the_api(routed)
