"""The command ``fivenines watch URL``: test URLs, add them to the configuration file and start monitoring (shell)."""

import asyncio
from pathlib import Path
from typing import Annotated, Any

import typer

from canary.config import CanaryConfig
from canary.config.checks import HttpCheck, parse_target
from fivenines.commands.check_results import CheckResult, format_steps
from fivenines.commands.options import FINDING, fail, load_config_or_exit
from fivenines.commands.probe_once import run_checks
from fivenines.commands.progress import spinner
from fivenines.commands.up import up
from fivenines.config import DEFAULT_FILES, Config, ConfigError, default_file, parse, read_config_text
from fivenines.config.additions import Check, NotEditable, add_to_config
from fivenines.config.typed_url import candidate_urls, service_name_from_url
from fivenines_core.wire.versions import header_text, version_text

SCHEME_INDEPENDENT_REASONS = ("dns_", "certificate_")
"""Prefixes of failure reasons that switching between https and http would not fix."""

NotifyOption = Annotated[
    list[str] | None,
    typer.Option(
        "--notify",
        metavar="WHERE",
        help="Where to send alerts: webhook:URL, slack:FILE (a file containing the webhook's URL), mailto:ADDRESS or alertmanager:URL. Repeatable.",
    ),
]


def watch(
    urls: Annotated[list[str], typer.Argument(metavar="URL", help="URLs that show whether the service works.")],
    name: Annotated[str | None, typer.Option("--name", help="The service's name. Default: the host name.")] = None,
    notify: NotifyOption = None,
    version_header: Annotated[
        str | None,
        typer.Option(
            "--version-header", help="The response header that holds the service's version, for 'fivenines gate'."
        ),
    ] = None,
    mail_server: Annotated[
        str | None, typer.Option("--mail-server", help="The SMTP server for mailto, as HOST[:PORT].")
    ] = None,
    config: Annotated[
        Path | None, typer.Option("--config", "-c", help="The file to write. Default: fivenines.yaml.")
    ] = None,
    anyway: Annotated[bool, typer.Option("--anyway", help="Add the URLs even if they fail now.")] = False,
    start: Annotated[bool, typer.Option("--start/--no-start", help="Start monitoring, or only write the file.")] = True,
) -> None:
    """Add URLs to fivenines.yaml and start monitoring them.

    Each URL is requested once first, and the result is shown. If a URL fails, nothing is written and the exit status is
    1. Ctrl-C stops the monitoring.

    Example: fivenines watch https://shop.example/health --name shop --notify webhook:https://hooks.example/pages
    """
    config = config or default_file() or DEFAULT_FILES[0]
    loaded = load_config_or_exit(config) if config.exists() else Config()
    try:
        notify_entries = [_parse_notify(value, mail_server) for value in notify or ()]
        with spinner("waiting for the first answers"):
            results = asyncio.run(_probe_urls(urls, loaded.canary))
    except ValueError as error:
        fail(f"fivenines watch: {error}")
    for result in results:
        typer.echo("\n".join(format_steps(result)))
        if version_header and result.trace.status:
            typer.echo(_describe_version(result, version_header))
    if not anyway and not all(result.passed for result in results):
        fail("Nothing is written. Correct it, or watch it as it is: --anyway", FINDING)
    _update_config_file(config, _new_checks(results, name, loaded, version_header), notify_entries)
    if start:
        up(config)


def _describe_version(result: CheckResult, header: str) -> str:
    headers = result.trace.headers
    if version := version_text(header_text(headers.get(header.strip(": ").lower(), ""))):
        return f"  version {version}"
    return f"  no version: the answer has no header {header}, only {', '.join(sorted(headers))}"


async def _probe_urls(urls: list[str], canary: CanaryConfig) -> list[CheckResult]:
    return await asyncio.gather(*(_probe_candidates(candidate_urls(typed), canary) for typed in urls))


async def _probe_candidates(urls: tuple[str, ...], canary: CanaryConfig) -> CheckResult:
    """Return the result of the first URL at which a web server responds, or else that of the first URL."""
    results = []
    for url in urls:
        results += await run_checks([HttpCheck(kind="http", name=service_name_from_url(url), url=url)], canary)
        if results[-1].trace.status is not None:
            return results[-1]
        if results[-1].verdict.reason.startswith(SCHEME_INDEPENDENT_REASONS):
            break
    return results[0]


def _parse_notify(text: str, mail_server: str | None) -> dict[str, Any]:
    """Convert a ``--notify`` value to an entry of the ``notify`` section; raise ``ValueError`` if it is invalid."""
    kind, _, address = text.partition(":")
    match kind:
        case "webhook" | "alertmanager" if address:
            return {kind: address}
        case "slack" if Path(address).is_file():
            return {"slack": {"url_file": address}}
        case "slack":
            raise ValueError(f"{text}: write the address of Slack's webhook to a file, and name the file: slack:FILE")
        case "mailto" if mail_server:
            return {"mail": {"to": [address], "server": mail_server}}
        case "mailto":
            raise ValueError(f"{text}: name the mail server too: --mail-server HOST")
    raise ValueError(f"{text}: write webhook:URL, slack:FILE, mailto:ADDRESS or alertmanager:URL")


def _new_checks(
    results: list[CheckResult], name: str | None, config: Config, version_header: str | None
) -> dict[str, list[Check]]:
    """Return checks for the URLs that are not monitored yet, grouped by service name."""
    known = {
        parse_target(configured_check.url): configured_check
        for configured_check in config.canary.checks
        if isinstance(configured_check, HttpCheck) and configured_check.method == "GET"
    }
    by_service: dict[str, list[Check]] = {}
    for check in (result.check for result in results):
        assert isinstance(check, HttpCheck)
        existing = known.setdefault(parse_target(check.url), check)
        if existing is check:
            entry: Check = {"get": check.url, "version_header": version_header} if version_header else check.url
            by_service.setdefault(name or check.name, []).append(entry)
        else:
            typer.echo(f"{check.url} is watched already, as {existing.service or existing.name}.")
            if version_header and not existing.version_header:
                typer.echo(
                    f"To read its version, write its check as {{get: {check.url}, version_header: {version_header}}}."
                )
    return by_service


def _update_config_file(path: Path, services: dict[str, list[Check]], notify: list[dict[str, Any]]) -> None:
    """Add the services and notification entries to the file, provided that the result is a valid configuration."""
    try:
        text = read_config_text(path) if path.exists() else ""
        result = add_to_config(text, services, notify)
        parse(result, str(path))
    except NotEditable as error:
        fail(
            f"{path} cannot be edited safely: {error}. Add these lines to it:\n\n{add_to_config('', services, notify)}"
        )
    except ConfigError as error:
        fail(f"Nothing is written, because this would be wrong:\n{error}")
    if result == text:
        return
    try:
        path.write_bytes(result.encode())
    except OSError as error:
        fail(f"{path}: {error.strerror}. Name another file with --config")
    typer.echo(
        f"{path}: {'added' if text else 'written'}, {', '.join([*services, *(kind for entry in notify for kind in entry)])}."
    )
