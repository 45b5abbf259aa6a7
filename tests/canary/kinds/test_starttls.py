"""The tls check of servers that begin in plain text."""

import asyncio
import glob
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from aiosmtpd.smtp import SMTP

from tests.canary.kinds.connecting import attempts, check_of, issue, over_tls, probe, reason, serving, started
from tests.dashboards.peers import program
from tests.ports import free_port


@pytest.mark.parametrize(("days", "expected"), [(3, "ok"), (-1, "certificate_expired"), (None, "starttls_refused")])
async def test_starttls_works_with_smtp(tmp_path, days, expected):
    mail = issue(tmp_path, "mail", days=days or 1)
    context = mail.server_context() if days else None
    server = await asyncio.get_running_loop().create_server(
        lambda: SMTP(None, hostname="mail.test", tls_context=context), "127.0.0.1", 0
    )
    async with server:
        url = f"tls://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        (trace,) = await attempts(check_of(url, starttls="smtp", ca_file=mail.file))
    assert (reason(trace), trace.warning is not None) == (expected, expected == "ok")


@pytest.mark.parametrize(
    ("protocol", "greeting", "command", "reply", "detail"),
    [
        ("imap", b"* OK [CAPABILITY IMAP4rev1] ready\r\n", b"A1 STARTTLS\r\n", b"* CAPABILITY x\r\nA1 ok go\r\n", None),
        ("imap", b"* OK ready\r\n", b"A1 STARTTLS\r\n", b"A1 BAD no\x1b TLS\r\n", "STARTTLS: A1 BAD no TLS"),
        ("imap", b"* BYE busy\r\n", b"", b"", "greeting: * BYE busy"),
        ("pop3", b"+OK ready\r\n", b"STLS\r\n", b"+OK go\r\n", None),
        ("pop3", b"+OK ready\r\n", b"STLS\r\n", b"-ERR no\r\n", "STLS: -ERR no"),
        ("smtp", b"554-sorry\r\n554 no service\r\n", b"", b"", "greeting: 554 no service"),
        ("smtp", b"220-more\r\n" * 4000, b"", b"", "greeting: the reply is too long"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_starttls_follows_each_protocols_dialogue(tmp_path, *, protocol, greeting, command, reply, detail):
    mail = issue(tmp_path, "mail")

    def handle(sock):
        sock.sendall(greeting)
        if sock.recv(4096) == command:
            sock.sendall(reply)
            over_tls(mail.server_context())(sock)

    with serving(handle) as port:
        trace = probe(f"tls://127.0.0.1:{port}", starttls=protocol, ca_file=mail.file)
    assert (reason(trace), trace.verdict and trace.verdict.detail) == ("starttls_refused" if detail else "ok", detail)


@pytest.mark.slow
def test_a_greeting_without_starttls_is_a_failed_handshake(tmp_path):
    with serving(lambda sock: (sock.sendall(b"220 ready\r\n"), sock.recv(4096), sock.recv(4096))) as port:
        check = check_of(f"tls://127.0.0.1:{port}", ca_file=issue(tmp_path, "mail").file)
        assert {reason(trace) for trace in asyncio.run(attempts(check, 20))} == {"tls_error"}


def test_the_protocol_sets_the_default_port():
    assert [check_of("tls://mail.test", starttls=name).port for name in ("smtp", "postgres", None)] == [25, 5432, 443]


@pytest.mark.peer
@pytest.mark.slow
def test_starttls_works_with_postgres():
    initdb = Path(program("initdb", *glob.glob("/usr/lib/postgresql/*/bin/initdb"))).resolve()  # noqa: PTH207
    user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL refuses root
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        db = issue(folder, "db", days=3)
        db.key_file.chmod(0o600)
        for path in (folder, db.file, db.key_file) if user else ():
            shutil.chown(path, user)
        options = {"user": user, "cwd": folder}
        subprocess.run([initdb, "--no-sync", "data"], check=True, capture_output=True, **options)
        traces = {}
        for tls in ("on", "off"):
            port = free_port()
            command = [initdb.with_name("postgres"), "-D", "data", "-k", "", "-h", "127.0.0.1", "-p", str(port), "-F"]
            command += [f"--ssl={tls}", f"--ssl_cert_file={db.file}", f"--ssl_key_file={db.key_file}"]
            with started(command, port, **options):
                traces[tls] = probe(f"tls://127.0.0.1:{port}", starttls="postgres", ca_file=db.file)
    assert (reason(traces["on"]), traces["on"].warning.reason) == ("ok", "certificate_expires_soon")
    assert traces["off"].verdict.detail == "SSLRequest: the server has TLS turned off"
