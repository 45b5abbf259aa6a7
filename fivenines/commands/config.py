"""``fivenines config check|schema``: whether the file is right, and whether what it names answers (shell)."""

import asyncio
from pathlib import Path
from typing import Annotated

import typer

from cfa.delivery.destinations.by_apprise import MissingPackage
from fivenines.commands.answers import FAILS
from fivenines.commands.options import FINDING, USAGE, ConfigOption, JsonOption, fail, print_json
from fivenines.commands.options_operators import who
from fivenines.commands.preflight import Tried, try_once
from fivenines.commands.progress import working
from fivenines.config import USUAL_FILES, Config, ConfigError, default_file, json_schema, parse, text_of
from fivenines.embedded.config_files import SECTIONS, mistakes
from fivenines_core.io.validation_errors import listed
from fivenines_core.io.yaml_tree import document

app = typer.Typer(
    help="The configuration file.\n\nExample: fivenines config check --config fivenines.yaml", no_args_is_help=True
)

ELSEWHERE = "\nIf these files are on other machines, add --files-of none, or --files-of SECTION."

AskOption = Annotated[
    bool,
    typer.Option(
        "--ask",
        help="Ask each check, each DynamoDB endpoint and each service's own counters once, and send each destination a test page: phones ring.",
    ),
]
FilesOption = Annotated[
    list[str] | None,
    typer.Option(
        "--files-of",
        metavar="SECTION",
        help="Read only the secrets and certificates of this section, such as canary; repeatable. none: read none.",
    ),
]


@app.command()
def check(
    config: ConfigOption = None, asks: AskOption = False, files_of: FilesOption = None, as_json: JsonOption = False
) -> None:
    """Check the file, and the secrets and certificates that it names.

    Each problem is one line: file, line, key, and what is valid. Exit status 2 if there is one.

    With --ask, exit status 1 if something does not answer well or a destination does not take the test.

    Example: fivenines config check --ask
    """
    sections = [name.strip() for some in files_of or SECTIONS for name in some.split(",")]
    if unknown := sorted({*sections} - {*SECTIONS, "none"}):
        fail(f"fivenines config check: --files-of takes none, {', '.join(SECTIONS)}; not {', '.join(unknown)}")
    path = config or default_file()
    if not config and all(one.exists() for one in USUAL_FILES):
        typer.echo(f"{USUAL_FILES[1]} is not read, because {USUAL_FILES[0]} is there too.", err=True)
    loaded, problems = _checked(path, sections) if path else (Config(), "")
    if problems:
        typer.echo(problems + (ELSEWHERE if loaded and "cannot be read" in problems else ""), err=True)
    with working("asking checks, servers and destinations"):
        tried = asyncio.run(_tried(loaded)) if asks and loaded else Tried()
    if as_json:
        file = str(path) if path else None
        print_json({"valid": not problems, "file": file, "problems": problems.splitlines(), **tried.as_json()})
    elif loaded:
        if not problems:
            typer.echo(f"Configuration valid: {path}" if path else "No fivenines.yaml here: the defaults apply.")
        if path and loaded == Config():
            typer.echo("It changes none of the defaults.")
        if asks:
            typer.echo("\n".join(_aligned(tried.rows())) or "It names nothing to ask and no destinations.")
    if any(row[0] == FAILS for row in tried.rows()):
        raise typer.Exit(FINDING)
    if problems:
        raise typer.Exit(USAGE)


def _checked(path: Path, files_of: list[str]) -> tuple[Config | None, str]:
    """The configuration if it loads, and its problems."""
    try:
        text = text_of(path)
        config = parse(text, str(path))
    except ConfigError as error:
        return None, str(error)
    return config, listed(mistakes(config, document(text, str(path)), files_of))


async def _tried(config: Config) -> Tried:
    try:
        return await try_once(config, who(None))
    except (MissingPackage, OSError, ValueError) as error:
        fail(f"fivenines config check: {error}")


def _aligned(rows: list[tuple[str, ...]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


@app.command()
def schema() -> None:
    """The JSON Schema of fivenines.yaml, for editors.

    Example: fivenines config schema > fivenines.schema.json
    """
    print_json(json_schema())
