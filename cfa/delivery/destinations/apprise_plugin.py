"""Send notifications through one plugin of the Apprise library, with blocking calls (shell).

Apprise has one plugin for each messaging service, and a secret URL selects and configures the plugin. There are three
ways to send:

* Opsgenie and Jira get requests to their Alert API.
* Other pagers get one event for each change.
* Chats and all other services get text posts.

A pager knows an alert by a key, which consists of the configured ``dedup_prefix``, the incident's id, and a suffix that
tells the incident's page from its ticket. A notification's ``events`` say which of those alerts to open ("trigger"),
update or resolve. A *tone* is Apprise's message type.
"""

import logging
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from http import HTTPStatus
from typing import Any, NamedTuple
from urllib.parse import quote

lazy import requests

from cfa.delivery.destinations.apprise_failure import failure_from_log, logged_status
from cfa.delivery.destinations.apprise_receivers import for_each_target, lacks_target, receiver_name
from cfa.delivery.destinations.chat_markup import CONVERTED_MARKDOWN, PLAIN, WHATSAPP
from cfa.delivery.destinations.chat_text import DIALECTS, ChatRequest, Dialect, build_posts, build_single_post
from cfa.delivery.destinations.http import RESPONSE_SECONDS, SecretSource, read_secret
from cfa.delivery.destinations.layout import Tone, WordedNotification
from cfa.delivery.destinations.opsgenie_alert import TICKET_PRIORITY, alert_requests
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.incidents.notification import TICKET_SUFFIX
from cfa.messages.message import MAX_FIRST_LINE_CHARS
from fivenines_core.io.requests_trust import system_trust

ALERT_APIS = {"opsgenie": "OPSGENIE_API_LOOKUP", "jira": "JIRA_API_LOOKUP"}
"""The plugins that speak Opsgenie's Alert API, each with the name of its module's table of URLs by region."""
MAX_RESPONDERS = 50
"""How many responders (people or teams) are named in one request that creates an Opsgenie alert."""
ALERT_KEY_ATTRIBUTES = ("dedup", "entity_id", "external_id", "thirdparty")
"""The attributes in which the plugins of other pagers, such as Splunk On-Call and ilert, keep the key of an alert."""
WHATSAPP_GATEWAYS = ("evolutions", "wahas", "whapi")
MIN_INTERVAL_SECONDS = 0.25
"""The least time between two messages to a chat. Teams accepts four a second."""


class PluginCall(NamedTuple):
    """One call to the service. ``run`` raises ``DeliveryFailed`` if the service does not accept it.

    ``completes`` has the keys of the notifications that are fully delivered once ``run`` has returned.
    """

    run: Callable[[], None]
    completes: tuple[str, ...]


