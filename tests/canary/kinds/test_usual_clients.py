"""A check and the usual client (psql, redis-cli, curl) agree about real servers, healthy and broken."""

import contextlib
import os
import subprocess
from urllib.parse import quote

import pytest

from tests.canary.kinds.connecting import nginx, probe, reason, started
from tests.canary.kinds.servers import PASSWORD, postgres_server, redis_server
from tests.dashboards.peers import program
from tests.ports import free_port

pytestmark = [pytest.mark.peer, pytest.mark.slow]
SECRET = quote(PASSWORD, safe="")
SIGNED = "/a|b?ids[]=1|2&c={%7C}"


def assert_both(expected, client, url, *arguments, **settings):
    command = [program(client[0]), *client[1:], url, *arguments]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    trace = probe(url, **settings)
    assert (reason(trace), ran.returncode == 0) == (expected, expected == "ok"), (trace.body, ran.stderr)


def assert_as_psql(expected, url, **settings):
    assert_both(expected, ["psql", "-Xwc", settings.get("query", "SELECT 1")], url, **settings)


@pytest.fixture(scope="module")
def postgres():
    with postgres_server("hostssl all plain,barred all reject\nhostnossl all barred all reject\n") as server:
        server.sql(f"CREATE USER plain PASSWORD '{PASSWORD}'")
        server.sql(f"CREATE USER crowded PASSWORD '{PASSWORD}' CONNECTION LIMIT 0")
        yield server


@pytest.mark.parametrize(
    ("login", "path", "expected"),
    [
        (f"monitor:{SECRET}", "shop", "ok"),
        (f"monitor:{SECRET}", "shop?sslmode=require&channel_binding=require&sslrootcert={}/ca.pem", "ok"),
        (f"monitor:{SECRET}", "gone", "login_refused"),
        ("monitor:wrong", "shop", "login_refused"),
        (f"plain:{SECRET}", "shop", "ok"),
        (f"plain:{SECRET}", "shop?sslmode=require", "login_refused"),
        ("plain:wrong", "shop", "login_refused"),
        ("barred", "shop", "login_refused"),
        (f"crowded:{SECRET}", "shop", "too_many_connections"),
    ],
)
def test_the_postgres_check_agrees_with_psql(postgres, login, path, expected):
    assert_as_psql(expected, f"postgres://{login}@127.0.0.1:{postgres.port}/{path.format(postgres.folder)}")


@contextlib.contextmanager
def pgbouncer(postgres, setting):
    port, folder = free_port(), postgres.folder
    (folder / "users").write_text(f'"monitor" "{PASSWORD}"\n')
    (folder / "pgbouncer.ini").write_text(
        f"[databases]\nshop = host=127.0.0.1 port={postgres.port}\ndown = host=127.0.0.1 port={free_port()}\n"
        f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_file = users\n{setting}\n"
    )
    command = [program("pgbouncer", "/usr/sbin/pgbouncer"), "pgbouncer.ini"]
    with started(command, port, cwd=folder, user="nobody" if os.geteuid() == 0 else None):
        yield port


@pytest.mark.parametrize(
    ("setting", "password", "database", "settings", "expected"),
    [
        ("pool_mode = statement", SECRET, "shop", {}, "ok"),
        ("pool_mode = statement", SECRET, "shop", {"write": True}, "ok"),
        ("pool_mode = transaction", SECRET, "shop", {"query": "SELECT 2"}, "ok"),
        ("", SECRET, "shop", {"query": "SELECT 1 / 0"}, "query_failed"),
        ("", "wrong", "shop", {}, "login_refused"),
        ("", SECRET, "gone", {}, "login_refused"),
        ("max_client_conn = 0", SECRET, "shop", {}, "too_many_connections"),
        ("client_login_timeout = 0.5", SECRET, "down", {}, "not_ready"),
    ],
)
def test_the_postgres_check_agrees_with_psql_behind_pgbouncer(
    postgres, *, setting, password, database, settings, expected
):
    with pgbouncer(postgres, setting) as port:
        assert_as_psql(expected, f"postgres://monitor:{password}@127.0.0.1:{port}/{database}", **settings)


def assert_as_redis_cli(expected, url, command="PING"):
    assert_both(expected, ["redis-cli", "-e", "-u"], url, *command.split(), command=command)


def test_the_redis_check_agrees_with_redis_cli(tmp_path):
    port = free_port()
    url = f"redis://default:{SECRET}@127.0.0.1:{port}/2"
    with redis_server(tmp_path, port, "--requirepass", PASSWORD, "--maxmemory", 1):
        assert_as_redis_cli("ok", url)
        assert reason(probe(url, command="INFO stats", expect_pattern="total_error_replies:0")) == "ok"
        assert_as_redis_cli("query_failed", url, "SET a b")
        assert_as_redis_cli("login_refused", url.replace(SECRET, "wrong"))
    assert_as_redis_cli("connect_refused", url)


def test_the_redis_check_agrees_with_redis_cli_behind_twemproxy(tmp_path):
    port, backend, file = free_port(), free_port(), tmp_path / "proxy.yml"
    file.write_text(f"pool:\n  listen: 127.0.0.1:{port}\n  redis: true\n  servers:\n    - 127.0.0.1:{backend}:1\n")
    url = f"redis://127.0.0.1:{port}"
    command = [program("nutcracker", "/usr/sbin/nutcracker"), "-c", file, "-a", "127.0.0.1", "-s", str(free_port())]
    with started(command, port):
        with redis_server(tmp_path, backend):
            assert_as_redis_cli("ok", url)
            assert_as_redis_cli("ok", url, "GET a")
        assert_as_redis_cli("query_failed", url, "GET a")


def test_the_http_check_agrees_with_curl_on_nginx(tmp_path):
    port, curl = free_port(), ["curl", "-qfsSL", "--noproxy", "*"]
    site = f"""server {{ listen 127.0.0.1:{port};
        location /picky {{ if ($http_accept = "") {{ return 406; }} return 200; }}
        location /moved {{ return 302 "{SIGNED}"; }}
        location /loop {{ return 302 /loop; }}
        location /down {{ proxy_pass http://127.0.0.1:{free_port()}; }}
        location /drop {{ return 444; }}
        location / {{ if ($request_uri = "{SIGNED}") {{ return 200; }} return 403; }} }}"""
    broken = {"loop": "redirect_loop", "down": "unexpected_status", "drop": "connection_closed"}
    with nginx(tmp_path, site, port):
        for path in ("picky", "moved", *broken):
            assert_both(broken.get(path, "ok"), curl, f"http://127.0.0.1:{port}/{path}", follow=True)
