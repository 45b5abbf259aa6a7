"""Pings in a network namespace of the test's own, over datagram and raw sockets."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from canary.protocols.echo import checksum
from fivenines_core.wire.own_faults import OWN_FAULTS
from tests.canary.kinds.connecting import check_of
from tests.dashboards.peers import missing, program

OK = ["ok", True]
NO_REPLY = ["ping_timeout", None]


@pytest.fixture(scope="module")
def results():
    unshare = [program("unshare"), "--map-root-user", "--net"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode:
        missing("this machine allows no network namespaces")
    command = [*unshare, sys.executable, "-m", "tests.canary.kinds.ping_namespace", program("ip", "/usr/sbin/ip")]
    child = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert (child.returncode, child.stderr) == (0, "")
    return json.loads(child.stdout)


@pytest.mark.peer
@pytest.mark.parametrize("socket_type", ["datagram", "raw"])
def test_each_kind_of_host_gets_its_verdict(results, socket_type):
    assert results[socket_type] == {
        "v4": OK,
        "v6": OK,
        "odd size": OK,
        "fragmented": OK,
        "too big": ["connect_failed", "[Errno 90] Message too long"],
        "no network": ["no_network", "[Errno 101] Network is unreachable"],
        "example": ["ok", "ok"],
        "loses first": OK,
        "loses the only one": NO_REPLY,
        "silent": NO_REPLY,
        "unreachable": ["ping_rejected", "host unreachable, reported by 127.0.0.4"],
        "unreachable v6": ["ping_rejected", "host unreachable, reported by ::1"],
        "redirected": OK,
        "wrong payload": NO_REPLY,
        "loops": ["ping_rejected", "time to live exceeded, reported by 127.0.0.7"],
    }


@pytest.mark.peer
def test_a_missing_permission_is_a_configuration_problem(results):
    assert "sysctl -w net.ipv4.ping_group_range=" in results["remedy"]
    assert results["refused later"] in OWN_FAULTS


def test_the_checksum_is_that_of_the_example_in_rfc_1071():
    assert checksum(bytes.fromhex("0001f203f4f5f6f7")) == 0xFFFF - 0xDDF2


@pytest.mark.parametrize("url", ["icmp://2001:db8::1", "icmp://[2001:db8::1]/"])
def test_an_ipv6_address_needs_no_brackets(url):
    assert check_of(url).host == "2001:db8::1"


@pytest.mark.parametrize(("url", "remedy"), [("icmp://a:80", "tcp://HOST:80"), ("icmp://", "icmp://HOST")])
def test_a_wrong_url_is_refused_with_its_remedy(url, remedy):
    with pytest.raises(ValueError, match=remedy):
        check_of(url)
