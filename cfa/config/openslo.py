"""Read availability and latency objectives from OpenSLO v1 and v1alpha files (pure).

Each ``kind: SLO`` document must have one target. The annotation ``fivenines/table`` names the resource that it applies
to. Without it, the SLO applies to its ``spec.service`` if that is configured, and is otherwise the default for all.

Anything that cannot be honoured as written is rejected with file, line and remedy, because a silently altered objective
is worse than none. Documents of other kinds (``Service``, ``AlertPolicy`` …) are skipped, as is an ``SLI`` that no SLO
refers to.

Source: github.com/OpenSLO/OpenSLO, specification v1.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from difflib import get_close_matches

from cfa.config.slow import SlowObjective, UnmeasurableLimit, check_latency_limit
from fivenines_core.io.encodings import FileError
from fivenines_core.io.quantities import parse_ratio
from fivenines_core.io.yaml_node import Node
from fivenines_core.io.yaml_tree import parse_documents

TABLE_KEY = "fivenines/table"
MEASURES_KEY = "fivenines/measures"
_KEYS = (TABLE_KEY, MEASURES_KEY)
PERIODS = ("30d", "4w2d", "720h", "43200m", "1M", "30 Day", "1 Month")
"""Accepted budget periods. These files set no ``window``, and a calendar month is treated as 30 days."""
_BUCKET = re.compile(r"""\ble\s*=~?\s*["']([^"']+)""")
"""Matches the ``le`` label of a Prometheus histogram bucket, which holds a latency limit."""
_UNITS = {"_seconds": 1000, "_ms": 1, "milliseconds": 1}
"""The milliseconds in each unit that a metric's name may contain."""
_UNIT = re.compile(rf"({'|'.join(_UNITS)})(?![a-z0-9])")
_SPEED = re.compile(
    r"(?i)(latency|duration|response.?time)(?![\w.]*(count|total|bucket))|(?<![a-z])(slow|fast|fresh)(er|ness)?(?![a-z])"
)
"""Matches words that suggest an SLO about speed, which must not be mistaken for one about availability.

Names such as ``request_duration_seconds_count`` do not match, because availability SLOs count requests with them too.
"""
_STATISTIC = re.compile(r"quantile|percentile|average|(?<![a-z])(avg|p\d\d)(?![a-z])|_sum(?![a-z])")
"""Matches a query for a percentile, average or sum. A latency limit must apply to single responses instead."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OpenSloObjectives:
    """The objectives read, as ratios. ``default`` is None if no file sets one; ``slow`` holds latency objectives."""

    default: float | None
    resources: Mapping[str, float]
    slow: Mapping[str, SlowObjective]
    service_warnings: tuple[str, ...] = ()
    """A warning if the default comes from an SLO that names one service."""


def parse_objectives(files: Iterable[tuple[str, str]], services: Collection[str] = ()) -> OpenSloObjectives:
    """Parse the objectives in ``(name, text)`` pairs of files. Raises ``FileError``."""
    ratios: dict[str | None, float] = {}  # availability targets by resource; the key None holds the default
    slow: dict[str, SlowObjective] = {}
    objects = [
        (_document_kind(document), document) for name, text in files for document in _parse_documents(text, name)
    ]
    # An SLI may stand in a document of its own, to which an SLO refers by name.
    indicators = {name.text(): sli for kind, sli in objects if kind == "SLI" and (name := sli.get("metadata", "name"))}
    slos = [document for kind, document in objects if kind == "SLO"]
    warnings: list[str] = []
    # Read the SLOs that name a resource first. If one of them covers a service, another SLO of the same type with that
    # spec.service then finds the service taken, and is read as the default instead of as a duplicate.
    for slo in sorted(slos, key=lambda slo: _resource_name(slo) is None):
        ratio, limit = _parse_objective(slo, indicators)
        # A resource may have one objective of each type: availability (which has no limit) and latency.
        taken = ratios if limit is None else slow
        resource = _resource_name(slo) or _service_name(slo, [name for name in services if name not in taken])
        if resource is None and (service := slo.get("spec", "service")):
            problem = f"this SLO is the default for all services, not only for '{_leaf_text(service)}'"
            remedy = f"name an entry of services that has no other SLO, or annotate it with {TABLE_KEY}"
            warnings.append(str(service.error(problem, remedy)))
        # A default for latency and a second default for availability are both rejected below. If the SLO has a
        # misspelt annotation, report that instead, since it is the likely reason why no resource was found.
        if resource is None and (limit is not None or None in ratios):
            for node, problem, remedy in _unknown_keys(slo):
                raise node.error(problem, remedy)
        if resource in taken:
            duplicate = "a default" if resource is None else f"an objective of table {resource}"
            raise slo.error(f"there is {duplicate} already", f"keep one, or annotate this one with {TABLE_KEY}")
        if limit is None:
            ratios[resource] = ratio
        elif resource is None:
            raise slo.error(
                "a limit for all tables", f"annotate it with {TABLE_KEY}: each table has a limit of its own"
            )
        else:
            slow[resource] = SlowObjective(limit_ms=limit, objective=ratio)
    if objects and not ratios and not slow:
        _, first_document = objects[0]
        raise first_document.error("no kind: SLO in these files", "name the file that has the objectives as well")
    resources = {resource: ratio for resource, ratio in ratios.items() if resource is not None}
    return OpenSloObjectives(default=ratios.get(None), resources=resources, slow=slow, service_warnings=tuple(warnings))


def annotation_warnings(text: str, file: str, services: Collection[str]) -> Iterator[str]:
    """Yield a warning for each misspelt annotation in a file that :func:`parse_objectives` accepts."""
    for slo in (document for document in _parse_documents(text, file) if _document_kind(document) == "SLO"):
        resource = _resource_name(slo) or _service_name(slo, services)
        effect = "" if resource else ", so this SLO is the default for all services and tables"
        for node, problem, remedy in _unknown_keys(slo):
            yield str(node.error(problem + effect, remedy))


def _unknown_keys(slo: Node) -> Iterator[tuple[Node, str, str]]:
    """Yield node, problem and remedy for each annotation or label that seems meant for fivenines, but is unknown."""
    sections = (slo.get("metadata", section) for section in ("annotations", "labels"))
    for key, node in (entry for section in sections if section for entry in section.mapping().items()):
        close = get_close_matches(key.lower(), _KEYS, n=1, cutoff=0.85)
        if key not in _KEYS and (close or key.lower().startswith("fivenines/")):
            remedy = f"did you mean {close[0]}?" if close else f"write {' or '.join(_KEYS)}"
            yield node, f"the unknown annotation {key} is ignored", remedy


def _parse_documents(text: str, file: str) -> list[Node]:
    if objects := [node for document in parse_documents(text, file) for node in document.as_list()]:
        return objects
    raise FileError(file, 1, "the file is empty; write an SLO into it")


def _document_kind(document: Node) -> str:
    version, kind = document.get("apiVersion"), document.get("kind")
    if version is None or version.text() not in ("openslo/v1", "openslo/v1alpha"):
        problem = f"fivenines does not read {version.text()}" if version else "not an OpenSLO document"
        raise (version or document).error(problem, "write apiVersion: openslo/v1")
    if kind is None or (kind.text() != "SLO" and document.get("spec", "objectives")):
        raise (kind or document).error("the kind is missing or wrong", "write kind: SLO")
    return kind.text()


def _annotation(slo: Node, key: str) -> Node | None:
    """Return an annotation. A label of that name is accepted too, although OpenSLO allows no slash in a label."""
    annotation, label = slo.get("metadata", "annotations", key), slo.get("metadata", "labels", key)
    if annotation and label and _leaf_text(annotation) != _leaf_text(label):
        raise label.error(f"the label {key} contradicts the annotation", "keep only the annotation")
    return annotation or label


def _resource_name(slo: Node) -> str | None:
    resource = _annotation(slo, TABLE_KEY)
    if resource and len(resource.as_list()) != 1:
        raise resource.error(f"{len(resource.as_list())} values of {TABLE_KEY}", "write one SLO for each table")
    return resource.as_list()[0].text() if resource else None


def _service_name(slo: Node, services: Collection[str]) -> str | None:
    name = _leaf_text(slo.get("spec", "service"))
    return name if name in services else None


def _leaf_text(*nodes: Node | None) -> str:
    """Return all the scalar values in these nodes, at any depth, joined by spaces."""
    return " ".join(leaf.text() for node in nodes if node for _, leaf in node.leaves())


def _parse_objective(slo: Node, indicators: Mapping[str, Node]) -> tuple[float, float | None]:
    """Return an SLO's target ratio and its latency limit in milliseconds, which is None for availability."""
    spec = slo.get("spec")
    if spec is None:
        raise slo.error("no spec", "write spec with objectives")
    objectives = spec.get("objectives")
    if objectives is None or len(objectives.items()) != 1:
        raise (objectives or spec).error(
            "not exactly one objective", "write one: there are no tiers or composites here"
        )
    (objective,) = objectives.items()
    _check_budget(spec)
    indicator = _resolve_indicator(objective, indicators) or _resolve_indicator(spec, indicators)
    ratio_metric = objective.get("ratioMetrics") or (indicator and indicator.get("ratioMetric"))
    target = _target_ratio(objective)
    limit = _latency_limit(objective, indicator, ratio_metric)
    # Without a limit, an SLO about speed would silently be read as one about availability.
    name = slo.get("metadata", "name")
    measures = _annotation(slo, MEASURES_KEY)
    speed = _SPEED.search(_leaf_text(name, spec.get("indicatorRef"), ratio_metric))
    if limit is None and speed and "availability" not in _leaf_text(name, measures):
        raise slo.error(
            f"'{speed[0]}' suggests a latency objective", f"if not, annotate it with {MEASURES_KEY}: availability"
        )
    return target, limit


def _check_budget(spec: Node) -> None:
    method, windows = spec.get("budgetingMethod"), spec.get("timeWindow") or spec.get("timeWindows")
    if method is not None and method.text() != "Occurrences":
        remedy = (
            "write Occurrences: objectives count requests, not slices; "
            "for a contract by time slices, set interval and down_at under slas"
        )
        raise method.error(f"budgetingMethod {method.text()}", remedy)
    for window in windows.as_list() if windows else ():
        period = _leaf_text(window.get("duration"), window.get("count"), window.get("unit"))
        if period and period not in PERIODS:
            raise window.error(
                f"a budget for {period}", "these files are for 30 days; fivenines import keeps any window"
            )


def _resolve_indicator(owner: Node, indicators: Mapping[str, Node]) -> Node | None:
    """Return the node that holds the metric of an objective or an SLO's spec, whether inline or in a separate SLI."""
    reference = owner.get("indicatorRef")
    if reference is None:
        # v1alpha puts thresholdMetric directly under indicator, while v1 puts the metric under indicator.spec.
        return owner.get("indicator") if owner.get("indicator", "thresholdMetric") else owner.get("indicator", "spec")
    if reference.text() not in indicators:
        raise reference.error(f"no SLI {reference.text()} in these files", "name its file in openslo as well")
    return indicators[reference.text()].get("spec")


def _latency_limit(objective: Node, indicator: Node | None, ratio_metric: Node | None) -> float | None:
    """Return the SLO's latency limit in milliseconds, or None for an availability SLO. Raises if it is ambiguous."""
    threshold = indicator and indicator.get("thresholdMetric")
    op, value = objective.get("op"), objective.get("value")
    if threshold:
        if op is None or value is None or op.text() not in ("lte", "lt"):
            raise (op or objective).error("a thresholdMetric without an upper limit", "write op: lte and a value")
        return _to_milliseconds(value, value.text(), _leaf_text(threshold))
    if (bound := op or value) and not objective.get("ratioMetrics"):  # v1alpha has a value beside each ratio
        raise bound.error("an objective with a threshold", "write a target alone, or a thresholdMetric")
    if indicator and not ratio_metric:
        raise indicator.error("an indicator without metric", "write a ratioMetric or a thresholdMetric")
    # A ratio such as ``duration_seconds_bucket{le="0.5"}`` to ``duration_seconds_bucket{le="+Inf"}`` has a limit too.
    if ratio_metric and (bounds := set(_BUCKET.findall(_leaf_text(ratio_metric))) - {"+Inf"}):
        # Several bounds give a text such as "0.1 and 0.5", which is then rejected because it is no number.
        return _to_milliseconds(ratio_metric, " and ".join(sorted(bounds)), _leaf_text(ratio_metric))
    return None


def _to_milliseconds(node: Node, limit: str, metric: str) -> float:
    """Convert a limit to milliseconds, taking its unit from the metric's name."""
    if _STATISTIC.search(metric):
        raise node.error(
            "a limit for a statistic",
            "count responses: use a ratioMetric with a bucket le, or each response's duration",
        )
    units = {_UNITS[name] for name in _UNIT.findall(metric)}
    if len(units) != 1:
        raise node.error(
            f"the limit {limit} has no unit",
            "name a metric that ends in _seconds or _ms, or set cfa.objectives.slow in its place",
        )
    try:
        return check_latency_limit(round(float(limit) * units.pop(), 6))
    except UnmeasurableLimit as error:
        raise node.error(error.problem, error.remedy) from error
    except ValueError as error:
        raise node.error(str(error), "write one number") from error


def _target_ratio(objective: Node) -> float:
    target, percent = objective.get("target"), objective.get("targetPercent")
    node = target or percent
    if node is None:
        raise objective.error("an objective without target", "write target: 0.9999")
    try:
        value = parse_ratio(node.text() if target else node.text().removesuffix("%") + "%")
    except ValueError as error:
        raise node.error(f"{node.text()!r} is not a number", "write target: 0.9999") from error
    if not 0 < value < 1:
        raise node.error(f"a target of {value:g}", "write a ratio above 0 and below 1, like 0.9999")
    return value
