"""Decide what to add to ``fivenines.yaml``: the services' names, what is there already, and what they share (pure).

An *entry* is one check of the tool that is imported from, and becomes one service. "The file" is ``fivenines.yaml``.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from itertools import count
from typing import Any

from fivenines.config.notify import NOBODY
from fivenines.importing.model import Entry, Findings, Secret, Settings
from fivenines.importing.plan_pages import Validate, plan_pages
from fivenines.importing.requests import METHOD_KEYS
from fivenines.importing.texts import one_or_list, scalars
from fivenines_core.model.grouping import group_by
from fivenines_core.model.nested_values import map_values
from fivenines_core.model.plain_text import one_line, shorten

MAX_TITLE_CHARS = 60
SHARED_KEYS = ("every", "within", "page_after", "follow")
"""The settings that may move to ``defaults``."""
# The empty key stands for a service that is written as a bare URL, or as a list of URLs.
_TARGET_KEYS = (*METHOD_KEYS, "url", "checks", "")
# New services may inherit these settings from the file's defaults without a note in the report.
_HARMLESS_DEFAULTS = ("objective", "excerpt", "quorum", "remind", "runbook", "owner", "team")
_CONNECTION_KEYS = ("verify", "ca_file", "proxy", "ip")
"""The settings of ``defaults`` that change a check's verdict, if the check does not have them."""
_IMPLIED_KEYS = ("status", "expect_status", "expect", *_CONNECTION_KEYS)
"""An imported check without one of these needs its default value, so a service that sets another differs from it."""

_IMPLIED_VALUES = (None, "200", "true")
"""One of ``_IMPLIED_KEYS`` has its default if it is absent, or is written as ``status: 200`` or ``verify: true``."""
_BUILT_IN_DEFAULTS = {"follow": "false"}
_LABELS = ("title", "group")
"""The settings that people read. They stand first in a service, and are no part of its check."""
type NameSecret = Callable[[Secret], str]
"""Returns the path of the file for a secret."""


def plan_additions(findings: Findings, existing: Settings, validate: Validate, name_secret: NameSecret) -> Settings:
    """Return the sections to add to a file that has the values ``existing``, and complete the entries' reports.

    All scalars in ``existing`` are text, even numbers and flags, so new settings are converted to text for comparison.
    """

    def with_paths(settings: Settings) -> Settings:
        return dict(map_values(settings, lambda value: name_secret(value) if isinstance(value, Secret) else value))

    for destination in findings.destinations:
        destination.notify = with_paths(destination.notify)
        destination.omission = destination.omission or validate({"notify": [destination.notify]})
    definitions = {entry: with_paths(_definition(entry)) for entry in findings.entries if not entry.omission}
    # All services are validated together first. Only if that finds a problem is each one validated alone.
    if validate({"services": {f"s{index}": service for index, service in enumerate(definitions.values())}}):
        for entry, service in definitions.items():
            entry.omission = validate({"services": {entry.service: service}})
    valid = {entry: service for entry, service in definitions.items() if not entry.omission}
    new = dict(_new_services(valid, existing))
    sections = _service_sections(new, existing, findings.notes) if new else {}
    sections |= plan_pages(findings, existing, validate)
    return {key: value for key, value in sections.items() if value}


def _service_sections(new: Mapping[Entry, Settings], existing: Settings, notes: list[str]) -> Settings:
    """Return the sections ``defaults``, ``notify`` and ``services`` for the services in ``new``."""
    for entry, service in new.items():
        if needed := [other.service for other in entry.needs if not other.omission]:
            service["needs"] = one_or_list(needed)
        if not entry.has_alerted:
            service["notify"] = NOBODY
            entry.notes.append("it paged nobody, so it has notify: none; remove that to be paged for it")
    notifying = {entry: service for entry, service in new.items() if entry.has_alerted}
    # New defaults and top-level destinations would also apply to whatever the file monitors already.
    monitors_nothing_yet = not existing.get("services") and not existing.get("canary")
    defaults = _common_settings(list(new.values())) if monitors_nothing_yet and not existing.get("defaults") else {}
    inherited = _BUILT_IN_DEFAULTS | (existing.get("defaults") or _as_text(defaults))
    notify = _place_destinations(notifying, existing, notes, may_extend_top_level=monitors_nothing_yet)
    if others := [key for key in existing.get("defaults") or {} if key not in (*SHARED_KEYS, *_HARMLESS_DEFAULTS)]:
        notes.append(f"the file's defaults also apply to the new services: {', '.join(others)}")
    services = {entry.service: _shortened(service, inherited) for entry, service in new.items()}
    return {"defaults": defaults, "notify": notify, "services": services}


