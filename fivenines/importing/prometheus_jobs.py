"""Find the targets that Prometheus has blackbox_exporter probe: in scrape jobs, resources and Helm values (pure).

Prometheus asks for a probe by scraping ``EXPORTER/probe?module=MODULE&target=ADDRESS``. It builds that URL from a
target's labels, after the job's relabelling rules have rewritten them: ``__address__`` is the host to scrape,
``__metrics_path__`` the path, and ``__param_NAME`` a query parameter. This module does the same. It builds the initial
labels of each target, and ``_relabelled`` turns them into a :class:`RequestedProbe`.

A ``template`` is a ``RequestedProbe`` without an address, which holds what all targets of a job share. Helm values name
the address and module directly, and need no labels.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from fivenines.importing.documents import Files, Section, children, has_key, origin, parse_source
from fivenines.importing.model import Settings, omission_reason
from fivenines.importing.relabeling import Labels, relabel
from fivenines_core.io.yaml_node import Node

DEFAULT_MODULE = "http_2xx"
DEFAULT_INTERVAL_SECONDS = 60.0
OPERATOR_INTERVAL_SECONDS = 30.0
DEFAULT_TIMEOUT_SECONDS = 10.0
HELM_TIMEOUT_SECONDS = 30
_SCRAPE_RESOURCES = ("ScrapeConfig", "ServiceMonitor", "PodMonitor")
_SELECTOR_FORMS = {
    "In": "{key} in ({values})",
    "NotIn": "{key} notin ({values})",
    "Exists": "{key}",
    "DoesNotExist": "!{key}",
}


@dataclass(frozen=True, slots=True)
class RequestedProbe:
    """One probe that Prometheus asks for. If ``problem`` is set, it stands for targets that could not be listed.

    ``node`` is its place in the YAML file. ``address`` is the target to probe, ``exporter`` is the address of the
    exporter that probes it, and ``module`` names the exporter's settings for that.
    """

    job: str
    node: Node
    address: str = ""
    module: str = DEFAULT_MODULE
    exporter: str = "blackbox"
    interval_seconds: float = DEFAULT_INTERVAL_SECONDS
    timeout_seconds: float = DEFAULT_TIMEOUT_SECONDS
    labels: Labels = field(default_factory=dict)
    parameters: Labels = field(default_factory=dict)
    """The query parameters other than module and target."""
    problem: str | None = None
    discover: Settings | None = None
    """If it stands for a cluster's Ingresses, the entry of ``discover`` that finds them, without its domains."""


@dataclass(frozen=True, slots=True)
class _Relabeling:
    """The two lists of relabelling rules that a job has."""

    of_targets: Sequence[Section]
    of_metrics: Sequence[Section]


def find_targets(
    nodes: Sequence[Node], files: Files, environ: Mapping[str, str], notes: list[str]
) -> Iterator[RequestedProbe]:
    """Yield the targets of all jobs among ``nodes``. A job that cannot be read yields one target with the problem."""
    main_configs = {node.file: node for node in nodes if has_key(node, "scrape_configs", "scrape_config_files")}
    for node in nodes:
        name = "a job"
        try:
            section = Section(node, environ)
            if has_key(node, "job_name") and _asks_for_probes(node):
                name = section.text("job_name")
                # A job in a file of its own takes its global settings from the first main configuration found.
                config = main_configs.get(node.file) or next(iter(main_configs.values()), node)
                yield from _job_targets(section, Section(config, environ).section("global"), files, notes)
            elif (kind := node.get("kind")) and kind.value in ("Probe", "VMProbe") and has_key(node, "spec"):
                name = section.section("metadata").text("name")
                yield from _probe_targets(section)
            elif kind and kind.value in _SCRAPE_RESOURCES and _asks_for_probes(node):
                name = section.section("metadata").text("name")
                yield from _scrape_resource_targets(name, section.section("spec"))
            elif _is_helm_values(node):
                yield from _helm_targets(section.section("serviceMonitor"))
        except Exception as error:  # noqa: BLE001 -- one odd job must not stop the others
            yield RequestedProbe(name, node, problem=omission_reason(error))


def _is_helm_values(node: Node) -> bool:
    """Return whether ``node`` lists targets as the values of the chart prometheus-blackbox-exporter do."""
    monitor = node.get("serviceMonitor")
    return monitor is not None and any(has_key(target, "url") for target in children(monitor, "targets"))


def _or_problem(template: RequestedProbe, targets: Iterator[RequestedProbe]) -> Iterator[RequestedProbe]:
    """Yield ``targets``. If reading them fails, yield ``template`` with the problem, so that the job goes on.

    ``targets`` must be a generator, so that its errors are raised here. That is why callers define a function ``read``.
    """
    try:
        yield from targets
    except ValueError as error:
        yield replace(template, problem=str(error))


def _asks_for_probes(node: Node) -> bool:
    return any(leaf.text().endswith("/probe") for _, leaf in node.leaves())


