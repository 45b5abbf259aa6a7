"""Translate a notification provider into a destination (pure).

Providers and their settings have the names that Gatus gives them. Uptime Kuma's are renamed to match.
"""

import re
from collections.abc import Callable
from urllib.parse import quote, urlsplit

from fivenines.importing.documents import Section
from fivenines.importing.model import Destination, Settings
from fivenines.importing.requests import is_web_url, secret_setting
from fivenines.importing.texts import VARIABLE, has_variable
from fivenines_core.model.listening import is_loopback
from fivenines_core.model.masking import SECRET_NAME
from fivenines_core.model.name_lists import split_recipients

_SMTPS_PORT = "465"
_SUBMISSION_PORT = "587"
_NTFY_PRIORITIES = {1: "min", 2: "low", 3: "default", 4: "high", 5: "max"}
"""Apprise's names for ntfy's priorities."""
_NTFY_DEFAULT_PRIORITY = 3


def translate_provider(destination: Destination, kind: str, section: Section) -> None:
    """Give ``destination`` the settings of a provider. Raises ``ValueError``."""
    if kind not in _PROVIDERS:
        raise ValueError("fivenines has no such destination; add a webhook or an Apprise URL to notify")
    destination.notify = _PROVIDERS[kind](section, kind)
    destination.changes += section.leftovers()
    if kind == "email":
        _compare_encryption(destination, section)
    # A URL moves to a secret file (url_file), unless it contains a variable. Then it stays under url.
    if "url" in destination.notify.get("apprise", ()) and _spells_out_a_secret(section):
        destination.notes.append("its URL has a variable, so its key stays in the file; make that one too")


def _spells_out_a_secret(section: Section) -> bool:
    return any(SECRET_NAME.search(key) and not has_variable(section.text(key)) for key in section.node.mapping())


def _required(section: Section, key: str) -> str:
    if not (value := section.text(key).strip()):
        raise ValueError(f"it has no {key}, so nothing can be sent")
    return value


def _webhook_url(section: Section) -> str:
    url = _required(section, "webhook-url")
    if not (is_web_url(url) or url.startswith("${")):
        raise ValueError("its webhook-url is not a URL")
    return url


def _quoted(section: Section, key: str) -> str:
    """Return a required value for use inside a URL."""
    return _url_part(_required(section, key), safe=":")


def _url_part(value: str, safe: str = "") -> str:
    """Percent-encode a value, unless it has a variable. ``$${`` is the escaped form of a literal ``${``."""
    return value if has_variable(value) else quote(value.replace("$${", "${"), safe=safe)


def _server(url: str, scheme: str, login: str = "") -> str:
    """Return an Apprise URL for the server at ``url``; Apprise appends an s to the scheme for TLS."""
    if not (match := re.fullmatch(r"http(s?)://(.+?)/*", url)):
        raise ValueError("its server must be written as a URL, not as a variable; add an Apprise URL to notify")
    return f"{scheme}{match[1]}://{login}{match[2]}"


def _apprise(url: str, kind: str) -> Settings:
    return {"apprise": secret_setting("url", url, f"{kind}-url")}


def _slack(section: Section, kind: str) -> Settings:
    return {"slack": secret_setting("url", _webhook_url(section), f"{kind}-url")}


def _native_webhook(section: Section, kind: str) -> Settings:
    """Apprise recognises the webhook URLs of these services as they are."""
    return _apprise(_webhook_url(section), kind)


def _teams(section: Section, kind: str) -> Settings:
    host = urlsplit(_webhook_url(section)).hostname or ""
    if host.endswith((".office.com", ".office365.com")):
        raise ValueError("Apprise cannot send to an Office 365 connector; add the URL of a Teams workflow to notify")
    return _native_webhook(section, kind)


def _apprise_urls(section: Section, kind: str) -> Settings:
    return _apprise(_required(section, "url"), kind)


def _telegram(section: Section, kind: str) -> Settings:
    topic = f":{section.text('topic-id')}" if section.text("topic-id") else ""
    return _apprise(f"tgram://{_quoted(section, 'token')}/{_required(section, 'id')}{topic}", kind)