def _definition(entry: Entry) -> Settings:
    """Return the entry as a service. A single check is written directly under it."""
    checks = [_without_default_status(check) for check in entry.checks]
    if len(checks) == 1:
        definition = checks[0] | entry.settings
    elif checks:
        definition = {"checks": checks} | entry.settings
    else:  # a heartbeat
        definition = dict(entry.settings)
    labels = {key: shorten(one_line(definition.pop(key)), MAX_TITLE_CHARS) for key in _LABELS if key in definition}
    return labels | definition


def _without_default_status(check: Settings) -> Settings:
    """Leave out the status 200 of a GET, which expects it by default."""
    if "get" in check and check.get("status") == 200:
        return {key: value for key, value in check.items() if key != "status"}
    return check


def _as_text(value: Any) -> Any:
    return map_values(value, lambda item: str(item).lower() if isinstance(item, bool) else str(item))


def _targets(service: Any) -> frozenset[str]:
    """Return the URLs that a service probes, however it is written."""
    if isinstance(service, dict):
        service = {key: value for key, value in service.items() if key != "notify"}
    return frozenset(str(value) for key, value in scalars(service) if key in _TARGET_KEYS)


def _new_services(definitions: Mapping[Entry, Settings], existing: Settings) -> Iterator[tuple[Entry, Settings]]:
    """Name each entry, and yield those that the file lacks.

    A service is there already if one with its name has the same targets, or one with any name has the same settings.
    """
    services = existing.get("services") or {}
    defaults = _BUILT_IN_DEFAULTS | (existing.get("defaults") or {})
    by_targets = group_by(services, lambda name: _targets(services[name]))
    imported_names = {entry.service for entry in definitions}
    claimed: set[str] = set()  # the names that earlier entries have got
    for entry, service in definitions.items():
        same_targets = [name for name in by_targets.get(_targets(service), ()) if name not in claimed]
        # Try shop, shop-2, shop-3 … until a name is free, or belongs to a service with the same targets.
        numbered = (entry.service if number == 1 else f"{entry.service}-{number}" for number in count(1))
        name = next(name for name in numbered if name in same_targets or (name not in claimed and name not in services))
        if name not in services:
            # The user may have renamed the service since an earlier import.
            for other in same_targets:
                if other not in imported_names and not _differences(service, services[other], defaults):
                    name = other
                    break
        entry.service, entry.present = name, name in services
        claimed.add(name)
        if not entry.present:
            if inherited := [key for key in _CONNECTION_KEYS if _inherits(entry, key, defaults)]:
                entry.changes.append(f"it takes {', '.join(inherited)} from the file's defaults, unlike its source")
            yield entry, service
        elif differences := _differences(service, services[name], defaults):
            entry.changes.append(f"the file's service is kept, although it differs in {', '.join(differences)}")


def _inherits(entry: Entry, key: str, defaults: Settings) -> bool:
    """Return True if a connection setting in ``defaults`` applies to one of the entry's checks."""
    # The setting is absent, or it is ``verify: true``, which changes nothing.
    if defaults.get(key, "true") == "true":
        return False
    checks = [check for check in entry.checks if key not in check]
    # These two matter only to checks that may use TLS.
    if key in ("verify", "ca_file"):
        return any(not re.match("(tcp|icmp|dns|grpc)://", check.get("url", "")) or "tls" in check for check in checks)
    return bool(checks)


