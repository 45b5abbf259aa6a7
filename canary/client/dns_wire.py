"""Encode DNS queries and parse DNS responses, using dnspython (pure)."""

from dataclasses import dataclass
from functools import lru_cache

lazy import dns.exception
lazy import dns.message
lazy import dns.rdatatype


@dataclass(frozen=True, slots=True)
class DnsResponse:
    """A parsed DNS response. ``services`` are the SRV targets of the best priority, as (name, port)."""

    rcode: int
    addresses: tuple[str, ...] = ()
    services: tuple[tuple[str, int], ...] = ()


@lru_cache(maxsize=256)
def _template(name: str, kind: str) -> bytes:
    return dns.message.make_query(name, kind, use_edns=False).to_wire()[2:]


def build_query(name: str, kind: str, number: int) -> bytes:
    """Return a recursive query for the record type ``kind`` (A, AAAA, SRV), with ``number`` as its message id."""
    return number.to_bytes(2, "big") + _template(name, kind)


def is_response_to(wire: bytes, query: bytes) -> bool:
    """Return True if ``wire`` responds to ``query``: the same id and, ignoring case, the same question section."""
    # In the header of 12 bytes, bytes 0-1 are the id, the top bit of byte 2 marks a response, and bytes 4-5 count the
    # questions. A response that repeats no question is accepted by its id alone.
    if len(wire) < len(query) or wire[:2] != query[:2] or not wire[2] & 0x80:
        return False
    return wire[12 : len(query)].lower() == query[12:].lower() or wire[4:6] == b"\0\0"


@lru_cache(maxsize=256)
def _parse(wire: bytes) -> DnsResponse | None:
    try:
        message = dns.message.from_wire(b"\0\0" + wire, ignore_trailing=True)
    except dns.exception.DNSException, ValueError:
        return None
    addresses = []
    services: dict[int, list[tuple[str, int]]] = {}
    for rrset in message.answer:
        for record in rrset:
            if rrset.rdtype in (dns.rdatatype.A, dns.rdatatype.AAAA):
                addresses.append(record.address)
            elif rrset.rdtype == dns.rdatatype.SRV:
                services.setdefault(record.priority, []).append(
                    (record.target.to_text(omit_final_dot=True), record.port)
                )
    best = services[min(services)] if services else []
    return DnsResponse(int(message.rcode()), tuple(sorted(addresses)), tuple(sorted(best)))


def parse(wire: bytes) -> DnsResponse | None:
    """Parse a response, or return None if it is malformed. Results are cached, ignoring the message id."""
    return _parse(wire[2:])
