"""The help of the commands."""

import re

import typer

from fivenines.commands.shared.command_summaries import SUMMARIES
from fivenines.commands.shared.command_table import COMMANDS, LazyCommands


def help_texts(commands):
    for name, command in commands.items():
        yield command.get_help(typer.Context(command, info_name=name))
        yield from help_texts(getattr(command, "commands", {}))


def test_the_list_of_commands_has_the_first_sentence_of_each() -> None:
    sentences = {name: command.get_short_help_str(limit=200) for name, command in LazyCommands(COMMANDS).items()}
    assert sentences == SUMMARIES


def test_no_help_shows_a_python_type_or_doubled_brackets() -> None:
    text = "\n".join(help_texts(LazyCommands(COMMANDS)))
    assert re.findall(r"<(?:list|str|int|float|path).*|.*\[\[.*|Usage:.*\{.*", text) == []
    assert "Usage: test [OPTIONS] [SERVICE]...\n" in text
    assert "--state [open|closed|all]" in text
