"""Set up the per-table state that a process's canary hosts share: signer, credentials and partition keys (shell)."""

from collections.abc import Sequence
from dataclasses import dataclass

from canary.client.attempt import HttpClient
from canary.client.clock import Clock
from canary.config import CanaryConfig
from canary.config.secret_files import renewed_secret
from canary.config.tables import Table
from canary.dynamodb.credentials import FileCredentials, SdkCredentials, key_from_environment
from canary.dynamodb.freshness import Freshness
from canary.dynamodb.keys import KeyDiscovery
from canary.dynamodb.signature import Signer


@dataclass(frozen=True, slots=True)
class ProbedTable:
    """A DynamoDB table and the state that all of its probes share.

    ``credentials`` renews the signer's access key, and is None if the key never changes. ``keys`` finds the partition
    keys to probe. ``freshness`` tracks the replication lag of a global table.
    """

    table: Table
    signer: Signer
    credentials: FileCredentials | SdkCredentials | None
    keys: KeyDiscovery
    freshness: Freshness


def build_probed_table(table: Table, config: CanaryConfig, clients: Sequence[HttpClient], clock: Clock) -> ProbedTable:
    """Build a table's shared state. Raises ValueError or OSError if the access key is unavailable.

    Any of ``clients`` may be used to discover partition keys.
    """
    signer, credentials = signer_of(table)
    freshness = Freshness(config.freshness_seconds + config.cadence_seconds)
    return ProbedTable(table, signer, credentials, KeyDiscovery(table, config, clients, signer, clock), freshness)


def signer_of(table: Table) -> tuple[Signer, FileCredentials | SdkCredentials | None]:
    """Return the table's signer, which may have no key yet, and the source that supplies or renews its key."""
    key = table.key
    if key.use_sdk_lookup:
        return Signer("", "", key.region), SdkCredentials(key.profile)
    if not key.is_explicit and (environment_key := key_from_environment()):
        signer = Signer(environment_key.access_key_id, environment_key.secret, key.region)
        signer.use(*environment_key)
        return signer, None
    secret = renewed_secret(key.secret_access_key_file, "secret_access_key_file")
    credentials = FileCredentials(key.access_key_id, secret) if key.secret_access_key_file else None
    return Signer(key.access_key_id, secret() or "", key.region), credentials
