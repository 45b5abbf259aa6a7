"""Find out which of this machine's name servers are silent, and ask one that is not (shell).

A lookup that fails or hangs does not show whose fault that is. So the server gets a *control question*, about a name
that cannot exist. Any working server says so. The name is random, because a local cache whose own source has died can
still answer a fixed question. Such a cache may also reply SERVFAIL, which counts as silence.

REFUSED can mean either. A working server that serves only its own domains always refuses the question. dnsmasq refuses
it only while it is full of queries that its source does not answer. So each server is also asked while lookups work.
One large domain that hangs fills dnsmasq too. The control questions that get through are then answered, so a refusal
shortly after such an answer is no silence.
"""

import contextlib
import math
import secrets
import socket
import time
from concurrent.futures import Future
from enum import Enum, auto
from threading import Lock, Thread

lazy import dns.exception
lazy import dns.rcode
lazy import dns.resolver
lazy from dns.resolver import Resolver

from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import SILENT_SECONDS, InternalProblemKind

RESOLV_CONF = "/etc/resolv.conf"
CONTROL_SECONDS = 0.6
"""The wait for the answer to a control question. It leaves a probe more than half of its default timeout."""
ANSWER_SECONDS = 2.0
"""The wait for any other answer."""
IPV6_SECONDS = 0.3
"""The wait for the IPv6 addresses of a name that has IPv4 ones."""
REPEAT_SECONDS = 1.0
LEARN_SECONDS = 300.0
"""How often the servers are asked while lookups work, unless they have answered the control question before."""
STILL_WORKING_SECONDS = 30.0
"""How long an answer during trouble outweighs refusals. A full dnsmasq has room for a question every ten seconds."""


class _Reply(Enum):
    ANSWER = auto()
    """The server says what address the name has, or that it has none."""
    REFUSAL = auto()
    SILENCE = auto()


class NameServers:
    """The state of the machine's name servers, for all threads of a process. A server is known by its IP address."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._verdicts: dict[str, Future[bool]] = {}
        """For each server that is being asked, or is still silent: whether it has answered the control question."""
        self._delays: dict[str, float] = {}
        """The seconds that each server took over its last control question, or 0 if it did not answer."""
        self._always_refuses: dict[str, bool] = {}
        """True for a server that refused the control question while lookups worked, False once it has answered it."""
        self._learned_at = -math.inf
        self._answered_at: dict[str, float] = {}
        """When each server last answered the control question during trouble, unless it has been silent since."""
        self._long_silent: set[str] = set()
        self.all_silent: tuple[str, ...] = ()
        """The servers, if every one of them has been silent for ``SILENT_SECONDS``."""

    def learn_usual_replies(self) -> None:
        """Find out in the background which servers always refuse the control question. Call it when a lookup works."""
        if time.monotonic() - self._learned_at >= LEARN_SECONDS:
            self._learned_at = time.monotonic()
            Thread(target=self._learn, name="learn about name servers", daemon=True).start()

    def _learn(self) -> None:
        for server in _configured_servers():
            is_in_trouble = server in self._verdicts
            has_answered_before = self._always_refuses.get(server) is False
            if is_in_trouble or has_answered_before:
                continue
            if self._ask_control_question(server, ANSWER_SECONDS) is _Reply.REFUSAL:
                self._always_refuses.setdefault(server, True)

    def check(self, name: str) -> dict[str, bool]:
        """Return whether each server answers, in the system's order, after trouble with looking up ``name``.

        This blocks for up to ``ANSWER_SECONDS``. It never waits for a server that is known to be silent.
        """
        verdicts = {server: self._verdict(server, name) for server in _configured_servers()}
        return {server: verdict.result() for server, verdict in verdicts.items()}

    def _verdict(self, server: str, name: str) -> Future[bool]:
        with self._lock:
            if server not in self._verdicts:
                verdict: Future[bool] = Future()
                Thread(target=self._watch, args=(server, name, verdict), name="watch name server", daemon=True).start()
                self._verdicts[server] = verdict
            return self._verdicts[server]

    def _watch(self, server: str, name: str, verdict: Future[bool]) -> None:
        """Ask the control question, and follow a silence to its end."""
        # A server that is always slow, as on a satellite line, would otherwise be taken for silent every time.
        seconds = min(CONTROL_SECONDS + self._delays.get(server, 0.0), ANSWER_SECONDS)
        try:
            reply = self._ask_control_question(server, seconds)
            if reply is _Reply.ANSWER:
                self._answered_at[server] = time.monotonic()
            verdict.set_result(reply is _Reply.ANSWER or (reply is _Reply.REFUSAL and self._works_if_refusing(server)))
            if not verdict.result():
                self._answered_at.pop(server, None)
                self._follow_silence(server, name)
        except Exception as error:  # noqa: BLE001 -- such as a lack of open files; raised in the waiting lookups
            if not verdict.done():
                verdict.set_exception(error)
        finally:
            with self._lock:
                del self._verdicts[server]
                self._long_silent.discard(server)
            self._report()

    def _works_if_refusing(self, server: str) -> bool:
        has_just_answered = time.monotonic() - self._answered_at.get(server, -math.inf) < STILL_WORKING_SECONDS
        # A server of which nothing is known gets the benefit of the doubt, so that a name that it refuses pages.
        return has_just_answered or self._always_refuses.get(server, True)

    def _ask_control_question(self, server: str, seconds: float) -> _Reply:
        began = time.monotonic()
        reply = _reply_of(server, _control_name(), seconds)
        self._delays[server] = 0.0 if reply is _Reply.SILENCE else time.monotonic() - began
        if reply is _Reply.ANSWER:
            self._always_refuses[server] = False
        return reply

    def _follow_silence(self, server: str, name: str) -> None:
        """Return when the server answers again, or the machine no longer uses it."""
        began = time.monotonic()
        while server in _configured_servers():
            if self._is_back(server, name):
                return
            if time.monotonic() - began >= SILENT_SECONDS:
                self._long_silent.add(server)
                self._report()
            time.sleep(REPEAT_SECONDS)

    def _is_back(self, server: str, name: str) -> bool:
        reply = self._ask_control_question(server, ANSWER_SECONDS)
        if reply is _Reply.ANSWER or (reply is _Reply.REFUSAL and self._always_refuses.get(server, False)):
            return True
        # A server without a way to the internet may fail the control question, but it does know ``name``.
        return _reply_of(server, name, ANSWER_SECONDS) is _Reply.ANSWER

    def _report(self) -> None:
        servers = _configured_servers()
        with self._lock:
            all_silent = servers if self._long_silent.issuperset(servers) else ()
            if all_silent != self.all_silent:
                self.all_silent = all_silent
                report_silence(socket.gethostname(), all_silent)


NAME_SERVERS = NameServers()


def report_silence(machine: str, servers: tuple[str, ...]) -> None:
    """Report that all of a machine's name servers are silent, or, without ``servers``, that they are not."""
    kind, component = InternalProblemKind.NAME_SERVERS_SILENT, f"machine {machine}"
    if servers:
        INTERNAL_PROBLEMS.report(kind, component, f"no answer from {' or '.join(servers)}")
    else:
        INTERNAL_PROBLEMS.clear(kind, component)


