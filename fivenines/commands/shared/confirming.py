"""Ask before a change that customers will see (shell)."""

from typing import Annotated

import typer

from fivenines.commands.shared.output import fail

YesOption = Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")]


def confirm_or_exit(question: str, *, yes: bool) -> None:
    """Ask on standard error, and exit with status 2 unless the answer is yes. ``--yes`` answers in advance."""
    if yes:
        return
    try:
        is_confirmed = typer.confirm(question, err=True)
    except typer.Abort:
        fail("\nNothing was done. To go on without being asked, add --yes.")
    if not is_confirmed:
        fail("Nothing was done.")
