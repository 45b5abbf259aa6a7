"""Group ``canary.endpoints`` by the DynamoDB table they reach and the access key that signs their requests.

Settings that an endpoint omits default to those of the ``canary`` section.
"""

import re
from dataclasses import dataclass
from pathlib import Path

from canary.config import CanaryConfig, EndpointConfig

# "Service endpoints" of the AWS General Reference: standard, FIPS, account-based and dual-stack names, also
# in China and the European Sovereign Cloud. Interface endpoints (PrivateLink) have "vpce" after the region.
_AWS_HOST = re.compile(
    r"(?:^|\.)(?:dynamodb|ddb)(?:-fips)?\.([a-z0-9-]+)\.(?:vpce\.)?"
    r"(?:amazonaws\.(?:com|com\.cn|eu)|api\.aws|api\.amazonwebservices\.(?:com\.cn|eu))\.?$"
)


@dataclass(frozen=True, slots=True)
class KeySettings:
    """The source of an AWS access key, and the region it signs for.

    If ``use_sdk_lookup`` is set, the key is found as AWS SDKs find it, using ``profile``, instead of from an id and a
    file. ``is_explicit`` means that the configuration names a key. If it does not, the key in the environment variables
    is used, if there is one.
    """

    access_key_id: str
    secret_access_key_file: Path | None
    region: str
    use_sdk_lookup: bool = False
    profile: str | None = None
    is_explicit: bool = True


@dataclass(frozen=True, slots=True)
class Table:
    """A table, and the endpoints that reach it with the same access key.

    ``region`` is the prefix of the canaries' item names. Without it, other regions' canaries would write the same keys
    of a global table, where the last writer wins ("Global tables", Amazon DynamoDB Developer Guide).
    """

    service: str | None
    name: str
    key: KeySettings
    endpoints: tuple[EndpointConfig, ...]
    region: str

    @property
    def label(self) -> str:
        """The table name under which results are counted."""
        return f"{self.service}/{self.name}" if self.service else self.name

    @property
    def other_regions(self) -> list[str]:
        """The other regions whose canaries write to replicas of this global table."""
        return sorted({name for endpoint in self.endpoints for name in endpoint.replicas} - {self.key.region})


def tables(config: CanaryConfig) -> tuple[Table, ...]:
    """Return the configured tables, in the order of their first endpoints."""
    endpoints_by_table: dict[tuple[str | None, str, KeySettings], list[EndpointConfig]] = {}
    for endpoint in config.endpoints:
        identity = (endpoint.service, endpoint.table or config.table, _key_settings(endpoint, config))
        endpoints_by_table.setdefault(identity, []).append(endpoint)
    return tuple(
        Table(service, name, key, tuple(endpoints), f"{config.region}/{key.region}")
        for (service, name, key), endpoints in endpoints_by_table.items()
    )


def _key_settings(endpoint: EndpointConfig, config: CanaryConfig) -> KeySettings:
    aws_match = _AWS_HOST.search(endpoint.host.lower())
    region = config.signing_region
    if aws_match and _is_default(config, "signing_region"):
        region = aws_match.group(1)
    region = endpoint.signing_region or region
    secret = endpoint.secret_access_key_file or config.secret_access_key_file
    if endpoint.profile is not None or (aws_match and secret is None):
        return KeySettings("", None, region, use_sdk_lookup=True, profile=endpoint.profile)
    is_explicit = bool(endpoint.access_key_id or secret) or not _is_default(config, "access_key_id")
    return KeySettings(endpoint.access_key_id or config.access_key_id, secret, region, is_explicit=is_explicit)


def _is_default(config: CanaryConfig, name: str) -> bool:
    """Return True if a setting has its default value.

    Whether it was written says nothing, because a resolved configuration spells out every setting.
    """
    return bool(getattr(config, name) == CanaryConfig.model_fields[name].default)
