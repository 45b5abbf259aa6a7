"""Turn one entry of an assignment into validated settings, with this machine's variables filled in (shell).

Each entry is a check, a DynamoDB endpoint or a group of settings. Its ``settings`` are final, while those in
``written`` may still hold variables as ``${NAME}``.

A check's service and ``defaults`` *offer* it further settings, in ``inherited``. A service's ``zones`` list its
addresses by zone, and become the check's ``addresses``.
"""

import json
import re
from collections.abc import Collection, Mapping
from typing import Annotated, Any

import msgspec
from pydantic import BaseModel, TypeAdapter, ValidationError

from canary.config import CanaryConfig, EndpointConfig
from canary.config.checks import Address
from canary.config.names import endpoint_address
from canary.config.share import ShareEntry, Written, withheld_message
from canary.joining.permissions import NotAllowed, Permissions
from canary.kinds.kind import Kind
from canary.kinds.registry import KINDS
from canary.kinds.short_checks import WrittenCheck, expand_check, inheritable_settings
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.io.variable_secrets import secrets_of
from fivenines_core.io.variables import REFERENCE, fill_variables
from fivenines_core.io.yaml_node import Node
from fivenines_core.io.yaml_values import values_of
from fivenines_core.model.masking import register_secrets, without_secrets
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.model.settings import Holds

MAX_DETAIL_CHARS = 300
_ADDRESS: TypeAdapter[str] = TypeAdapter(Address)


class _Offered(BaseModel):
    """Describes a service's ``zones`` to ``_fill``. The models of checks lack it, since they call it ``addresses``."""

    zones: Annotated[Any, Holds.PUBLIC] = None


_WRITTEN_CHECK = WrittenCheck | _Offered


class Unusable(Exception):
    """A check cannot run here. ``reason`` is a code for :class:`~fivenines_core.wire.canary_report.UnusableCheck`."""

    def __init__(self, reason: str, detail: str) -> None:
        super().__init__(detail)
        self.reason = reason


def too_old(what: str) -> Unusable:
    """Return the error for something that only the centre's release, the next one, knows."""
    return Unusable("canary_too_old", f"this canary's version does not know {what}; upgrade it to the centre's")


