"""The command ``fivenines watch URL``: test URLs, add them to the configuration file and start monitoring (shell)."""

import asyncio
from pathlib import Path
from typing import Annotated, Any

import typer

from canary.config import CanaryConfig
from canary.config.checks import HttpCheck, target
from fivenines.commands.answers import Answer, steps
from fivenines.commands.options import FINDING, configured, fail
from fivenines.commands.probe_once import ask
from fivenines.commands.progress import working
from fivenines.commands.up import up
from fivenines.config import USUAL_FILES, Config, ConfigError, default_file, parse, text_of
from fivenines.config.additions import Check, NotEditable, added
from fivenines.config.typed_url import candidates, name_of
from fivenines_core.wire.versions import header_text, version_text

ELSEWHERE = ("dns_", "certificate_")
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
    config = config or default_file() or USUAL_FILES[0]
    loaded = configured(config) if config.exists() else Config()
    try:
        notify_entries = [_notice(value, mail_server) for value in notify or ()]
        with working("waiting for the first answers"):
            results = asyncio.run(_ask(urls, loaded.canary))
    except ValueError as error:
        fail(f"fivenines watch: {error}")
    for result in results:
        typer.echo("\n".join(steps(result)))
        if version_header and result.trace.status:
            typer.echo(_version(result, version_header))
    if not anyway and not all(result.well for result in results):
        fail("Nothing is written. Correct it, or watch it as it is: --anyway", FINDING)
    _write(config, _new(results, name, loaded, version_header), notify_entries)
    if start:
        up(config)


def _version(answer: Answer, header: str) -> str:
    headers = answer.trace.headers
    if version := version_text(header_text(headers.get(header.strip(": ").lower(), ""))):
        return f"  version {version}"
    return f"  no version: the answer has no header {header}, only {', '.join(sorted(headers))}"


async def _ask(urls: list[str], canary: CanaryConfig) -> list[Answer]:
    return await asyncio.gather(*(_first(candidates(typed), canary) for typed in urls))


async def _first(urls: tuple[str, ...], canary: CanaryConfig) -> Answer:
    """Return the result of the first URL at which a web server responds, or else that of the first URL."""
    results = []
    for url in urls:
        results += await ask([HttpCheck(kind="http", name=name_of(url), url=url)], canary)
        if results[-1].trace.status is not None:
            return results[-1]
        if results[-1].verdict.reason.startswith(ELSEWHERE):
            break
    return results[0]


def _notice(text: str, mail_server: str | None) -> dict[str, Any]:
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


def _new(answers: list[Answer], name: str | None, config: Config, version_header: str | None) -> dict[str, list[Check]]:
    """Return checks for the URLs that are not monitored yet, grouped by service name."""
    known = {
        target(configured_check.url): configured_check
        for configured_check in config.canary.checks
        if isinstance(configured_check, HttpCheck) and configured_check.method == "GET"
    }
    by_service: dict[str, list[Check]] = {}
    for check in (result.check for result in answers):
        assert isinstance(check, HttpCheck)
        existing = known.setdefault(target(check.url), check)
        if existing is check:
            written: Check = {"get": check.url, "version_header": version_header} if version_header else check.url
            by_service.setdefault(name or check.name, []).append(written)
        else:
            typer.echo(f"{check.url} is watched already, as {existing.service or existing.name}.")
            if version_header and not existing.version_header:
                typer.echo(
                    f"To read its version, write its check as {{get: {check.url}, version_header: {version_header}}}."
                )
    return by_service


def _write(path: Path, services: dict[str, list[Check]], notify: list[dict[str, Any]]) -> None:
    """Add the services and notification entries to the file, provided that the result is a valid configuration."""
    try:
        text = text_of(path) if path.exists() else ""
        result = added(text, services, notify)
        parse(result, str(path))
    except NotEditable as error:
        fail(f"{path} cannot be edited safely: {error}. Add these lines to it:\n\n{added('', services, notify)}")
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
