"""Turn a route's annotations into the settings of a service and of its check (pure).

Whoever may write an Ingress must gain nothing else by that. So each annotation is plain data for one harmless setting.
"""

import json
import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

from pydantic import ValidationError

from fivenines.config.discover import KubernetesEntry
from fivenines.config.services import Service
from fivenines.kubernetes.route import Route, Scheme
from fivenines_core.model.plain_text import one_line, shorten

PREFIX = "fivenines/"
MAX_CHARS = 500
_OF_SERVICE = ("title", "group", "team", "objective", "page_after", "runbook")
_NAMES = ("ignore", "path", "status", "text", *_OF_SERVICE)
_PATH = re.compile(r"/[\w./~%!&'()*+,;=:@?-]*", re.ASCII)
_PLACEHOLDER = re.compile(r"\$\{|\{\{")


def own_annotations(annotations: Mapping[str, str]) -> dict[str, str]:
    """Return those of an object's annotations that are for fivenines, without their prefix."""
    return {key.removeprefix(PREFIX): value.strip() for key, value in annotations.items() if key.startswith(PREFIX)}


def is_ignored(route: Route) -> bool:
    """Return whether a route's owner does not want it watched."""
    return route.annotations.get("ignore", "").lower() == "true"


def check_settings(route: Route, scheme: Scheme, entry: KubernetesEntry) -> dict[str, Any]:
    """Return a route's check, as one would write it in the file."""
    return {
        "url": route.url(scheme),
        "status": route.annotations.get("status", list(entry.status)),
        "expect_body": [text] if (text := route.annotations.get("text")) else [],
        "every": entry.every,
        "within": entry.within,
        "follow": False,  # a redirect could lead to any host
        "excerpt": False,  # and a response could be one that the object's author may not read
    }


def service_settings(route: Route, entry: KubernetesEntry) -> dict[str, str]:
    """Return the settings that a route chooses for its service, without a team or group that the entry does not allow."""
    chosen = {name: value for name, value in route.annotations.items() if name in _OF_SERVICE}
    allowed = _choices(route, entry)
    return {name: value for name, value in chosen.items() if name not in allowed or value in allowed[name]}


def _choices(route: Route, entry: KubernetesEntry) -> dict[str, tuple[str | None, ...]]:
    return {"team": (entry.team, *entry.teams), "group": (route.namespace, *entry.groups)}


def mistake_in(route: Route, entry: KubernetesEntry) -> str | None:
    """Say what is wrong with a route's annotations, if anything."""
    for name, value in route.annotations.items():
        choices = _choices(route, entry).get(name)
        if choices is None or value in choices:
            problem = _problem_of(name, value)
        else:
            problem = f"{name}s in discover does not list '{value}'"
        if problem:
            return shorten(one_line(f"{PREFIX}{name}: {problem}"), MAX_CHARS)
    return None


@lru_cache(maxsize=4096)
def _problem_of(name: str, value: str) -> str | None:
    """Say why an annotation is not valid. Most are judged by the setting that they stand for."""
    if name not in _NAMES:
        return f"there is no such annotation, only {', '.join(_NAMES)}"
    if not value or len(value) > MAX_CHARS or _PLACEHOLDER.search(value):
        return f"write plain text of up to {MAX_CHARS} characters, without variables"
    if name == "ignore":
        return None if value.lower() in ("true", "false") else 'write "true" or "false"'
    if name == "path" and not _PATH.fullmatch(value):
        return "write a path such as /healthz"
    check: dict[str, Any] = {"url": f"https://host.example{value if name == 'path' else '/'}"}
    if name == "status":
        check["status"] = value
    if name == "text":
        check["expect_body"] = [value]
    service = {name: value} if name in _OF_SERVICE else {}
    try:
        Service.model_validate_json(json.dumps(service | {"checks": [check]}))
    except ValidationError as error:
        return error.errors()[0]["msg"].removeprefix("Value error, ")
    return None
