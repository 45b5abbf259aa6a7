"""Define the few settings that a command needs in order to connect to an instance (shell).

Importing the configuration's models takes longer than all the rest of such a command. ``fivenines up`` therefore saves
these few settings in its note (:mod:`fivenines.clients.running`), from where they can be read without the models.
"""

from pathlib import Path
from typing import Self

import msgspec

from fivenines_core.model.listening import listener_url
lazy from fivenines.config import Config

WRONG_INSTANCE_REMEDY = "run this in the folder in which fivenines was started, and with the same --config"
"""A relative state folder or token file starts at the current folder, and not at the configuration's."""


class LedgerAccess(msgspec.Struct, frozen=True, kw_only=True):
    """The address of a collector's ledger, and the files that a client needs for it."""

    url: str
    token_file: Path | None = None
    ca_file: Path | None = None
    certificate_file: Path | None = None
    key_file: Path | None = None

    @classmethod
    def from_config(cls, config: Config) -> Self:
        """Describe the configured collector, with the alarm engine's TLS files or else the canaries'."""
        collector, cfa = config.collector, config.cfa
        url = listener_url(collector.host, collector.port, tls=bool(collector.tls_certificate_file))
        if len(cfa.ledger_urls) == 1 and cfa.ledger_urls[0].startswith("https:"):
            url = cfa.ledger_urls[0].rstrip("/")  # it has the name that is in the certificate
        tls = cfa.collector_tls if any(dict(cfa.collector_tls).values()) else config.canary.collector_tls
        return cls(
            url=url,
            token_file=collector.token_file or cfa.collector_token_file,
            ca_file=tls.ca_file,
            certificate_file=tls.certificate_file,
            key_file=tls.key_file,
        )


class Instance(msgspec.Struct, frozen=True, kw_only=True):
    """The addresses, token files and names of one instance."""

    engine_url: str
    peer_url: str | None
    """The other alarm engine of a pair."""
    read_token_file: Path | None
    operator_token_file: Path | None
    ledger: LedgerAccess
    gateway_folder: Path
    gateway_address: str
    time_zone: str
    has_other_regions: bool
    zones: tuple[str, ...]
    services: frozenset[str]
    endpoints: frozenset[str]
    """The names of the checks and of the DynamoDB endpoints."""
    services_by_team: dict[str, list[str]]
    destination_titles: dict[str, str]
    console_url: str

    @classmethod
    def from_config(cls, config: Config) -> Self:
        """Describe the instance that runs, or would run, with these settings."""
        cfa, canary = config.cfa, config.canary
        inventory = cfa.inventory
        checked_services = {check.service for check in canary.checks if check.service}
        checks = frozenset(check.name for check in canary.checks)
        return cls(
            engine_url=listener_url(cfa.host, cfa.port),
            peer_url=cfa.pair.peer if cfa.pair else None,
            read_token_file=cfa.read_token_file,
            operator_token_file=cfa.operator_token_file,
            ledger=LedgerAccess.from_config(config),
            gateway_folder=config.gateway_folder.path,
            gateway_address=str(config.gateway.address),
            time_zone=cfa.time_zone,
            has_other_regions=config.is_demo and len(config.cluster.region_names) > 1,
            zones=tuple(canary.zones),
            services=frozenset({*config.services, *inventory.services, *checked_services}),
            endpoints=checks | {endpoint.name for endpoint in canary.endpoints},
            services_by_team={team: inventory.services_of(team) for team in inventory.teams},
            destination_titles=dict(inventory.destinations),
            console_url=cfa.console_url,
        )
