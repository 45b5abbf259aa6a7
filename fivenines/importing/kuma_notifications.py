"""Translate one notification of Uptime Kuma into a destination (pure)."""

from fivenines.importing.documents import Section
from fivenines.importing.kuma_rows import header_values, json_value, row_section
from fivenines.importing.model import Destination, Settings
from fivenines.importing.providers import translate_provider
from fivenines.importing.requests import is_web_url, secret_setting, url_login, without_login

_PROVIDERS = {
    "slack": ("slack", {"slackwebhookURL": "webhook-url"}),
    "mattermost": ("mattermost", {"mattermostWebhookUrl": "webhook-url"}),
    "rocket.chat": ("rocketchat", {"rocketwebhookURL": "webhook-url"}),
    "discord": ("discord", {"discordWebhookUrl": "webhook-url"}),
    "teams": ("teams-workflows", {"webhookUrl": "webhook-url"}),
    "apprise": ("apprise", {"appriseURL": "url"}),
    "PagerDuty": ("pagerduty", {"pagerdutyIntegrationKey": "integration-key"}),
    "telegram": ("telegram", {"telegramBotToken": "token", "telegramChatID": "id",
                              "telegramMessageThreadID": "topic-id"}),
    "gotify": ("gotify", {"gotifyserverurl": "server-url", "gotifyapplicationToken": "token",
                          "gotifyPriority": "priority"}),
    "ntfy": ("ntfy", {"ntfyserverurl": "url", "ntfytopic": "topic", "ntfyaccesstoken": "token",
                      "ntfyusername": "username", "ntfypassword": "password", "ntfyPriority": "priority"}),
    "pushover": ("pushover", {"pushoveruserkey": "user-key", "pushoverapptoken": "application-token",
                              "pushoverdevice": "device", "pushoverpriority": "priority"}),
    "smtp": ("email", {"smtpHost": "host", "smtpPort": "port", "smtpFrom": "from", "smtpTo": "to",
                       "smtpUsername": "username", "smtpPassword": "password"}),
}  # fmt: skip
"""For each type of notification, the provider that does the same, and its names for the settings."""


def translate_notification(row: Settings, file: str) -> Destination:
    """Return the destination for a row of Kuma's notifications."""
    destination = Destination("kuma", str(row.get("name") or "a notification"), f"{file}:{row.get('id')}")
    with destination.translating():
        config = json_value(str(row.get("config")), "config", dict)
        if config.get("type") == "webhook":
            _webhook(destination, row_section(config, file, {}))
        else:
            _provider(destination, config, file)
    return destination


def _provider(destination: Destination, config: Settings, file: str) -> None:
    kind, names = _PROVIDERS.get(str(config.get("type")), ("", {}))
    settings = {names.get(key, key): value for key, value in config.items()}
    if kind == "ntfy":
        _choose_ntfy_login(settings)
        _choose_ntfy_priority(settings)
    elif kind == "email":
        _complete_mail(destination, settings)
    translate_provider(destination, kind, row_section(settings, file, {}))


def _choose_ntfy_login(settings: Settings) -> None:
    """Kuma keeps what was typed for a method that is no longer selected. Before 1.22, it stored no method."""
    method = settings.pop("ntfyAuthenticationMethod", None)
    if method in ("none", "usernamePassword"):
        settings.pop("token", None)
    if method in ("none", "accessToken"):
        settings.pop("username", None)
        settings.pop("password", None)


def _choose_ntfy_priority(settings: Settings) -> None:
    """Take the priority that Kuma gives to an outage: ``ntfyPriorityDown``, or one above that of other messages."""
    usual = int(settings.get("priority") or 4)
    settings["priority"] = settings.pop("ntfyPriorityDown", None) or usual + 1


def _complete_mail(destination: Destination, settings: Settings) -> None:
    if settings.get("smtpBCC"):
        destination.changes.append("those who got a blind copy are now visible among the recipients")
    recipients = [settings.pop(key, None) for key in ("to", "smtpCC", "smtpBCC")]
    settings["to"] = ", ".join(filter(None, recipients))
    if settings.pop("smtpSecure", False):
        settings["security"] = "tls"


def _webhook(destination: Destination, config: Section) -> None:
    url = config.text("webhook_url").strip()
    if not is_web_url(url):
        raise ValueError("its address is not an http:// or https:// URL")
    destination.changes.append("it now gets a POST with Alertmanager's JSON instead of Kuma's; adapt the receiver")
    config.ignore("http_method", "webhook_content_type", "webhook_custom_body")
    login = url_login("webhook", url)
    for name, value in header_values(config, "webhook_additional_headers").items():
        scheme, _, token = value.partition(" ")
        if name.lower() == "authorization" and scheme.lower() == "bearer" and token and not login:
            login = secret_setting("token", token, "webhook-token")
        else:
            destination.changes.append(f"its header {name} is not sent")
    destination.notify = {"webhook": secret_setting("url", without_login(url), "webhook-url") | login}
    destination.changes += config.leftovers()
