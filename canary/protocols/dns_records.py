"""The expectations on a DNS response: its code, its records, and patterns on them (pure)."""

import json
from collections.abc import Sequence
from typing import Annotated, Literal, Self

from pydantic import AfterValidator, BeforeValidator, Field, model_validator
lazy import dns.exception
lazy import dns.message
lazy import dns.name
lazy import dns.rcode
lazy import dns.rdata
lazy import dns.rdataclass
lazy import dns.rdatatype
lazy from dns.message import Message
lazy from dns.rrset import RRset
lazy from dns.tokenizer import Token, Tokenizer

from canary.config.checks import Pattern
from canary.patterns.match import Search
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.settings import Frozen, Holds, Unset

Rcode = Literal["NOERROR", "NXDOMAIN", "SERVFAIL", "REFUSED", "FORMERR", "NOTIMP", "NOTAUTH"]
_RCODE_REASONS = {"NXDOMAIN": "dns_nxdomain", "SERVFAIL": "dns_servfail", "REFUSED": "dns_refused"}
_TEXT_TYPES = ("TXT", "SPF")
_EXAMPLES = {
    "A": "192.0.2.1, or set type",
    "AAAA": "2001:db8::1",
    "MX": "10 mail.example.org, with its preference",
    "SRV": "10 5 443 host.example.org",
    "CAA": '0 issue "ca.example.org"',
}


def _normalize_type(text: str) -> str:
    try:
        number = dns.rdatatype.from_text(text)
    except dns.exception.DNSException, ValueError:
        number = dns.rdatatype.NONE
    if not number or (dns.rdatatype.is_metatype(number) and number != dns.rdatatype.ANY):
        raise ValueError(f"write a record type such as A, AAAA, CNAME, MX, NS, SOA or TXT, not {text!r}")
    return dns.rdatatype.to_text(number)


def _as_list(value: object) -> object:
    return value if isinstance(value, list | tuple) else [str(value)]


_Patterns = Annotated[tuple[Pattern, ...], BeforeValidator(_as_list, json_schema_input_type=str | list[str])]


class RecordPatterns(Frozen):
    """Regular expressions for the records of one section, each written as NAME, TTL, CLASS, TYPE and DATA with tabs."""

    all: _Patterns = Field((), description="There must be a record, and every record must match each of these.")
    any: _Patterns = Field((), description="Each of these must match at least one record.")
    none: _Patterns = Field((), description="No record may match any of these.")

    async def problem(self, section: Sequence[RRset], search: Search) -> str | None:
        """Describe the first pattern that the section violates."""
        records = [
            f"{rrset.name}\t{rrset.ttl}\t{dns.rdataclass.to_text(rrset.rdclass)}\t"
            f"{dns.rdatatype.to_text(rrset.rdtype)}\t{record}"
            for rrset in section
            for record in rrset
        ]
        for pattern in (*self.any, *self.all):
            if not any([await search(pattern, record) for record in records]):
                return f"nothing like /{pattern}/ among {', '.join(map(_type_and_data, records)) or 'none'}"
        for record in records:
            if unmatched := [pattern for pattern in self.all if not await search(pattern, record)]:
                return f"{_type_and_data(record)} is not like /{unmatched[0]}/"
            if matched := [pattern for pattern in self.none if await search(pattern, record)]:
                return f"{_type_and_data(record)} is like /{matched[0]}/"
        return None


def _type_and_data(record: str) -> str:
    return " ".join(record.split("\t")[3:])


