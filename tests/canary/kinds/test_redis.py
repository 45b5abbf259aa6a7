"""Redis checks, and TCP dialogues with Redis, against a real server."""

import contextlib
from types import SimpleNamespace
from urllib.parse import quote

import pytest
import redis

from fivenines_core.wire.own_faults import OWN_FAULTS
from tests.canary.kinds.connecting import check_of, issue, probe, reason, serving
from tests.canary.kinds.examples import checks_in, example, quoted, reasons_in
from tests.canary.kinds.servers import PASSWORD, redis_server
from tests.ports import free_port

pytestmark = pytest.mark.peer


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder, port, tls_port = tmp_path_factory.mktemp("redis"), free_port(), free_port()
    issued = issue(folder, "cache", issue(folder, "ca"))
    tls = ("--tls-port", tls_port, "--tls-cert-file", issued.file, "--tls-key-file", issued.key_file)
    with (
        redis_server(folder, port, "--requirepass", PASSWORD, *tls, "--tls-auth-clients", "no"),
        redis.Redis("127.0.0.1", port, password=PASSWORD, protocol=2) as admin,
    ):
        url = f"redis://:{quote(PASSWORD, safe='')}@127.0.0.1:{port}"
        yield SimpleNamespace(url=url, port=port, tls_port=tls_port, folder=folder, admin=admin)


def add_user(server, name, *rules):
    server.admin.execute_command("ACL", "SETUSER", name, "on", f">{PASSWORD}", *rules)


@contextlib.contextmanager
def configured(server, name, value):
    before = server.admin.config_get(name)[name]
    server.admin.config_set(name, value)
    try:
        yield
    finally:
        server.admin.config_set(name, before)


def test_the_example_passes(server, monkeypatch):
    monkeypatch.chdir(server.folder)
    monkeypatch.setenv("REDIS_PASSWORD", PASSWORD)
    (server.folder / "redis_password").write_text(PASSWORD)
    add_user(server, "monitor", "~fivenines:*", "+set", "+get", "+del", "+select")
    addresses = {"cache": f"127.0.0.1:{server.port}", "secure_cache": f"localhost:{server.tls_port}"}
    assert reasons_in(example("databases.md", "Redis"), **addresses) == ["ok"] * 4


@pytest.mark.parametrize(
    ("settings", "expected", "response"),
    [
        ({"expect": "PONG"}, "ok", ""),
        ({"command": "ECHO 'two words'", "expect": "two words"}, "ok", ""),
        ({"command": "EXISTS nothing", "expect": True}, "value_mismatch", "0"),
        ({"command": "GET nothing", "expect": ""}, "value_mismatch", ""),
        ({"command": "ROLE", "expect_pattern": "^master\n"}, "ok", ""),
        ({"command": ["NOPE", PASSWORD]}, "query_failed", "'***'"),
        ({"password": "wrong"}, "login_refused", "invalid username-password pair"),
        ({"password": None}, "login_refused", "Authentication required"),
        ({"db": 99}, "query_failed", "DB index is out of range"),
    ],
)
def test_a_failure_has_its_reason_and_the_servers_message(server, settings, expected, response):
    trace = probe(server.url, **settings)
    assert reason(trace) == expected
    assert response in quoted(trace)


def test_the_certificate_is_verified_at_a_configured_address(server):
    settings = {
        "password": PASSWORD,
        "addresses": [f"127.0.0.1:{server.tls_port}"],
        "ca_file": server.folder / "ca.pem",
    }
    traces = [probe(f"rediss://{name}.test", **settings) for name in ("cache", "other")]
    assert [reason(trace) for trace in traces] == ["ok", "certificate_wrong_host"]


def test_a_written_key_is_deleted_or_else_expires(server):
    assert reason(probe(server.url, write=True)) == "ok"
    assert server.admin.keys() == []
    add_user(server, "keeper", "~*", "+set", "+get")
    assert reason(probe(server.url, write=True, username="keeper")) in OWN_FAULTS
    (key,) = server.admin.keys("fivenines:az1:canary-1:it:*")
    assert 0 < server.admin.ttl(key) <= 120
    server.admin.delete(key)


def test_a_replica_fails_only_writes(server):
    server.admin.replicaof("127.0.0.1", free_port())
    try:
        assert [reason(probe(server.url, write=write)) for write in (False, True)] == ["ok", "read_only"]
        with configured(server, "replica-serve-stale-data", "no"):
            assert reason(probe(server.url, command="GET a")) == "not_ready"
    finally:
        server.admin.replicaof("NO", "ONE")


@pytest.mark.parametrize(
    ("name", "value", "expected", "response"),
    [("maxmemory", 1, "query_failed", "used memory"), ("min-replicas-to-write", 1, "read_only", "replicas")],
)
def test_a_server_that_refuses_writes_fails(server, name, value, expected, response):
    with configured(server, name, value):
        trace = probe(server.url, write=True)
    assert (reason(trace), response in quoted(trace)) == (expected, True)


@pytest.mark.parametrize(
    ("reply", "expected"),
    [
        (b"-ERR max number of clients reached\r\n", "too_many_connections"),
        (b"-LOADING Redis is loading the dataset in memory\r\n", "not_ready"),
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "protocol_error"),
        (b"$x\r\n", "protocol_error"),
        (b"", "connection_closed"),
    ],
)
def test_a_reply_to_the_login_has_its_reason(reply, expected):
    with serving(lambda sock: sock.recv(4096) and sock.sendall(reply)) as port:
        assert reason(probe(f"redis://:word@127.0.0.1:{port}")) == expected


def test_a_dialogue_logs_in_and_hides_the_password(server):
    talk = [{"send": f"AUTH {PASSWORD}\r\n", "expect": r"^\+OK$"}, {"send": "PING\r\n", "expect": "PONG"}]
    settings = {"tls": True, "ca_file": server.folder / "ca.pem"}
    assert reason(probe(f"tcp://localhost:{server.tls_port}", talk=talk, **settings)) == "ok"
    talk[1] = {"send": f"ECHO {PASSWORD}\r\nQUIT\r\n", "expect": "PONG"}
    trace = probe(f"tcp://127.0.0.1:{server.port}", talk=talk)
    assert (reason(trace), quoted(trace)) == ("answer_mismatch", "$13 *** +OK")


def test_numbers_in_a_command_and_a_password_stay_as_written():
    (check,) = checks_in("services: {a: [{url: 'redis://h', password: 0012, command: [ZCOUNT, z, 1.10, 2]}]}")
    assert (check.password, check.command) == ("0012", ("ZCOUNT", "z", "1.10", "2"))


def test_only_known_commands_count_as_reading():
    settings = ({}, {"command": "llen a"}, {"command": "INCR a"}, {"write": True})
    assert [check_of("redis://h", **each).may_write for each in settings] == [False, False, True, True]
