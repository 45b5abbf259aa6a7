"""Find the targets that Prometheus has blackbox_exporter probe: in scrape jobs, resources and Helm values (pure)."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from fivenines.importing.documents import Files, Section, children, has_key, origin, parse_source
from fivenines.importing.relabeling import Labels, relabel
from fivenines_core.io.yaml_tree import Node

DEFAULT_MODULE = "http_2xx"
DEFAULT_INTERVAL_SECONDS = 60.0
OPERATOR_INTERVAL_SECONDS = 30.0
DEFAULT_TIMEOUT_SECONDS = 10.0


@dataclass(frozen=True, slots=True)
class Target:
    """One probe that Prometheus asks for. If ``problem`` is set, it stands for targets that could not be listed."""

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


def find_targets(nodes: Sequence[Node], files: Files, environ: Mapping[str, str], notes: list[str]) -> Iterator[Target]:
    """Yield the targets of all jobs among ``nodes``. A job that cannot be read yields one target with the problem."""
    settings = {node.file: node for node in nodes if has_key(node, "scrape_configs", "scrape_config_files")}
    for node in nodes:
        name = "a job"
        try:
            section = Section(node, environ)
            if has_key(node, "job_name") and any(leaf.text().endswith("/probe") for _, leaf in node.leaves()):
                name = section.text("job_name")
                config = settings.get(node.file) or next(iter(settings.values()), node)
                yield from _job_targets(section, Section(config, environ).section("global"), files, notes)
            elif (kind := node.get("kind")) and kind.value in ("Probe", "VMProbe") and has_key(node, "spec"):
                name = section.section("metadata").text("name")
                yield from _probe_targets(section)
            elif any(has_key(child, "url") for child in children(node.get("serviceMonitor") or node, "targets")):
                yield from _helm_targets(section.section("serviceMonitor"))
        except ValueError as error:
            yield Target(name, node, problem=str(error))


def _job_targets(job: Section, defaults: Section, files: Files, notes: list[str]) -> Iterator[Target]:
    name, parameters = job.text("job_name"), job.section("params")
    base = {
        "job": name,
        "__metrics_path__": job.text("metrics_path", "/metrics"),
        **{f"__param_{key}": values[0] for key in parameters.node.mapping() if (values := parameters.texts(key))},
    }
    interval = job.seconds("scrape_interval") or defaults.seconds("scrape_interval", DEFAULT_INTERVAL_SECONDS)
    timeout = job.seconds("scrape_timeout") or defaults.seconds("scrape_timeout", DEFAULT_TIMEOUT_SECONDS)
    template = Target(name, job.node, interval_seconds=interval, timeout_seconds=timeout)
    groups = list(job.sections("static_configs"))
    for discovery in job.sections("file_sd_configs"):
        patterns = discovery.texts("files")
        found = {pattern: files.find(pattern, job.node.file) for pattern in patterns}
        for file in (file for matches in found.values() for file in matches):
            try:
                groups += [job.wrap(node) for root in parse_source(files.read(file), file) for node in root.as_list()]
            except ValueError as error:
                yield replace(template, problem=str(error))
        if missing := ", ".join(pattern for pattern, matches in found.items() if not matches):
            problem = f"{missing} is not here; copy it beside {job.node.file} and import again"
            if any(found.values()):
                notes.append(f"{origin(job.node)}: {problem}")
            else:
                yield replace(template, problem=problem)
    for key in (key for key in job.node.mapping() if key.endswith("_sd_configs") and key != "file_sd_configs"):
        yield replace(template, problem=f"its targets come from {key}, which only a running Prometheus can list")
    for group in groups:
        for node in children(group.node, "targets"):
            labels = base | group.pairs("labels") | {"__address__": node.text()}
            if (final := relabel(labels, job.sections("relabel_configs"))) is not None:
                yield from _relabelled(job, replace(template, node=node), final, job.sections("metric_relabel_configs"))


def _relabelled(job: Section, template: Target, labels: Labels, metric_rules: Sequence[Section]) -> Iterator[Target]:
    """Yield the target that the final ``labels`` describe, unless they do not ask for a probe."""
    if not labels.get("__metrics_path__", "/probe").endswith("/probe"):
        return
    parameters = {key.removeprefix("__param_"): value for key, value in labels.items() if key.startswith("__param_")}
    timing = job.wrap(replace(job.node, value={key: replace(job.node, value=text) for key, text in labels.items()}))
    series = {"instance": labels.get("__address__", ""), "__name__": "probe_success"} | labels
    address, module = parameters.pop("target", ""), parameters.pop("module", DEFAULT_MODULE)
    yield replace(
        template,
        address=address,
        module=module,
        exporter=labels.get("__address__", ""),
        interval_seconds=timing.seconds("__scrape_interval__", template.interval_seconds),
        timeout_seconds=timing.seconds("__scrape_timeout__", template.timeout_seconds),
        labels=relabel(series, metric_rules) or series,
        parameters=parameters,
        problem=None if address else "its job passes no target to the exporter",
    )


def _probe_targets(resource: Section) -> Iterator[Target]:
    metadata, spec = resource.section("metadata"), resource.section("spec")
    name, namespace = metadata.text("name"), metadata.text("namespace", "default")
    template = _operator_target(name, spec)
    if "ingress" in spec.section("targets"):
        yield replace(template, problem="its targets are Ingresses, which only a running cluster can list")
    static = spec.section("targets").section("staticConfig")
    for node in children(static.node, "static") or children(static.node, "targets"):
        labels = {
            "job": spec.text("jobName") or f"probe/{namespace}/{name}",
            "namespace": namespace,
            **static.pairs("labels"),
            "__param_module": spec.text("module", DEFAULT_MODULE),
            "__param_target": node.text(),
            "instance": node.text(),
            "__address__": spec.section("prober").text("url", "blackbox"),
        }
        if (final := relabel(labels, static.sections("relabelingConfigs"))) is not None:
            yield from _relabelled(spec, replace(template, node=node), final, spec.sections("metricRelabelings"))


def _helm_targets(monitor: Section) -> Iterator[Target]:
    """Yield the targets in the values of the chart prometheus-blackbox-exporter."""
    defaults = monitor.section("defaults")
    for target in monitor.sections("targets"):
        name, url = target.text("name"), target.text("url")
        yield Target(
            name,
            target.node,
            address=url,
            module=target.text("module") or defaults.text("module", DEFAULT_MODULE),
            interval_seconds=target.seconds("interval") or defaults.seconds("interval", OPERATOR_INTERVAL_SECONDS),
            timeout_seconds=target.seconds("scrapeTimeout") or defaults.seconds("scrapeTimeout", 30),
            labels={"instance": url, "target": name},
            parameters={"hostname": target.text("hostname")} if "hostname" in target else {},
        )


def _operator_target(name: str, spec: Section) -> Target:
    interval = spec.seconds("interval", OPERATOR_INTERVAL_SECONDS)
    timeout = spec.seconds("scrapeTimeout", DEFAULT_TIMEOUT_SECONDS)
    return Target(name, spec.node, interval_seconds=interval, timeout_seconds=timeout)


def is_other_exporter(target: Target) -> bool:
    """Return True if the address suggests another exporter that also has a ``/probe`` path."""
    return not re.search(r"(?i)black-?box|:9115\b", target.exporter)