def _parameter_labels(job: Section) -> Labels:
    """Return the first value of each query parameter. ``params`` is a list in a Probe resource, else a mapping."""
    if (node := job.node.get("params")) and isinstance(node.value, list):
        parameters = {each.text("name"): each.texts("values") for each in job.sections("params")}
    else:
        parameters = {key: job.section("params").texts(key) for key in job.section("params").node.mapping()}
    return {f"__param_{key}": values[0] for key, values in parameters.items() if values}


def _job_targets(job: Section, defaults: Section, files: Files, notes: list[str]) -> Iterator[RequestedProbe]:
    name = job.text("job_name")
    base = {"job": name, "__metrics_path__": job.text("metrics_path", "/metrics"), **_parameter_labels(job)}
    interval = job.seconds("scrape_interval") or defaults.seconds("scrape_interval", DEFAULT_INTERVAL_SECONDS)
    timeout = job.seconds("scrape_timeout") or defaults.seconds("scrape_timeout", DEFAULT_TIMEOUT_SECONDS)
    template = RequestedProbe(name, job.node, interval_seconds=interval, timeout_seconds=timeout)
    groups = _listed(job, "static_configs")
    for discovery in job.sections("file_sd_configs"):
        patterns = discovery.texts("files")
        found = {pattern: files.find(pattern, job.node.file) for pattern in patterns}
        for file in (file for matches in found.values() for file in matches):
            try:
                groups += [node for root in parse_source(files.read(file), file) for node in root.as_list()]
            except ValueError as error:
                yield replace(template, problem=str(error))
        if missing := ", ".join(pattern for pattern, matches in found.items() if not matches):
            problem = f"{missing} is not here; copy it beside {job.node.file} and import again"
            if any(found.values()):
                notes.append(f"{origin(job.node)}: {problem}")
            else:
                yield replace(template, problem=problem)
    for key in (key for key in job.node.mapping() if key.endswith("_sd_configs") and key != "file_sd_configs"):
        problem = f"its targets come from {key}, which only a running Prometheus can list"
        roles = [config.mapping()["role"].value for config in children(job.node, key) if has_key(config, "role")]
        yield replace(template, problem=problem, discover={} if "ingress" in roles else None)
    rules = _Relabeling(job.sections("relabel_configs"), job.sections("metric_relabel_configs"))
    yield from _group_targets(job, template, groups, base, rules)


def _listed(section: Section, key: str) -> list[Node]:
    node = section.node.get(key)
    return list(node.as_list()) if node else []


def _group_targets(
    job: Section, template: RequestedProbe, groups: list[Node], base: Labels, rules: _Relabeling
) -> Iterator[RequestedProbe]:
    """Yield the targets of groups, each of which has a list of addresses, and labels to add to the job's (``base``)."""

    def read(group: Node, target: RequestedProbe) -> Iterator[RequestedProbe]:
        labels = base | job.wrap(group).pairs("labels") | {"__address__": target.node.text()}
        yield from _relabelled(job, target, labels, rules)

    for group in groups:
        if not group.is_null and not isinstance(group.value, dict):
            yield replace(template, node=group, problem="a group of targets must be a mapping with the key targets")
        for node in children(group, "targets"):
            target = replace(template, node=node)
            yield from _or_problem(target, read(group, target))


def _relabelled(
    job: Section, template: RequestedProbe, discovered: Labels, rules: _Relabeling
) -> Iterator[RequestedProbe]:
    """Yield the target that the labels describe after ``rules``, unless it is dropped or is no probe."""
    labels = relabel(discovered, rules.of_targets)
    if labels is None or not labels.get("__metrics_path__", "/probe").endswith("/probe"):
        return
    parameters = {key.removeprefix("__param_"): value for key, value in labels.items() if key.startswith("__param_")}
    # Labels can override the job's interval and timeout. Wrapping them in a Section lets it parse those durations.
    label_nodes = {key: replace(job.node, value=text) for key, text in labels.items()}
    timing = job.wrap(replace(job.node, value=label_nodes))
    # Alerting rules select probes by the labels of the resulting metric, so work those out too.
    series = {"instance": labels.get("__address__", ""), "__name__": "probe_success"} | labels
    address, module = parameters.pop("target", ""), parameters.pop("module", DEFAULT_MODULE)
    yield replace(
        template,
        address=address,
        module=module,
        exporter=labels.get("__address__", ""),
        interval_seconds=timing.seconds("__scrape_interval__", template.interval_seconds),
        timeout_seconds=timing.seconds("__scrape_timeout__", template.timeout_seconds),
        labels=relabel(series, rules.of_metrics) or series,
        parameters=parameters,
        problem=None if address else "its job passes no target to the exporter",
    )


