"""Translate the ``http`` section of a blackbox_exporter module, and the settings that all probers share (pure)."""

import re

from fivenines.importing.documents import Files, Section, local_file
from fivenines.importing.model import Entry, Settings
from fivenines.importing.patterns import all_of, any_of, from_go, grouped
from fivenines.importing.requests import (
    basic_login,
    http_request,
    proxy_settings,
    reconcile_redirects,
    secret_setting,
    server_name_setting,
    with_scheme,
)
from fivenines.importing.texts import one_or_list, status_setting

MAX_REDIRECTS = 10
_IP_ADDRESS = re.compile(r"(\w+://)?(\d+(\.\d+){3}|\[.*\]|[0-9a-f]*(:[0-9a-f]*){2,})(:\d+)?(/.*)?")
"""An IPv4 or IPv6 address, perhaps with a scheme, a port and a path. It leaves no choice of family."""


def ip_setting(prober: Section, target: str) -> Settings:
    """Return the choice of IP family. blackbox_exporter reads every protocol but ``ip6`` as ``ip4``."""
    family = 6 if prober.text("preferred_ip_protocol") in ("", "ip6") else 4
    if not prober.flag("ip_protocol_fallback", default=True):
        return {"ip": family}
    return {} if _IP_ADDRESS.fullmatch(target) else {"ip": f"prefer-{family}"}


def tls_settings(prober: Section, files: Files) -> Settings:
    """Return the settings for ``tls_config``."""
    tls = prober.section("tls_config")
    settings: Settings = {"verify": False} if tls.flag("insecure_skip_verify") else {}
    if "verify" in settings:
        tls.ignore("ca_file")  # without verification, it has no effect
    elif "ca_file" in tls:
        settings["ca_file"] = local_file(files, tls, "ca_file")
    for key, setting in (("cert_file", "certificate_file"), ("key_file", "key_file")):
        if key in tls:
            settings[setting] = local_file(files, tls, key)
    return settings | ({"server_name": name} if (name := tls.text("server_name")) else {})


def http_check(entry: Entry, http: Section, target: str, files: Files, hostname: str) -> Settings:
    """Return the check for ``target``. ``hostname`` is the job's parameter of that name."""
    url = with_scheme(target)
    # An empty Host header is left out. Other headers are sent even if they are empty.
    headers = {name: value for name, value in http.pairs("headers").items() if value or name.lower() != "host"}
    for name in (extra := http.section("http_headers")).node.mapping():
        if values := extra.section(name).texts("values"):
            headers[name] = ", ".join(values)
    if hostname:
        headers = {name: value for name, value in headers.items() if name.lower() != "host"} | {"Host": hostname}
    body = files.read(local_file(files, http, "body_file")) if "body_file" in http else http.text("body")
    check = http_request(entry, http.text("method") or "GET", url, headers, body)
    statuses = http.texts("valid_status_codes")
    if not all(status.isdecimal() for status in statuses):
        raise ValueError("valid_status_codes must be numbers")
    check["status"] = status_setting([int(status) for status in statuses] or range(200, 300))
    # Both keys are always read, because a key that is never read is reported as not imported.
    is_on = http.flag("follow_redirects", default=True)
    is_turned_off = http.flag("no_follow_redirects")
    follows = is_on and not is_turned_off
    check["follow"] = MAX_REDIRECTS if follows else False
    check |= _login(entry, http, files) | _body_expectations(http) | _header_expectations(http)
    if http.flag("fail_if_not_ssl") and (follows or not url.startswith("https://")):
        check["expect_url"] = "^https://"
    if http.flag("fail_if_ssl"):
        check["expect_url"] = "^http://"
    if proxy := http.text("proxy_url"):
        check |= proxy_settings(entry.service, proxy)
    http.ignore("skip_resolve_phase_with_proxy", "enable_http2")
    _check_versions(entry, http.texts("valid_http_versions"))
    tls = server_name_setting(url, headers) | tls_settings(http, files)
    # This is read even with a proxy, where it is not used, so that its keys are not reported as not imported.
    family = ip_setting(http, url)
    return reconcile_redirects(entry, check) | tls | ({} if proxy else family)


def _check_versions(entry: Entry, versions: list[str]) -> None:
    if versions and "HTTP/1.1" not in versions:
        entry.changes.append(f"valid_http_versions requires {' or '.join(versions)}; fivenines speaks HTTP/1.1")
    elif versions:
        entry.notes.append("valid_http_versions is not compared; fivenines speaks HTTP/1.1, which it allows")


def _secret(section: Section, key: str, setting: str, name: str, files: Files) -> Settings:
    """Return our ``setting`` for a secret that the module has under ``key``, or in the file that ``<key>_file`` names.

    ``name`` suggests the name of the file to which a secret that is written out will be moved.
    """
    if f"{key}_file" in section:
        return {f"{setting}_file": local_file(files, section, f"{key}_file")}
    return secret_setting(setting, section.text(key), name)


def _login(entry: Entry, http: Section, files: Files) -> Settings:
    token_name = f"{entry.service}-token"
    if "basic_auth" in http:
        login = http.section("basic_auth")
        if "password_file" in login:
            return {"username": login.text("username"), "password_file": local_file(files, login, "password_file")}
        return basic_login(entry.service, login.text("username"), login.text("password"))
    if "bearer_token" in http or "bearer_token_file" in http:
        return _secret(http, "bearer_token", "token", token_name, files)
    if "authorization" in http:
        if (scheme := http.section("authorization").text("type", "Bearer")).lower() != "bearer":
            raise ValueError(f"its authorization has the type {scheme}; write it as an Authorization header")
        return _secret(http.section("authorization"), "credentials", "token", token_name, files)
    if "oauth2" in http:
        oauth2 = http.section("oauth2")
        settings = {
            "token_url": oauth2.text("token_url"),
            "client_id": oauth2.text("client_id"),
            **_secret(oauth2, "client_secret", "client_secret", f"{entry.service}-client-secret", files),
            "scopes": oauth2.texts("scopes"),
            "params": oauth2.pairs("endpoint_params"),
        }
        return {"oauth2": {key: value for key, value in settings.items() if value}}
    return {}


def _body_expectations(http: Section) -> Settings:
    settings = {}
    for verb, setting in (("not_matches", "expect_body_pattern"), ("matches", "lacks_pattern")):
        patterns = http.texts(f"fail_if_body_{verb}_regexp") + http.texts(f"fail_if_{verb}_regexp")  # the older name
        if patterns:
            settings[setting] = one_or_list([from_go(pattern, multiline_text=True) for pattern in patterns])
    return settings


def _header_expectations(http: Section) -> Settings:
    expected: dict[str, list[str]] = {}
    forbidden: dict[str, list[str]] = {}
    for key in ("fail_if_header_not_matches", "fail_if_header_matches"):
        for rule in http.sections(key):
            name, pattern = rule.text("header").lower(), from_go(rule.text("regexp"))
            if not (optional := rule.flag("allow_missing")):
                # Even without a pattern, this entry requires the header to be present.
                expected.setdefault(name, [])
            if key == "fail_if_header_matches":
                forbidden.setdefault(name, []).append(pattern)
            elif optional:
                # "Is missing or matches" is written as "has no value that fails to match".
                forbidden.setdefault(name, []).append(f"^(?!.*{grouped(pattern)})")
            else:
                expected[name].append(pattern)
    settings = {
        "expect_headers": {name: all_of(patterns) for name, patterns in expected.items()},
        "lacks_headers": {name: any_of(patterns) for name, patterns in forbidden.items()},
    }
    return {key: value for key, value in settings.items() if value}