class EntryReader:
    """Reads one entry. ``zones`` then has the zone of each address that it took from its service."""

    def __init__(self, encoded: Any, environ: Mapping[str, str], permissions: Permissions) -> None:
        self._permissions = permissions
        self._encoded = encoded
        self._environ = environ
        self._variable_by_value: dict[str, str] = {}
        """The name of each variable that was filled in, by its value, so that messages can show the name instead."""
        self._has_written_settings = False
        self.zones: dict[str, str] = {}

    def check(self, name: str) -> Kind:
        """Return the entry as a check. Nothing is loaded or imported for it."""
        entry = self._decode()
        settings = expand_check(self._fill(entry.written, _WRITTEN_CHECK)) if entry.written else {}
        # ``from`` chooses the locations. It is cleared, since the centre has already chosen this one.
        settings |= entry.settings | {"name": name, "from": None}
        if (kind := KINDS.get(settings["kind"])) is None:
            raise too_old(f"the kind of check {settings['kind']}")
        check = kind.model_validate_json(json.dumps(settings))
        if entry.inherited is None:
            return check
        inherited = self._inherit(entry.inherited, inheritable_settings(check), _WRITTEN_CHECK)
        return kind.model_validate_json(json.dumps(check.model_dump(mode="json") | inherited))

    def endpoint(self, name: str) -> EndpointConfig:
        """Return the entry as a DynamoDB endpoint."""
        entry = self._decode()
        settings = self._fill(entry.written, EndpointConfig) if entry.written else {}
        if "dynamodb" in settings:
            settings |= endpoint_address(str(settings.pop("dynamodb")))
        if entry.inherited:
            settings |= self._inherit(entry.inherited, {"addresses"}, _Offered)
        return EndpointConfig.model_validate_json(json.dumps(settings | entry.settings | {"name": name, "from": None}))

    def group(self, allowed: Collection[str]) -> dict[str, Any]:
        """Return the entry as settings of the ``canary`` section, which must all be among ``allowed``."""
        entry = self._decode()
        settings = entry.settings | (self._fill(entry.written, CanaryConfig) if entry.written else {})
        if unknown := sorted(settings.keys() - set(allowed)):
            raise too_old(f"the setting canary.{unknown[0]} in an assignment")
        config = CanaryConfig.model_validate_json(json.dumps(settings))
        return {name: getattr(config, name) for name in settings}

    def explain(self, error: BaseException) -> tuple[str, str]:
        """Return the reason and the detail for an error in this entry. The detail holds no variable's value."""
        if isinstance(error, ValidationError):
            error = self._invalid(error)
        text = str(error) or type(error).__name__
        # Replace each value with ${NAME}, unless it is only a part of a longer word or number. Longer values come
        # first, because one value may contain another.
        for value, name in sorted(self._variable_by_value.items(), key=lambda item: -len(item[0])):
            text = re.sub(rf"(?i)(?<![a-z0-9]){re.escape(value)}(?![a-z0-9])", f"${{{name}}}", text)
        reason = error.reason if isinstance(error, Unusable) else "cannot_prepare"
        detail = shorten(one_line(without_secrets(text)), MAX_DETAIL_CHARS)
        return "not_allowed" if isinstance(error, NotAllowed) else reason, detail

    def _invalid(self, error: ValidationError) -> Unusable:
        """Decide whether a validation error is due to this canary's version or to the value of a variable.

        The centre has validated the entry, apart from its variables. So if a setting is unknown here, or the entry has
        nothing in ``written``, the two versions must differ.
        """
        problems = error.errors()
        problem = next((problem for problem in problems if problem["type"] == "extra_forbidden"), problems[0])
        key = ".".join(map(str, problem["loc"]))
        if problem["type"] == "extra_forbidden" or not self._has_written_settings:
            return too_old(f"the setting {key} as it is written")
        return Unusable("cannot_prepare", f"{key}: {problem['msg'].removeprefix('Value error, ')}; check its variables")

    def _decode(self) -> ShareEntry:
        try:
            entry = msgspec.convert(self._encoded, ShareEntry)
        except msgspec.ValidationError:
            raise too_old("the form in which this is sent") from None
        if entry.withheld:
            raise Unusable("secret_in_file", withheld_message(entry.withheld))
        self._has_written_settings = entry.written is not None
        return entry

    def _inherit(self, offered: Written, names: Collection[str], model: Any) -> dict[str, Any]:
        """Return the offered settings that are among ``names``. The variables of the others need not be set.

        Offered zones such as ``{az1: [10.0.1.5]}`` become ``addresses: [10.0.1.5]``, and are noted in ``self.zones``.
        """
        keys = set(names)
        if "addresses" in names:
            keys.add("zones")
        settings = self._fill(offered, model, keys)
        if "zones" in settings:
            zones = settings.pop("zones")
            if not isinstance(zones, dict):  # the addresses are listed without a zone
                zones = {"": zones}
            zone_of: dict[str, str] = {}
            for zone, one_or_more in zones.items():
                addresses = one_or_more if isinstance(one_or_more, list) else [one_or_more]
                zone_of |= {_ADDRESS.validate_python(address): zone for address in addresses}
            settings["addresses"] = list(zone_of)
            self.zones = {address: zone for address, zone in zone_of.items() if zone}
        return settings

    def _fill(self, written: Written, model: Any, keys: Collection[str] | None = None) -> dict[str, Any]:
        """Return the written settings, or only ``keys``, with variables filled in and with the types of ``model``."""
        nodes = {key: node for key, node in written.nodes().items() if keys is None or key in keys}
        root = Node(file="", line=0, value=nodes)
        self._require_variables(root)
        filled, variables = fill_variables(root, shape_of(model), self._environ)
        # Register the secrets for masking, and note all values for ``explain``: as filled in, and as they are set.
        texts = {path: leaf.text() for path, leaf in filled.leaves()}
        register_secrets(secret for use in variables.filled for secret in secrets_of(use, texts[use.path]))
        self._variable_by_value |= {
            value: use.name for use in variables.filled for value in (use.value, self._environ[use.name])
        }
        return dict(values_of(filled, shape_of(model)))

    def _require_variables(self, root: Node) -> None:
        """Raise if the settings use a variable that is not allowed, or one that has neither a value nor a default.

        This holds even in a request's body, since a probe that failed for want of a value would count as an outage.
        """
        references = [match for _, leaf in root.leaves() for match in REFERENCE.finditer(leaf.text()) if match["name"]]
        for match in references:
            self._permissions.require_variable(match["name"])
        required = dict.fromkeys(match["name"] for match in references if match["default"] is None)
        if missing := [name for name in required if not self._environ.get(name)]:
            raise Unusable(
                "secret_missing", f"no value for {', '.join(missing)}; set it for this canary, and restart the canary"
            )
