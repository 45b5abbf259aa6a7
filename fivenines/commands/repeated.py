"""An option that takes one value is refused when it is given twice; the parser alone would keep the last (shell)."""

from collections import Counter
from typing import Any

import typer
from typer.core import TyperCommand, TyperGroup, TyperOption

from fivenines.commands.options import fail


class OnceGroup(TyperGroup):
    """The root of the command line: it looks at the options of whichever command is called."""

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """As in every group, but exit 2 for a repeated option that does not add up."""
        command: object = self
        words = list(args)
        while isinstance(command, TyperGroup) and words:
            command = command.get_command(ctx, words.pop(0))
        if isinstance(command, TyperCommand) and not ctx.resilient_parsing:  # not while the shell completes
            _, _, given = command.make_parser(typer.Context(command, resilient_parsing=True)).parse_args(words)
            for option, times in Counter(given).items():
                if times > 1 and isinstance(option, TyperOption) and not (option.multiple or option.is_flag):
                    fail(
                        f"{option.opts[0]} is given {times} times, but takes one value. Run the command once for each."
                    )
        return super().resolve_command(ctx, args)
