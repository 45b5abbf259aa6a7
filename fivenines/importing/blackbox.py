"""Import the probes that Prometheus has blackbox_exporter make (pure)."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import PurePath

from fivenines.importing.blackbox_http import http_check
from fivenines.importing.blackbox_probers import dns_check, grpc_check, icmp_check, tcp_check
from fivenines.importing.documents import Files, Section, children, has_key, map_texts, origin, parse_source
from fivenines.importing.model import Destination, Entry, Findings
from fivenines.importing.prometheus_jobs import RequestedProbe, find_targets, is_other_exporter
from fivenines.importing.prometheus_rules import BLACKBOX_METRICS, Rule, apply_rules, read_rules
from fivenines.importing.requests import address_label, with_scheme
from fivenines.importing.texts import duration_text, service_name
from fivenines_core.io.yaml_node import Node

TIMEOUT_OFFSET_SECONDS = 0.5
"""blackbox_exporter leaves itself this much of the scrape's timeout."""
_PROBERS = {"tcp": tcp_check, "dns": dns_check, "icmp": icmp_check, "grpc": grpc_check}
_OPERATOR_LABELS = ("job", "namespace", "service", "endpoint", "pod", "container")
"""Prometheus Operator may give a target these labels, although no file shows them."""
_STOCK_MODULES = parse_source(
    """
    http_2xx: {prober: http, http: {preferred_ip_protocol: ip4}}
    http_post_2xx: {prober: http, http: {method: POST}}
    tcp_connect: {prober: tcp}
    icmp: {prober: icmp}
    """,
    "blackbox_exporter's own blackbox.yml",
)[0].mapping()
# A shell also writes a default as ${NAME-x}, ${NAME=x} or ${NAME:=x}. These are respelled as ${NAME:-x}.
_DEFAULT_VALUE = re.compile(r"(\$\{\w+):?[-=]")
_SHELL_VARIABLE = re.compile(r"\$([A-Z_][A-Z0-9_]*)\b")
"""Matches ``$NAME``, as in a template for envsubst. Lower-case names, like OData's ``$filter``, are part of the URL."""


def import_blackbox(nodes: Sequence[Node], files: Files, environ: Mapping[str, str], findings: Findings) -> None:
    """Add an entry for each target that the jobs among ``nodes`` pass to a module."""
    configs = [node for node in nodes if any(has_key(module, "prober") for module in children(node, "modules"))]
    modules: list[tuple[str, Node]] = []
    for config in configs:
        by_name = config.mapping()["modules"].value
        if isinstance(by_name, dict):
            modules += by_name.items()
    known = {name for name, _ in modules}
    targets = []
    for target in find_targets(nodes, files, environ, findings.notes):
        # An exporter with an unusual address still counts as blackbox_exporter if the job asks for one of its modules.
        if is_other_exporter(target) and target.module not in (known or _STOCK_MODULES):
            findings.notes.append(f"{target.node.file}: the job {target.job} is taken to be another exporter's")
        else:
            targets.append(target)
    if not targets:
        findings.notes += [
            f"{config.file} has modules only; import it with the jobs that use them" for config in configs
        ]
        return
    rules, destinations = read_rules(nodes, BLACKBOX_METRICS, findings.notes), _alertmanagers(nodes)
    uses = Counter(_label(target) for target in targets)
    without_alerts = {node.file for node in nodes if _is_prometheus_without_alerts(node)}
    # A label that the files give to some targets is known to be absent from the others.
    absent = {name: "" for target in targets for name in target.labels if name not in _OPERATOR_LABELS}
    for target in (replace(each, labels=absent | each.labels) for each in targets):
        label = _label(target)
        name = f"{label} ({target.module})" if uses[label] > 1 and target.address else label
        entry = Entry("blackbox", name, origin(target.node), service=service_name(name), destinations=destinations)
        entry.has_alerted = bool(rules) or target.node.file not in without_alerts
        findings.entries.append(entry)
        if target.discover is not None:
            findings.discover.append(target.discover)
        with entry.translating():
            if target.problem:
                raise ValueError(target.problem)
            module = map_texts(_module(entry, target, modules), lambda text: _DEFAULT_VALUE.sub(r"\1:-", text))
            _translate(entry, target, Section(module, environ), rules, files)


