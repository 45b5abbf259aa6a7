"""Describes the interface of the fivenines that this interpreter imports, in the form of `interface.yaml`.

The recorder keeps what the manual shows of it, and the tests compare that with today's.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import typer.main
import yaml
from prometheus_client.parser import text_string_to_metric_families

import fivenines
from cfa.api.openapi.description import describe
from fivenines.cli import app
from fivenines.config import Config, parse
from fivenines.config.origin import Purpose
from fivenines.practice.drills.scenario import Scenario
from tests.promises.contracts_stack import WEEK, WEEK_END
from tests.promises.groups_stack import SHOP
from tests.promises.services_stack import ServicesStack
from tests.promises.support import HERE

type Section = dict[str, set[str]]
"""The words of each place, such as the options of each command."""

RECORD = HERE / "interface.yaml"
ROOT = Path(fivenines.__file__).parents[1]
PACKAGES = ("canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core")
OPENSLO = """
apiVersion: openslo/v1
kind: SLO
metadata: {name: one, labels: {fivenines/table: TABLE}}
spec: {indicator: {spec: {ratioMetric: {}}}, objectives: [{target: 0.999}]}
"""
JSON_COMMANDS = (
    "status",
    f"status {SHOP}",
    f"incidents --state all --service {SHOP}",
    f"customers --month {WEEK}",
    "downtime list",
    "silence list",
    "config check",
)
JSON_REQUESTS = (
    "console /status/summary.json",
    "collector /v1/targets",
    f"collector /v1/intervals?start={WEEK_END}&end={WEEK_END + 300}",
)


def load_example(text: str, folder: Path) -> None:
    """Load an example of the configuration. The folder is the current one, and gets the files that examples name."""
    (folder / "slo").mkdir(exist_ok=True)
    for table in ("orders", "defaults"):
        (folder / f"slo/{table}.yaml").write_text(OPENSLO.replace("TABLE", table), encoding="utf-8")
    parse(text, "fivenines.yaml", Purpose(needs=()))  # without its variables


def read_record() -> dict[str, Any]:
    """Return the record."""
    return dict(yaml.load(RECORD.read_text(encoding="utf-8"), yaml.CSafeLoader))


def missing(recorded: dict[str, str], present: Section) -> dict[str, list[str]]:
    """Return the places of a recorded section that are gone or lack words, with those words."""
    lacking = {place: set(words.split()) - present.get(place, set()) for place, words in recorded.items()}
    return {place: sorted(words) for place, words in lacking.items() if words or place not in present}


def _commands(command: Any, name: str = "fivenines") -> Iterator[tuple[str, Any]]:
    yield name, command
    for word, subcommand in getattr(command, "commands", {}).items():
        yield from _commands(subcommand, f"{name} {word}")


def commands() -> Section:
    """Return each command's options, with `=` after those that take a value, and the positions of its arguments."""
    section: Section = {}
    for name, command in _commands(typer.main.get_command(app)):
        arguments = [each for each in command.params if each.param_type_name == "argument"]
        section[name] = {f"ARGUMENT-{position}" for position, _ in enumerate(arguments, 1)}
        for option in command.params:
            if option not in arguments:
                suffix = "" if option.is_flag else "="
                section[name] |= {spelling + suffix for spelling in (*option.opts, *option.secondary_opts)}
    return section


def required_counts() -> dict[str, int]:
    """Return how many options and arguments each command requires."""
    return {
        name: sum(parameter.required for parameter in command.params)
        for name, command in _commands(typer.main.get_command(app))
    }


class _SchemaWalk:
    """Collects the keys of each object in a JSON Schema, with `key:value` for a choice and `key=value` for a default."""

    def __init__(self, definitions: dict[str, Any]) -> None:
        self._definitions = definitions
        self.section: Section = defaultdict(set)

    def add(self, place: str, schema: Any, parents: tuple[str, ...] = ()) -> None:
        for form, references in self._forms(schema, parents):
            if isinstance(form.get("additionalProperties"), dict):
                self.add(f"{place}.*", form["additionalProperties"], references)
            for key, child in form.get("properties", {}).items():
                self.section[place] |= {key, *self._values(key, child)}
                self.add(f"{place}.{key}", child, references)

    def _values(self, key: str, schema: Any) -> Iterator[str]:
        for form, _ in self._forms(schema, ()):
            choices = [form["const"]] if "const" in form else form.get("enum", ())
            yield from (f"{key}:{choice}" for choice in choices if re.fullmatch(r"[\w-]+", str(choice)))
            default = form.get("default")
            if isinstance(default, bool):
                yield f"{key}={json.dumps(default)}"
            elif isinstance(default, int | float):
                yield f"{key}={default:.12g}"

    def _forms(self, schema: Any, parents: tuple[str, ...]) -> Iterator[tuple[dict[str, Any], tuple[str, ...]]]:
        """Yield a schema, its alternatives and those of its items, each with the references that led to it."""
        if not isinstance(schema, dict):
            return
        yield schema, parents
        name = schema.get("$ref", "").rpartition("/")[2]
        if name and name not in parents:
            yield from self._forms(self._definitions[name], (*parents, name))
        for inner in (
            *schema.get("anyOf", ()),
            *schema.get("oneOf", ()),
            *schema.get("allOf", ()),
            schema.get("items"),
        ):
            yield from self._forms(inner, parents)