def _differences(service: Settings, written: Any, defaults: Settings) -> list[str]:
    """Return the keys in which the file's service ``written``, with its ``defaults``, differs from the imported one."""
    own = _as_definition(written)
    # A URL without a method is a GET.
    actual = {"get": own.get("url")} | defaults | own
    changed = [key for key, value in _as_text(service).items() if key not in _LABELS and actual.get(key) != value]
    return changed + [key for key in _IMPLIED_KEYS if key not in service and own.get(key) not in _IMPLIED_VALUES]


def _as_definition(written: Any) -> Settings:
    """Return a service of the file in the form of :func:`_definition`: a single check stands directly under it."""
    if isinstance(written, list):
        written = {"checks": written}
    if not isinstance(written, dict):
        return {"url": written}
    match written:
        case {"checks": [check], **settings}:
            return settings | _as_definition(check)
    return written


def _common_settings(services: list[Settings]) -> Settings:
    """Return the settings to move to ``defaults``: the most frequent value of each, if several services share it.

    Every probed service must have the setting, or one would inherit a value that its source did not have. The exception
    is ``follow``, which only HTTP checks have. ``follow: false`` is the default already.
    """
    probed = [service for service in services if "heartbeat" not in service]
    common = {}
    for key in SHARED_KEYS:
        values = [service[key] for service in probed if key in service]
        if values and (key == "follow" or len(values) == len(probed)):
            value, users = Counter(values).most_common(1)[0]
            if users > 1 and value is not False:
                common[key] = value
    return common


def _place_destinations(
    new: Mapping[Entry, Settings], existing: Settings, notes: list[str], *, may_extend_top_level: bool
) -> list[Settings]:
    """Return the destinations to add to the top-level ``notify``, and write the others into the services in ``new``.

    The top-level list gets every incident, so it takes only destinations that all services have. Where pages will go
    to more destinations than in the other tool, that is added to the entry's ``changes`` and to ``notes``.
    """
    written = existing.get("notify") or []
    in_file = written if isinstance(written, list) else [written]
    by_entry = {entry: [each.notify for each in entry.destinations if not each.omission] for entry in new}
    shared = []
    if may_extend_top_level and by_entry:
        of_first_entry, *of_other_entries = by_entry.values()
        shared = [each for each in of_first_entry if all(each in others for others in of_other_entries)]

    for entry, destinations in by_entry.items():
        unshared = [each for each in destinations if each not in shared and _as_text(each) not in in_file]
        if unshared:
            new[entry]["notify"] = _unique(unshared)

    _remark_on_destinations(by_entry, in_file, notes)
    if not in_file and not shared:
        notes.append("add a top-level notify: it gets every incident, also those about fivenines itself")
    return _unique([each for each in shared if _as_text(each) not in in_file])


def _remark_on_destinations(by_entry: Mapping[Entry, list[Settings]], in_file: list[Any], notes: list[str]) -> None:
    """Say where pages will reach destinations that an entry does not have. ``in_file`` is the top-level ``notify``."""
    some_entry_has_destinations = any(by_entry.values())
    some_entry_gains_destinations = False
    for entry, destinations in by_entry.items():
        if any(each not in _as_text(destinations) for each in in_file):
            some_entry_gains_destinations = True
            if destinations:
                entry.changes.append("its pages also go to the other destinations in the file's notify")
        if not destinations and not in_file and some_entry_has_destinations:
            # A page that has no route is not dropped, but is sent to the destinations of other services.
            entry.changes.append("it has no destination, so its pages go to the other destinations")
    if some_entry_gains_destinations:
        notes.append("the destinations in the file's notify also get the incidents of the new services")


def _unique(destinations: list[Settings]) -> list[Settings]:
    return [each for index, each in enumerate(destinations) if each not in destinations[:index]]


def _shortened(service: Settings, inherited: Settings) -> Any:
    """Drop what the service inherits. If only a URL is left, return that."""
    own = {
        key: value for key, value in service.items() if key not in SHARED_KEYS or inherited.get(key) != _as_text(value)
    }
    return next(iter(own.values())) if own.keys() in ({"get"}, {"url"}) else own
