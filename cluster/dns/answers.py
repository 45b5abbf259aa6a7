"""Build the responses of the region's DNS server (pure).

An endpoint's name resolves to the address of every request router, healthy or not: clients and canaries must cope.
Only a router that was *withdrawn* through the admin API is left out, and its own name still resolves.
``_https._tcp.NAME`` has one SRV record per router, for hosts on which routers share an address and differ by port.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from enum import StrEnum

import dns.flags
import dns.message
import dns.name
import dns.opcode
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.rrset

from cluster.config.topology import Topology

TTL_SECONDS = 1
NOBODY = "127.0.250.1"
"""The address that the fault ``wrong`` returns. Nothing listens there."""
_SRV_PREFIX = dns.name.Name((b"_https", b"_tcp"))


class DnsFault(StrEnum):
    """The ways in which a fault can break a response."""

    EMPTY = "empty"
    SERVFAIL = "servfail"
    WRONG = "wrong"


@dataclass(frozen=True, slots=True)
class Target:
    """A router's DNS name, address and HTTPS port. ``router`` is its name in the topology, such as az1-router-1."""

    name: dns.name.Name
    address: str
    port: int
    router: str = ""


@dataclass(frozen=True, slots=True)
class Directory:
    """All names of a region."""

    domain: dns.name.Name
    endpoints: Mapping[dns.name.Name, str]
    targets: tuple[Target, ...]
    existing: frozenset[dns.name.Name]

    def endpoint_of(self, name: dns.name.Name) -> str | None:
        """Return the endpoint that has this host name or SRV name, if any."""
        if name.labels[:2] == _SRV_PREFIX.labels:
            name = dns.name.Name(name.labels[2:])
        return self.endpoints.get(name)

    def exists(self, name: dns.name.Name) -> bool:
        """Return True if there is a record at or below ``name``.

        A name that only has records below it must get an empty answer: NXDOMAIN would deny those records too.
        """
        return name in self.existing


def directory(topology: Topology, domain: str) -> Directory:
    """Build the names of ``topology`` under ``domain``."""
    zone = dns.name.from_text(domain)
    targets = tuple(
        Target(dns.name.from_text(f"{router.name}.routers", zone), router.https.host, router.https.port, router.name)
        for router in topology.routers
    )
    endpoints = {dns.name.from_text(host): endpoint for endpoint, host in topology.endpoint_hosts.items()}
    services = [dns.name.Name(_SRV_PREFIX.labels + name.labels) for name in endpoints]
    names = [*services, *(target.name for target in targets), zone]
    existing = frozenset(
        ancestor for name in names for ancestor in _with_ancestors(name) if ancestor.is_subdomain(zone)
    )
    return Directory(zone, endpoints, targets, existing)


def _with_ancestors(name: dns.name.Name) -> list[dns.name.Name]:
    return [dns.name.Name(name.labels[start:]) for start in range(len(name.labels))]


def answer(
    query: dns.message.Message,
    names: Directory,
    faults: Mapping[str, str],
    turn: int,
    withdrawn: Collection[str] = (),
) -> dns.message.Message:
    """Build the response to a query.

    ``faults`` maps an endpoint, or ``any``, to a :class:`DnsFault`. ``turn`` rotates the addresses, for round robin.
    The ``withdrawn`` routers are left out, unless none would remain.
    """
    response = dns.message.make_response(query)
    response.flags |= dns.flags.AA  # "authoritative answer"
    if query.opcode() != dns.opcode.QUERY or len(query.question) != 1:
        response.set_rcode(dns.rcode.NOTIMP if query.opcode() != dns.opcode.QUERY else dns.rcode.FORMERR)
        return response
    question = query.question[0]
    name = question.name.canonicalize()
    if not name.is_subdomain(names.domain) or question.rdclass != dns.rdataclass.IN:
        response.flags &= ~dns.flags.AA
        response.set_rcode(dns.rcode.REFUSED)
        return response
    endpoint = names.endpoint_of(name)
    fault = None if endpoint is None else faults.get(endpoint, faults.get("any"))
    if fault == DnsFault.SERVFAIL:
        response.set_rcode(dns.rcode.SERVFAIL)
    elif not names.exists(name):
        response.set_rcode(dns.rcode.NXDOMAIN)
        _add_soa(response, names)
    else:
        if fault != DnsFault.EMPTY:
            serving = tuple(target for target in names.targets if target.router not in withdrawn) or names.targets
            _add_records(response, question, names, serving, wrong=fault == DnsFault.WRONG, turn=turn)
        if not response.answer:
            _add_soa(response, names)
    return response


def _add_records(
    response: dns.message.Message,
    question: dns.rrset.RRset,
    names: Directory,
    serving: tuple[Target, ...],
    *,
    wrong: bool,
    turn: int,
) -> None:
    name, kind = question.name.canonicalize(), question.rdtype
    first = turn % len(serving)
    rotated = serving[first:] + serving[:first]
    wants_addresses = kind in (dns.rdatatype.A, dns.rdatatype.ANY)
    if name in names.endpoints and wants_addresses:
        found = [NOBODY] if wrong else list(dict.fromkeys(target.address for target in rotated))
        _add(response.answer, question.name, "A", found)
    elif names.endpoint_of(name) is not None and kind in (dns.rdatatype.SRV, dns.rdatatype.ANY):
        # An SRV record is priority, weight, port and host. All routers rank equally.
        _add(response.answer, question.name, "SRV", [f"0 1 {target.port} {target.name}" for target in rotated])
        for target in rotated:
            _add(response.additional, target.name, "A", [NOBODY if wrong else target.address])
    elif wants_addresses:
        found = [target.address for target in names.targets if target.name == name]
        if found:
            _add(response.answer, question.name, "A", found)
    elif name == names.domain and kind == dns.rdatatype.SOA:
        response.answer.append(_soa(names))


def _add(section: list[dns.rrset.RRset], name: dns.name.Name, kind: str, values: list[str]) -> None:
    section.append(dns.rrset.from_text_list(name, TTL_SECONDS, "IN", kind, values))


def _soa(names: Directory) -> dns.rrset.RRset:
    # The numbers are serial, refresh, retry, expire, and the time for which a negative answer may be cached.
    text = f"ns.{names.domain} hostmaster.{names.domain} 1 60 60 600 {TTL_SECONDS}"
    return dns.rrset.from_text(names.domain, TTL_SECONDS, "IN", "SOA", text)


def _add_soa(response: dns.message.Message, names: Directory) -> None:
    """Add the SOA record, which tells resolvers how long they may cache a negative answer."""
    response.authority.append(_soa(names))
