"""A silent name server is the monitor's trouble, but a domain that fails is the service's."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.dashboards.peers import missing, program

pytestmark = [pytest.mark.peer, pytest.mark.slow]

TARGET, IN_HOSTS_FILE = "10.77.0.11", "10.77.0.99"


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    unshare = [program("unshare"), "--map-root-user", "--net", "--mount"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode:
        missing("this machine allows no network namespaces")
    script = [sys.executable, "-m", "tests.fivenines_core.io.name_server_namespace"]
    command = [*unshare, *script, program("ip", "/usr/sbin/ip"), tmp_path_factory.mktemp("etc")]
    child = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert child.returncode == 0, child.stderr
    assert "Traceback" not in child.stderr
    return json.loads(child.stdout)


def test_the_next_server_is_asked_with_search_domains_and_after_the_hosts_file(results):
    assert results["healthy"] == [TARGET] * 3
    assert results["first silent"] == [TARGET, TARGET, "dns_nxdomain", IN_HOSTS_FILE]


def test_no_probe_fails_when_the_remaining_server_falls_silent_too(results):
    assert results["then the second"] == [TARGET]


def test_a_domain_whose_own_servers_die_fails(results):
    assert results["domain silent"] == ["TimeoutError"]
    assert results["domain SERVFAIL"] == ["dns_servfail"]


@pytest.mark.parametrize("fault", ["silent", "SERVFAIL"])
def test_without_any_server_a_probe_uses_the_last_address_or_is_unobserved(results, fault):
    *known, never_seen, already_failing = results[f"all {fault}"]
    assert known == [TARGET, TARGET, IN_HOSTS_FILE]
    assert never_seen == already_failing == "no_name_server"


def test_a_connection_without_a_known_address_waits_for_a_slow_server(results):
    connection, _ = results["slow, at first"]
    assert connection == TARGET


def test_an_address_that_came_too_late_for_its_probe_is_remembered(results):
    assert results["answered late"] == [TARGET]


def test_a_name_fails_at_a_server_that_is_known_to_be_slow(results):
    assert results["slow, name removed"] == ["dns_nxdomain"]


def test_a_name_fails_at_a_server_that_refuses_all_it_does_not_know(results):
    assert results["always refused"] == ["dns_servfail"] * 2
    assert results["always refused, after a silence"] == ["dns_servfail"]


def test_a_server_that_only_now_refuses_is_silent(results):
    assert results["newly refused"] == results["refused within a silence"] == [TARGET]


def test_a_dead_domain_still_fails_when_its_lookups_have_filled_the_server(results):
    assert results["refused since a domain died"] == ["dns_servfail"]


def test_a_destination_outlives_its_domains_servers_but_not_its_name(results):
    assert results["destination in domain silent"] == results["destination in domain SERVFAIL"] == TARGET
    assert results["destination in domain NXDOMAIN"] == "gaierror"


def test_an_address_counts_as_remembered_until_it_is_looked_up_again(results):
    assert results["from memory"] == [True, False]
    assert not results["from memory afterwards"]


def test_a_closed_port_is_silence(results):
    assert results["all closed"] == [TARGET, "no_name_server"]


def test_a_proxy_without_a_known_address_is_not_blamed(results):
    assert results["proxy"] == "no_name_server"


def test_destinations_that_were_never_used_have_an_address(results):
    assert results["destinations"] == [TARGET, TARGET, "gaierror"]


def test_the_problem_lasts_while_all_servers_are_silent(results):
    assert results["problems, first silent"] == []
    assert results["problems, all silent"] == ["no answer from 10.77.0.2 or 10.77.0.3"]
    assert results["problems afterwards"] == []
