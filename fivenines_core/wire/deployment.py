"""A deployment, as the alarm engine stores it and as its API sends it (pure)."""

from typing import Literal

import msgspec

from fivenines_core.wire.marks import ServiceName, Timestamp

DeploymentSource = Literal["checks", "servers", "operator"]

RECENT_SECONDS = 1800
"""A deployment is named with a failure that begins at most this long after it."""


class Deployment(msgspec.Struct, frozen=True, kw_only=True):
    """A service began to run a version.

    ``source`` says who said so: its ``checks`` or its ``servers`` have shown the version, or the ``operator`` named in
    ``by`` has recorded it. That is usually a pipeline.
    """

    service: ServiceName
    version: str
    at: Timestamp
    source: DeploymentSource
    by: str | None = None


class Deployments(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/deployments``. ``total`` includes those beyond the limit."""

    deployments: list[Deployment] = []
    total: int = 0
