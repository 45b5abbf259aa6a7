"""Look names up while name servers fail in various ways, and print the results as JSON.

It runs in a network and mount namespace of its own, with the real resolver of the system.
"""

import asyncio
import json
import socket
import subprocess
import sys
import threading
from pathlib import Path

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset

from canary.client.dialer import Dialer, proxy_of
from canary.client.resolver import Resolver
from canary.client.trace import AttemptFailed, Trace
from canary.config.connection import ProxySettings
from cfa.config.destinations import Destination, SmtpConfig
from cfa.delivery.sending import known_addresses
from fivenines_core.io import name_servers
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.names import addresses_of, is_probed_from_memory

FIRST, SECOND, TARGET = "10.77.0.2", "10.77.0.3", "10.77.0.11"
PROBE_SECONDS = 4.5
"""Long enough for a busy machine, but shorter than the system's wait for a silent server."""


class NameServer:
    """Knows all names in ``.test`` but ``gone``. ``fault`` applies to the names that end with ``broken``."""

    def __init__(self, address):
        self.fault, self.broken = None, "."
        self.delay_seconds = 0.0
        self._socket = socket.socket(type=socket.SOCK_DGRAM)
        self._socket.bind((address, 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def close_port(self):
        """Make the kernel reply "port unreachable", as it does to everybody but a socket's peer."""
        self._socket.connect((TARGET, 9))

    def _serve(self):
        while True:
            wire, caller = self._socket.recvfrom(2048)
            query = dns.message.from_wire(wire)
            response, name = dns.message.make_response(query), str(query.question[0].name)
            fault = self.fault if name.endswith(self.broken) else None
            if fault == "silent":
                continue
            if fault:
                response.set_rcode(dns.rcode.from_text(fault))
            elif not name.endswith(".test.") or ".test.corp." in name or name.startswith("gone"):
                response.set_rcode(dns.rcode.NXDOMAIN)
            elif query.question[0].rdtype == dns.rdatatype.A:
                response.answer.append(dns.rrset.from_text(name, 300, "IN", "A", TARGET))
            elif name.startswith("www"):
                response.set_rcode(dns.rcode.REFUSED)  # as dnsmasq does for IPv6, if it knows only an IPv4 address
            # Real names take longer, so that the verdict on the server comes before the system's result.
            delay_seconds = self.delay_seconds if "control" in name else 2.5 * self.delay_seconds
            threading.Timer(delay_seconds, self._socket.sendto, (response.to_wire(), caller)).start()


async def outcome(lookup):
    try:
        async with asyncio.timeout(PROBE_SECONDS):
            return " ".join(await lookup)
    except AttemptFailed as failure:
        return failure.reason
    except OSError as error:
        return type(error).__name__


async def probe(*names):
    return await asyncio.gather(*(outcome(Resolver(None).addresses(name)) for name in names))


async def until(is_true):
    async with asyncio.timeout(60):
        while not is_true():
            await asyncio.sleep(0.02)


def problems():
    return [problem.detail for problem in INTERNAL_PROBLEMS.reports() if not problem.is_over]


def is_no_server_watched():
    return all("name server" not in thread.name for thread in threading.enumerate())


async def play_slow(first, second):
    """Both servers work, but need longer than a control question is given at first."""
    first.delay_seconds = second.delay_seconds = name_servers.CONTROL_SECONDS + 0.4
    results = {}
    results["slow, at first"] = await asyncio.gather(outcome(addresses_of("far.test")), probe("late.test"))
    await until(is_no_server_watched)
    first.fault = second.fault = "NXDOMAIN"
    results["slow, name removed"] = await probe("removed.test.")
    first.fault = second.fault = None
    first.delay_seconds = second.delay_seconds = 0.0
    return results


async def play_refusals(fail, first, second):
    """Each part begins with servers of which nothing is known, as after a start."""
    results = {}
    name_servers.NAME_SERVERS = name_servers.NameServers()
    await fail("REFUSED")
    name_servers.NAME_SERVERS.learn_usual_replies()
    await until(is_no_server_watched)
    results["always refused"] = await probe("removed.test.", "refused.test")
    first.fault = second.fault = "SERVFAIL"
    await probe("refused.test")
    first.fault = second.fault = "REFUSED"
    await until(is_no_server_watched)
    results["always refused, after a silence"] = await probe("refused.test")

    name_servers.NAME_SERVERS = name_servers.NameServers()
    await fail(None)
    await probe("www.shop.test")
    await fail("REFUSED")
    results["newly refused"] = await probe("www.shop.test")
    await until(problems)

    await fail("SERVFAIL", "dead.test.")
    await probe("api.dead.test")
    await fail("REFUSED")
    results["refused since a domain died"] = await probe("api.dead.test")

    await fail(None)
    name_servers.NAME_SERVERS = name_servers.NameServers()
    await fail("SERVFAIL")
    await probe("www.shop.test")
    first.fault = second.fault = "REFUSED"
    await asyncio.sleep(6 * name_servers.REPEAT_SECONDS)
    results["refused within a silence"] = await probe("www.shop.test")
    await fail(None)
    return results


async def play(first, second):
    async def fail(fault, broken="."):
        first.fault = second.fault = None
        await until(is_no_server_watched)
        for server in (first, second):
            server.fault, server.broken = fault, broken

    results = {"healthy": await probe("www.shop.test", "api.dead.test", "db")}
    mail = SmtpConfig(host="mail.test", sender="a@b.test", recipients=("c@d.test",))
    for destination in (
        Destination(kind="webhook", url="http://hook.test/"),
        Destination(kind="smtp", smtp=mail),
    ):
        await known_addresses._look_up(destination)

    await addresses_of("hook.dead.test")
    await probe("removed.test.")
    results |= await play_slow(first, second)
    await fail("SERVFAIL")
    results["answered late"] = await probe("late.test")
    await fail(None)
    results |= await play_refusals(fail, first, second)

    first.fault = "silent"
    results["first silent"] = await probe("www.shop.test", "new", "gone.shop.test", "pinned.test")
    results["problems, first silent"] = problems()
    second.fault = "silent"
    results["then the second"] = await probe("www.shop.test")

    for fault in ("silent", "SERVFAIL", "NXDOMAIN"):
        await fail(fault, "dead.test.")
        results[f"domain {fault}"], results[f"destination in domain {fault}"] = await asyncio.gather(
            probe("api.dead.test"), outcome(addresses_of("hook.dead.test"))
        )

    for fault in ("silent", "SERVFAIL"):
        await fail(fault)
        results[f"all {fault}"] = await probe("www.shop.test", "db", "pinned.test", "unseen.test", "api.dead.test")
    results["from memory"] = [is_probed_from_memory(name) for name in ("www.shop.test", "pinned.test")]
    results["destinations"] = [
        await outcome(addresses_of("hook.test", socket.AI_ADDRCONFIG)),
        await outcome(addresses_of("mail.test")),
        await outcome(addresses_of("unseen.test")),
    ]
    proxy = proxy_of(ProxySettings(proxy="http://proxy.test:3128"))
    dialer = Dialer(Resolver(None), None)
    results["proxy"] = await outcome(dialer._reach(proxy, Trace()))
    await until(problems)
    results["problems, all silent"] = problems()
    await fail(None)
    results["problems afterwards"] = problems()
    await probe("www.shop.test")
    results["from memory afterwards"] = is_probed_from_memory("www.shop.test")

    first.close_port()
    second.close_port()
    results["all closed"] = await probe("www.shop.test", "unseen.test")
    return results


def main(ip, folder):
    files = {
        "resolv.conf": f"nameserver {FIRST}\nnameserver {SECOND}\nsearch corp.test\n",
        "hosts": f"127.0.0.1 localhost {socket.gethostname()}\n10.77.0.99 pinned.test\n",
        "nsswitch.conf": "hosts: files dns\n",
    }
    for name, text in files.items():
        (folder / name).write_text(text)
        subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)
    steps = ["link set lo up", "link add a0 type veth peer name a1", "link set a0 up", "link set a1 up"]
    for step in (*steps, *(f"addr add {address}/24 dev a0" for address in (FIRST, SECOND, TARGET))):
        subprocess.run([ip, *step.split()], check=True)
    name_servers.SILENT_SECONDS, name_servers.REPEAT_SECONDS = 0.0, 0.05
    json.dump(asyncio.run(play(NameServer(FIRST), NameServer(SECOND))), sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
