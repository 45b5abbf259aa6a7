"""Translate one monitor of Uptime Kuma into a check or a heartbeat (pure)."""

import json
import math
import re
from contextlib import suppress
from typing import Any

from fivenines.importing.documents import Section
from fivenines.importing.gatus_conditions import json_path
from fivenines.importing.kuma_rows import header_values, json_value
from fivenines.importing.model import Entry, Settings
from fivenines.importing.requests import (
    basic_login,
    bracketed,
    database_check,
    heartbeat_settings,
    http_request,
    reconcile_redirects,
    secret_setting,
    server_name_setting,
    without_login,
)
from fivenines.importing.texts import duration_text, json_spellings, status_setting

DEFAULT_INTERVAL_SECONDS = 60
DEFAULT_TIMEOUT_SHARE = 0.8
"""A monitor without a timeout may take this share of its interval."""
MIN_GRACE_SECONDS = 10
_CONTENT_TYPES = {
    "json": "application/json",
    "form": "application/x-www-form-urlencoded",
    "xml": "text/xml; charset=utf-8",
}
_ACCEPT = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
"""Kuma asks for HTML first, as a browser does, and many servers choose their response by that."""
_PLAIN_PATH = re.compile(r"(\$|[A-Za-z_]\w*)(\.[A-Za-z_]\w*|\[\d+\])*")
_NOTES = {
    "description": "its description is not imported",
    "expiry_notification": "a certificate opens a ticket at min_days, not on the days in Kuma's settings",
    "domain_expiry_notification": "fivenines does not warn before a domain's registration ends",
}


def translate_monitor(entry: Entry, monitor: Section, tokens: set[str]) -> None:
    """Give ``entry`` its check and its timing. Raises ``ValueError`` if no check can stand for the monitor.

    ``tokens`` collects the push tokens of the monitors translated so far. No two heartbeats may share a token, so a
    repeated one is replaced by a variable that the user must set.
    """
    kind = monitor.text("type")
    interval = monitor.number("interval") or DEFAULT_INTERVAL_SECONDS
    if monitor.number("upside_down") or monitor.text("expected_tls_alert") != "none":
        raise ValueError("it expects a failure, which no check can")
    if kind == "group":
        raise ValueError("it is a group without monitors")
    # Kuma notifies only after all retries have failed, which takes this many seconds.
    wait = monitor.number("maxretries") * (monitor.number("retry_interval") or interval)
    timeout = _timeout(monitor) or interval * DEFAULT_TIMEOUT_SHARE
    if kind == "push":
        token = monitor.text("push_token")
        entry.settings["heartbeat"] = heartbeat_settings(
            entry, "" if token in tokens else token, interval, max(wait, MIN_GRACE_SECONDS)
        )
        tokens.add(token)
        entry.changes.append("its job needs the new URL, and may keep its query; status=down pages at once")
    elif kind in _CHECKS:
        entry.checks = [_CHECKS[kind](entry, monitor)]
        timing = {"every": interval, "within": timeout, "page_after": wait}
        entry.settings |= {key: duration_text(seconds) for key, seconds in timing.items()}
    else:
        raise ValueError(f"a monitor of the type {kind} is not imported; a command under run can do it")
    monitor.ignore("ping_count")  # Kuma's form sets it for every type
    # Kuma counts this interval in checks, not in seconds.
    if beats := monitor.number("resend_interval"):
        entry.settings["remind"] = duration_text(beats * interval)
    entry.notes += [note for column, note in _NOTES.items() if monitor.text(column, "0") != "0"]


def _timeout(monitor: Section) -> float:
    """Return the timeout in seconds, or 0 if it has none. Kuma ignores a negative one."""
    with suppress(ValueError):
        if math.isfinite(seconds := float(monitor.text("timeout", "0"))):
            return max(seconds, 0)
    raise ValueError("its timeout is not a number of seconds")


def _http(entry: Entry, monitor: Section) -> Settings:
    url = monitor.text("url").strip()
    body = monitor.text("body").strip()
    implied = {"Accept": _ACCEPT}
    if body:
        implied["Content-Type"] = _CONTENT_TYPES.get(monitor.text("http_body_encoding"), "text/plain")
    own = header_values(monitor, "headers")
    headers = {name: value for name, value in implied.items() if name.lower() not in map(str.lower, own)}
    headers |= own
    check = http_request(entry, monitor.text("method"), url, headers, body) | server_name_setting(url, headers)
    has_other_login = "authorization" in map(str.lower, own) or monitor.text("auth_method") not in ("", "mtls")
    if has_other_login and without_login(url) != url:
        entry.changes.append("it has two logins, and the one in its URL is not sent")
    # The monitor's own Authorization header wins over its login. A client certificate does not use that header.
    if monitor.text("auth_method") == "mtls" or "authorization" not in map(str.lower, own):
        check |= _login(entry, monitor)
    check |= {"status": _statuses(monitor), "follow": _at_most(entry, monitor, "maxredirects", limit=50) or False}
    if monitor.number("ignore_tls"):
        check["verify"] = False
    if family := {"ipv4": 4, "ipv6": 6}.get(monitor.text("ip_family")):
        check["ip"] = family
    if monitor.number("proxy_id"):
        entry.changes.append("its proxy is not imported; set proxy on the service")
    return reconcile_redirects(entry, check)


