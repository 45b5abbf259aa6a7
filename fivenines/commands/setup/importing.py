"""The command ``fivenines import FILE…``: add the checks of another tool to the configuration file (shell)."""

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Any

import typer

from cfa.config.destinations import Destination
from fivenines.commands.setup.importing_files import SecretFiles, SourceFiles
from fivenines.commands.shared.options import FINDING, JsonOption, fail, print_json
from fivenines.commands.shared.writing import rewrite
from fivenines.config import ConfigError, default_file, parse, read_config_text
from fivenines.config.additions import NotEditable, add_sections
from fivenines.config.includes import Includes
from fivenines.config.origin import NO_COMPONENT
from fivenines.config.written_secrets import written_secret
from fivenines.importing.model import Findings, Secret, Settings
from fivenines.importing.plan import plan_additions
from fivenines.importing.report import report_json, report_lines
from fivenines.importing.sources import read_sources
from fivenines.importing.texts import VARIABLE, scalars
from fivenines_core.io.default_paths import DEFAULT_FILES
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.plain_text import one_line
lazy from cfa.delivery.destinations.by_apprise import url_problem

_NOTHING_FOUND = (
    "fivenines import: no checks found. It reads a Gatus configuration, a blackbox.yml together with its "
    "prometheus.yml or Probe resources, an .upptimerc.yml, Uptime Kuma's kuma.db or JSON backup, the SLOs of Sloth, "
    "Pyrra or OpenSLO, and a list or CSV file of URLs. To add a few by hand: fivenines watch URL..."
)


