"""Write the additions of ``fivenines watch`` to the configuration file, if it stays valid (shell)."""

from pathlib import Path
from typing import Any

import typer

from fivenines.commands.running.watch_targets import TriedUrl
from fivenines.commands.setup.importing_files import SecretFiles
from fivenines.commands.shared.options import fail
from fivenines.commands.shared.writing import rewrite
from fivenines.config import Config, ConfigError, parse, read_config_text
from fivenines.config.additions import Check, NotEditable, ServiceSettings, add_to_config
from fivenines.config.typed_url import holds_password
from fivenines.embedded.resolved import FOR_COMMANDS
from fivenines_core.model.masking import without_secrets


def write_additions(
    path: Path,
    config: Config,
    targets: list[TriedUrl],
    checks: dict[str, list[Check]],
    notify: list[dict[str, Any]],
    settings: ServiceSettings,
    secrets: SecretFiles,
) -> Config:
    """Add the checks, destinations and settings to the file and return what it then holds, or exit.

    ``config`` is what the file holds so far, and ``secrets`` has the secrets that the destinations refer to.
    """
    with_new_settings = [service for service, values in settings.items() if values]
    _refuse_included_services([*checks, *with_new_settings], config, path)
    has_password = any(holds_password(target.url) for target in targets)
    written = _update_config_file(path, checks, notify, settings, secrets, is_private=has_password)
    if has_password:
        typer.echo(f"{path} holds a password. To keep it out, write ${{NAME}} in its place and set that variable.")
    return written


def _refuse_included_services(services: list[str], config: Config, path: Path) -> None:
    """Exit if one of the services is defined in an included file, because only the file ``path`` is edited."""
    for service in services:
        node = config.origin.tree.get("services", service)
        if node and node.file != str(path):
            fail(f"Nothing is written: {service} is defined in {node.file}. Edit that file, or choose another --name.")


def _update_config_file(
    path: Path,
    services: dict[str, list[Check]],
    notify: list[dict[str, Any]],
    settings: ServiceSettings,
    secrets: SecretFiles,
    *,
    is_private: bool,
) -> Config:
    """Add the services and notification entries to the file, provided that the result is a valid configuration."""
    try:
        text = read_config_text(path) if path.exists() else ""
        result = add_to_config(text, services, notify, settings)
        config = parse(result, str(path), FOR_COMMANDS)
    except NotEditable as error:
        _write_secrets(secrets, notify)  # the lines to add refer to them
        lines = add_to_config("", services, notify, settings)
        shown = without_secrets(lines) if is_private else lines
        fail(f"{path} cannot be edited safely: {error}. Add these lines to it:\n\n{shown}")
    except ConfigError as error:
        fail(f"Nothing is written, because this would be wrong:\n{error}")
    _write_secrets(secrets, notify)
    if result == text:
        return config
    try:
        rewrite(path, result, 0o600 if is_private else 0o666)
    except OSError as error:
        fail(f"{path}: {error.strerror}. Name another file with --config")
    changed = [f"{key} of {name}" for name, values in settings.items() if name not in services for key in values]
    added = [*services, *changed, *(kind for entry in notify for kind in entry)]
    typer.echo(f"{path}: {'added' if text else 'written'}, {', '.join(added)}.")
    return config


def _write_secrets(secrets: SecretFiles, notify: list[dict[str, Any]]) -> None:
    """Create the files with the Apprise URLs that were typed, or exit."""
    for file in secrets.missing([entry["apprise"].get("url_file", "") for entry in notify if "apprise" in entry]):
        try:
            secrets.write([file])
        except OSError as error:
            fail(f"{file}: {error.strerror}. Write the URL to another file, and name that: --notify apprise:FILE")
        typer.echo(f"{file}: written, with the Apprise URL, which is a secret.")
