"""Reject a single-value option that is given twice; by default the parser silently keeps the last value (shell)."""

from collections import Counter
from typing import Any

import typer
from typer.core import TyperCommand, TyperGroup, TyperOption

from fivenines.commands.shared.output import fail


class NoRepeatedOptionsGroup(TyperGroup):
    """The root command group, which checks the invoked command for repeated options."""

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Resolve the command as usual, but exit with status 2 if a single-value option is repeated."""
        command: object = self
        remaining = list(args)
        while isinstance(command, TyperGroup) and remaining:
            command = command.get_command(ctx, remaining.pop(0))
        if isinstance(command, TyperCommand) and not ctx.resilient_parsing:  # skip during shell completion
            trial = typer.Context(command, resilient_parsing=True, help_option_names=ctx.help_option_names)
            _, _, used_options = command.make_parser(trial).parse_args(remaining)
            for option, times in Counter(used_options).items():
                if times > 1 and isinstance(option, TyperOption) and not (option.multiple or option.is_flag):
                    fail(
                        f"{option.opts[0]} is given {times} times, but takes one value. Run the command once for each."
                    )
        return super().resolve_command(ctx, args)