def _keys_of_file(name: str, schema: dict[str, Any]) -> Section:
    walk = _SchemaWalk(schema["$defs"])
    walk.add(name, schema)
    return dict(walk.section)


def _without_defaults(section: Section) -> Section:
    return {place: {word for word in words if "=" not in word} for place, words in section.items()}


def settings() -> Section:
    """Return the keys of each section of the configuration."""
    return _keys_of_file("file", Config.model_json_schema())


def drills() -> Section:
    """Return the keys of each section of a drill's file, and the names of the bundled drills."""
    keys = _without_defaults(_keys_of_file("drill", Scenario.model_json_schema()))
    return keys | {"bundled": {path.stem for path in ROOT.glob("fivenines/**/scenarios/*.yaml")}}


def engine_api() -> Section:
    """Return each route of the alarm engine with its parameters, and the fields of its body and its response."""
    description = describe()
    walk = _SchemaWalk(description["components"]["schemas"])
    for path, methods in description["paths"].items():
        for method, operation in methods.items():
            route = f"{method.upper()} {path}"
            walk.section[route] = {each["name"] for each in operation.get("parameters", ()) if each["in"] == "query"}
            messages = [("body", operation.get("requestBody", {}))]
            messages += [("response", each) for status, each in operation["responses"].items() if status < "300"]
            for name, message in messages:
                walk.add(f"{route} {name}", message.get("content", {}).get("application/json", {}).get("schema"))
    return _without_defaults(walk.section)


def names_in_source() -> set[str]:
    """Return the strings of the source, for the names that would take a store or a rare event to show."""
    paths = (path for package in PACKAGES for path in (ROOT / package).rglob("*.py"))
    names = {name for path in paths for name in re.findall(r'"([\w/.-]+)"', path.read_text(encoding="utf-8"))}
    return names | {f"{name}_total" for name in names}  # the client library adds this to a counter's name


def _add_fields(section: Section, place: str, value: Any) -> None:
    if isinstance(value, list):
        for item in value:
            _add_fields(section, place, item)
    elif isinstance(value, dict):
        for key, item in value.items():
            section[place].add(key)
            _add_fields(section, f"{place}.{key}", item)


async def _json_fields(stack: ServicesStack) -> Section:
    """Return the fields of the JSON that has no schema, once the webhook has had a message."""

    async def has_loaded_locations() -> bool:
        return bool((await stack.get("/v1/by-location"))["locations"])

    await stack.wait_for("the figures by location", has_loaded_locations)
    section: Section = defaultdict(set)
    for command in JSON_COMMANDS:
        _add_fields(section, f"fivenines {command} --json", await stack.run(command))
    for request in JSON_REQUESTS:
        server, path = request.split()
        _add_fields(section, request.partition("?")[0], await stack.get(path, server))
    messages = [body for body in stack.site.received["webhook"] if "service" in body["commonLabels"]]
    _add_fields(section, "webhook", messages)
    return dict(section)


async def _metrics(stack: ServicesStack) -> Section:
    """Return each metric that the components export, with its labels."""
    section: Section = defaultdict(set)
    for server in stack.ports:
        _, text = await stack.request(server, "GET", "/metrics")
        for family in text_string_to_metric_families(text):
            name = f"{family.name}_total" if family.type == "counter" else family.name
            section[name] |= {label for sample in family.samples for label in sample.labels}
    return dict(section)


async def _paths(stack: ServicesStack, candidates: dict[str, str]) -> Section:
    """Return those of each server's candidate paths that it knows. It refuses TRACE there with 405, and not with 404."""
    section: Section = defaultdict(set)
    for server, words in candidates.items():
        for path in words.split():
            status, _ = await stack.request(server, "TRACE", path)
            if status == 405:
                section[server].add(path)
    return dict(section)


async def of_running_stack(stack: ServicesStack, paths: dict[str, str]) -> dict[str, Section]:
    """Return the sections that take a run of `fivenines up`. `paths` has the paths to try at each server."""
    return {"json": await _json_fields(stack), "metrics": await _metrics(stack), "paths": await _paths(stack, paths)}