class Plugin:
    """An Apprise plugin for one delivery attempt. ``url`` is the secret that it was made from."""

    def __init__(self, library: Any, plugin: Any, url: str, dedup_prefix: str) -> None:
        self._library = library
        self._plugin = plugin
        self._url = url
        self._dedup_prefix = dedup_prefix
        schemes = plugin.secure_protocol or plugin.protocol
        self._scheme = schemes if isinstance(schemes, str) else schemes[0]
        # Sending overwrites ``click`` (the link that a tap opens in ntfy) and ``priority``, so the settings from the
        # user's URL are saved first.
        self._has_own_click = bool(getattr(plugin, "click", None))
        self._priority = getattr(plugin, "priority", 0)
        self.name = receiver_name(plugin.url())
        self.is_pager = _is_pager(plugin)
        self.lacks_target = lacks_target(plugin)

        # The posts fit already. If Apprise split or truncated them again, it could cut a link.
        self._truncates = plugin.overflow_mode == "truncate"
        plugin.overflow_mode = library.OverflowMode.UPSTREAM
        # Despite its name, ``request_rate_per_sec`` is the pause between two requests. If a plugin only inherits
        # Apprise's default (5.5 s in older versions), the pause is not a real limit of the service, and is dropped.
        declaring_class = next(each for each in type(plugin).__mro__ if "request_rate_per_sec" in vars(each))
        if declaring_class is library.NotifyBase:
            plugin.request_rate_per_sec = 0.0
        self.interval_seconds = plugin.request_rate_per_sec
        if not self.is_pager:
            self.interval_seconds = max(self.interval_seconds, MIN_INTERVAL_SECONDS)
        # Unless the URL sets a read timeout (``rto``), Apprise waits only 4 s. A slow service may have the message by
        # then, and a retry would repeat it.
        if "rto=" not in url:
            plugin.socket_read_timeout = RESPONSE_SECONDS

    def steps(self, entries: Sequence[WordedNotification]) -> list[PluginCall]:
        """Return the calls that deliver the notifications.

        A chat may get several notifications in one post. A pager gets each separately, because each of its alerts must
        be closed separately.
        """
        if self._scheme in ALERT_APIS:
            return [PluginCall(partial(self._send_alert, entry), (entry.notification.key,)) for entry in entries]
        attribute = next((name for name in ALERT_KEY_ATTRIBUTES if hasattr(self._plugin, name)), None)
        if attribute and self.is_pager:
            return [
                PluginCall(partial(self._send_event, entry, attribute), (entry.notification.key,)) for entry in entries
            ]
        dialect = self._dialect()
        if len(entries) == 1 and self._truncates:
            posts = [build_single_post(entries[0], dialect)]
        else:
            posts = build_posts(entries, dialect)
        return [PluginCall(partial(self._send_post, post, dialect), post.completes) for post in posts]

    def _dialect(self) -> Dialect:
        """Return the service's markup and length limit: from our own table, or else from what the plugin declares."""
        plugin = self._plugin
        has_title = plugin.title_maxlen >= MAX_FIRST_LINE_CHARS and not plugin.overflow_amalgamate_title
        declared = Dialect(max_length=plugin.body_maxlen, has_title=has_title, has_symbols=False)
        if self._scheme in WHATSAPP_GATEWAYS:
            return replace(declared, markup=WHATSAPP)
        dialect = DIALECTS.get(self._scheme, declared)
        # When Apprise turns plain text into Markdown, it puts backslashes into the links too.
        if dialect.markup is PLAIN and plugin.resolve_format("text") == "markdown":
            return replace(dialect, markup=CONVERTED_MARKDOWN)
        return dialect

    def _send_event(self, entry: WordedNotification, key_attribute: str) -> None:
        """Open, update or close the incident's own alert in a pager.

        The alert's key is set explicitly, in the plugin's ``key_attribute``. By default, some plugins use the title as
        the key, so that no alert ever closes. Others use one key for all incidents, so that one recovery closes them
        all.

        With the action "map", the tone decides what the plugin does: "success" closes the alert, and any other tone
        opens the alert and sets its severity.
        """
        incident = entry.notification.incident
        dialect = self._dialect()
        posts = build_posts([entry], dialect)
        self._plugin.action = "map"
        for action, suffix in entry.notification.events:
            setattr(self._plugin, key_attribute, self._dedup_prefix + incident.id + suffix)
            if action == "resolve":
                self._send_post(replace(posts[0], tone="success"), dialect, harmless_status=HTTPStatus.NOT_FOUND)
                continue
            # These plugins cannot add a comment to an alert, so an update is sent as another trigger. That would undo
            # an acknowledgement, so an acknowledged incident gets no updates.
            if action == "update" and incident.acknowledged_at is not None:
                continue
            is_urgent = suffix != TICKET_SUFFIX and not entry.notification.is_end
            tone: Tone = "failure" if is_urgent else "info"
            for post in posts:
                self._send_post(replace(post, tone=tone), dialect)

    def _send_post(self, post: ChatRequest, dialect: Dialect, *, harmless_status: int | None = None) -> None:
        if self._scheme == "ntfys" and not self._has_own_click:
            self._plugin.click = post.url
        client = self._library.Apprise()
        client.add(self._plugin)
        body_format = dialect.markup.apprise_format
        send = partial(client.notify, post.body, post.title, notify_type=post.tone, body_format=body_format)
        self._call(send, harmless_status=harmless_status)

    def _send_alert(self, entry: WordedNotification) -> None:
        """Send a notification to Opsgenie's Alert API, where an alert's key is called its alias.

        The plugin creates alerts, but later changes are requested directly, by alias. The plugin's own way to close an
        alert sends the id of the *request* that created the alert, which matches no alert. A 404 response to a change
        is harmless, because an alert that does not exist needs no closing.
        """
        plugin = self._plugin
        api_url = getattr(sys.modules[type(plugin).__module__], ALERT_APIS[self._scheme])[plugin.region_name]
        notify_type = getattr(self._library.NotifyType, entry.tone.upper())
        for request in alert_requests(entry, self._dedup_prefix):
            if request.action == "create":
                plugin.action = "new"
                plugin.alias = request.alias
                plugin.batch_size = MAX_RESPONDERS
                # A higher number is a lower priority.
                plugin.priority = self._priority if request.is_urgent else max(self._priority, TICKET_PRIORITY)
                self._call(partial(plugin.send, request.text, request.message, notify_type))
            else:
                url = f"{api_url}/{quote(request.alias, safe='')}/{request.action}"
                self._call(partial(self._change_alert, url, request.text), harmless_status=HTTPStatus.NOT_FOUND)

    def _change_alert(self, url: str, note: str) -> bool:
        body = {"source": self._plugin.app_desc}
        if note:
            body["note"] = note
        is_accepted, _ = self._plugin._fetch(requests.post, url, body, {"identifierType": "alias"})
        return bool(is_accepted)

    def _call(self, send: Callable[[], object], *, harmless_status: int | None = None) -> None:
        """Call the plugin. If it returns false, raise ``DeliveryFailed`` with the cause from the plugin's log.

        A failure with the HTTP status ``harmless_status`` counts as a success.
        """
        log = _PluginLog()
        self._plugin.logger = log
        try:
            with system_trust():
                is_accepted = send()
        except Exception as error:  # noqa: BLE001 -- other receivers must go on; the error text may hold the URL
            raise DeliveryFailed(f"{self._plugin.service_name}: {type(error).__name__}") from None
        is_harmless = harmless_status is not None and logged_status(log.warnings) == harmless_status
        if not is_accepted and not is_harmless:
            raise failure_from_log(str(self._plugin.service_name), log.warnings, log.details, self._url)


