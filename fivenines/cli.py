"""Build the ``fivenines`` command line from :mod:`fivenines.commands.shared.command_table` (shell).

Exit status: 0 for success, 1 if the command found a problem (such as an open incident), 2 for a usage error or an
unreachable component.
"""

from importlib.util import find_spec
from typing import Annotated, Any, cast

import typer

from fivenines.commands.shared.command_summaries import SUMMARIES
from fivenines.commands.shared.command_table import (
    COMMANDS,
    JOINED_COMMANDS,
    SECTIONS,
    LazyCommands,
    is_for_joined_canary,
)
from fivenines.commands.shared.missing_library import explain_missing, missing_library
from fivenines.commands.shared.output import fail
from fivenines.commands.shared.repeated_options import NoRepeatedOptionsGroup
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.model.release import __version__


class _RootGroup(NoRepeatedOptionsGroup):
    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        self.commands = cast("dict[str, Any]", LazyCommands(COMMANDS))

    def invoke(self, ctx: Any) -> Any:
        try:
            return super().invoke(ctx)
        except (ModuleNotFoundError, ExceptionGroup) as error:
            if library := missing_library(first_cause(error)):
                fail(explain_missing(library))
            raise

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        if args[0] in JOINED_COMMANDS and is_for_joined_canary(args[1:]):
            self.commands = cast("dict[str, Any]", LazyCommands(COMMANDS | JOINED_COMMANDS))
        return super().resolve_command(ctx, args)

    def format_commands(self, ctx: Any, formatter: Any) -> None:  # noqa: ARG002 -- the base class's signature
        """List the commands by topic, each with its whole first sentence."""
        width = max(map(len, self.commands))
        for heading, section in SECTIONS.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), self._summary(name)) for name in section if " " not in name])

    def _summary(self, name: str) -> str:
        if find_spec("numpy"):
            return SUMMARIES[name]
        # The image for canaries lacks numpy and other libraries. Only an import shows which commands need them.
        try:
            return self.commands[name].get_short_help_str(limit=200)
        except ModuleNotFoundError as error:
            if library := missing_library(error):
                return f"Not available in this installation, which lacks {library}."
            raise


app = typer.Typer(
    cls=_RootGroup,
    name="fivenines",
    help="fivenines is an availability monitor for any service. It probes your services, measures their availability and pages you when they fail.\n\nExample: fivenines watch https://shop.example/health",
    no_args_is_help=True,
    rich_markup_mode=None,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)


def _print_version(requested: bool) -> None:
    if requested:
        typer.echo(f"fivenines {__version__}")
        raise typer.Exit


@app.callback()
def _options(
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Declare the options that come before the command name."""


def main() -> None:
    """Run the command line; console scripts of earlier installations call this function."""
    app()


if __name__ == "__main__":
    main()
