"""Import the endpoints, external endpoints and suites of Gatus (pure)."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fivenines.importing.documents import Files, Section, children, has_key, map_texts, origin
from fivenines.importing.gatus_alerts import Alerting, apply_metric_rules
from fivenines.importing.gatus_conditions import json_path
from fivenines.importing.gatus_endpoint import translate_endpoint
from fivenines.importing.gatus_settings import connectivity_entry, has_general_settings, import_general_settings
from fivenines.importing.model import Destination, Entry, Findings, Settings
from fivenines.importing.prometheus_rules import GATUS_METRICS, read_rules
from fivenines.importing.requests import heartbeat_settings
from fivenines.importing.texts import VARIABLE, duration_text, service_name
from fivenines_core.io.yaml_node import Node

ENDPOINT_INTERVAL_SECONDS = 60.0
SUITE_INTERVAL_SECONDS = 600.0
SUITE_TIMEOUT_SECONDS = 300.0
_DOLLAR = re.compile(
    r"\$\$(?P<brace>\{?)"  # $$ or $${
    r"|\$\{(?P<braced_name>\w+)(?::?[-=](?P<default>[^}]*))?\}"  # ${NAME} or ${NAME:-default}
    r"|\$(?P<bare_name>[A-Za-z_]\w*)"  # $NAME
)
_CONTEXT = re.compile(r"\[CONTEXT\]\.([\w.-]+)")
_JOURNEY_KEYS = ("verify", "proxy", "proxy_password_file", "certificate_file", "key_file", "min_days")
"""Settings of the connection, which all steps of a journey share."""
_PROVIDER_KINDS = (
    "aws-ses", "clickup", "custom", "datadog", "discord", "email", "gitea", "github", "gitlab", "googlechat", "gotify",
    "homeassistant", "ifttt", "ilert", "incident-io", "jetbrainsspace", "line", "matrix", "mattermost", "messagebird",
    "n8n", "newrelic", "ntfy", "opsgenie", "pagerduty", "plivo", "pushover", "rocketchat", "sendgrid", "signal",
    "signl4", "slack", "splunk", "squadcast", "teams", "teams-workflows", "telegram", "twilio", "vonage", "webex",
    "zapier", "zulip",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class _Setup:
    """State shared by the entries of a configuration. ``tokens`` has the tokens of the heartbeats translated so far."""

    alerting: Alerting
    files: Files
    tokens: set[str]


def is_gatus(node: Node) -> bool:
    """Return True for a mapping with Gatus' checks, general settings or alerting providers.

    Gatus merges the files of a folder, so one may have no checks. Sloth and Grafana have a key ``alerting`` too.
    """
    return (
        any(has_key(child, "url") and has_key(child, "conditions", "name") for child in children(node, "endpoints"))
        or any(has_key(child, "url") and has_key(child, "conditions") for child in children(node, "services"))
        or ((window := node.get("maintenance")) is not None and has_key(window, "start"))
        or any(has_key(child, "name") for child in children(node, "external-endpoints"))
        or any(has_key(child, "endpoints") for child in children(node, "suites"))
        or any(kind in _PROVIDER_KINDS or has_key(each, "default-alert") for kind, each in _providers(node).items())
        or has_general_settings(node)
    )


def _providers(node: Node) -> dict[str, Node]:
    alerting = node.get("alerting")
    if alerting is None or not isinstance(alerting.value, dict):
        return {}
    return {kind: provider for kind, provider in alerting.value.items() if isinstance(provider.value, dict)}


def import_gatus(nodes: Sequence[Node], files: Files, environ: Mapping[str, str], findings: Findings) -> None:
    """Add the checks of all Gatus configurations among ``nodes`` to ``findings``.

    The configurations share their alerting providers, as they do when Gatus merges the files of a folder.
    """
    in_kubernetes = any(has_key(node, "apiVersion") for node in nodes)
    # ``nodes`` has the mappings at every depth. A suite has ``endpoints`` too, but is no configuration of its own.
    suites = {id(suite) for node in nodes for suite in children(node, "suites")}
    found = (node for node in nodes if id(node) not in suites and is_gatus(node))
    configs = [_with_variables(node, findings, escaped=in_kubernetes) for node in found]
    shared = {kind: provider for config in configs for kind, provider in _providers(config).items()}
    destinations: dict[str, Destination] = {}
    tokens: set[str] = set()
    rules = read_rules(nodes, GATUS_METRICS, findings.notes)
    entries = []
    for config in configs:
        setup = _Setup(Alerting(shared | _providers(config), environ, destinations), files, tokens)
        for key, translate in _TRANSLATORS.items():
            for node in children(config, key):
                entry = Entry("gatus", f"an entry of {key}", origin(node), has_alerted=False)
                entries.append(entry)
                with entry.translating():
                    section = Section(node, environ)
                    _identify(entry, section, environ)
                    translate(entry, section, setup)
                    apply_metric_rules(entry, section, rules)
                    entry.changes += section.leftovers()
        import_general_settings(config, findings)
    _shorten_titles(entries)
    connectivity = [connectivity_entry(own, environ) for config in configs if (own := config.get("connectivity"))]
    for entry in entries:
        entry.needs = connectivity
    findings.entries += connectivity + entries

    used = {destination.name for destination in destinations.values()}
    for kind in sorted(shared.keys() - used):
        findings.notes.append(f"{origin(shared[kind])}: no imported check alerts by {kind}, so it is not imported")
    for rule in rules:
        findings.notes.append(f"{rule.origin}: this alert on Gatus' metrics will stop; add its receivers to notify")


def _shorten_titles(entries: Sequence[Entry]) -> None:
    """Take the group out of each title, unless a page would then not tell two services apart."""
    names = {entry: entry.name.removeprefix(f"{entry.settings.get('group')} / ") for entry in entries}
    uses = Counter(names.values())
    for entry, name in names.items():
        if "title" in entry.settings and uses[name] == 1:
            entry.settings["title"] = name


def _with_variables(config: Node, findings: Findings, *, escaped: bool) -> Node:
    """Rewrite Gatus' ``$NAME`` and ``$$`` in the syntax of fivenines.

    ``escaped`` is true for Kubernetes manifests. There, ``$${NAME}`` is taken for a variable too, because the
    deployment tool Flux removes one ``$`` before Gatus reads the text.
    """

    def respell(match: re.Match[str]) -> str:
        if name := match["braced_name"] or match["bare_name"]:
            default = f":-{match['default']}" if match["default"] else ""
            return "${" + name + default + "}"
        if not match["brace"]:
            return "$"
        reading = "a variable, as after Flux" if escaped else "text, as by Gatus; remove one $ to make it a variable"
        findings.notes.append(f"{config.file}: $${{NAME}} is read as {reading}")
        return "${" if escaped else "$${"

    return map_texts(config, lambda text: _DOLLAR.sub(respell, text))


def _identify(entry: Entry, section: Section, environ: Mapping[str, str]) -> None:
    """Name the entry, and read the keys that every kind of entry has. Raises ``ValueError`` if it is to be left out."""
    name, group = section.text("name").strip(), section.text("group").strip()
    if not name:
        raise ValueError("it has no name, which Gatus refuses too")
    entry.name = f"{group} / {name}" if group else name
    entry.service = service_name(f"{group} {name}")
    if entry.name != entry.service:
        entry.settings["title"] = entry.name
    if group:
        entry.settings["group"] = group
    if unset := [variable for variable, default in VARIABLE.findall(name) if not default and variable not in environ]:
        raise ValueError(
            f"it seems to be a template, with a check for each value of {unset[0]}; import the filled-in files, "
            "such as the output of kubectl get configmaps -A -o yaml"
        )
    entry.notes += section.skip("ui", "extra-labels")
    if not section.flag("enabled", default=True):
        raise ValueError("it is disabled")
    section.ignore("maintenance-windows")
    if children(section.node, "maintenance-windows"):
        entry.changes.append("maintenance-windows are not imported; plan them with `fivenines maintenance`")


def _endpoint(entry: Entry, endpoint: Section, setup: _Setup) -> None:
    interval = endpoint.seconds("interval", ENDPOINT_INTERVAL_SECONDS)
    translation = translate_endpoint(entry, endpoint, setup.files)
    entry.checks = [translation.check, *translation.extra_checks]
    entry.settings |= {"every": duration_text(interval), "within": duration_text(translation.timeout_seconds)}
    setup.alerting.apply(entry, endpoint, interval)


def _heartbeat(entry: Entry, endpoint: Section, setup: _Setup) -> None:
    interval = endpoint.section("heartbeat").seconds("interval")
    if not interval and (interval := endpoint.seconds("interval")):
        entry.changes.append("interval is outside heartbeat, so Gatus never misses the job; it is imported as meant")
    if not interval:
        raise ValueError("it has no heartbeat.interval; add one, since a heartbeat needs a schedule, and import again")
    token = endpoint.text("token")
    # Gatus has no grace time. A job gets a tenth of its interval, but at least ten seconds and at most an hour.
    grace = min(max(interval / 10, 10), 3600)
    # Each job needs a token of its own. In place of an empty one, the user is asked to set a variable.
    entry.settings["heartbeat"] = heartbeat_settings(entry, "" if token in setup.tokens else token, interval, grace)
    setup.tokens.add(token)
    setup.alerting.apply(entry, endpoint, interval)
    if entry.settings.pop("page_after", "0s") != "0s":
        entry.notes.append("the first missed or failed run pages, whatever the failure-threshold")


def _suite(entry: Entry, suite: Section, setup: _Setup) -> None:
    """Translate a suite into a journey, which is one check with several HTTP steps."""
    interval = suite.seconds("interval", SUITE_INTERVAL_SECONDS)
    context = suite.node.get("context")
    values = {".".join(map(str, keys)): leaf.text() for keys, leaf in context.leaves()} if context else {}
    suite.ignore("context", "endpoints")
    steps: list[Settings] = []
    shared_connection: Settings = {}
    timeouts = []
    for node in children(suite.node, "endpoints"):
        endpoint = suite.wrap(_with_context(node, values))
        step, timeout = _step(entry, endpoint, setup.files)
        # Later steps refer to a value that this one stores as {{name}}.
        values |= {key: "{{" + _kept_name(key) + "}}" for key in endpoint.pairs("store")}
        connection = {key: step.pop(key) for key in _JOURNEY_KEYS if key in step}
        if steps and connection != shared_connection:
            entry.changes.append(f"all steps share these settings: {', '.join(shared_connection | connection)}")
        shared_connection |= connection
        steps.append(step)
        timeouts.append(timeout)
        setup.alerting.apply(entry, endpoint, interval)
        entry.changes += endpoint.leftovers()
    entry.notes.append("the steps share cookies, and one timeout, which is the sum of theirs")
    within = min(suite.seconds("timeout", SUITE_TIMEOUT_SECONDS), sum(timeouts))
    entry.checks = [shared_connection | {"steps": steps}]
    entry.settings |= {"every": duration_text(interval), "within": duration_text(within)}


def _with_context(node: Node, values: Mapping[str, str]) -> Node:
    """Return the endpoint with each ``[CONTEXT].KEY`` replaced by ``values[KEY]``."""

    def value(match: re.Match[str]) -> str:
        if match[1] not in values:
            raise ValueError(f"{match[0]} is neither in its context nor stored by an earlier endpoint")
        return values[match[1]]

    return map_texts(node, lambda text: _CONTEXT.sub(value, text))


def _step(entry: Entry, endpoint: Section, files: Files) -> tuple[Settings, float]:
    translation = translate_endpoint(entry, endpoint, files)
    if translation.kind != "http" or translation.extra_checks:
        raise ValueError("only HTTP requests can be steps")
    if any("[RESPONSE_TIME]" in condition for condition in endpoint.texts("conditions")):
        entry.changes.append("[RESPONSE_TIME] limits all steps together, not each one")
    endpoint.ignore("interval", "group")
    entry.notes += endpoint.skip("ui", "extra-labels")
    endpoint.section("client").ignore("store-cookies")
    step: Settings = {"name": service_name(endpoint.text("name"))} | translation.check
    for key, source in endpoint.pairs("store").items():
        if not re.match(r"\[BODY\]($|[.\[])", source):
            raise ValueError(f"a step cannot keep {source}")
        path = source.removeprefix("[BODY]")
        # Without a path, the pattern keeps the whole body, less the white space around it.
        step.setdefault("keep", {})[_kept_name(key)] = json_path(path) if path else {"pattern": r"(?s)(\S(?:.*\S)?)"}
    if endpoint.flag("always-run"):
        step["always"] = True
    return step, translation.timeout_seconds


def _kept_name(key: str) -> str:
    return re.sub(r"\W", "_", key, flags=re.ASCII)


_TRANSLATORS = {"endpoints": _endpoint, "services": _endpoint, "suites": _suite, "external-endpoints": _heartbeat}
"""By the key of their list. Gatus 3 called its endpoints services."""
