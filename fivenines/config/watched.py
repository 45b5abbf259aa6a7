"""What a file says in a few words, ``services``, ``notify`` and ``report``, unfolded into the settings of the parts (pure)."""

import json
from collections.abc import Iterator
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from canary.config import CanaryConfig
from cfa.config.destinations import Destination, named
from fivenines.config.notify import Notices
from fivenines.config.report import WeeklyReport
from fivenines.config.services import Services, unfolded


class Watched(BaseModel):
    """What is watched, and who is told: docs/guide/services.md."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    services: Services = Field({}, description="name → its URLs, or its checks and their objective")
    notify: Notices = Field((), description="who is told of pages and tickets")
    report: WeeklyReport | None = Field(None, description="when the weekly report goes to whom; none: only on demand")


def unfold(values: dict[str, Any]) -> dict[str, Any]:
    """The file's values, with what follows from ``services`` and ``notify`` below what is set by hand."""
    said = {key: values[key] for key in Watched.model_fields if key in values}
    try:
        watched = Watched.model_validate_json(json.dumps(said, default=str))
    except ValidationError:
        return values  # whoever reads these next tells it, with the file's other mistakes
    settings = unfolded(watched.services, _names(values.get("canary")))
    settings = merged({"cfa": _told(watched) | _cadences(watched, values.get("canary"))}, settings)
    if watched.report is not None:
        settings = merged({"cfa": {"report": watched.report.settings(watched.services)}}, settings)
        if isinstance(cfa := values.get("cfa"), dict) and not cfa.get("report"):  # null, as in the annotated file
            values = values | {"cfa": cfa | {"report": {}}}
    unfolded_values: dict[str, Any] = merged(values, settings)
    return unfolded_values


def _cadences(watched: Watched, canary: Any) -> dict[str, Any]:
    """How often each service is probed: the alarm engine lists it before its first result, and knows when one is overdue."""
    usual = canary.get("cadence_seconds") if isinstance(canary, dict) else None
    if not isinstance(usual, int | float):
        usual = CanaryConfig.model_fields["cadence_seconds"].default
    cadences = {
        name: min((check.cadence_seconds or usual for check in its.checks), default=usual)
        for name, its in watched.services.items()
    }
    return {"services": cadences} if cadences else {}


def _told(watched: Watched) -> dict[str, Any]:
    """Who is told: ``notify`` of everything, those of a service of what hurts it."""
    everything = [one.destination for one in watched.notify]
    own = {name: [one.destination for one in its.notify] for name, its in watched.services.items() if its.notify}
    if not own:
        return {"destinations": _settings(everything)} if everything else {}
    destinations = list(_by_name(everything))
    routes: list[dict[str, Any]] = [{"to": [one.name for one in destinations]}] if destinations else []
    for service, its in own.items():
        theirs = list(_by_name(its, f"{service}-"))
        destinations += theirs
        routes.append({"tables": watched.services[service].tables(service), "to": [one.name for one in theirs]})
    return {"destinations": _settings(destinations), "routes": routes}


def _by_name(destinations: list[Destination], prefix: str = "") -> Iterator[Destination]:
    """Each with a name that a route can use."""
    for name, one in named(destinations).items():
        if one in destinations:
            yield one.model_copy(update={"name": one.name or (name if one.kind == "log" else prefix + name)})


def _settings(destinations: list[Destination]) -> list[dict[str, Any]]:
    return [one.model_dump(mode="json") for one in destinations]


def merged(by_hand: Any, derived: Any) -> Any:
    """Both, entry by entry: lists of settings are joined, and of two values the one that is set by hand stays."""
    if isinstance(by_hand, dict) and isinstance(derived, dict):
        both = {key: merged(value, derived[key]) for key, value in by_hand.items() if key in derived}
        return derived | by_hand | both
    if isinstance(by_hand, list) and isinstance(derived, list) and all(isinstance(one, dict) for one in derived):
        return by_hand + derived
    return by_hand


def _names(canary: Any) -> set[str]:
    """What endpoints and checks are called that are set by hand."""
    entries = [canary.get(key) for key in ("endpoints", "checks")] if isinstance(canary, dict) else []
    return {str(one.get("name")) for some in entries if isinstance(some, list) for one in some if isinstance(one, dict)}
