"""``fivenines watch URL``: from an address to a service that is watched (shell)."""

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
"""Failures of a name that the other scheme would not mend."""

NotifyOption = Annotated[
    list[str] | None,
    typer.Option(
        "--notify",
        metavar="WHERE",
        help="Who is told, repeatable: webhook:URL, slack:FILE (that holds the webhook's URL), mailto:ADDRESS, alertmanager:URL.",
    ),
]


def watch(
    urls: Annotated[list[str], typer.Argument(metavar="URL", help="Pages that show that the service works.")],
    name: Annotated[str | None, typer.Option("--name", help="The service's name. Default: the host name.")] = None,
    notify: NotifyOption = None,
    version_header: Annotated[
        str | None, typer.Option("--version-header", help="The response header that names the version, for `gate`.")
    ] = None,
    mail_server: Annotated[str | None, typer.Option("--mail-server", help="HOST[:PORT], for mailto.")] = None,
    config: Annotated[
        Path | None, typer.Option("--config", "-c", help="The file to write. Default: fivenines.yaml.")
    ] = None,
    anyway: Annotated[bool, typer.Option("--anyway", help="Also watch what does not answer well.")] = False,
    start: Annotated[bool, typer.Option("--start/--no-start", help="Start watching, or only write the file.")] = True,
) -> None:
    """Ask each URL once, show the answer, add it to fivenines.yaml, and start to watch; Ctrl-C stops.

    Exit status 1, and nothing is written, if a URL does not answer well.

    Example: fivenines watch https://shop.example/health --name shop --notify webhook:https://hooks.example/pages
    """
    config = config or default_file() or USUAL_FILES[0]
    loaded = configured(config) if config.exists() else Config()
    try:
        told = [_notice(one, mail_server) for one in notify or ()]
        with working("waiting for the first answers"):
            answers = asyncio.run(_ask(urls, loaded.canary))
    except ValueError as error:
        fail(f"fivenines watch: {error}")
    for answer in answers:
        typer.echo("\n".join(steps(answer)))
        if version_header and answer.trace.status:
            typer.echo(_version(answer, version_header))
    if not anyway and not all(answer.well for answer in answers):
        fail("Nothing is written. Correct it, or watch it as it is: --anyway", FINDING)
    _write(config, _new(answers, name, loaded, version_header), told)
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
    """The first URL at which there is a web server; if there is none, what became of the likeliest."""
    answers = []
    for url in urls:
        answers += await ask([HttpCheck(kind="http", name=name_of(url), url=url)], canary)
        if answers[-1].trace.status is not None:
            return answers[-1]
        if answers[-1].verdict.reason.startswith(ELSEWHERE):
            break
    return answers[0]


def _notice(text: str, mail_server: str | None) -> dict[str, Any]:
    """An entry of ``notify``; raises ``ValueError``."""
    kind, _, where = text.partition(":")
    match kind:
        case "webhook" | "alertmanager" if where:
            return {kind: where}
        case "slack" if Path(where).is_file():
            return {"slack": {"url_file": where}}
        case "slack":
            raise ValueError(f"{text}: write the address of Slack's webhook to a file, and name the file: slack:FILE")
        case "mailto" if mail_server:
            return {"mail": {"to": [where], "server": mail_server}}
        case "mailto":
            raise ValueError(f"{text}: name the mail server too: --mail-server HOST")
    raise ValueError(f"{text}: write webhook:URL, slack:FILE, mailto:ADDRESS or alertmanager:URL")


def _new(answers: list[Answer], name: str | None, config: Config, version_header: str | None) -> dict[str, list[Check]]:
    """By service, the URLs that no check asks yet."""
    known = {target(one.url): one for one in config.canary.checks if isinstance(one, HttpCheck) and one.method == "GET"}
    found: dict[str, list[Check]] = {}
    for check in (answer.check for answer in answers):
        assert isinstance(check, HttpCheck)
        twin = known.setdefault(target(check.url), check)
        if twin is check:
            written: Check = {"get": check.url, "version_header": version_header} if version_header else check.url
            found.setdefault(name or check.name, []).append(written)
        else:
            typer.echo(f"{check.url} is watched already, as {twin.service or twin.name}.")
            if version_header and not twin.version_header:
                typer.echo(
                    f"To read its version, write its check as {{get: {check.url}, version_header: {version_header}}}."
                )
    return found


def _write(path: Path, services: dict[str, list[Check]], notify: list[dict[str, Any]]) -> None:
    """Add both to the file, if the whole is right then."""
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
        f"{path}: {'added' if text else 'written'}, {', '.join([*services, *(kind for one in notify for kind in one)])}."
    )