def read_receivers(library: Any, source: SecretSource, dedup_prefix: str) -> list[Plugin]:
    """Read a destination's URLs, and return a plugin for each receiver, such as one chat or topic.

    A pager counts as one receiver however many responders its URL names, because they all share one alert.
    """
    url = read_secret(source)
    client = library.Apprise(asset=library.AppriseAsset(app_id="fivenines", app_desc="fivenines", image_url_mask=""))
    if not client.add(url):
        raise DeliveryFailed(f"{source} does not hold a valid Apprise URL", permanent=True)
    receivers = []
    for plugin in client:
        if _is_pager(plugin):
            receivers.append(plugin)
        else:
            receivers += for_each_target(plugin)
    return [Plugin(library, each, url, dedup_prefix) for each in receivers]


def _is_pager(plugin: Any) -> bool:
    """Return whether a plugin can open and close alerts (its action ``map``)."""
    return "map" in plugin.template_args.get("action", {}).get("values", ())


class _PluginLog(logging.Logger):
    """A logger outside the logging hierarchy, because plugins log their secret URLs."""

    def __init__(self) -> None:
        super().__init__("apprise", logging.DEBUG)
        self.warnings: list[str] = []
        self.details: list[str] = []

    def handle(self, record: logging.LogRecord) -> None:
        if record.levelno >= logging.WARNING:
            self.warnings.append(record.getMessage())
        else:
            self.details.append(record.getMessage())
