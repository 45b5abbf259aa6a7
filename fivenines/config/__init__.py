"""One file for all rooms: ``fivenines.yaml``, every default of which works without it. Loading reads files; the models do no other I/O.

Errors name the file, the line, the key and what would be right.
"""

import json
from pathlib import Path
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from canary.config import CanaryConfig
from cfa.config import CfaConfig
from cluster.config import ClusterConfig
from collector.config import CollectorConfig
from dashboards.config import ConsoleConfig, GrafanaConfig
from fivenines.config.watched import Watched, unfold
from fivenines_core.io.encodings import FileError
from fivenines_core.io.text_file import text_in
from fivenines_core.io.validation_errors import explained
from fivenines_core.io.yaml_tree import document
from fivenines_core.io.yaml_values import shape_of, values_of, with_units

USUAL_FILES = (Path("fivenines.yaml"), Path("fivenines.yml"))


class TrafficConfig(BaseModel):
    """Light sample traffic of two make-believe applications, so that the store has customers."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    tables: tuple[str, ...] = ("orders", "sessions")
    requests_per_second: float = Field(4.0, ge=0, description="over all tables; 0: none")
    admin_host: str = "127.0.0.1"
    admin_port: int = Field(8094, ge=1, le=65535)
    admin_token_file: Path | None = None
    routers: tuple[str, ...] = Field((), description="base URLs to ask in turn; the embedded stack fills this in")
    access_key_id: str = "fivenines"
    secret_access_key_file: Path | None = None
    csm_host: str = "127.0.0.1"
    csm_port: int | None = Field(None, ge=0, le=65535, description="where the first application's SDK events go")
    collector: str | None = Field(None, description="base URL that the second application's hook posts to")
    collector_token_file: Path | None = None


class Config(Watched):
    """Everything that can be set. What follows from ``services`` and ``notify`` is in the parts' settings already."""

    state_dir: Path = Field(
        Path(".fivenines"), description="where the embedded stack keeps data, logs, certificates and secrets"
    )
    cluster: ClusterConfig = ClusterConfig()
    canary: CanaryConfig = CanaryConfig()
    collector: CollectorConfig = CollectorConfig()
    cfa: CfaConfig = CfaConfig()
    console: ConsoleConfig = ConsoleConfig()
    grafana: GrafanaConfig = GrafanaConfig()
    traffic: TrafficConfig = TrafficConfig()


class ConfigError(Exception):
    """A configuration that cannot be used; the text has one line for each problem: ``file:line: key: what would be right``."""


def default_file() -> Path | None:
    """This folder's configuration file, if it has one."""
    return next((path for path in USUAL_FILES if path.exists() or path.is_symlink()), None)


def load(path: Path | None) -> Config:
    """The configuration in ``path``; without one, that of this folder if it is there, else the defaults."""
    path = path or default_file()
    return parse(text_of(path), str(path)) if path else Config()


def text_of(path: Path) -> str:
    """The text of a configuration file. Raises :class:`ConfigError`."""
    try:
        return text_in(path)
    except ValueError as error:
        raise ConfigError(str(error)) from error


def parse(text: str, name: str) -> Config:
    """The configuration in ``text``; ``name`` is what errors call the file. Raises :class:`ConfigError`."""
    shape = shape_of(Config)
    try:
        tree = document(text, name)
        return Config.model_validate_json(json.dumps(unfold(values_of(tree, shape)), default=str))
    except FileError as error:
        raise ConfigError(str(error)) from error
    except ValidationError as error:
        raise ConfigError(explained(error.errors(), tree, shape)) from None  # its own text shows every value


def json_schema() -> dict[str, Any]:
    """The JSON Schema of ``fivenines.yaml``, made from the models."""
    schema = with_units(Config.model_json_schema())
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", "title": "fivenines.yaml", **schema}
