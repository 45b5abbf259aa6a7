"""Build the parts of a check that all sources share, and keep logins out of the file (pure)."""

import re
from collections.abc import Mapping
from urllib.parse import unquote, urlsplit

from fivenines.importing.model import Entry, Secret, Settings
from fivenines.importing.texts import duration_text, has_variable
from fivenines_core.model.masking import SECRET_NAME, without_secrets

METHOD_KEYS = ("get", "head", "options", "post", "put", "patch", "delete")
CERTIFICATE_NOTE = "a certificate within its min_days opens a ticket, and does not count as an outage"
_USER_INFO = re.compile(r"(?<=://)(?P<user>[^/@:?#]*)(?::(?P<password>[^/?#]*))?@")
_DATABASE_PASSWORDS = (
    re.compile(r"(?P<before>://[^:/@]*):(?P<password>[^/]+)(?=@)"),  # in the login
    re.compile(r"(?P<before>[?&])password=(?P<password>[^&]+)&?"),  # as a parameter
)


def secret_setting(key: str, value: str, name: str) -> Settings:
    """Return the setting for a secret: ``key`` if the value has a variable, or else ``<key>_file``.

    ``name`` suggests the name of the file to write. No variables are filled into that file, so the escape ``$${`` is
    turned back into ``${``.
    """
    return {key: value} if has_variable(value) else {f"{key}_file": Secret(name, value.replace("$${", "${"))}


def http_request(entry: Entry, method: str, url: str, headers: Mapping[str, str], body: str = "") -> Settings:
    """Return the settings of a request, such as ``{"get": url}``. Secret headers and passwords go into files."""
    target = without_login(url)
    check: Settings = {method.lower(): target} if method.lower() in METHOD_KEYS else {"url": target, "method": method}
    for name, value in headers.items():
        if "$" in name:
            entry.changes.append(
                f"the header {name} is not sent, because a variable cannot hold a header's name; "
                "add it under headers, with only its value in the variable"
            )
        elif SECRET_NAME.search(name) and value.strip() and not has_variable(value):
            secret = Secret(f"{entry.service}-{name}", value.replace("$${", "${"))
            check.setdefault("header_files", {})[name] = secret
        else:
            check.setdefault("headers", {})[name] = value
    if "authorization" not in map(str.lower, headers):
        check |= url_login(entry.service, url)
    return check | ({"body": body} if body else {})


def is_web_url(url: str) -> bool:
    """Return True for an http:// or https:// URL with a host."""
    try:
        parts = urlsplit(url)
    except ValueError:
        return False
    return parts.scheme in ("http", "https") and bool(parts.hostname)


def without_login(url: str) -> str:
    """Return the URL without its user and password."""
    return _USER_INFO.sub("", url, count=1)


def url_login(name: str, url: str) -> Settings:
    """Return the settings for the user and password in a URL, if it has them."""
    login = _USER_INFO.search(url)
    return basic_login(name, unquote(login["user"]), unquote(login["password"] or "")) if login else {}


def server_name_setting(url: str, headers: Mapping[str, str]) -> Settings:
    """Return ``server_name`` for a tool that expects the certificate of the name in the Host header."""
    host = next((value for name, value in headers.items() if name.lower() == "host"), None)
    if host and url.lower().startswith("https://"):
        return {"server_name": re.sub(r":\d+$", "", host)}
    return {}


def reconcile_redirects(entry: Entry, check: Settings) -> Settings:
    """Return ``check`` with ``follow`` off if it expects only redirects, which it would otherwise never see."""
    statuses = check["status"] if isinstance(check["status"], list) else [check["status"]]
    if not check["follow"] or not all(re.fullmatch(r"3..(-3..)?", str(status)) for status in statuses):
        return check
    entry.changes.append("its source follows the redirect that it expects; here the redirect is not followed")
    return check | {"follow": False}


def basic_login(service: str, username: str, password: str) -> Settings:
    """Return the settings for basic authentication."""
    if not password:
        raise ValueError("its login has no password, which fivenines does not send")
    return {"username": username} | secret_setting("password", password, f"{service}-password")


def proxy_settings(service: str, url: str) -> Settings:
    """Return the settings for a proxy of a Go program, which leaves it to a SOCKS proxy to resolve names."""
    url = re.sub(r"^socks5://", "socks5h://", url)
    if (login := _USER_INFO.search(url)) and login["password"] and not has_variable(login["password"]):
        password = Secret(f"{service}-proxy-password", unquote(login["password"]))
        return {"proxy": url.replace(login[0], f"{login['user']}@", 1), "proxy_password_file": password}
    return {"proxy": url}


def database_check(service: str, url: str) -> Settings:
    """Return a check of a URL, with the password from its login or its parameters in a file."""
    for pattern in _DATABASE_PASSWORDS:
        if (match := pattern.search(url)) and not has_variable(match["password"]):
            rest = url.replace(match[0], match["before"], 1).replace("://@", "://").rstrip("?&")
            return {"url": rest} | secret_setting("password", unquote(match["password"]), f"{service}-password")
    return {"url": url}


def heartbeat_settings(entry: Entry, token: str, interval: float, grace: float) -> Settings:
    """Return a heartbeat's settings. A variable replaces a token whose length or characters do not suit a ping URL."""
    if not re.fullmatch(r"[\w-]{16,128}|.*\$\{.*", token, re.ASCII):
        variable = re.sub(r"\W", "_", f"PING_TOKEN_{entry.service}").upper()
        entry.notes.append(f"a ping URL needs a long token of its own; set {variable} to `openssl rand -hex 16`")
        token = f"${{{variable}}}"
    entry.notes.append("the job must now request /ping/TOKEN on the console's port, or /ping/TOKEN/fail")
    schedule = {"every": duration_text(interval), "grace": duration_text(grace)}
    return schedule | secret_setting("token", token, f"{entry.service}-token")


def address_label(url: str) -> str:
    """Return a name for the target that holds no secret."""
    address = re.sub(r"^\w+://([^/]*@)?|[?#].*", "", url)
    # Tokens in a path are masked only within a URL, so add a dummy scheme.
    return without_secrets(f"x://{address}").removeprefix("x://").rstrip("/")


def with_scheme(target: str) -> str:
    """Prefix ``http://`` unless ``target`` has a scheme. In ``${URL}`` or ``${URL}/path``, the variable has it."""
    has_scheme = re.match(r"(?i)[a-z][a-z0-9+.-]*://|\$\{[^}]*\}($|[/?])", target)
    return target if has_scheme else f"http://{target}"


def bracketed(host: str) -> str:
    """Return a host for use in a URL, with brackets around an IPv6 address."""
    return f"[{host}]" if re.fullmatch(r"[0-9A-Fa-f.]*(:[0-9A-Fa-f.]*){2,}", host) else host