def _probe_targets(resource: Section) -> Iterator[RequestedProbe]:
    """Yield the static targets of a Kubernetes resource of the kind Probe or VMProbe."""
    metadata, spec = resource.section("metadata"), resource.section("spec")
    name, namespace = metadata.text("name"), metadata.text("namespace", "default")
    template = _operator_target(name, spec)
    if "ingress" in spec.section("targets"):
        problem = "its targets are Ingresses, which only a running cluster can list"
        discover = _discover_entry(spec.section("targets").section("ingress"), metadata.text("namespace"))
        yield replace(template, problem=problem, discover=discover)
    static = spec.section("targets").section("staticConfig")
    rules = _Relabeling(static.sections("relabelingConfigs"), spec.sections("metricRelabelings"))

    def read(target: RequestedProbe) -> Iterator[RequestedProbe]:
        labels = {
            "job": spec.text("jobName") or f"probe/{namespace}/{name}",
            "namespace": namespace,
            **static.pairs("labels"),
            **_parameter_labels(spec),
            "__param_module": spec.text("module", DEFAULT_MODULE),
            "__param_target": target.node.text(),
            "instance": target.node.text(),
            "__address__": spec.section("prober").text("url", "blackbox"),
        }
        yield from _relabelled(spec, target, labels, rules)

    for node in children(static.node, "static") or children(static.node, "targets"):
        target = replace(template, node=node)
        yield from _or_problem(target, read(target))


def _discover_entry(ingress: Section, own_namespace: str) -> Settings:
    """Return the namespaces and labels by which a Probe chooses Ingresses. ``own_namespace`` may be unknown."""
    entry: Settings = {}
    chosen = ingress.section("namespaceSelector")
    namespaces = chosen.texts("matchNames") or [own_namespace]
    if not chosen.flag("any") and all(namespaces):
        entry["namespaces"] = namespaces
    selector = ingress.section("selector")
    terms = [f"{label}={value}" for label, value in selector.pairs("matchLabels").items()]
    for expression in selector.sections("matchExpressions"):
        form = _SELECTOR_FORMS[expression.text("operator")]
        terms.append(form.format(key=expression.text("key"), values=",".join(expression.texts("values"))))
    if terms:
        entry["selector"] = ",".join(terms)
    return entry


def _scrape_resource_targets(name: str, spec: Section) -> Iterator[RequestedProbe]:
    """Yield the targets of a ScrapeConfig, or those that the endpoints of a monitor pass as parameters."""
    endpoints = _listed(spec, "endpoints") + _listed(spec, "podMetricsEndpoints")
    for node in filter(_asks_for_probes, endpoints or [spec.node]):
        yield from _or_problem(RequestedProbe(name, node), _endpoint_targets(name, spec, node))


def _endpoint_targets(name: str, spec: Section, endpoint: Node) -> Iterator[RequestedProbe]:
    job = spec.wrap(endpoint)
    template = _operator_target(name, job)
    base = {"job": name, "__metrics_path__": job.text("path") or job.text("metricsPath"), **_parameter_labels(job)}
    rules = _Relabeling(job.sections("relabelings"), job.sections("metricRelabelings"))
    groups = _listed(job, "staticConfigs")
    has_list = any(children(group, "targets") for group in groups)
    has_parameter = "__param_target" in base
    if not (has_list or has_parameter) or any(key.endswith("SDConfigs") for key in job.node.mapping()):
        yield replace(template, problem="its targets are discovered, so only a running cluster can list them")
    if has_list:
        yield from _group_targets(job, template, groups, base, rules)
    elif has_parameter:
        labels = base | {"__address__": name, "instance": base["__param_target"]}
        yield from _relabelled(job, template, labels, rules)


def _helm_targets(monitor: Section) -> Iterator[RequestedProbe]:
    """Yield the targets in the values of the chart prometheus-blackbox-exporter."""
    defaults = monitor.section("defaults")

    def read(node: Node) -> Iterator[RequestedProbe]:
        target = monitor.wrap(node)
        name, url = target.text("name"), target.text("url")
        labels = target.pairs("additionalMetricsRelabels") or defaults.pairs("additionalMetricsRelabels")
        yield RequestedProbe(
            name,
            target.node,
            address=url,
            module=target.text("module") or defaults.text("module", DEFAULT_MODULE),
            interval_seconds=target.seconds("interval") or defaults.seconds("interval", OPERATOR_INTERVAL_SECONDS),
            timeout_seconds=target.seconds("scrapeTimeout") or defaults.seconds("scrapeTimeout", HELM_TIMEOUT_SECONDS),
            labels={"instance": url, "target": name} | labels,
            parameters={"hostname": target.text("hostname")} if "hostname" in target else {},
        )

    for node in _listed(monitor, "targets"):
        yield from _or_problem(RequestedProbe("serviceMonitor", node), read(node))


def _operator_target(name: str, spec: Section) -> RequestedProbe:
    """Return the template for the probes of a Prometheus Operator resource: its timing, without an address."""
    interval = spec.seconds("scrapeInterval") or spec.seconds("interval", OPERATOR_INTERVAL_SECONDS)
    timeout = spec.seconds("scrapeTimeout", DEFAULT_TIMEOUT_SECONDS)
    return RequestedProbe(name, spec.node, interval_seconds=interval, timeout_seconds=timeout)


def is_other_exporter(target: RequestedProbe) -> bool:
    """Return True if the exporter's address lacks blackbox_exporter's name and port. Others serve ``/probe`` too."""
    return not re.search(r"(?i)black-?box|:9115\b", target.exporter)
