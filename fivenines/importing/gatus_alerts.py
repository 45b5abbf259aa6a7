"""Translate Gatus' alerting providers into destinations, and its thresholds into ``page_after`` (pure)."""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from urllib.parse import quote

from fivenines.importing.documents import Section, children, origin
from fivenines.importing.model import Destination, Entry, Settings
from fivenines.importing.requests import secret_setting
from fivenines.importing.texts import VARIABLE, duration_text, has_variable
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.masking import SECRET_NAME

DEFAULT_FAILURES = 3
_APPEARANCE = ("title", "message-content", "click", "sound", "disable-firebase", "disable-cache")
_TIMING = ("enabled", "failure-threshold", "minimum-reminder-interval")


class Alerting:
    """The providers of a Gatus configuration, by type."""

    def __init__(
        self, providers: Mapping[str, Node], environ: Mapping[str, str], known: dict[str, Destination]
    ) -> None:
        """Use ``providers``. ``known`` holds the destinations made so far, so that endpoints share them."""
        self._providers, self._environ, self._known = providers, environ, known

    def apply(self, entry: Entry, endpoint: Section, interval: float) -> None:
        """Give ``entry`` the destinations of the endpoint's alerts, and the shortest of their waits."""
        endpoint.ignore("alerts")
        waits, reminders = [], []
        for node in children(endpoint.node, "alerts"):
            kind = Section(node, self._environ).text("type")
            provider = self._providers.get(kind)
            default = provider.get("default-alert") if provider and isinstance(provider.value, dict) else None
            alert = Section(_overlay(default, node), self._environ, "alerts.")
            alert.ignore("type", "description", "send-on-resolved", "success-threshold", "provider-override", *_TIMING)
            if alert.flag("enabled", default=True):
                failures = alert.number("failure-threshold")
                waits.append(((failures if failures > 0 else DEFAULT_FAILURES) - 1) * interval)
                reminders.append(alert.seconds("minimum-reminder-interval"))
                entry.destinations.append(self._destination(kind, endpoint.text("group"), alert.node))
            entry.notes += alert.leftovers()
        if waits:
            entry.settings["page_after"] = duration_text(min(waits))
        if len(set(waits)) > 1:
            entry.notes.append("all its destinations are notified at the lowest of its failure thresholds")
        if any(reminders):
            entry.settings["remind"] = duration_text(min(filter(None, reminders)))

    def _destination(self, kind: str, group: str, alert: Node) -> Destination:
        provider = self._providers.get(kind)
        if provider is None or not isinstance(provider.value, dict):
            missing = Destination(
                "gatus", kind, origin(alert), omission=f"alerting has no {kind}, so Gatus sends nothing"
            )
            return self._known.setdefault(kind, missing)
        overrides = (node for node in children(provider, "overrides") if Section(node, {}).text("group") == group)
        settings = _overlay(_overlay(provider, next(overrides, None)), alert.get("provider-override"))
        section = Section(settings, self._environ)
        section.ignore("default-alert", "overrides", "group", *_APPEARANCE)
        destination = Destination("gatus", kind, origin(settings))
        with destination.translating():
            translate_provider(destination, kind, section)
        identity = [leaf.text() for keys, leaf in settings.leaves() if keys[0] not in ("group", *_APPEARANCE)]
        return self._known.setdefault(repr((kind, identity)), destination)


def translate_provider(destination: Destination, kind: str, section: Section) -> None:
    """Give ``destination`` the settings of a provider. Raises ``ValueError``."""
    if kind not in _PROVIDERS:
        raise ValueError("fivenines has no such destination; add a webhook or an Apprise URL to notify")
    destination.notify = _PROVIDERS[kind](section, kind)
    destination.changes += section.leftovers()
    if "apprise" in destination.notify:
        destination.notes.append("it needs the optional library Apprise: python -m pip install apprise")
    if "url" in destination.notify.get("apprise", ()) and _spells_out_a_secret(section):
        destination.notes.append("its URL has a variable, so its key stays in the file; make that one too")


def _overlay(base: Node | None, top: Node | None) -> Node:
    """Return the mapping ``base`` with the values that ``top`` sets."""
    nodes = [node for node in (base, top) if node is not None]
    values = {key: value for node in nodes for key, value in node.mapping().items() if not value.is_null}
    return replace(nodes[-1], value=values)


def _spells_out_a_secret(section: Section) -> bool:
    return any(SECRET_NAME.search(key) and not has_variable(section.text(key)) for key in section.node.mapping())


def _required(section: Section, key: str) -> str:
    if not (value := section.text(key).strip()):
        raise ValueError(f"it has no {key}, so nothing can be sent")
    return value


def _webhook_url(section: Section) -> str:
    url = _required(section, "webhook-url")
    if not re.match(r"https?://|\$\{", url):
        raise ValueError("its webhook-url is not a URL")
    return url


def _quoted(section: Section, key: str) -> str:
    """Return a required value for use inside a URL."""
    value = _required(section, key)
    return value if has_variable(value) else quote(value, safe=":")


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


def _telegram(section: Section, kind: str) -> Settings:
    topic = f":{section.text('topic-id')}" if section.text("topic-id") else ""
    return _apprise(f"tgram://{_quoted(section, 'token')}/{_required(section, 'id')}{topic}", kind)


def _ntfy(section: Section, kind: str) -> Settings:
    login = f"{_quoted(section, 'token')}@" if section.text("token") else ""
    priority = ("min", "low", "default", "high", "max")[min(max(section.number("priority") or 3, 1), 5) - 1]
    query = f"mode=private&priority={priority}" + ("&auth=token" if login else "")
    server = _server(section.text("url") or "https://ntfy.sh", "ntfy", login)
    if "/" in server.partition("://")[2]:
        raise ValueError("its url has a path, which Apprise would take for a topic; add an Apprise URL to notify")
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
        "to": [address.strip() for address in _required(section, "to").split(",")],
        "from": re.sub(r".*<(.*)>", r"\1", _required(section, "from")),
        "server": _required(section, "host") + (f":{port}" if port.isdigit() or VARIABLE.fullmatch(port) else ""),
    }
    username = section.text("username") or mail["from"]
    if password := section.text("password"):
        mail |= {"username": username} | secret_setting("password", password, f"{kind}-password")
    return {"mail": mail}


_PROVIDERS: dict[str, Callable[[Section, str], Settings]] = {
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
    "teams-workflows": _native_webhook,
    "telegram": _telegram,
}
