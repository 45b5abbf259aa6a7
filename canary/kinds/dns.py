"""The ``dns`` check: one query to one name server (shell)."""

from time import monotonic
from typing import Any, Literal
from urllib.parse import urlsplit

import dns.exception
import dns.message
import dns.rcode
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.resolver
from pydantic import Field

from canary.client.probe import Probe
from canary.client.resolver import Resolver
from canary.client.trace import AttemptFailed
from canary.config.names import HostName, NameServer
from canary.kinds.kind import SimpleKind


class DnsCheck(SimpleKind):
    """A check that sends one query to one name server, over UDP, or TCP if the response is truncated."""

    schemes, example = ("dns",), "dns://NAME"

    kind: Literal["dns"]
    query: HostName = Field(description="The DNS name to look up.")
    type: Literal["A", "AAAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT", "CAA", "HTTPS", "SVCB"] = "A"
    server: NameServer | None = Field(
        None,
        description="The name server to query, as IP or IP:port. Defaults to the resolver that the canaries are "
        "configured to use for this name, or else to the system's first name server.",
    )
    expect_rcode: Literal["NOERROR", "NXDOMAIN", "SERVFAIL", "REFUSED"] = "NOERROR"
    expect_answers: tuple[str, ...] = Field(
        (), description="Records that must be among the answers, written as in a zone file."
    )
    only: bool = Field(False, description="If true, any answer that is not in expect_answers fails the check.")
    min_answers: int | None = Field(
        None, ge=0, description="The minimum number of answers. Defaults to 1, or to 0 if expect_rcode is not NOERROR."
    )

    @property
    def request_summary(self) -> str:
        """The record type and name."""
        return f"DNS {self.type} {self.query}"

    @property
    def target(self) -> str:
        """The name and record type."""
        return f"{self.query} {self.type}"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the name from the URL, and the records from ``expect``."""
        url = urlsplit(written.pop("url"))
        if not url.netloc or url.path not in ("", "/"):
            raise ValueError(f"write {cls.example}")
        derived: dict[str, Any] = {"query": url.netloc}
        if "expect" in written:
            expect = written.pop("expect")
            derived["expect_answers"] = expect if isinstance(expect, list) else [expect]
        return derived | written

    async def run(self, probe: Probe) -> None:
        """Send the query and compare the answer."""
        trace, resolver = probe.trace, self._name_server(probe)
        trace.address = resolver.server
        began = monotonic()
        await probe.tools.network.name_service()
        wire = await resolver.exchange(self.query, self.type)
        trace.dns_ms = (monotonic() - began) * 1000
        if problem := dns_problem(self, wire):
            raise AttemptFailed(*problem)

    def _name_server(self, probe: Probe) -> Resolver:
        """Return the check's own name server, else the one configured for this name, else the system's first."""
        common = probe.tools.resolver.for_name(self.query)
        if self.server is None and common.server is not None:
            return common
        address = self.server or _system_name_server()
        return probe.tools.resource((Resolver, address), lambda: Resolver(address))


def _system_name_server() -> str:
    try:
        servers = dns.resolver.get_default_resolver().nameservers
    except dns.resolver.NoResolverConfiguration as error:
        raise AttemptFailed("dns_unreachable", "this machine has no name server: name one in the check") from error
    address = str(servers[0])
    return f"[{address}]:53" if ":" in address else f"{address}:53"


def dns_problem(check: DnsCheck, wire: bytes) -> tuple[str, str] | None:
    """Return the reason code and detail of the first unmet expectation, or None."""
    try:
        message = dns.message.from_wire(wire, ignore_trailing=True)
    except (dns.exception.DNSException, ValueError) as error:
        return "dns_malformed", str(error)
    rcode = dns.rcode.to_text(message.rcode())
    if rcode != check.expect_rcode:
        return _wrong_rcode_reason(rcode), f"{rcode}, expected {check.expect_rcode}"
    kind = dns.rdatatype.from_text(check.type)
    actual = {record.to_text().lower() for rrset in message.answer if rrset.rdtype == kind for record in rrset}
    wanted = {_canonical(check, text) for text in check.expect_answers}
    if wanted - actual:
        return (
            "dns_wrong_answers",
            f"no {', '.join(sorted(wanted - actual))} among {', '.join(sorted(actual)) or 'none'}",
        )
    if check.only and actual - wanted:
        return "dns_wrong_answers", f"unexpected: {', '.join(sorted(actual - wanted))}"
    minimum = check.min_answers if check.min_answers is not None else int(check.expect_rcode == "NOERROR")
    if len(actual) < minimum:
        return ("dns_too_few_answers" if actual else "dns_empty"), f"{len(actual)} answers, expected {minimum}"
    return None


def _wrong_rcode_reason(rcode: str) -> str:
    reasons = {"NXDOMAIN": "dns_nxdomain", "SERVFAIL": "dns_servfail", "REFUSED": "dns_refused"}
    return reasons.get(rcode, "dns_wrong_rcode")


def _canonical(check: DnsCheck, text: str) -> str:
    """Normalize a record to dnspython's spelling, in lower case. Text that is not a record is only lower-cased."""
    try:
        return str(dns.rdata.from_text(dns.rdataclass.IN, check.type, text)).lower()
    except (dns.exception.DNSException, ValueError):
        return text.lower()
