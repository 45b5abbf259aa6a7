"""The tables that ``canary.endpoints`` lead to, each with the key that signs its requests: what an endpoint leaves out, all share."""

import re
from dataclasses import dataclass
from pathlib import Path

from canary.config import CanaryConfig, EndpointConfig

# "Service endpoints" of the AWS General Reference: standard, FIPS, account-based, dual-stack and China's.
_AWS_HOST = re.compile(r"(?:^|\.)(?:dynamodb|ddb)(?:-fips)?\.([a-z0-9-]+)\.(?:amazonaws\.com(?:\.cn)?|api\.aws)$")


@dataclass(frozen=True, slots=True)
class KeySettings:
    """Where the key comes from, and the region that it signs for. ``as_sdks_do``: neither id nor file, but by ``profile`` or environment.

    ``is_named``: somebody has set one; else that of the environment signs, if there is one.
    """

    access_key_id: str
    secret_access_key_file: Path | None
    region: str
    as_sdks_do: bool = False
    profile: str | None = None
    is_named: bool = True


@dataclass(frozen=True, slots=True)
class Table:
    """A table, and the endpoints that lead to it with the same key.

    ``region``: what the names of the canaries' items begin with. Of a global table another region's canaries write the same keys, and the
    last writer wins ("Global tables", Amazon DynamoDB Developer Guide).
    """

    service: str | None
    name: str
    key: KeySettings
    endpoints: tuple[EndpointConfig, ...]
    region: str

    @property
    def label(self) -> str:
        """What counts call it."""
        return f"{self.service}/{self.name}" if self.service else self.name

    @property
    def other_regions(self) -> list[str]:
        """Those whose canaries write to other replicas of a global table."""
        return sorted({name for endpoint in self.endpoints for name in endpoint.replicas} - {self.key.region})


def tables(config: CanaryConfig) -> tuple[Table, ...]:
    """In the order of their first endpoints."""
    found: dict[tuple[str | None, str, KeySettings], list[EndpointConfig]] = {}
    for endpoint in config.endpoints:
        place = (endpoint.service, endpoint.table or config.table, _key(endpoint, config))
        found.setdefault(place, []).append(endpoint)
    return tuple(
        Table(service, name, key, tuple(endpoints), f"{config.region}/{key.region}")
        for (service, name, key), endpoints in found.items()
    )


def _key(endpoint: EndpointConfig, config: CanaryConfig) -> KeySettings:
    named = re.search(_AWS_HOST, endpoint.host)
    own = endpoint.signing_region or (
        named.group(1) if named and "signing_region" not in config.model_fields_set else None
    )
    region, secret = own or config.signing_region, endpoint.secret_access_key_file or config.secret_access_key_file
    if endpoint.profile is not None or (named and secret is None):
        return KeySettings("", None, region, as_sdks_do=True, profile=endpoint.profile)
    is_named = bool(endpoint.access_key_id or secret) or "access_key_id" in config.model_fields_set
    return KeySettings(endpoint.access_key_id or config.access_key_id, secret, region, is_named=is_named)
