"""The names under which a listener may be read without a token."""

import socket

import pytest
from aiohttp.test_utils import make_mocked_request

from fivenines_core.io import own_names
from fivenines_core.io.access import AccessPolicy, Token
from fivenines_core.io.responses import RequestRejected

OWN = """
127.0.0.1:8080 10.0.0.5 [::1]:8080 [::ffff:10.0.0.5] localhost LOCALHOST.:80 cfa:8082 box.local box.corp.example
cfa.fivenines.svc:8082 a.cfa.fivenines.svc.cluster.local. mon.example Mon.Example.:443 a.b.team.example
"""
FOREIGN = """
other.example other.example.:8080 127.0.0.1.other.example localhost.other.example box.other.example
cfa.svc.other.example a.svc.cluster.local.other.example mon.example.other.example a.mon.example xmon.example
team.example otherteam.example [other.example] [::1 \udcff.example
"""
POLICY = AccessPolicy(own_names=("mon.example", "*.team.example"))


@pytest.fixture(autouse=True)
def machine(monkeypatch):
    monkeypatch.setattr(socket, "gethostname", lambda: "Box")
    monkeypatch.setattr(own_names, "_full_machine_names", ["box.corp.example"])


def read(host, path="/", **headers):
    request = make_mocked_request("GET", path)
    return request.clone(headers={"Host": host, **headers})


@pytest.mark.parametrize("host", [*OWN.split(), ""])
def test_an_own_name_may_read(host):
    POLICY.check(read(host))


@pytest.mark.parametrize("host", FOREIGN.split(), ids=ascii)
def test_another_name_is_not_an_own_one(host):
    assert not own_names.is_own_name(host, POLICY.own_names)


def test_the_refusal_names_the_setting_whatever_a_page_claims_to_have_forwarded():
    with pytest.raises(RequestRejected, match=r"other\.example.*allowed_hosts"):
        POLICY.check(read("other.example", **{"X-Forwarded-Host": "mon.example"}))


def test_health_tokens_and_tls_work_under_any_name(tmp_path):
    (tmp_path / "token").write_text("secret")
    token, request = Token("token", tmp_path / "token"), read("other.example", Authorization="Bearer secret")
    AccessPolicy(read=token).check(request)
    AccessPolicy(write=token).check(request)
    AccessPolicy(own_names=("*",)).check(request)
    POLICY.check(read("other.example", "/ready"))
    POLICY.check(read("other.example").clone(scheme="https"))
    with pytest.raises(RequestRejected, match="allowed_hosts"):
        AccessPolicy(write=token).check(read("other.example", Authorization="Bearer guess"))
