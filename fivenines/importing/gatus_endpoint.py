"""Translate one Gatus endpoint into a check (pure)."""

import json
import re
from dataclasses import dataclass

from fivenines.importing.documents import Files, Section, local_file
from fivenines.importing.gatus_expectations import Expectations
from fivenines.importing.model import Entry, Settings
from fivenines.importing.patterns import all_of
from fivenines.importing.requests import bracketed, http_request, proxy_settings, reconcile_redirects, secret_setting

DEFAULT_TIMEOUT_SECONDS = 10.0
DNS_TIMEOUT_SECONDS = 2.0
"""Gatus ignores ``client.timeout`` in DNS queries."""
_CLIENT_KEYS = ("timeout", "insecure", "ignore-redirect", "proxy-url", "dns-resolver", "network", "oauth2")
_KINDS = ("http", "dns", "tcp", "tls", "starttls", "icmp", "grpc", "grpcs", "ssh")


@dataclass(frozen=True, slots=True)
class Translation:
    """An endpoint's check, its timeout, and further checks that its conditions need."""

    kind: str
    check: Settings
    timeout_seconds: float
    extra_checks: list[Settings]


def translate_endpoint(entry: Entry, endpoint: Section, files: Files) -> Translation:
    """Translate the request and the conditions. Raises ``ValueError`` if no check can stand for them."""
    url, client = endpoint.text("url").strip(), endpoint.section("client")
    kind = "dns" if "dns" in endpoint else _kind(entry, url)
    expected = Expectations(entry, kind, endpoint.texts("conditions"), endpoint.section("dns").text("query-type"))
    for key in (key for key in _CLIENT_KEYS if key in endpoint):
        endpoint.ignore(key)
        entry.notes.append(f"{key} is outside client, so Gatus ignores it, and so does the import")
    timeout = client.seconds("timeout", DEFAULT_TIMEOUT_SECONDS)
    if kind == "http":
        check = reconcile_redirects(entry, _http(entry, endpoint, url, files) | expected.settings)
        if "min_days" in check and url.startswith("http://"):
            # A condition on the certificate can hold for an http:// URL only if it redirects to https://.
            check["expect_url"] = "^https://"
    elif kind == "dns":
        check, timeout = _dns(endpoint, url, expected.settings), DNS_TIMEOUT_SECONDS
    else:
        check = _connection(entry, endpoint, kind, url, expected) | expected.settings
    if kind != "http":  # Gatus reads these for HTTP only
        endpoint.ignore("method", "headers", "graphql", "body")
        client.ignore("ignore-redirect", "proxy-url", "oauth2", "insecure", "tls")
    # Only ICMP checks use this key. An ignored key is not reported as "not imported".
    client.ignore("network")
    extra = [_address_check(entry, url, address) for address in expected.addresses]
    return Translation(kind, check, min(timeout, expected.max_seconds), extra)


def _kind(entry: Entry, url: str) -> str:
    if not url:
        raise ValueError("it has no url")
    if url.startswith("${"):
        entry.notes.append("a URL that begins with a variable is taken to be http:// or https://")
        return "http"
    scheme, separator, _ = url.partition("://")
    if not separator:
        raise ValueError("its url has no scheme, which Gatus refuses too")
    if (kind := "http" if scheme == "https" else scheme) not in _KINDS:
        raise ValueError(f"fivenines has no {scheme}:// check; a command under run can do it")
    return kind


def _body(entry: Entry, endpoint: Section) -> str:
    body = endpoint.text("body")
    for key in ("name", "group", "url"):
        body = body.replace(f"[ENDPOINT_{key.upper()}]", endpoint.text(key))
    if placeholder := re.search(r"\[(RANDOM_STRING_\d+|LOCAL_ADDRESS)\]", body):
        entry.changes.append(f"{placeholder[0]} in the body is sent as it is written")
    return body


