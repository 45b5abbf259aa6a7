"""Translate Gatus' alerting providers into destinations, and its thresholds into ``page_after`` (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from fivenines.importing.documents import Section, children, origin
from fivenines.importing.model import Destination, Entry
from fivenines.importing.prometheus_rules import Rule
from fivenines.importing.providers import translate_provider
from fivenines.importing.texts import duration_text, go_seconds
from fivenines_core.io.yaml_node import Node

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
            try:
                alert = self._with_defaults(node)
                if alert.flag("enabled", default=True):
                    if alert.text("type") in self._providers:  # without its provider, Gatus sends nothing
                        entry.has_alerted = True
                    threshold = alert.number("failure-threshold")
                    failures = threshold if threshold > 0 else DEFAULT_FAILURES
                    waits.append((failures - 1) * interval)  # from the first failure to the one that alerts
                    reminders.append(alert.seconds("minimum-reminder-interval"))
                    entry.destinations.append(self._destination(alert.text("type"), endpoint.text("group"), alert.node))
                entry.notes += alert.skip("description") + alert.leftovers()
            except ValueError as error:
                entry.has_alerted = True
                entry.changes.append(f"one of its alerts is not imported: {error}")
        if waits:
            entry.settings["page_after"] = duration_text(min(waits))
        if len(set(waits)) > 1:
            entry.notes.append("all its destinations are notified at the lowest of its failure thresholds")
        if any(reminders):
            entry.settings["remind"] = duration_text(min(filter(None, reminders)))
        elif waits:
            entry.settings["remind"] = "off"  # Gatus reminds nobody by default

    def _with_defaults(self, node: Node) -> Section:
        """Return an alert, completed by the ``default-alert`` of its provider."""
        provider = self._providers.get(Section(node, self._environ).text("type"))
        default = provider.get("default-alert") if provider and isinstance(provider.value, dict) else None
        alert = Section(_overlay(default, node), self._environ, "alerts.")
        alert.ignore("type", "send-on-resolved", "success-threshold", "provider-override", *_TIMING)
        return alert

    def _destination(self, kind: str, group: str, alert: Node) -> Destination:
        """Return the destination of an alert of the type ``kind``, for an endpoint of ``group``."""
        provider = self._providers.get(kind)
        if provider is None or not isinstance(provider.value, dict):
            missing = Destination(
                "gatus", kind, origin(alert), omission=f"alerting has no {kind}, so Gatus sends nothing"
            )
            return self._known.setdefault(kind, missing)
        overrides = (node for node in children(provider, "overrides") if Section(node, {}).text("group") == group)
        for_group = _overlay(provider, next(overrides, None))
        settings = _overlay(for_group, alert.get("provider-override"))
        section = Section(settings, self._environ)
        section.ignore("default-alert", "overrides", "group", *_APPEARANCE)
        destination = Destination("gatus", kind, origin(settings))
        with destination.translating():
            translate_provider(destination, kind, section)
        # Alerts whose settings differ only in their group or in how messages look share one destination.
        identity = [leaf.text() for keys, leaf in settings.leaves() if keys[0] not in ("group", *_APPEARANCE)]
        return self._known.setdefault(repr((kind, identity)), destination)


def apply_metric_rules(entry: Entry, endpoint: Section, rules: Sequence[Rule]) -> None:
    """Give an entry without alerts of its own the wait of Prometheus' rules on it, or else Gatus' usual wait."""
    if entry.has_alerted:
        return
    labels = {"name": endpoint.text("name"), "group": endpoint.text("group")}
    selecting = [rule for rule in rules if rule.may_select(labels)]
    entry.has_alerted = bool(selecting)
    if entry.checks:  # a heartbeat has no page_after
        usual_wait = (DEFAULT_FAILURES - 1) * (go_seconds(entry.settings["every"]) or 0)
        waits = [rule.seconds for rule in selecting if rule.meaning == "down"]
        entry.settings["page_after"] = duration_text(min(waits, default=usual_wait))


def _overlay(base: Node | None, top: Node | None) -> Node:
    """Return the mapping ``base`` with the values that ``top`` sets."""
    nodes = [node for node in (base, top) if node is not None]
    values = {key: value for node in nodes for key, value in node.mapping().items() if not value.is_null}
    return replace(nodes[-1], value=values)
