"""Decide which checks and settings ``fivenines watch`` adds for the URLs that it has tried (shell)."""

from pathlib import Path
from typing import Any

import typer

from canary.kinds.kind import Kind
from fivenines.commands.running.watch_targets import TIMEOUT, TriedUrl, configured_timeout
from fivenines.commands.shared.options import fail
from fivenines.config import Config
from fivenines.config.additions import Check


def new_checks(
    targets: list[TriedUrl], config: Config, version_header: str | None, ca_file: Path | None
) -> tuple[dict[str, list[Check]], list[str]]:
    """Return checks for the URLs that are not monitored yet, by service name, and the services of all the URLs."""
    known: list[tuple[str, Kind]] = [(check.service or check.name, check) for check in config.canary.checks]
    by_service: dict[str, list[Check]] = {}
    services = []
    for target in targets:
        check = target.result.check
        matching = ((service, known_check) for service, known_check in known if target.is_probed_by(known_check))
        service, existing = next(matching, (target.service, None))
        # --ca-file is written only on a check that was probed with it. Some kinds of check have no such setting.
        uses_ca_file = ca_file and getattr(check, "ca_file", None) == ca_file.expanduser()
        own_ca_file = ca_file if uses_ca_file else None
        if existing is None:
            known.append((service, check))
            by_service.setdefault(service, []).append(_written_check(target, config, version_header, own_ca_file))
        else:
            typer.echo(f"{check.target} is already monitored, as {service}.")
            _suggest_edits(existing, target, version_header, own_ca_file)
        services.append(service)
    return by_service, services


def _written_check(target: TriedUrl, config: Config, version_header: str | None, ca_file: Path | None) -> Check:
    """Return a new check as it is written in the file: only its URL, unless it needs settings."""
    extras: dict[str, Any] = {"follow": True} if target.redirect else {}
    if version_header and hasattr(target.result.check, "version_header"):
        extras["version_header"] = version_header
    if ca_file:
        extras["ca_file"] = str(ca_file)
    if target.service in config.services and not configured_timeout(config, target.service):
        extras["within"] = TIMEOUT  # set on the check, so that the service's other checks keep theirs
    key = "get" if target.url.startswith("http") else "url"
    return {key: target.url, **extras} if extras else target.url


def _suggest_edits(existing: Kind, target: TriedUrl, version_header: str | None, ca_file: Path | None) -> None:
    """Print the settings that an existing check lacks, since the command does not change it."""
    if target.redirect and not getattr(existing, "follow", None):
        typer.echo("To follow its redirect, add follow: true to its check.")
    if ca_file and getattr(existing, "ca_file", None) != ca_file:
        typer.echo(f"To trust this CA, add ca_file: {ca_file} to its check.")
    # The default True suppresses this advice for a kind of check that has no such setting.
    if version_header and not getattr(existing, "version_header", True):
        typer.echo(f"To read its version, write its check as {{get: URL, version_header: {version_header}}}.")


def service_settings(
    services: list[str], checks: dict[str, list[Check]], options: dict[str, str], config: Config
) -> dict[str, dict[str, Any]]:
    """Return the settings to write on each service: the options, and the timeout if the service is new."""
    settings = {}
    for service in services:
        if service in config.services:
            settings[service] = options
        elif service in checks:
            settings[service] = options | ({} if configured_timeout(config, service) else {"within": TIMEOUT})
        elif options:
            fail(f"Nothing is written: {service} is in canary.checks. Use cfa.alerts and cfa.objectives for it.")
    return settings
