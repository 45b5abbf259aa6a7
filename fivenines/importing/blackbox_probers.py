"""Translate blackbox_exporter's probers other than HTTP: TCP, DNS, ICMP and gRPC (pure)."""

import re

from fivenines.importing.blackbox_http import ip_setting, tls_settings
from fivenines.importing.documents import Files, Section
from fivenines.importing.model import Entry, Settings
from fivenines.importing.patterns import any_of, from_go, grouped
from fivenines.importing.requests import bracketed
from fivenines.importing.texts import one_or_list

_GROUP = re.compile(r"\$\{(\d+|[a-z]\w*)\}|\$(\d+)\b")
_RECORD_SECTIONS = {"answer": "answers", "authority": "authority", "additional": "additional"}
_SEND, _EXPECT, _START_TLS = range(3)
"""The order of the actions within a step of fivenines."""


def tcp_check(_entry: Entry, tcp: Section, target: str, files: Files) -> Settings:
    """Return a TCP check, or a TLS check if the module only shakes hands."""
    # The target must be HOST:PORT, HOST:${PORT} or ${ADDRESS}.
    if not re.search(r":(\d+|\$\{.*\})$|^\$\{.*\}$", target) or "://" in target:
        raise ValueError("its target is not HOST:PORT, so the probe always fails")
    talk, uses_tls = _dialogue(tcp), tcp.flag("tls")
    check: Settings = {"url": f"{'tls' if uses_tls and not talk else 'tcp'}://{target}"}
    if talk:
        check |= ({"tls": True} if uses_tls else {}) | {"talk": talk}
    if uses_tls or any("starttls" in step for step in talk):
        check |= tls_settings(tcp, files)
    else:
        tcp.ignore("tls_config")
    return check | ip_setting(tcp, target)


def _dialogue(tcp: Section) -> list[Settings]:
    """Translate ``query_response`` into the steps of a check's ``talk``.

    A step of blackbox_exporter expects and then sends, whereas one of fivenines does the reverse.
    """
    actions: list[tuple[int, str, object]] = []
    for step in tcp.sections("query_response"):
        step.ignore("labels")
        if expect := step.text("expect"):
            actions.append((_EXPECT, "expect", from_go(expect)))
        if expected_bytes := step.text("expect_bytes"):
            actions.append((_EXPECT, "expect_bytes", expected_bytes))
        if data := step.binary("send"):
            actions.append((_SEND, "send_hex", (data + b"\n").hex()))
        elif send := step.text("send"):
            # A reference to a group of the expected pattern is respelled: ${1} becomes {{1}}.
            text = _GROUP.sub(lambda group: "{{" + (group[1] or group[2]) + "}}", send) if expect else send
            actions.append((_SEND, "send", f"{text}\n"))
        if step.flag("starttls"):
            actions.append((_START_TLS, "starttls", True))
    talk: list[Settings] = []
    previous = _START_TLS  # nothing can follow it within a step, so the first action begins one
    for position, key, value in actions:
        # An action joins the current step if it comes later in a step's order, and otherwise begins a new one.
        # So expect, send, expect becomes [{expect}, {send, expect}].
        if position <= previous:
            talk.append({})
        talk[-1][key] = value
        previous = position
    return talk


def dns_check(entry: Entry, dns: Section, target: str, files: Files) -> Settings:
    """Return a DNS check of the name server ``target``."""
    name = dns.text("query_name")
    if not name:
        raise ValueError("its module has no query_name")
    check: Settings = {
        "url": f"dns://{name.rstrip('.') or '.'}",
        "type": dns.text("query_type", "ANY"),
        "server": target,
        "min_answers": 0,
    }
    transport = dns.text("transport_protocol", "udp")
    if dns.flag("dns_over_tls"):
        check |= {"transport": "tls"} | tls_settings(dns, files)
    elif transport != "udp":
        check["transport"] = transport
    if (query_class := dns.text("query_class", "IN")) != "IN":
        check["query_class"] = query_class
    if not dns.flag("recursion_desired", default=True):
        check["recursion"] = False
    if (rcodes := dns.texts("valid_rcodes")) and rcodes != ["NOERROR"]:
        check["expect_rcode"] = one_or_list(rcodes)
    for section, setting in _RECORD_SECTIONS.items():
        if patterns := _record_patterns(entry, dns.section(f"validate_{section}_rrs")):
            check[setting] = patterns
    return check | ip_setting(dns, target)


def _record_patterns(entry: Entry, rules: Section) -> Settings:
    """Return the patterns that all, any or none of the records in one section of a DNS response must match."""

    def patterns(key: str) -> list[str]:
        return [from_go(pattern) for pattern in rules.texts(f"fail_if_{key}_regexp")]

    required = [any_of(patterns("none_matches"))] if patterns("none_matches") else []
    # "All records match" is written as "no record fails to match", with a negative lookahead.
    forbidden = patterns("matches") + [f"^(?!.*{grouped(pattern)})" for pattern in patterns("all_match")]
    if patterns("all_match"):
        entry.notes.append("as in blackbox_exporter, fail_if_all_match_regexp fails unless all records match")
    if ".*" in forbidden and (required or patterns("not_matches")):
        entry.notes.append("its module both requires and forbids a record, so it always fails, as in the exporter")
    settings = {"all": patterns("not_matches"), "any": required, "none": forbidden}
    return {key: value for key, value in settings.items() if value}


def icmp_check(_entry: Entry, icmp: Section, target: str, _files: Files) -> Settings:
    """Return a check that sends one echo request."""
    optional = {
        "size": icmp.number("payload_size"),
        "ttl": icmp.number("ttl"),
        "dont_fragment": icmp.flag("dont_fragment"),
    }
    check = {"url": f"icmp://{bracketed(target)}", "packets": 1}
    return check | {key: value for key, value in optional.items() if value} | ip_setting(icmp, target)


def grpc_check(_entry: Entry, grpc: Section, target: str, files: Files) -> Settings:
    """Return a gRPC health check."""
    uses_tls, service = grpc.flag("tls"), grpc.text("service")
    address = re.sub(r"^https?://", "", target)
    if not re.search(r":\d+$|\}$", address):  # it ends neither with a port nor with a variable, which may hold one
        address += ":443" if uses_tls else ":80"
    check: Settings = {"url": f"{'grpcs' if uses_tls else 'grpc'}://{address}" + (f"/{service}" if service else "")}
    metadata = grpc.section("metadata")
    if headers := {name: ",".join(metadata.texts(name)) for name in metadata.node.mapping()}:
        check["headers"] = headers
    return check | (tls_settings(grpc, files) if uses_tls else {}) | ip_setting(grpc, address)
