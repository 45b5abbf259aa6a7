"""PostgreSQL checks against a real server, healthy and broken."""

import asyncio
import contextlib
import shutil
import time
from urllib.parse import quote

import pytest
import uvloop

from fivenines.config import ConfigError
from fivenines_core.wire.own_faults import OWN_FAULTS
from tests.canary.kinds.connecting import attempts, check_of, probe, reason, serving, started
from tests.canary.kinds.examples import checks_in, example, quoted, reasons_in
from tests.canary.kinds.servers import PASSWORD, postgres_server
from tests.dashboards.peers import program
from tests.ports import free_port

pytestmark = pytest.mark.peer
SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'monitor'"


@pytest.fixture(scope="module")
def server():
    with postgres_server() as server:
        yield server


@pytest.fixture
def url(server):
    yield f"postgres://monitor:{quote(PASSWORD, safe='')}@127.0.0.1:{server.port}/shop"
    wait_for(lambda: server.sql(SESSIONS) == "0")


def wait_for(condition):
    """Wait for something that a correct probe brings about at once, and a leak never."""
    for _ in range(3000):
        if condition():
            return
        time.sleep(0.02)
    pytest.fail("it never happened")


@contextlib.contextmanager
def changed(server, change, undo):
    server.sql(change)
    try:
        yield
    finally:
        server.sql(undo)


@contextlib.contextmanager
def configured(server, setting, value):
    def apply(statement, is_set):
        server.sql(statement)
        server.sql("SELECT pg_reload_conf()")
        wait_for(lambda: (server.sql(f"SHOW {setting}") == value) == is_set)

    apply(f"ALTER SYSTEM SET {setting} = '{value}'", True)
    try:
        yield
    finally:
        apply(f"ALTER SYSTEM RESET {setting}", False)


