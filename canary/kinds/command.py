"""The ``command`` check: run a program, which exits with 0 if the service is healthy (shell)."""

import itertools
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path, PurePath
from time import monotonic
from typing import Annotated, ClassVar, Literal, Self

from pydantic import AfterValidator, Field, model_validator

from canary.client.probe import Probe
from canary.client.trace import AttemptFailed, Trace
from canary.kinds.kind import MAX_NAME_CHARS, Kind
from canary.protocols.process_group import MAX_OUTPUT_BYTES, SHELL, run_in_group
from canary.web.excerpt import MAX_BODY_CHARS
from canary.web.sent_secrets import MIN_UNNAMED_CHARS, named_secrets
from fivenines_core.io.open_files import OUT_OF_FILES_ERRORS
from fivenines_core.model.join_token import TOKEN_VARIABLES
from fivenines_core.model.masking import SECRET_NAME, without_secrets
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.settings import File, Folder, Holds, Inherited
from fivenines_core.wire.attributes import response_attributes
from fivenines_core.wire.categories import Phase
from fivenines_core.wire.own_faults import OUT_OF_FILES, STILL_RUNNING

_CANNOT_EXECUTE = (126, 127)
"""The exit statuses of a shell that cannot execute, or cannot find, a program."""
_PLAIN_WORD = re.compile(r"\s*([\w./+-]+)(?:\s|$)")
"""A line's first word if it has no shell syntax: ``./smoke.sh`` or ``npx``, but not ``$TOOL`` or ``NAME=1``."""
ASSIGNMENT = re.compile(r"\w+=")


def _validate_text(text: str) -> str:
    if "\0" in text:
        raise ValueError("a program cannot be given a NUL character")
    return text


_Text = Annotated[str, AfterValidator(_validate_text)]


class _Running(set[str]):
    """The names of one host's checks whose command is running."""

    def close(self) -> None:
        """Do nothing: each command ends with its task."""