class DnsExpectations(Frozen):
    """The type of a query, and what its response must be."""

    type: Annotated[str, AfterValidator(_normalize_type)] = Field(
        "A", description="The record type, such as A, AAAA, CNAME, MX, NS, PTR, SOA, SRV, TXT, CAA or ANY."
    )
    expect_rcode: Annotated[Rcode | Annotated[tuple[Rcode, ...], Field(min_length=1)], Holds.EXPECTATION] = Field(
        "NOERROR", description="The response code that counts as success, or a list of them."
    )
    expect_answers: Annotated[tuple[str, ...], Holds.EXPECTATION, Unset.STAYS] = Field(
        (), description="Records that must be among the answers, written as in a zone file."
    )
    only: bool = Field(False, description="If true, any answer that is not in expect_answers fails the check.")
    min_answers: int | None = Field(
        None, ge=0, description="The minimum number of answers. Defaults to 1, or to 0 if expect_rcode is not NOERROR."
    )
    answers: RecordPatterns | None = Field(None, description="Patterns for all records of the answer section.")
    authority: RecordPatterns | None = Field(None, description="Patterns for the records of the authority section.")
    additional: RecordPatterns | None = Field(None, description="Patterns for the records of the additional section.")

    @model_validator(mode="after")
    def _check_can_match(self) -> Self:
        for text in self.expect_answers:
            if "${" not in text and self._canonical(text) is None:  # a variable may be set only where the check runs
                example = f", such as {_EXAMPLES[self.type]}" if self.type in _EXAMPLES else ""
                raise ValueError(
                    f"{text!r} is not a valid {self.type} record, so it can never match; write it as dig +short does{example}"
                )
        # Aliases are the exception: an NXDOMAIN response still lists those that led to the missing name.
        if self.expect_answers and "NOERROR" not in self.expect_rcode and self.type not in ("CNAME", "DNAME", "ANY"):
            raise ValueError("an error has no records, so they can never match; remove them or expect_rcode")
        if self.only and len(self.expect_answers) < self._minimum(self.expect_rcode):
            raise ValueError("only allows fewer records than min_answers, so it can never match; list all in expect")
        return self

    def _minimum(self, rcode: object) -> int:
        """Return ``min_answers``. It defaults to 1 for NOERROR, and to 0 for another code or a list of codes."""
        return self.min_answers if self.min_answers is not None else int(rcode == "NOERROR")

    async def problem(self, wire: bytes, search: Search) -> tuple[str, str] | None:
        """Return the reason code and detail of the first unmet expectation, or None."""
        try:
            message = dns.message.from_wire(wire, ignore_trailing=True, one_rr_per_rrset=True)
        except (dns.exception.DNSException, ValueError) as error:
            return "dns_malformed", str(error)
        rcode = dns.rcode.to_text(message.rcode())
        accepted = (self.expect_rcode,) if isinstance(self.expect_rcode, str) else self.expect_rcode
        if rcode not in accepted:
            return _RCODE_REASONS.get(rcode, "dns_wrong_rcode"), f"{rcode}, expected {' or '.join(accepted)}"
        return self._records_problem(message, rcode) or await self._patterns_problem(message, search)

    def _records_problem(self, message: Message, rcode: str) -> tuple[str, str] | None:
        rrsets = (rrset for rrset in message.answer if self.type in ("ANY", dns.rdatatype.to_text(rrset.rdtype)))
        records = [record.to_text() for rrset in rrsets for record in rrset]
        canonical_by_served_text = {text.lower(): self._canonical(text) or text.lower() for text in records}
        actual = set(canonical_by_served_text.values())
        wanted = set()
        for text in self.expect_answers:
            # An expected TXT record without quotes, such as a b, may mean the two strings "a" "b", or the one string
            # "a b". It is taken for separate strings only if the server has sent exactly those.
            as_separate_strings = canonical_by_served_text.get(_quote_words(text))
            wanted.add(as_separate_strings or self._canonical(text) or text)
        if missing := wanted - actual:
            shown = shorten(", ".join(sorted(missing)), 80)  # to leave room for the answer
            return "dns_wrong_answers", f"no {shown} among {', '.join(sorted(actual)) or 'none'}"
        if self.only and actual - wanted:
            return "dns_wrong_answers", f"unexpected: {', '.join(sorted(actual - wanted))}"
        minimum = self._minimum(rcode)
        if len(actual) < minimum:
            return ("dns_too_few_answers" if actual else "dns_empty"), f"{len(actual)} answers, expected {minimum}"
        return None

    async def _patterns_problem(self, message: Message, search: Search) -> tuple[str, str] | None:
        for patterns, section, prefix in (
            (self.answers, message.answer, ""),
            (self.authority, message.authority, "authority: "),
            (self.additional, message.additional, "additional: "),
        ):
            if patterns and (problem := await patterns.problem(section, search)):
                return "dns_wrong_answers", prefix + problem
        return None

    def _canonical(self, text: str) -> str | None:
        """Normalize a record to one spelling, in lower case. Return None if it is no record of this type."""
        if self.type == "ANY":
            return text.lower()
        try:
            if self.type in _TEXT_TYPES:
                return _join_strings(text.strip()).lower()
            return str(dns.rdata.from_text("IN", self.type, text, dns.name.root, relativize=False)).lower()
        except dns.exception.DNSException, ValueError:
            return None


def _quote_words(text: str) -> str:
    """Put each word in quotes, which is how a zone file reads a text that has none."""
    return " ".join(f'"{word}"' for word in text.lower().split())


def _join_strings(text: str) -> str:
    """Return a TXT record as one quoted text, wherever the server splits it (RFC 7208, section 3.3).

    For example, ``"v=spf1 " "-all"`` and the unquoted ``v=spf1 -all`` both become ``"v=spf1 -all"``.
    """
    is_quoted = text.lstrip("( \n").startswith('"')  # a zone file may put the strings in parentheses
    tokens = Tokenizer(text).get_remaining() if is_quoted else [Token(0, text)]
    joined = b"".join(token.unescape_to_bytes().value for token in tokens)
    return json.dumps(joined.decode(errors="backslashreplace"), ensure_ascii=False)
