"""TCP dialogues, against a real SMTP server and scripted ones."""

import asyncio
import queue

import pytest
import uvloop
from aiosmtpd.smtp import SMTP
from hypothesis import given
from hypothesis import strategies as st

from canary.patterns.match import search_here
from canary.protocols.dialogue import Dialogue, TalkStep
from tests.canary.kinds.connecting import attempts, check_of, issue, over_tls, probe, reason, serving
from tests.canary.kinds.examples import checks_in, example, quoted


@pytest.mark.parametrize(("days", "expected"), [(80, "ok"), (-1, "certificate_expired")])
def test_the_example_holds_a_dialogue_with_a_mail_server(tmp_path, days, expected):
    root = issue(tmp_path, "ca")
    context = issue(tmp_path, "mail", root, days).server_context()

    async def scenario(other):
        def session():
            return SMTP(None, hostname="mail.test", tls_context=context)

        async with await asyncio.get_running_loop().create_server(session, "127.0.0.1", 0) as server:
            text = example("network.md", "TCP") + f"defaults: {{ca_file: {root.file}}}"
            checks = checks_in(text, ssh=other, cache=other, mail=f"localhost:{server.sockets[0].getsockname()[1]}")
            return [(await attempts(check))[0] for check in checks]

    with serving(lambda sock: (sock.sendall(b"SSH-2.0-test\r\n+PONG\r\n"), sock.recv(99))) as port:
        ssh, cache, mail = uvloop.run(scenario(f"127.0.0.1:{port}"))
    assert [reason(ssh), reason(cache), reason(mail)] == ["ok", "ok", expected]
    assert (mail.failed_step or "").partition(",")[0] == ("" if expected == "ok" else "step 3")
    assert (mail.certificate_days is not None) == (expected == "ok")


@pytest.mark.parametrize("tls", [False, True])
def test_groups_and_bytes_are_sent_even_by_the_last_step(tmp_path, tls):
    received = queue.Queue()

    def handle(sock):
        sock.sendall(b"NOTICE\r\nPING :abc\r\nlogin: ")
        received.put(sock.makefile("rb").read(14))

    talk = [{"expect": "^PING :(?P<id>.)(.*)$"}, {"expect_bytes": "login: "}, {"send": "PONG {{id}} {{2}}\r\n"}]
    with serving(over_tls(issue(tmp_path, "irc").server_context(), handle) if tls else handle) as port:
        trace = probe(f"tcp://127.0.0.1:{port}", talk=[*talk, {"send_hex": "00 d2 ff"}], tls=tls, verify=False)
        assert (reason(trace), received.get(timeout=60)) == ("ok", b"PONG a bc\r\n\0\xd2\xff")


@pytest.mark.parametrize(
    ("reply", "second", "expected", "response"),
    [
        (b"220 hi\n250 ok", {"expect": "^250 ok$"}, "ok", ""),
        (b"220 hi\n", {"expect": "^220"}, "connection_closed", ""),
        (b"220 hi\n554 no\n", {"expect": "^250"}, "answer_mismatch", "554 no"),
        (b"220 hi\nNS", {"expect_bytes": "S"}, "answer_mismatch", "NS"),
        (b"220 hi\n" + b"no\n" * 30_000 + b"250\n", {"expect": "^250"}, "answer_mismatch", "no no"),
    ],
    ids=["last line", "consumed", "wrong line", "wrong bytes", "endless"],
)
def test_each_step_sees_only_what_follows_the_last_match(reply, second, expected, response):
    with serving(lambda sock: sock.sendall(reply)) as port:
        trace = probe(f"tcp://127.0.0.1:{port}", talk=[{"expect": "^220"}, second])
    assert reason(trace) == expected
    assert quoted(trace).startswith(response)


@pytest.mark.parametrize(("reply", "expected"), [(b"554 no\n", "answer_mismatch"), (b"", "deadline")])
def test_at_the_deadline_a_wrong_reply_differs_from_none(reply, expected):
    with serving(lambda sock: (sock.sendall(reply), sock.recv(1))) as port:
        for seconds in (0.1, 1, 20):  # a busy machine needs longer to get that far
            trace = probe(f"tcp://127.0.0.1:{port}", seconds, talk=[{"expect": "^220"}])
            if trace.failed_step and trace.body == reply:
                break
    assert reason(trace) == expected


@pytest.mark.slow
@given(st.sets(st.integers(1, 22)))
def test_a_match_does_not_depend_on_how_the_reply_is_split(cuts):
    reply, dialogue, step = b"250\x2d1\r\n2501\r\n250 22\r\nrest", Dialogue(), TalkStep(expect=r"^250(?: (\d+))?$")
    for start, end in zip([0, *sorted(cuts)], [*sorted(cuts), len(reply)], strict=True):
        dialogue.unread += reply[start:end]
        if asyncio.run(dialogue.consume(step, search_here, has_ended=False)):
            break
    assert dialogue.message(TalkStep(send="{{1}}")) == b"22"


@pytest.mark.parametrize(
    ("settings", "remedy"),
    [
        ({"talk": [{}]}, "needs send, expect"),
        ({"talk": [{"send": "{{1}}", "expect": "(a)"}]}, "no earlier expect"),
        ({"talk": [{"starttls": True}], "tls": True}, "only once"),
        ({"talk": [{"expect": "a"}], "send": "b"}, "in its steps"),
        ({"talk": [{"expect": "OK\r\n"}]}, "one line"),
        ({"talk": [{"send_hex": "0"}]}, "pairs"),
    ],
)
def test_a_dialogue_that_cannot_work_is_refused(settings, remedy):
    with pytest.raises(ValueError, match=remedy):
        check_of("tcp://host:1", **settings)