def _http(entry: Entry, endpoint: Section, url: str, files: Files) -> Settings:
    headers, body, client = endpoint.pairs("headers"), _body(entry, endpoint), endpoint.section("client")
    if endpoint.flag("graphql"):
        body = json.dumps({"query": body}, ensure_ascii=False)
        if "content-type" not in map(str.lower, headers):
            headers["Content-Type"] = "application/json"
    check = http_request(entry, endpoint.text("method") or "GET", url, headers, body)
    check["follow"] = not client.flag("ignore-redirect")
    if client.flag("insecure"):
        check["verify"] = False
    if proxy := client.text("proxy-url"):
        check |= proxy_settings(entry.service, proxy)
    if "certificate-file" in (tls := client.section("tls")):
        check["certificate_file"] = local_file(files, tls, "certificate-file")
        check["key_file"] = local_file(files, tls, "private-key-file")
    if "oauth2" in client:
        oauth2 = client.section("oauth2")
        check["oauth2"] = {
            "token_url": oauth2.text("token-url"),
            "client_id": oauth2.text("client-id"),
            **secret_setting("client_secret", oauth2.text("client-secret"), f"{entry.service}-client-secret"),
            "scopes": oauth2.texts("scopes"),
        }
    for key in ("tunnel", "identity-aware-proxy"):
        if key in client:
            raise ValueError(f"it can be reached only through client.{key}, which fivenines does not have")
    return check


def _dns(endpoint: Section, server: str, expectations: Settings) -> Settings:
    query = endpoint.section("dns")
    name, record_type = query.text("query-name").rstrip("."), query.text("query-type")
    if record_type == "PTR" and re.fullmatch(r"[0-9.]+", name):
        name = ".".join(reversed(name.split("."))) + ".in-addr.arpa"
    # By default a DNS check needs one record. Here only the endpoint's conditions may require that.
    check = {"url": f"dns://{name}", "type": record_type, "server": server, "min_answers": 0}
    return check | expectations


def _connection(entry: Entry, endpoint: Section, kind: str, url: str, expected: Expectations) -> Settings:
    """Return the check for a kind that is neither HTTP nor DNS."""
    address, client = url.partition("://")[2].rstrip("/"), endpoint.section("client")
    check: Settings = {"url": f"{kind}://{address}"}
    if kind == "icmp":
        family = {"ip4": {"ip": 4}, "ip6": {"ip": 6}}.get(client.text("network"), {})
        return {"url": f"icmp://{bracketed(address)}", "packets": 1, **family}
    if kind == "ssh":
        if any(endpoint.pairs("ssh").values()):
            entry.changes.append("only the server's greeting is checked; fivenines does not log in over SSH")
        host_and_port = address if ":" in address else f"{address}:22"
        return {"url": f"tcp://{host_and_port}", "expect": "."}  # this pattern accepts any greeting
    if kind == "starttls":
        check = {"url": f"tls://{address}", "starttls": "smtp"}
    # A tls:// check cannot send text or expect a reply, so such an endpoint becomes a tcp:// check with ``tls: true``.
    tcp_check: Settings = {"url": f"tcp://{address}"}
    if kind == "tls":
        tcp_check["tls"] = True
    if kind in ("tcp", "tls") and (body := _body(entry, endpoint)):
        # Without a condition on the reply, any reply that is not empty passes.
        check = tcp_check | {"send": body, "expect": all_of(expected.reply_patterns or ["(?s)."])}
    elif expected.reply_patterns:
        check = tcp_check | {"expect": all_of(expected.reply_patterns)}
        entry.changes.append("without a body to send, Gatus reads no reply; [BODY] is compared with the greeting")
    if kind in ("tls", "starttls", "grpcs") and client.flag("insecure"):
        check["verify"] = False
    return check


def _address_check(entry: Entry, url: str, address: str) -> Settings:
    """Return the DNS check that stands for the condition ``[IP] == address``."""
    host = re.split(r"[:/?#]", url.partition("://")[2].rpartition("@")[2])[0]
    entry.changes.append(f"[IP] == {address} became a DNS check, which accepts it at any place in the answer")
    return {"url": f"dns://{host}", "type": "AAAA" if ":" in address else "A", "expect": address}
