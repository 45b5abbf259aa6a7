"""A TCP check leaves a server that speaks first as its client would, and treats all others as before."""

import asyncio
import contextlib
import socket
import struct
from time import monotonic

import pytest

from canary.protocols import greetings
from fivenines_core.wire.own_faults import OWN_FAULTS
from tests.canary.kinds.connecting import attempts, check_of, reason, runner_of


def packet(number, payload):
    return struct.pack("<I", len(payload) | number << 24) + payload


def error(code, message, number=0):
    return packet(number, b"\xff" + struct.pack("<H", code) + message)


GREETING = packet(0, b"\x0a9.6.0\0\x08\0\0\0" + b"challeng\0" + bytes(18) + b"echallengech\0caching_sha2_password\0")
DENIED = error(1045, b"#28000Access denied", 2)


@pytest.fixture(autouse=True)
def patient(monkeypatch):
    """Wait for a reply even on a busy machine."""
    monkeypatch.setattr(greetings, "MAX_WAIT_SECONDS", 30)


@contextlib.asynccontextmanager
async def server_that_says(*scripts):
    """Yield a URL, and a queue of what each client sent. A script has a connection's greeting and its replies."""
    conversations, remaining = asyncio.Queue(), iter(scripts)

    async def serve(reader, writer):
        heard = []
        with contextlib.closing(writer), contextlib.suppress(OSError):
            for message in next(remaining):
                writer.write(message)
                if received := await reader.read(4096):
                    heard.append(received)
        conversations.put_nowait(heard)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        yield f"tcp://127.0.0.1:{server.sockets[0].getsockname()[1]}", conversations


async def converse(*script, **settings):
    """Probe once, and return the trace and what the server heard."""
    async with server_that_says(script) as (url, conversations):
        [trace] = await attempts(check_of(url, **settings))
        return trace, await conversations.get()


@pytest.mark.parametrize("settings", [{}, {"expect": r"9\.6"}, {"talk": [{"expect": "^"}]}])
async def test_mysql_gets_a_whole_login(settings):
    trace, [login] = await converse(GREETING, DENIED, **settings)
    assert reason(trace) == "ok"
    assert login == packet(1, login[4:])
    assert login[36:].startswith(b"fivenines\0\0")


@pytest.mark.parametrize(("method", "length"), [(b"caching_sha2_password", 0), (b"client_ed25519", 64)])
async def test_a_switch_of_the_login_method_is_answered(method, length):
    _, [_, proof] = await converse(GREETING, packet(2, b"\xfe" + method + b"\0challenge"), DENIED)
    assert proof == packet(3, bytes(length))


async def test_an_accepted_login_is_ended():
    _, [_, last] = await converse(GREETING, packet(2, bytes(7)))
    assert last == packet(0, b"\x01")


@pytest.mark.parametrize(
    ("code", "expected"), [(1130, "ok"), (1129, "host_blocked"), (1040, "too_many_connections"), (1135, "not_ready")]
)
async def test_an_error_in_place_of_the_greeting(code, expected):
    trace, heard = await converse(error(code, b"Not now"))
    assert (reason(trace), heard) == (expected, [])
    assert trace.attributes == (None if expected == "ok" else {"body": "Not now"})
    assert (expected in OWN_FAULTS) == (code == 1129)


async def test_a_check_that_sends_something_speaks_for_itself():
    _, heard = await converse(GREETING, DENIED, talk=[{"expect": "^"}, {"send": "mine"}])
    assert heard == [b"mine"]


@pytest.mark.parametrize(
    ("greeting", "expected"),
    [
        (b"220 mail.example ESMTP\r\n", [b"QUIT\r\n"]),
        (b"220-mail.example\r\n220 ESMTP\r\n", [b"QUIT\r\n"]),
        (b"220-mail.example ESMTP\r\n", []),
        (b"SSH-2.0-OpenSSH_9.9\r\n", []),
        (b"\xff\xfd\x18\xff\xfd\x20", []),
        (packet(0, b"\xff\xfd\x18"), []),
    ],
)
async def test_other_greetings_pass_and_only_a_whole_one_of_smtp_is_answered(greeting, expected):
    trace, heard = await converse(greeting)
    assert (reason(trace), heard) == ("ok", expected)


async def test_a_server_that_resets_the_connection_still_has_an_open_port():
    def reset(_reader, writer):
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        writer.transport.abort()

    async with await asyncio.start_server(reset, "127.0.0.1", 0) as server:
        [trace] = await attempts(check_of(f"tcp://127.0.0.1:{server.sockets[0].getsockname()[1]}"))
    assert reason(trace) == "ok"


async def test_a_silent_server_is_not_slower_and_is_seldom_waited_for(monkeypatch):
    waits, clock = [], [0.0]
    monkeypatch.setattr(greetings, "monotonic", lambda: clock[0])
    monkeypatch.setattr(greetings, "_wait_seconds", lambda _: waits.append((clock[0], monotonic())) or 0.001)
    async with server_that_says(*[[b""]] * 20) as (url, conversations):
        check = check_of(url)
        with runner_of(check) as runner:
            for turn in range(20):
                clock[0] = 10.0 * turn
                trace, _ = await runner.run(check, turn, monotonic() + 60)
                assert (reason(trace), await conversations.get()) == ("ok", [])
                if waits[-1][0] == clock[0]:
                    assert trace.ended <= waits[-1][1]
    assert [second for second, _ in waits] == [0, 10, 20, 30, 40, 60, 100, 160]


async def test_a_stalled_mysql_finds_a_login_in_each_waiting_connection(monkeypatch):
    async with server_that_says([GREETING, DENIED], [b""], [b""]) as (url, conversations):
        check = check_of(url)
        with runner_of(check) as runner:
            await runner.run(check, 0, monotonic() + 60)
            login = await conversations.get()
            monkeypatch.setattr(greetings, "MAX_WAIT_SECONDS", 0.001)
            for turn in (1, 2):
                trace, _ = await runner.run(check, turn, monotonic() + 60)
                assert (reason(trace), await conversations.get()) == ("ok", login)
