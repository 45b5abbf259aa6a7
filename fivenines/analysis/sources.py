"""Open a :class:`Dataset` from a configuration, from files, or from running components (shell)."""

import dataclasses
from pathlib import Path

from collector.history.storage import open_storage
from collector.ledger.file import FILE_NAME, database_path
from fivenines.analysis.dataset import Dataset
from fivenines.clients.records import Records
from fivenines.config import Config, load
from fivenines.embedded.resolved import FOR_COMMANDS, RESOLVED, load_resolved, read_resolved
from fivenines_core.io.default_paths import ENGINE_DATABASE


def from_config(path: str | Path | None = None) -> Dataset:
    """Open the installation that a configuration file describes, by default ``./fivenines.yaml``, as commands do."""
    return Dataset(Records.of(read_resolved(load(None if path is None else Path(path).expanduser(), FOR_COMMANDS))))


def from_files(path: str | Path, *, config: str | Path | None = None) -> Dataset:
    """Open a state folder, a collector's folder or its ``ledger.db``, or a Parquet history (a folder or ``s3://…``).

    Only a state folder has incidents, and remembers the services and the time zone. For the others, ``config`` can name
    a configuration file. Raises ``FileNotFoundError`` if ``path`` is none of these.
    """
    folder = Path(path).expanduser().absolute()
    folder = folder.parent if folder.name == FILE_NAME else folder
    uses_saved = config is None and (folder / RESOLVED).exists()
    settings = load_resolved(folder, FOR_COMMANDS) if uses_saved else _load(config)
    # Only a running collector can give the bulk counters, so they are left out.
    records = Records(settings.cfa.model_copy(update={"counters_feed": None}))
    for data_dir in (folder / "collector", folder):
        if database_path(data_dir).exists():
            collector = settings.collector.model_copy(update={"data_dir": data_dir})
            incidents = folder / "cfa" / ENGINE_DATABASE
            return Dataset(
                dataclasses.replace(records, counts=collector, incidents=incidents if incidents.exists() else None)
            )
    is_url = "://" in str(path)
    if not is_url and not (folder / "manifests").exists():
        raise FileNotFoundError(
            f"{path} has no ledger: give a state folder such as .fivenines, a {FILE_NAME}, or a history"
        )
    history = settings.collector.history
    storage = open_storage(str(path if is_url else folder), endpoint_url=history.endpoint_url, region=history.region)
    return Dataset(dataclasses.replace(records, counts=storage))


def from_collector(
    url: str,
    *more_urls: str,
    engine: str | None = None,
    token_file: str | Path | None = None,
    config: str | Path | None = None,
) -> Dataset:
    """Open running collectors, whose counts are added up. Incidents need the URL of the alarm ``engine``.

    ``token_file`` holds the collectors' token. ``config`` can name a configuration file, for the services, the time
    zone, the tokens and TLS.
    """
    changes: dict[str, object] = {"collector": url, "more_ledgers": more_urls, "feeds": ()}
    if token_file is not None:
        changes["collector_token_file"] = Path(token_file).expanduser()
    return Dataset(Records(_load(config).cfa.model_copy(update=changes), incidents=engine))


def _load(path: str | Path | None) -> Config:
    return Config() if path is None else read_resolved(load(Path(path).expanduser(), FOR_COMMANDS))
