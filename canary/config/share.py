"""The format of an assignment's settings: one location's share of the checks and DynamoDB endpoints (pure).

Defaults are left out, so that a canary of the previous release can run every check that uses no new setting.
"""

from typing import Any, Self

import msgspec

from canary.config import CanaryConfig
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.settings import SentWith, fields_with

SETTING_GROUPS = {group.value: fields_with(CanaryConfig, group) for group in SentWith}
"""The only settings of the ``canary`` section that an assignment can hold. All others are the canary's own."""


class Written(msgspec.Struct, frozen=True, omit_defaults=True):
    """Settings as the file has them, with the variables unfilled.

    ``values`` has nested mappings and lists, in which every single value is text. ``quoted`` has the key paths, such as
    ``("headers", "X-Id")``, of the values that were in quotes. Those are never read as numbers or null.
    """

    values: dict[str, Any]
    quoted: tuple[tuple[str | int, ...], ...] = ()

    @classmethod
    def of(cls, nodes: dict[str, Node]) -> Self:
        """Return the text of a mapping's entries."""
        root = Node("", 0, nodes)
        return cls(root.as_written(), tuple(path for path, leaf in root.leaves() if not leaf.plain))

    def nodes(self) -> dict[str, Node]:
        """Return the entries as they were parsed, without their lines."""
        return _node(self.values, (), frozenset(self.quoted)).mapping()


class ShareEntry(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, forbid_unknown_fields=True):
    """A check, an endpoint, or a group of settings.

    ``settings`` are final. Whatever depends on the canary's variables or home folder is in ``written`` instead. A check
    is then written whole, because a variable may hide even its kind, and ``inherited`` has what its service and
    ``defaults`` offer it. ``withheld`` names a setting that holds a credential, in which case nothing else is sent.
    """

    settings: dict[str, Any] = {}
    written: Written | None = None
    inherited: Written | None = None
    withheld: str = ""


class ServiceTiming(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The settings of a service by which a canary times its retries and counts slow responses."""

    objective: float
    page_after_seconds: float | None = None
    slow_ms: float | None = None
    needs: tuple[str, ...] = ()


class Share(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The whole of ``Assignment.settings``.

    Each value of ``groups``, ``checks`` and ``endpoints`` is a :class:`ShareEntry`. It is typed as ``Any`` and decoded
    alone, so that one that cannot be decoded does not spoil the others. ``zones`` has the zone of each address that a
    check lists in its final ``settings``.
    """

    groups: dict[str, Any] = {}
    checks: dict[str, Any] = {}
    endpoints: dict[str, Any] = {}
    services: dict[str, ServiceTiming] = {}
    zones: dict[str, str] = {}
    is_private: bool = False


def withheld_message(setting: str) -> str:
    """Return the cause and the remedy for a check whose ``setting`` holds a credential."""
    return (
        f"{setting} holds a secret that is written in the file, so the check is not sent to joined locations; "
        "write ${NAME} in its place, and set that variable on their canaries"
    )


def _node(value: Any, path: KeyPath, quoted: frozenset[KeyPath]) -> Node:
    if isinstance(value, dict):
        return Node("", 0, {key: _node(child, (*path, key), quoted) for key, child in value.items()})
    if isinstance(value, list):
        return Node("", 0, [_node(child, (*path, index), quoted) for index, child in enumerate(value)])
    return Node("", 0, str(value), plain=path not in quoted)
