"""The option ``--group``: find the services of groups for which an operator's action can apply (shell).

A group with no such service is refused, because an action that names no service would apply to all.
"""

from collections.abc import Collection, Sequence
from typing import Annotated

import typer

from fivenines.commands.shared.output import exit_on, fail
from fivenines_core.model.groups import Groups, members_of, titles_in

GroupOption = Annotated[
    list[str] | None,
    typer.Option("--group", metavar="TITLE", help="The services that are in this group now. It may be repeated."),
]


def group_members(typed: Sequence[str], groups: Groups) -> list[str]:
    """Return the services of the groups in the values of ``--group``. Exit with status 2 if one does not exist."""
    with exit_on(ValueError, prefix="--group"):
        return members_of((title for text in typed for title in titles_in(text.strip(), groups)), groups)


def members_among(candidates: Collection[str], typed: Sequence[str], groups: Groups, condition: str) -> list[str]:
    """Return the groups' services that are ``candidates``, or exit. ``condition`` says what these have in common."""
    members = [name for name in group_members(typed, groups) if name in candidates]
    if not members:
        fail(f"--group: no service of {', '.join(typed)} {condition}.")
    return members
