"""The registry of the kinds of check (shell).

A kind is one file in this folder and one line in :data:`AnyCheck`.
"""

from typing import Annotated, Any, get_args
from urllib.parse import urlsplit

from pydantic import Field

from canary.config import CanaryConfig
from canary.kinds.command import CommandCheck
from canary.kinds.dns import DnsCheck
from canary.kinds.grpc import GrpcCheck
from canary.kinds.http import HttpCheck
from canary.kinds.icmp import IcmpCheck
from canary.kinds.journey import JourneyCheck
from canary.kinds.kind import Kind
from canary.kinds.postgres import PostgresCheck
from canary.kinds.python import PythonCheck
from canary.kinds.redis import RedisCheck
from canary.kinds.tcp import TcpCheck
from canary.kinds.tls import TlsCheck
from fivenines_core.model.settings import NeededBy

AnyCheck = Annotated[
    HttpCheck
    | JourneyCheck
    | TcpCheck
    | TlsCheck
    | DnsCheck
    | IcmpCheck
    | GrpcCheck
    | PostgresCheck
    | RedisCheck
    | CommandCheck
    | PythonCheck,
    Field(discriminator="kind"),
]  # fmt: skip

KINDS: dict[str, type[Kind]] = {
    get_args(kind.model_fields["kind"].annotation)[0]: kind for kind in get_args(get_args(AnyCheck)[0])
}
"""Each class of ``AnyCheck`` by the literal of its field ``kind``, such as ``{"http": HttpCheck}``."""


class CanarySection(CanaryConfig):
    """Settings of the canaries: their zones, their targets, their probe rates and their collectors."""

    checks: Annotated[tuple[AnyCheck, ...], NeededBy.PROBES] = Field(
        (), description="The checks to run. See docs/reference/canary.md."
    )


def expand_shorthand(written: dict[str, Any]) -> dict[str, Any]:
    """Return the full settings of a check in shorthand. Raises ``ValueError`` if it is of no kind."""
    name = _kind_selected_by_keys(written)
    if name is None and "url" not in written:
        raise ValueError("a check names one URL: https://HOST/PATH, {post: URL, json: …} or {url: URL, every: 10s}")
    if name is None:
        url = str(written["url"])
        name = next((name for name, kind in KINDS.items() if urlsplit(url).scheme in kind.schemes), None)
    if name is None:
        *examples, last = (kind.example for kind in KINDS.values() if kind.schemes)
        raise ValueError(f"{url!r} cannot be checked; write {', '.join(examples)} or {last}")
    return {"kind": name} | KINDS[name].expand(dict(written))


def _kind_selected_by_keys(written: dict[str, Any]) -> str | None:
    """Return the name of the kind that a key such as ``post`` or ``run`` selects, or None if there is no such key.

    One kind's key may be another's setting: ``options`` is an HTTP method, and the arguments of a Python check. So if
    several kinds are selected, the one that knows the most of the written keys wins.
    """

    def count_known_keys(name: str) -> int:
        return len(written.keys() & {*KINDS[name].keys, *KINDS[name].model_fields})

    selected = (name for name, kind in KINDS.items() if not written.keys().isdisjoint(kind.keys))
    return max(selected, key=count_known_keys, default=None)