class CommandCheck(Kind):
    """A check that runs a command. It succeeds if the exit status is 0."""

    keys = ("run",)

    open_files: ClassVar[int] = 4

    kind: Literal["command"]
    run: Annotated[_Text | tuple[_Text, ...], File.MENTIONED, Holds.COMMAND] = Field(
        repr=False, description="The command: a line for /bin/sh, or a list of the program and its arguments."
    )
    env: Annotated[dict[_Text, _Text], Holds.FIELDS] = Field(
        {}, repr=False, description="Environment variables to add to the canary's own."
    )
    cwd: Folder | None = Field(None, description="The directory in which the command runs. Defaults to the canary's.")
    excerpt: Annotated[bool, Inherited.IF_NOT_WRITTEN] = Field(
        True, description="If true, a failure carries the end of the output, without secrets."
    )

    @model_validator(mode="after")
    def _require_program(self) -> Self:
        if not self._words or not self._words[0]:
            raise ValueError("run needs a command, such as ./smoke-test.sh or [npx, playwright, test]")
        if not all(name and "=" not in name for name in self.env):
            raise ValueError("write env as {NAME: value}")
        return self

    @property
    def may_write(self) -> bool:
        """True, since a command can do anything."""
        return True

    @property
    def request_summary(self) -> str:
        """The program's name alone, because arguments may be secret."""
        return self._program_name

    def default_name(self, service: str) -> str:
        """Return a name such as ``shop-smoke.sh``."""
        return f"{service}-{self._program_name}"[:MAX_NAME_CHARS]

    @property
    def _words(self) -> list[str]:
        if not isinstance(self.run, str):
            return list(self.run)
        words = shlex.shlex(self.run, posix=True, punctuation_chars=True)
        words.whitespace_split = True
        try:
            return list(words)
        except ValueError:  # the shell knows more syntax than shlex
            return self.run.split()

    @property
    def _program_name(self) -> str:
        program = next(itertools.dropwhile(ASSIGNMENT.match, self._words), "")
        name = PurePath(program).name
        return name if re.fullmatch(r"[A-Za-z0-9._-]{1,64}", name) else "command"

    def prepare(self) -> None:
        """Verify that the directory and the program exist. Of a shell line, only the first program is looked up."""
        if self.cwd and not self.cwd.is_dir():
            raise ValueError(f"cwd: {self.cwd} is not a directory; create it, or correct the path")
        missing = self._missing_program()
        if missing is None:
            return
        if "/" in missing:
            remedy = "check the path, and make it executable with chmod +x"
        elif " " in missing:
            remedy = "give each argument an entry of its own"
        else:
            remedy = "install it, or write its path"
        raise ValueError(f"the program {missing.split()[0]} is missing or not executable; {remedy}")

    def _missing_program(self) -> str | None:
        if not isinstance(self.run, str):
            return None if self._is_executable(self.run[0]) else self.run[0]
        word = _PLAIN_WORD.match(self.run)
        if word is None or self._is_executable(word[1]) or _is_built_in(word[1]):
            return None
        return word[1]

    def _is_executable(self, program: str) -> bool:
        directory = (self.cwd or Path()).absolute()
        search_path = os.pathsep.join(str(directory / entry) for entry in os.get_exec_path(os.environ | self.env))
        return shutil.which(directory / program if "/" in program else program, path=search_path) is not None

    async def attempt(self, probe: Probe) -> Trace:
        """Run the command, unless its previous run on this host has not ended."""
        trace, output = probe.trace, bytearray()
        running = probe.tools.resource(key=_Running, create=_Running)
        trace.phase = Phase.SEMANTIC
        if self.name in running:
            trace.fail(STILL_RUNNING)
            trace.ended = monotonic()
            return trace
        running.add(self.name)
        try:
            async with probe.time_limit():
                await self._execute(probe, output)
        except TimeoutError:
            trace.time_out()
        except AttemptFailed as failure:
            trace.fail(failure.reason, failure.detail)
        finally:
            running.discard(self.name)
        trace.ended = min(monotonic(), probe.deadline)  # without the time that it took to stop the command
        if self.excerpt and trace.verdict is not None:
            trace.attributes = response_attributes(quote_end(bytes(output), list(self._secrets())), {}) or None
        return trace

    async def _execute(self, probe: Probe, output: bytearray) -> None:
        argv = (SHELL, "-c", self.run) if isinstance(self.run, str) else self.run
        # The command must not see the token with which this canary has joined its centre.
        inherited = {name: value for name, value in os.environ.items() if name not in TOKEN_VARIABLES}
        env = inherited | {"FIVENINES_CHECK": self.name, "FIVENINES_LOCATION": probe.tools.zone} | self.env
        began = monotonic()
        try:
            status = await run_in_group(argv, env, self.cwd, output)
        except OSError as error:
            reason = OUT_OF_FILES if error.errno in OUT_OF_FILES_ERRORS else "command_not_started"
            raise AttemptFailed(reason, f"{self._program_name}: {error.strerror}") from error
        # Despite its name, ``http_ms`` also holds the response time of other kinds of check.
        probe.trace.http_ms = (monotonic() - began) * 1000
        if status:
            reason = "command_not_started" if status in _CANNOT_EXECUTE else "command_failed"
            raise AttemptFailed(reason, f"exit status {status}" if status > 0 else f"ended by signal {-status}")

    def _secrets(self) -> Iterator[str]:
        """Yield the values of variables and options with a name such as ``password``."""
        yield from named_secrets(self.env)
        # PWD and OLDPWD only look like the names of passwords. Short values are taken for flags, such as AUTH=1.
        inherited = {name: value for name, value in os.environ.items() if name not in ("PWD", "OLDPWD")}
        yield from (value for value in named_secrets(inherited) if len(value) >= MIN_UNNAMED_CHARS)
        # On the command line, a secret is written as --password=VALUE, PASSWORD=VALUE or --password VALUE.
        for word, following in itertools.pairwise([*self._words, ""]):
            name, equals, value = word.partition("=")
            if SECRET_NAME.search(name) and (equals or name.startswith("-")):
                yield value if equals else following


def quote_end(output: bytes, secrets: list[str]) -> str:
    """Return the end of a command's output as one line, without secrets."""
    text = one_line(output.decode(errors="replace"))
    if len(output) >= MAX_OUTPUT_BYTES:
        # The start was cut off. Drop the first word, which may be half of a secret and would not be recognized.
        text = text.partition(" ")[2]
    text = without_secrets(text, secrets, anywhere=True)
    return text if len(text) <= MAX_BODY_CHARS else f"…{text[1 - MAX_BODY_CHARS :].lstrip()}"


def _is_built_in(word: str) -> bool:
    """Return True for a keyword or built-in command of the shell, such as ``cd``."""
    # With a PATH that holds no programs, the shell finds only its own commands.
    lookup = (SHELL, "-c", 'command -v -- "$0"', word)
    return "/" not in word and subprocess.run(lookup, capture_output=True, env={"PATH": os.devnull}).returncode == 0  # noqa: S603, PLW1510