def _at_most(entry: Entry, monitor: Section, column: str, limit: int) -> int:
    if monitor.number(column) > limit:
        entry.changes.append(f"{column} is lowered to {limit}")
    return min(monitor.number(column), limit)


def _statuses(monitor: Section) -> Any:
    codes: list[int] = []
    for text in json_value(monitor.text("accepted_statuscodes"), "accepted_statuscodes", list) or [""]:
        if not (match := re.fullmatch(r"(\d{3})(?:-(\d{3}))?", str(text))):
            raise ValueError("its accepted status codes must be numbers or ranges, such as 200-299")
        codes += range(int(match[1]), int(match[2] or match[1]) + 1)
    return status_setting(codes)


def _login(entry: Entry, monitor: Section) -> Settings:
    def secret(key: str, column: str) -> Settings:
        return secret_setting(key, monitor.text(column), f"{entry.service}-{key}") if column in monitor else {}

    match method := monitor.text("auth_method"):
        case "":
            return {}
        case "basic":
            return basic_login(entry.service, monitor.text("basic_auth_user"), monitor.text("basic_auth_pass"))
        case "bearer":
            return secret("token", "bearer_token")
        case "mtls":
            for column in ("tls_cert", "tls_key", "tls_ca"):
                if column in monitor and "-----BEGIN " not in monitor.text(column):
                    raise ValueError(f"its {column} is not in the PEM format")
            return secret("certificate", "tls_cert") | secret("key", "tls_key") | secret("ca", "tls_ca")
        case "oauth2-cc":
            client: Settings = {key: monitor.text(f"oauth_{key}") for key in ("token_url", "client_id", "scopes")}
            if audience := monitor.text("oauth_audience"):
                client["params"] = {"audience": audience}
            return {"oauth2": client | secret("client_secret", "oauth_client_secret")}
    raise ValueError(f"fivenines has no login by {method}; a command under run can do it")


def _keyword(entry: Entry, monitor: Section) -> Settings:
    keyword = monitor.text("keyword")
    # A quote mark next to JSON's punctuation suggests that the keyword is a piece of JSON.
    if re.search(r'"[:,]|[:,{\[]"', keyword):
        entry.changes.append("Kuma removes the spacing from JSON before it looks for the keyword; fivenines does not")
    return _http(entry, monitor) | {"lacks" if monitor.number("invert_keyword") else "expect_body": keyword}


def _json_query(entry: Entry, monitor: Section) -> Settings:
    """Kuma compares the result of a JSONata expression as text, or as a number for ``<`` and ``>``."""
    query, operator = monitor.text("json_path").strip(), monitor.text("json_path_operator")
    if not _PLAIN_PATH.fullmatch(query):
        raise ValueError(f"its query {query} is more than a path; write a check with require")
    path, value = json_path(query.removeprefix("$")), monitor.text("expected_value")
    if path == "$":
        entry.changes.append("the body must now be JSON; for plain text, replace require with expect_body")
    entry.notes.append("a path through a list needs an index, such as nodes[0].state, which Kuma lets you omit")
    if operator == "contains":
        entry.changes.append("contains now needs a text or a list; Kuma also searches the digits of a number")
    spellings = ", ".join(json_spellings(value))
    comparison = {
        "==": f"in [{spellings}]",
        "!=": f"not in [{spellings}, null]",
        "contains": f"contains {json.dumps(value, ensure_ascii=False)}",
    }.get(operator, f"{operator} {value}")
    return _http(entry, monitor) | {"require": f"{path} {comparison}"}


def _port(_entry: Entry, monitor: Section) -> Settings:
    return {"url": f"tcp://{bracketed(monitor.text('hostname').strip())}:{monitor.number('port')}"}


def _ping(entry: Entry, monitor: Section) -> Settings:
    url = f"icmp://{bracketed(monitor.text('hostname').strip())}"
    return {
        "url": url,
        "packets": _at_most(entry, monitor, "ping_count", limit=10),
        "size": monitor.number("packet_size"),
    }


def _dns(entry: Entry, monitor: Section) -> Settings:
    server, *others = monitor.text("dns_resolve_server").split(",")
    if others:
        entry.changes.append("only the first of its resolvers is queried")
    return {
        "url": f"dns://{monitor.text('hostname').strip()}",
        "type": monitor.text("dns_resolve_type"),
        "server": f"{bracketed(server.strip())}:{monitor.number('port') or 53}",
    }


def _database(entry: Entry, monitor: Section) -> Settings:
    url = monitor.text("database_connection_string").strip()
    if not re.match(r"(postgres(ql)?|rediss?)://", url):
        raise ValueError("its connection string is not a postgres:// or redis:// URL")
    check = database_check(entry.service, url)
    if url.startswith("rediss") and monitor.number("ignore_tls"):
        check["verify"] = False
    if re.search(r"sslmode=(prefer|require|verify-ca)", url):
        entry.changes.append("Kuma verifies the certificate in this sslmode; here that takes verify-full")
    if url.startswith("postgres") and (query := monitor.text("database_query").strip()):
        check["query"] = query
        if not re.fullmatch(r"(?i)select\b[^;]*;?", query):
            entry.changes.append("its query must now be one statement that only reads")
    return check


_CHECKS = {
    "http": _http,
    "keyword": _keyword,
    "json-query": _json_query,
    "port": _port,
    "ping": _ping,
    "dns": _dns,
    "postgres": _database,
    "redis": _database,
}