def import_checks(
    paths: Annotated[
        list[Path], typer.Argument(metavar="FILE...", help="Files or folders. The tool is recognised by their content.")
    ],
    config: Annotated[
        Path | None, typer.Option("--config", "-c", help="The file to write or extend. Default: fivenines.yaml.")
    ] = None,
    prometheus: Annotated[
        str | None,
        typer.Option(
            metavar="URL", help="For files of Sloth, Pyrra or OpenSLO, the Prometheus that has their counters."
        ),
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Show what would be added, and write nothing.")] = False,
    as_json: JsonOption = False,
) -> None:
    """Add the checks of Gatus, blackbox_exporter, Upptime, Uptime Kuma or a list of URLs to fivenines.yaml.

    Each check is listed as same, changed or left out, with the reason. Nothing is probed, and what the file has already
    is kept. Secrets go to the folder secrets beside the file. Exit status 1 if a file cannot be read, or if every
    check is left out.

    Example: fivenines import gatus/config.yaml

    Example: fivenines import blackbox.yml prometheus.yml --dry-run

    Example: fivenines import kuma.db --json

    Example: fivenines import slos/ --prometheus http://prometheus:9090
    """
    config = config or default_file() or DEFAULT_FILES[0]
    text, existing = _read_existing(config)
    sources, secrets = SourceFiles(paths, config), SecretFiles(config.parent / "secrets")
    findings = read_sources(sources.named, sources.found, sources, os.environ, prometheus)
    if not findings.entries:
        fail("\n".join(map(one_line, (*findings.problems, *findings.notes, _NOTHING_FOUND))))
    _check_apprise_urls(findings)
    additions = plan_additions(findings, existing, _find_problem, secrets.path_for)
    # Among all the values that would be added are the paths of secret files, and references such as ${TOKEN}.
    values = [str(value) for _, value in scalars(additions)]
    findings.notes.extend(_secret_notes(additions))
    secret_files = secrets.missing(values)
    if additions:
        result = _extended(config, text, additions)
        if not dry_run:
            _write(config, result, secrets, secret_files)
    outcome = {
        "file": str(config),
        "written": bool(additions) and not dry_run,
        "added": list(additions.get("services", ())),
        "yaml": add_sections("", additions),
        "secret_files": secret_files,
        "variables": sorted({name for value in values for name, default in VARIABLE.findall(value) if not default}),
    }
    if as_json:
        print_json(outcome | report_json(findings))
    else:
        _print_report(findings, outcome, dry_run=dry_run)
    if findings.problems or all(entry.omission for entry in findings.entries):
        raise typer.Exit(FINDING)


def _check_apprise_urls(findings: Findings) -> None:
    """Leave out each destination whose URL Apprise refuses, because fivenines would not start with it."""
    for destination in findings.destinations:
        url = destination.notify.get("apprise", {}).get("url_file")
        if isinstance(url, Secret):
            # ``translating`` catches the error, and records it as the reason why the destination is left out.
            with destination.translating():
                if url_problem(Destination(kind="apprise", url=url.value)):
                    raise ValueError("Apprise does not accept its address or key; add an Apprise URL to notify")


def _secret_notes(additions: Settings) -> Iterator[str]:
    for name, service in additions.get("services", {}).items():
        if keys := written_secret(service if isinstance(service, dict) else {"url": service}):
            yield f"{'.'.join((name, *keys))} seems to hold a secret; write ${{NAME}} in its place"


def _read_existing(path: Path) -> tuple[str, Settings]:
    """Return the file's text, and its values as they are written, with those of its included files."""

    def plain(node: Node) -> Any:
        if isinstance(node.value, dict):
            return {key: plain(child) for key, child in node.value.items() if not child.is_null}
        return [plain(child) for child in node.value] if isinstance(node.value, list) else node.value

    try:
        text = read_config_text(path) if path.exists() else ""
        parse(text, str(path), NO_COMPONENT)
    except ConfigError as error:
        fail(f"Nothing is imported. Fix {path} first, or name another file with --config:\n{error}")
    return text, plain(Includes(dict(os.environ)).parse(text, path))


def _find_problem(sections: Settings) -> str | None:
    """Return the first problem of a file with these sections, without its position."""
    try:
        parse(add_sections("", sections), "import", NO_COMPONENT)
    except (ConfigError, NotEditable) as error:
        return "fivenines does not accept it: " + re.sub(r"^import:\d+: (\S+: )?", "", str(error).splitlines()[0])
    return None


def _extended(path: Path, text: str, additions: Settings) -> str:
    """Return the file's new text; exit if it would not be valid."""
    try:
        result = add_sections(text, additions)
        parse(result, str(path), NO_COMPONENT)
    except NotEditable as error:
        fail(f"{path} cannot be edited safely: {error}. Import into a new file with --config, and include that.")
    except ConfigError as error:
        fail(f"Nothing is written, because this would be wrong:\n{error}")
    return result


def _write(path: Path, text: str, secrets: SecretFiles, secret_files: list[str]) -> None:
    try:
        secrets.write(secret_files)
        rewrite(path, text)
    except OSError as error:
        lines = [f"{error.filename or path}: {error.strerror}. Name another file with --config"]
        if written := list(filter(os.path.exists, secret_files)):
            lines.append(f"No check was imported, but secrets went to {', '.join(written)}.")
        fail("\n".join(lines))


def _print_report(findings: Findings, outcome: dict[str, Any], *, dry_run: bool) -> None:
    for problem in findings.problems:
        typer.echo(f"Not imported: {one_line(problem)}", err=True)
    typer.echo("\n".join(report_lines(findings)))
    file, added = outcome["file"], len(outcome["added"])
    if not outcome["yaml"]:
        typer.echo(f"Nothing to add to {file}.")
        return
    if dry_run:
        typer.echo(f"Nothing is written. This would be added to {file}:\n\n{outcome['yaml']}")
    else:
        typer.echo(f"{file}: added {added} service{'' if added == 1 else 's'}.")
    if outcome["secret_files"]:
        typer.echo(f"Secrets {'would go' if dry_run else 'went'} to {', '.join(outcome['secret_files'])}.")
    if unset := [name for name in outcome["variables"] if name not in os.environ]:
        typer.echo(f"Set these variables before fivenines starts: {', '.join(unset)}.")
    if not dry_run:
        option = "" if Path(file) in DEFAULT_FILES else f" --config {file}"
        typer.echo(f"Next: fivenines config check --ask{option} probes each check once, and sends a test page.")