def test_the_example_passes(server, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("DB_PASSWORD", PASSWORD)
    (tmp_path / "db_password").write_text(f"{PASSWORD}\n")
    shutil.copy(server.folder / "ca.pem", tmp_path)
    server.sql("CREATE TABLE orders (shipped bool); GRANT SELECT ON orders TO monitor")
    with changed(server, example("databases.md", "PostgreSQL", "sql"), "DROP TABLE fivenines_canary"):
        assert reasons_in(example("databases.md", "PostgreSQL"), db=f"localhost:{server.port}") == ["ok"] * 3


@pytest.mark.parametrize(
    ("settings", "expected", "response"),
    [
        ({}, "ok", ""),
        ({"query": "SELECT 2.50", "expect": 2.5}, "ok", ""),
        ({"query": "SELECT pg_is_in_recovery()", "expect": False}, "ok", ""),
        ({"query": "SELECT interval '1 min'", "expect": "< 30"}, "value_mismatch", "60.0"),
        ({"query": "SELECT NULL", "expect": "< 30"}, "value_mismatch", ""),
        ({"query": "SELECT 1 WHERE false", "expect_pattern": ""}, "value_mismatch", ""),
        ({"query": "SHOW server_version", "expect_pattern": r"^\d"}, "ok", ""),
        ({"query": "SELECT * FROM gone"}, "query_failed", 'relation "gone" does not exist'),
        ({"query": "SELECT $1::int"}, "query_failed", "expects 1 argument"),
        ({"query": "CREATE TABLE t ()"}, "query_failed", "in a read-only transaction"),
        ({"query": f"SELECT '{PASSWORD}'::int"}, "query_failed", 'type integer: "***"'),
        ({"query": "SELECT pg_terminate_backend(pg_backend_pid())"}, "connection_closed", ""),
        ({"password": "wrong"}, "login_refused", "password authentication failed"),
        ({"database": "gone"}, "login_refused", 'database "gone" does not exist'),
    ],
)
def test_a_failure_has_its_reason_and_the_servers_message(url, settings, expected, response):
    trace = probe(url, **settings)
    assert reason(trace) == expected
    assert response in quoted(trace)


def test_a_password_in_the_environment_is_not_sent(server, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", PASSWORD)
    assert reason(probe(f"postgres://monitor@127.0.0.1:{server.port}/shop")) == "login_refused"


@pytest.mark.parametrize(
    ("sslmode", "host", "has_ca", "expected"),
    [
        ("disable", "db.test", False, "ok"),
        ("prefer", "other.test", False, "ok"),
        ("require", "other.test", False, "ok"),
        ("verify-ca", "other.test", True, "ok"),
        ("verify-ca", "db.test", False, "certificate_unknown_ca"),
        ("verify-full", "db.test", True, "ok"),
        ("verify-full", "other.test", True, "certificate_wrong_host"),
        (None, "other.test", True, "certificate_wrong_host"),
    ],
)
def test_tls_modes_at_a_configured_address(server, url, *, sslmode, host, has_ca, expected):
    parameters = [f"sslmode={sslmode}"] * bool(sslmode) + [f"sslrootcert={server.folder}/ca.pem"] * has_ca
    query = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
    named = f"{url.replace('127.0.0.1', host)}?{'&'.join(parameters)}"
    trace = probe(named, addresses=["127.0.0.1"], query=query, expect=sslmode != "disable")
    assert (reason(trace), trace.address) == (expected, f"127.0.0.1:{server.port}")
    assert (trace.certificate_days is not None) == (expected == "ok" and sslmode != "disable")


def test_it_connects_through_a_proxy(url):
    port = free_port()
    with started([program("microsocks"), "-i", "127.0.0.1", "-p", str(port)], port):
        assert reason(probe(url, proxy=f"socks5://127.0.0.1:{port}")) == "ok"
    assert reason(probe(url, proxy=f"socks5://127.0.0.1:{port}")) == "proxy_unreachable"


def test_overlapping_writes_create_the_table_and_leave_no_row(server, url):
    async def overlap():
        return await asyncio.gather(*(attempts(check_of(url, write=True, table="public.first")) for _ in range(8)))

    assert [reason(trace) for (trace,) in uvloop.run(overlap())] == ["ok"] * 8
    assert server.sql("SELECT count(*) FROM first") == "0"


def test_a_write_removes_only_its_own_expired_rows(server, url):
    assert reason(probe(url, write=True, table="shared")) == "ok"
    server.sql(
        "INSERT INTO shared VALUES ('az1:canary-1:it', 'expired', now()), ('az2:canary-1:it', 'other', now()), "
        "('az1:canary-1:it', 'running', now() + '1 h')"
    )
    assert reason(probe(url, write=True, table="shared")) == "ok"
    assert server.sql("SELECT token FROM shared ORDER BY 1").split() == ["other", "running"]


def test_a_lost_write_fails(server, url):
    assert reason(probe(url, write=True, table="lossy")) == "ok"
    server.sql("CREATE FUNCTION lose() RETURNS trigger AS 'BEGIN RETURN NULL; END' LANGUAGE plpgsql")
    server.sql("CREATE TRIGGER lose BEFORE INSERT ON lossy FOR EACH ROW EXECUTE FUNCTION lose()")
    assert reason(probe(url, write=True, table="lossy")) == "write_not_read_back"


def test_a_read_only_server_fails_only_writes(server, url):
    with changed(server, "ALTER USER monitor SET default_transaction_read_only = on", "ALTER USER monitor RESET ALL"):
        assert [reason(probe(url, write=write)) for write in (False, True)] == ["ok", "read_only"]


def test_a_missing_right_to_write_is_no_outage(server, url):
    server.sql("CREATE SCHEMA closed")
    assert reason(probe(url, write=True, table="closed.canary")) in OWN_FAULTS


def test_a_refusal_over_tls_is_a_verdict_on_the_event_loop_of_commands(url):
    traces = asyncio.run(attempts(check_of(url, database="gone"), count=5))
    assert set(map(reason, traces)) == {"login_refused"}


def test_a_full_server_is_named(server, url):
    with changed(server, "ALTER USER monitor CONNECTION LIMIT 0", "ALTER USER monitor CONNECTION LIMIT -1"):
        assert reason(probe(url)) == "too_many_connections"


def test_a_commit_that_waits_for_a_replica_is_cancelled_on_the_server(server, url, monkeypatch):
    """Neither a timeout on the server nor a closed connection ends that wait."""
    monkeypatch.setattr("canary.protocols.postgres_client.HANG_UP_SECONDS", 60)
    assert reason(probe(url, write=True, table="waiting")) == "ok"

    async def cancel_while_waiting():
        # The first commits may pass, until all of the server's processes have the new setting.
        task = asyncio.create_task(attempts(check_of(url, write=True, table="waiting"), count=1000))
        await asyncio.to_thread(wait_for, lambda: server.sql(f"{SESSIONS} AND wait_event = 'SyncRep'") == "1")
        task.cancel()
        await asyncio.wait({task})
        assert asyncio.all_tasks() == {asyncio.current_task()}

    with configured(server, "synchronous_standby_names", "gone"):
        uvloop.run(cancel_while_waiting())
        wait_for(lambda: server.sql(SESSIONS) == "0")


def test_a_slow_query_ends_at_the_deadline(url):
    assert reason(probe(url, 0.3, query="SELECT pg_sleep(3600)")) in ("deadline", "connect_timeout")


@pytest.mark.parametrize(
    ("reply", "sslmode", "expected"),
    [
        (b"N", "require", "starttls_refused"),
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "prefer", "protocol_error"),
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "disable", "connection_closed"),
        (b"R\0\0\0\x08\0\0\0\x63", "disable", "protocol_error"),
        (b"", "prefer", "connection_closed"),
    ],
)
def test_a_server_of_another_kind_fails(reply, sslmode, expected):
    with serving(lambda sock: sock.recv(4096) and sock.sendall(reply)) as port:
        assert reason(probe(f"postgres://127.0.0.1:{port}", sslmode=sslmode)) == expected


@pytest.mark.parametrize(
    ("check", "remedy"),
    [
        ("postgres://me:hunter2/x@db/shop", "%2F"),
        ("postgres://me:12/hunter2@db/shop", "%2F"),
        ("postgres://me:hunter2#@db/shop", "%23"),
        ("postgres://me:hunter2@a,b/shop", "one host"),
        ("postgres://me:hunter2@db/shop?options=x", "only these parameters"),
        ("{url: 'postgres://me:hunter2@db', expect: 1}", "add a query"),
        ("{url: 'postgres://me:hunter2@db', query: x, expect: '< 30s'}", "without a unit"),
        ("{url: 'postgres://me:hunter2@db', table: 'a; b'}", "SCHEMA.TABLE"),
        ("{url: 'postgres://me:hunter2@db', password_file: x}", "two passwords"),
    ],
)
def test_a_mistake_is_named_without_the_password(check, remedy):
    with pytest.raises(ConfigError, match=remedy) as error:
        checks_in(f"services:\n  db:\n    - {check}")
    assert "hunter2" not in str(error.value)
