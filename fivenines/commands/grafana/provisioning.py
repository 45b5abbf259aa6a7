"""Write the files that connect Prometheus and Grafana to this installation, for ``dashboards build`` (shell)."""

from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

from dashboards.build import provisioning_files
from dashboards.prometheus import TOKEN_FILE, ScrapeTarget, prometheus_config
from fivenines.commands.shared.command_table import definition_at
from fivenines.commands.shared.options import print_warnings
from fivenines.config import Config
from fivenines.embedded.component_specs import monitoring_components
from fivenines.embedded.dynamodb_wiring import RESOLVE_DEMO
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.io.durable_files import replace_durably
from fivenines_core.io.secret_file import read_token


def write_provisioning(config: Config, boards: Path, prometheus_url: str) -> Iterator[Path]:
    """Write the files that ``boards/provisioning`` lacks, and yield their paths. Users may have edited the others."""
    config, folder = _as_started(config), boards / "provisioning"
    # These are the further keys of each job in prometheus.yml: its TLS settings, and the file with its token.
    access: dict[str, dict[str, object]] = {"collector": _collector_tls(config)}
    tokens = {}
    for job, file in _token_files(config).items():
        name = TOKEN_FILE if job == "collector" else f"fivenines_{job}_token"
        access.setdefault(job, {})["authorization"] = {"credentials_file": name}
        try:
            tokens[name] = read_token(file)
        except (OSError, ValueError) as error:
            print_warnings([f"{name} is not written: {error}. Build again as the user of a running fivenines."])
    scraping = prometheus_config(_scrape_targets(config), access, region=config.cfa.region)
    folder.mkdir(exist_ok=True)
    texts_by_name = provisioning_files(boards, prometheus_url) | {"prometheus.yml": scraping} | tokens
    for name, text in texts_by_name.items():
        if not (path := folder / name).exists():
            replace_durably(path, [text.encode()], 0o600 if name in tokens else 0o666)
            yield path
        elif not _holds(path, text):
            print_warnings(
                [f"{path} is kept, but may not fit this installation. To renew it, delete it and build again."]
            )


def _holds(path: Path, text: str) -> bool:
    try:
        return path.read_bytes().strip() == text.encode().strip()
    except PermissionError:  # a token that was handed to Prometheus' user
        return False


def _as_started(config: Config) -> Config:
    """Return the settings with the addresses and token files that ``up`` would fill in.

    If ``cfa.collector`` is set, ``up`` or the user has filled them in already.
    """
    if "collector" in config.cfa.model_fields_set:
        return config
    if not config.is_demo:
        return resolve_monitoring(config, config.state_dir)
    demo: Config = definition_at(RESOLVE_DEMO)(config)
    return demo


def _token_files(config: Config) -> dict[str, Path]:
    files = {
        "collector": config.collector.read_token_file or config.collector.token_file,
        "cfa": config.cfa.read_token_file,
        "canary": config.canary.read_token_file,
        "console": config.console.read_token_file,
    }
    return {job: file for job, file in files.items() if file}


def _collector_tls(config: Config) -> dict[str, object]:
    """Return the TLS settings for scraping the collector: the alarm engine's, or else the canaries'."""
    if not config.collector.tls_certificate_file:
        return {}
    cfa = config.cfa
    engine_has_tls_settings = any(dict(cfa.collector_tls).values())
    tls = cfa.collector_tls if engine_has_tls_settings else config.canary.collector_tls
    files = {"ca_file": tls.ca_file, "cert_file": tls.certificate_file, "key_file": tls.key_file}
    settings = {key: str(file.absolute()) for key, file in files.items() if file}
    # Prometheus scrapes the listening address, which the certificate may not name. So it verifies the name under which
    # the alarm engine reaches the collector.
    if len(cfa.ledger_urls) == 1 and (name := urlsplit(cfa.ledger_urls[0]).hostname):
        settings["server_name"] = name
    return {"scheme": "https", "tls_config": settings}


def _scrape_targets(config: Config) -> Iterator[ScrapeTarget]:
    """Yield the components of this machine, and the bundled store's servers if it runs."""
    for server in config.collector.scrape:
        if server.role in ("router", "node"):
            address = urlsplit(server.url).netloc.rpartition("@")[2]
            yield ScrapeTarget(job=server.role, address=address, component=server.name, zone=server.zone)
    for spec in monitoring_components(config):
        if spec.kind == "console" and config.console.private and not config.console.read_token_file:
            continue  # only people may read it, and no panel needs it
        # A zone's canary process is labelled with the name of its first host.
        name = f"{spec.zone}-canary-1" if spec.zone else spec.name
        yield ScrapeTarget(job=spec.kind, address=urlsplit(spec.ready_url).netloc, component=name, zone=spec.zone or "")
