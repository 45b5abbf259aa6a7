"""DNS checks: transports, servers by name, and patterns."""

import contextlib
import socketserver
import threading
from types import SimpleNamespace

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rrset
import pytest
import uvloop

from tests.canary.kinds.connecting import attempts, check_of, issue, over_tls, probe, reason, serving
from tests.canary.kinds.examples import example, reasons_in
from tests.canary.world import dns_server
from tests.ports import free_port

RECORDS = [
    dns.rrset.from_text("shop.example.", 60, "IN", "A", "192.0.2.10", "192.0.2.11"),
    dns.rrset.from_text("shop.example.", 60, "IN", "MX", "10 mx1.shop.example."),
    dns.rrset.from_text("10.2.0.192.in-addr.arpa.", 60, "IN", "PTR", "shop.example."),
    dns.rrset.from_text("version.bind.", 0, "CH", "TXT", "9.18"),
]


def respond(wire, transport, seen):
    query = dns.message.from_wire(wire)
    (question,), response = query.question, dns.message.make_response(query)
    seen.append((transport, bool(query.flags & dns.flags.RD)))
    named = [rrset for rrset in RECORDS if (rrset.name, rrset.rdclass) == (question.name, question.rdclass)]
    response.answer = [rrset for rrset in named if question.rdtype in (rrset.rdtype, dns.rdatatype.ANY)]
    response.authority = [dns.rrset.from_text("example.", 60, "IN", "NS", "ns.example.")]
    response.set_rcode(dns.rcode.NOERROR if named else dns.rcode.NXDOMAIN)
    return response


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder, seen = tmp_path_factory.mktemp("dns"), []

    def stream(sock, transport="tcp"):
        reader = sock.makefile("rb")
        sock.sendall(respond(reader.read(int.from_bytes(reader.read(2))), transport, seen).to_wire(prepend_length=True))

    def datagram(request, client, _):
        request[1].sendto(respond(request[0], "udp", seen).to_wire(), client)

    context, port = issue(folder, "ns", issue(folder, "ca")).server_context(), free_port()
    with contextlib.ExitStack() as stack:
        for listener in (
            socketserver.UDPServer(("127.0.0.1", port), datagram),
            socketserver.TCPServer(("127.0.0.1", port), lambda sock, *_: stream(sock)),
        ):
            threading.Thread(target=stack.enter_context(listener).serve_forever, args=[0.01], daemon=True).start()
            stack.callback(listener.shutdown)
        tls_port = stack.enter_context(serving(over_tls(context, lambda sock: stream(sock, "tls"))))
        yield SimpleNamespace(name=f"localhost:{port}", tls_name=f"localhost:{tls_port}", folder=folder, seen=seen)


def test_the_example_passes(server):
    assert reasons_in(example("network.md", "DNS"), ns=server.name) == ["ok"] * 3


@pytest.mark.parametrize(
    ("settings", "detail"),
    [
        ({"answers": {"all": r"^shop\.example\.\t60\tIN\tA\t192\.0\.2\.1\d$"}}, None),
        ({"answers": {"all": "10$"}}, "A 192.0.2.11 is not like /10$/"),
        ({"answers": {"any": ["10$", "11$"]}}, None),
        ({"answers": {"any": ["10$", "12$"]}}, "nothing like /12$/ among A 192.0.2.1"),
        ({"answers": {"none": "11$"}}, "A 192.0.2.11 is like /11$/"),
        ({"type": "txt", "min_answers": 0, "answers": {"none": "."}}, None),
        ({"type": "TXT", "min_answers": 0, "answers": {"all": "."}}, "nothing like /./ among none"),
        ({"authority": {"all": r"\tNS\tns\."}}, None),
        ({"additional": {"any": "."}}, "additional: nothing like"),
        ({"type": "ANY", "min_answers": 3}, None),
        ({"type": "PTR", "query": "192.0.2.10", "expect": "shop.example."}, None),
        ({"type": "TXT", "query": "version.bind", "query_class": "CH"}, None),
        ({"query": "gone.example", "expect_rcode": ["NOERROR", "NXDOMAIN"]}, None),
        ({"expect_rcode": ["REFUSED", "NXDOMAIN"]}, "NOERROR, expected REFUSED or NXDOMAIN"),
    ],
)
def test_records_are_compared(server, settings, detail):
    verdict = probe("dns://shop.example", server=server.name, **settings).verdict
    assert verdict is None if detail is None else verdict.detail.startswith(detail)


@pytest.mark.parametrize(("transport", "recursion"), [("udp", True), ("tcp", False), ("tls", True)])
def test_only_the_chosen_transport_is_used(server, transport, recursion):
    server.seen.clear()
    settings = {"transport": transport, "recursion": recursion, "ca_file": server.folder / "ca.pem"}
    trace = probe("dns://shop.example", server=server.tls_name if transport == "tls" else server.name, **settings)
    assert (reason(trace), server.seen) == ("ok", [(transport, recursion)])


def test_tls_verifies_the_server_and_has_its_own_port(server):
    assert reason(probe("dns://shop.example", server=server.tls_name, transport="tls")) == "certificate_unknown_ca"
    assert check_of("dns://shop.example", server="ns.example", transport="tls").server == "ns.example:853"


@pytest.mark.parametrize("transport", ["udp", "tcp"])
def test_a_closed_port_is_an_unreachable_server(transport):
    trace = probe("dns://shop.example", server=f"127.0.0.1:{free_port()}", transport=transport)
    assert reason(trace) == "dns_unreachable"


def test_a_server_whose_name_does_not_resolve_is_not_taken_for_the_response():
    async def scenario():
        async with dns_server() as resolver:
            resolver.mode = "nxdomain"
            check = check_of("dns://old.example", server="ns.example", expect_rcode="NXDOMAIN")
            return (await attempts(check, name_server=resolver.port))[0].verdict

    verdict = uvloop.run(scenario())
    assert (verdict.reason, "ns.example" in verdict.detail) == ("dns_unreachable", True)