def ask(server: str, name: str, flags: int) -> list[str]:
    """Return a name's addresses from one server, IPv4 first. It blocks, and fails like ``socket.getaddrinfo``."""
    try:
        addresses = _addresses_from(_resolver_for(server), name)
    except dns.resolver.NXDOMAIN:
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known") from None
    except dns.resolver.NoAnswer:
        raise socket.gaierror(socket.EAI_NODATA, "No address associated with hostname") from None
    except dns.exception.DNSException:
        raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution") from None
    return [address for address in addresses if _is_allowed(address, flags)] or addresses


def _addresses_from(resolver: Resolver, name: str) -> list[str]:
    try:
        ipv4 = resolver.resolve(name, "A", search=True)
    except dns.resolver.NoAnswer:
        return [str(record) for record in resolver.resolve(name, "AAAA", search=True)]
    addresses = [str(record) for record in ipv4]
    # Some servers refuse or ignore a query for IPv6 addresses. The system makes do without them, too.
    with contextlib.suppress(dns.exception.DNSException):
        addresses += [str(record) for record in resolver.resolve(ipv4.qname, "AAAA", lifetime=IPV6_SECONDS)]
    return addresses


def _is_allowed(address: str, flags: int) -> bool:
    """Return False if the system would leave the address out, as ``AI_ADDRCONFIG`` does on a machine without IPv6."""
    with contextlib.suppress(socket.gaierror):
        return bool(socket.getaddrinfo(address, None, flags=flags | socket.AI_NUMERICHOST))
    return False


def _control_name() -> str:
    return f"fivenines.control-{secrets.token_hex(4)}."


def _reply_of(server: str, name: str, seconds: float) -> _Reply:
    """Ask a server for a name's address, and return what kind of reply comes in time."""
    try:
        _resolver_for(server).resolve(name, search=True, raise_on_no_answer=False, lifetime=seconds)
    except dns.resolver.NoNameservers as error:
        *_, response = error.kwargs["errors"][-1]
        is_refused = response is not None and response.rcode() == dns.rcode.REFUSED
        return _Reply.REFUSAL if is_refused else _Reply.SILENCE
    except dns.exception.DNSException as error:
        return _Reply.ANSWER if isinstance(error, dns.resolver.NXDOMAIN) else _Reply.SILENCE
    return _Reply.ANSWER


def _resolver_for(server: str) -> Resolver:
    """Return a resolver that has the machine's search domains, but asks only this server."""
    resolver = dns.resolver.Resolver(RESOLV_CONF)
    resolver.nameservers = [server]
    resolver.timeout = ANSWER_SECONDS
    return resolver


def _configured_servers() -> tuple[str, ...]:
    """Read the machine's name servers anew, since DHCP or a VPN may have changed them."""
    try:
        servers = dns.resolver.Resolver(RESOLV_CONF).nameservers
    except dns.exception.DNSException, ValueError:  # none are named, or the file is not understood
        return ()
    return tuple(map(str, servers))
