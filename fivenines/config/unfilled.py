"""Keep the written form of the settings that depend on a machine's variables or home folder (shell).

A joined canary runs on another machine and has no copy of the file. It is sent ``${TOKEN}`` or ``~/ca.pem`` as written,
and fills them in itself. The written form is stored in the configuration, because the saved copy (``resolved.json``)
has all variables filled in, and must still give the canaries the same settings.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Self

import msgspec
from pydantic import Field

from canary.config import CanaryConfig
from canary.config.share import SETTING_GROUPS, ShareEntry, Written
from fivenines.config.check_locations import check_locations, child, endpoint_locations, node_at
from fivenines.config.defaults import SHARED_OPTIONS
from fivenines.config.services import ENDPOINT_KEYS, own_check_keys
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.settings import Frozen

_DEPENDS_ON_MACHINE = re.compile(r"\$\{|^~[\w.-]*(/|$)")
"""A variable anywhere in a value, or a home folder (``~/`` or ``~ann/``) at its start."""
# The machine that has the file settles these keys for all locations, so they are never sent in their written form.
_DECIDED_BY_CENTRE = ("name", "service", "from")
# The keys of a service or of ``defaults`` that a check can inherit, each with the name under which it is sent.
_SHARED_KEYS = {
    "every": "cadence_seconds",
    "within": "deadline_seconds",
    "ca_file": "ca_file",
    "version_header": "version_header",
    "zones": "zones",
}


class Unfilled(Frozen):
    """A :class:`~canary.config.share.ShareEntry` for each such check or endpoint, by name, and for each such group."""

    targets: dict[str, dict[str, Any]] = Field(default={})
    groups: dict[str, dict[str, Any]] = Field(default={})

    def renamed(self, names: Mapping[str, str]) -> Self:
        """Return a copy in which checks have the new ``names``."""
        return self.model_copy(
            update={"targets": {names.get(name, name): entry for name, entry in self.targets.items()}}
        )


def find_unfilled(tree: Node, canary: CanaryConfig) -> Unfilled:
    """Return the written forms. ``tree`` is the file before its variables were filled in, and ``canary`` its result."""
    if not _depends_on_machine(tree):
        return Unfilled()
    targets = {
        check.name: _check_entry(tree, location)
        for check, location in zip(canary.checks, check_locations(tree), strict=False)
    } | {
        endpoint.name: _endpoint_entry(tree, location)
        for endpoint, location in zip(canary.endpoints, endpoint_locations(tree), strict=False)
    }
    # A group has settings of the ``canary`` section that belong to no single check.
    section = _entries(child(tree, "canary"))
    groups = {}
    for group, keys in SETTING_GROUPS.items():
        machine_dependent = {key: section[key] for key in keys if key in section and _depends_on_machine(section[key])}
        groups[group] = _share_entry(machine_dependent, inherited={})
    return Unfilled(
        targets={name: entry for name, entry in targets.items() if entry},
        groups={name: entry for name, entry in groups.items() if entry},
    )


def _check_entry(tree: Node, location: KeyPath) -> dict[str, Any]:
    """Return the entry of the check that is written at the keys ``location``, with the settings that it can inherit."""
    node = node_at(tree, location)
    own = {"url": node} if node and isinstance(node.value, str) else _entries(node)
    if location[0] != "services":
        return _share_entry(own, {})
    service_path = location[:2]  # ("services", NAME)
    if location == service_path:  # the service is itself the check
        own = {key: own[key] for key in own_check_keys(own)}
    offered = _offered(_entries(node_at(tree, service_path)), _entries(child(tree, "defaults")))
    overridden = own.keys() & set(SHARED_OPTIONS)
    if "proxy" in own:
        overridden.add("proxy_password_file")
    return _share_entry(own, {key: value for key, value in offered.items() if key not in overridden})


def _offered(service: dict[str, Node], defaults: dict[str, Node]) -> dict[str, Node]:
    """Return the written settings that a check can inherit. Those of its service override ``defaults``.

    This mirrors :func:`fivenines.config.services.inherited_settings`.
    """
    offered: dict[str, Node] = {}
    for source in (defaults, service):
        offered |= {
            name: source[key] for key, name in _SHARED_KEYS.items() if key in source and not source[key].is_null
        }
        # A service with its own proxy must not inherit the password of the default one.
        if "proxy" in source:
            offered.pop("proxy_password_file", None)
            offered |= {key: source[key] for key in ("proxy_password_file",) if key in source}
        offered |= {key: source[key] for key in SHARED_OPTIONS if key in source}
    return offered


def _endpoint_entry(tree: Node, location: KeyPath) -> dict[str, Any]:
    entries = _entries(node_at(tree, location))
    if location[0] != "services":
        return _share_entry(entries, {})
    own = {key: entries[key] for key in ("dynamodb", *ENDPOINT_KEYS) if key in entries}
    if "replicas" in own:
        own["replicas"] = replace(own["replicas"], value=own["replicas"].as_list())
    return _share_entry(own, {key: entries[key] for key in ("zones",) if key in entries})


def _share_entry(own: dict[str, Node], inherited: dict[str, Node]) -> dict[str, Any]:
    """Return the entry as JSON values, or nothing if it is the same on every machine."""
    own = {key: node for key, node in own.items() if key not in _DECIDED_BY_CENTRE}
    if not any(map(_depends_on_machine, (*own.values(), *inherited.values()))):
        return {}
    entry = ShareEntry(written=Written.of(own), inherited=Written.of(inherited) if inherited else None)
    return msgspec.json.decode(msgspec.json.encode(entry), type=dict[str, Any])


def _depends_on_machine(node: Node) -> bool:
    return any(_DEPENDS_ON_MACHINE.search(leaf.text()) and not leaf.is_null for _, leaf in node.leaves())


def _entries(node: Node | None) -> dict[str, Node]:
    return node.value if node and isinstance(node.value, dict) else {}