def _ntfy(section: Section, kind: str) -> Settings:
    level = min(max(section.number("priority") or _NTFY_DEFAULT_PRIORITY, min(_NTFY_PRIORITIES)), max(_NTFY_PRIORITIES))
    priority = _NTFY_PRIORITIES[level]
    query = f"mode=private&priority={priority}"
    login = ""
    if section.text("token"):
        login = f"{_quoted(section, 'token')}@"
        query += "&auth=token"
    elif username := section.text("username"):
        login = f"{_url_part(username)}:{_url_part(section.text('password'))}@"
        query += "&auth=basic"
    server = _server(section.text("url") or "https://ntfy.sh", "ntfy", login)
    if "/" in server.partition("://")[2]:
        raise ValueError("its url has a path, which Apprise would take for a topic; give ntfy a host name of its own")
    return _apprise(f"{server}/{_quoted(section, 'topic')}?{query}", kind)


def _pushover(section: Section, kind: str) -> Settings:
    section.ignore("resolved-priority", "ttl")
    device = f"/{_quoted(section, 'device')}" if section.text("device") else ""
    login = f"{_quoted(section, 'user-key')}@{_quoted(section, 'application-token')}"
    return _apprise(f"pover://{login}{device}?priority={section.number('priority')}", kind)


def _gotify(section: Section, kind: str) -> Settings:
    server = _server(_required(section, "server-url"), "gotify")
    return _apprise(f"{server}/{_quoted(section, 'token')}?priority={section.number('priority') or 5}", kind)


def _matrix(section: Section, kind: str) -> Settings:
    url = section.text("server-url") or "https://matrix-client.matrix.org"
    server = _server(url, "matrix", f"{_quoted(section, 'access-token')}@")
    return _apprise(f"{server}/{_required(section, 'internal-room-id')}?mode=off", kind)


def _opsgenie(section: Section, kind: str) -> Settings:
    return _apprise(f"opsgenie://{_quoted(section, 'api-key')}", kind)


def _pagerduty(section: Section, kind: str) -> Settings:
    return {"pagerduty": secret_setting("routing_key", _required(section, "integration-key"), f"{kind}-key")}


def _email(section: Section, kind: str) -> Settings:
    port = section.text("port")
    mail: Settings = {
        "to": split_recipients(_required(section, "to")),
        "from": re.sub(r".*<(.*)>", r"\1", _required(section, "from")),
        "server": _required(section, "host") + (f":{port}" if port.isdigit() or VARIABLE.fullmatch(port) else ""),
    }
    username = section.text("username") or mail["from"]
    if password := section.text("password"):
        mail |= {"username": username} | secret_setting("password", password, f"{kind}-password")
    if security := section.text("security"):
        mail["security"] = security
    elif port == _SMTPS_PORT and is_loopback(section.text("host")):
        mail["security"] = "tls"  # by default, mail to this machine is not encrypted on any port
    return {"mail": mail}


def _compare_encryption(destination: Destination, section: Section) -> None:
    """Gatus and Kuma use STARTTLS if the server offers it. fivenines decides by the server's address."""
    port = section.text("port", _SUBMISSION_PORT)
    if port == _SMTPS_PORT or section.text("security") == "tls":
        return
    if is_loopback(section.text("host")):
        destination.changes.append("mail to this machine is not encrypted; if it must be, set security: starttls")
    elif port != _SUBMISSION_PORT or "password" not in section:  # a login on port 587 implies STARTTLS
        destination.changes.append("the mail server must now offer STARTTLS; until now, that was optional")


_PROVIDERS: dict[str, Callable[[Section, str], Settings]] = {
    "apprise": _apprise_urls,
    "discord": _native_webhook,
    "email": _email,
    "googlechat": _native_webhook,
    "gotify": _gotify,
    "matrix": _matrix,
    "mattermost": _slack,
    "ntfy": _ntfy,
    "opsgenie": _opsgenie,
    "pagerduty": _pagerduty,
    "pushover": _pushover,
    "rocketchat": _slack,
    "slack": _slack,
    "teams-workflows": _teams,
    "telegram": _telegram,
}
