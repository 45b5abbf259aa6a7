"""Derive a separate configuration for each region of the bundled store (pure).

When ``fivenines up`` runs several regions on one machine, each has its own canaries, collector, alarm engine and
console, and therefore needs its own ports and directories.
"""

from operator import attrgetter
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from cfa.config.report import Receiver, ReportConfig
from cluster.config.topology import REGION_PORTS
from fivenines.config import Config
from fivenines_core.model.listening import listener_url

CSM_PORT = 31000
"""The default UDP port to which AWS SDKs send client-side monitoring (CSM) events."""

FIRST_REGION_ONLY = {
    "canary": "region signing_region endpoints checks path_hops ca_file peers collectors jetstream",
    "collector": "scrape service_counters logs jetstream remote_write history.url",
    "cfa": "region collector feeds more_ledgers counters_feed pair heartbeat console_url mitigation.hooks",
    "console": "cfa region",
    "traffic": "routers collector csm_port",
}
"""Settings, by section, that point to the first region's endpoints and components.

Other regions reset them to the defaults, so that the regions' results do not get mixed.
"""
_FOLDERS = ("cluster.data_dir", "cluster.certificates_dir", "collector.data_dir", "cfa.data_dir", "canary.spool.dir")
_PORTS = ("collector.port", "cfa.port", "console.port", "traffic.admin_port")


def region_configs(config: Config) -> dict[str, Config]:
    """Return the configuration of each region that ``fivenines up`` starts; the first is ``config`` itself."""
    names = config.cluster.region_names
    if not config.is_demo or config.cluster.region != names[0]:
        return {config.cluster.region: config}
    return {
        name: _derive_region_config(config, name, number) if number else config for number, name in enumerate(names)
    }


def is_witness(config: Config) -> bool:
    """Return True if this region is the witness, which only votes: it serves no requests and is not monitored."""
    return config.cluster.region == config.cluster.witness


def console_urls(config: Config) -> dict[str, str]:
    """Return the URL of each region's console, given the configuration of any region."""
    cluster, console = config.cluster, config.console
    first = console.port - REGION_PORTS * cluster.region_names.index(cluster.region)
    ports = {name: first + REGION_PORTS * number for number, name in enumerate(cluster.regions)}
    return {name: listener_url(console.host, port) for name, port in ports.items() if name != cluster.witness}


def _derive_region_config(config: Config, name: str, number: int) -> Config:
    """Return the configuration of a further region, with its own ports and directories.

    ``number`` is the region's index in ``cluster.regions``; it determines how far the ports are shifted.
    """
    port_offset = REGION_PORTS * number
    default = Config()
    csm_port = config.collector.customers.csm_port
    keys_to_reset = [f"{section}.{key}" for section, keys in FIRST_REGION_ONLY.items() for key in keys.split()]
    changes: dict[str, Any] = {
        "state_dir": config.state_dir / "regions" / name,
        "cluster": config.cluster.in_region(name),
        "status_pages": {},  # the services that they name are only watched in the first region
        "slas": {},
        "customers": {},
        "customer_mail": default.customer_mail,
        "status_url": None,
        "status_page_url": None,
        # A pager that several regions share must not take their incidents for duplicates of each other.
        "cfa.dedup_prefix": f"{config.cfa.dedup_prefix}{name}/",
        "canary.admin_ports": {zone: port + port_offset for zone, port in _canary_ports(config).items()},
        # Port 0 turns the listener off, so it stays 0 in every region.
        "collector.customers.csm_port": 0 if csm_port == 0 else (csm_port or CSM_PORT) + number,
        **{key: _get(default, key) for key in keys_to_reset},
        **{key: _get(config, key) + port_offset for key in _PORTS},
    }
    for key in _FOLDERS:  # a default directory moves with state_dir
        folder: Path | None = _get(config, key)
        changes[key] = (
            folder.parent / "regions" / name / folder.name if folder and folder != _get(default, key) else folder
        )
    if config.cfa.report:
        changes["cfa.report"] = _regional_report(config.cfa.report, name)
    changes["cfa.reports"] = tuple(_regional_report(report, name) for report in config.cfa.reports)
    for key, value in changes.items():
        config = _set(config, key, value)
    return config.with_inventory()


def _canary_ports(config: Config) -> dict[str, int]:
    zones = tuple(dict.fromkeys((*config.cluster.zones, *config.canary.zones)))
    canary = config.canary.model_copy(update={"zones": zones})
    return {zone: canary.admin_port(zone) for zone in zones}


def _regional_report(report: ReportConfig, region: str) -> ReportConfig:
    return report.model_copy(update={"to": tuple(_in_region_subfolder(receiver, region) for receiver in report.to)})


def _in_region_subfolder(receiver: Receiver, region: str) -> Receiver:
    """Send a region's reports to a subfolder, because the reports of all regions have the same file names."""
    folder, bucket = receiver.folder, receiver.bucket
    return receiver.model_copy(
        update={"folder": folder and folder / region, "bucket": bucket and f"{bucket.rstrip('/')}/{region}"}
    )


def _get(model: BaseModel, key: str) -> Any:
    return attrgetter(key)(model)


def _set(model: BaseModel, key: str, value: object) -> Any:
    """Return a copy of ``model`` in which the dotted ``key`` has the given value."""
    first, _, rest = key.partition(".")
    return model.model_copy(update={first: _set(getattr(model, first), rest, value) if rest else value})