def _is_prometheus_without_alerts(node: Node) -> bool:
    """Return True for a whole prometheus.yml that has no rules, and passes nothing on to a program that may."""
    is_whole = has_key(node, "global") and has_key(node, "scrape_configs")
    return is_whole and not any(children(node, key) for key in ("rule_files", "alerting", "remote_write"))


def _label(target: RequestedProbe) -> str:
    return address_label(target.address) if target.address else f"job {target.job}"


def _module(entry: Entry, target: RequestedProbe, modules: list[tuple[str, Node]]) -> Node:
    """Return the target's module. Of several with its name, the one nearest to the job's file is meant."""
    if candidates := [module for name, module in modules if name == target.module]:
        folders = set(PurePath(target.node.file).parents)
        return max(candidates, key=lambda module: len(folders.intersection(PurePath(module.file).parents)))
    if not modules and target.module in _STOCK_MODULES:
        entry.changes.append(f"no blackbox.yml was given, so {target.module} is assumed to be the exporter's own")
        return _STOCK_MODULES[target.module]
    raise ValueError(f"its module {target.module} is in none of the files; add the blackbox.yml that has it")


def _translate(entry: Entry, target: RequestedProbe, module: Section, rules: Sequence[Rule], files: Files) -> None:
    prober, parameters = module.text("prober"), dict(target.parameters)
    address = _DEFAULT_VALUE.sub(r"\1:-", target.address)
    entry.changes += [f"${name} is taken to be a variable" for name in _SHELL_VARIABLE.findall(address)]
    address = _SHELL_VARIABLE.sub(r"${\1}", address)
    has_scheme_in_variable = address.startswith("${") and with_scheme(address) == address
    if has_scheme_in_variable and prober == "http":
        entry.notes.append("the variable that begins its URL must include http:// or https://")
    module.ignore("http", *_PROBERS)  # only the prober's own section counts
    if prober == "http":
        check = http_check(entry, module.section(prober), address, files, parameters.pop("hostname", ""))
    elif prober in _PROBERS:
        check = _PROBERS[prober](entry, module.section(prober), address, files)
    else:
        raise ValueError(f"fivenines has no check for the prober {prober}")
    scrape_timeout = min(target.timeout_seconds, target.interval_seconds)
    available = scrape_timeout - TIMEOUT_OFFSET_SECONDS if scrape_timeout > TIMEOUT_OFFSET_SECONDS else scrape_timeout
    timeout = min(module.seconds("timeout", available), available)
    entry.checks = [check]
    # The label ``instance`` becomes the title if it is a name that someone chose, rather than an address.
    instance = target.labels.get("instance", "")
    is_address = instance in (target.address, target.exporter) or "://" in instance
    if instance and not is_address:
        entry.settings["title"] = instance
    entry.settings |= {"every": duration_text(target.interval_seconds), "within": duration_text(timeout)}
    # A check's first setting is its URL, whatever its key.
    has_tls = str(next(iter(check.values()))).startswith(("https://", "tls://", "grpcs://")) or "tls" in check
    apply_rules(entry, rules, target.labels, timeout=timeout, has_tls=has_tls)
    entry.changes += module.leftovers() + [f"the job's parameter {name} is not imported" for name in parameters]


def _alertmanagers(nodes: Sequence[Node]) -> list[Destination]:
    """Return the Alertmanagers that Prometheus notifies, so that their routes and receivers stay in use."""
    destinations: dict[str, Destination] = {}
    for config in (config for node in nodes for config in children(node, "alertmanagers")):
        try:
            section = Section(config, {})
            section.ignore("api_version", "timeout")
            scheme, prefix = section.text("scheme", "http"), section.text("path_prefix").rstrip("/")
            for address in (
                address for group in section.sections("static_configs") for address in group.texts("targets")
            ):
                url = f"{scheme}://{address}{prefix}"
                destination = Destination("blackbox", "alertmanager", origin(config), notify={"alertmanager": url})
                destination.notes.append("alerts have fivenines' names and labels; check that your routes match them")
                destination.changes += section.leftovers()
                destinations.setdefault(url, destination)
        except ValueError as error:
            destinations[origin(config)] = Destination("blackbox", "alertmanager", origin(config), omission=str(error))
    return list(destinations.values())
