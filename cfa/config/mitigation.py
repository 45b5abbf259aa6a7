"""Settings for automatic mitigation: the hooks to call for an incident, and the limits on calling them (pure)."""

from pathlib import Path
from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from fivenines_core.model.settings import File, Frozen, Holds, Public, TokenFile, Url

ScopeKind = Literal["zone", "router", "version", "endpoint", "zone_endpoint", "node", "table", "partition"]


class Hook(Frozen):
    """A mitigation action, either a command or a URL, for incidents with one kind of scope.

    A command is a list of arguments and is never run through a shell. Both receive one JSON object, on standard input
    or as the request body: ``verb`` (``do``, ``check``, ``undo``), ``key`` (the same on every retry), ``scope`` and
    ``incident``.
    """

    name: Public = Field(pattern=r"^[a-z0-9][a-z0-9-]{0,63}$")
    on: ScopeKind
    command: Annotated[tuple[str, ...], File.MENTIONED, Holds.COMMAND] = ()
    url: Url = ""
    socket: Annotated[Path, File.NONE] | None = Field(
        None, description="A Unix socket through which to connect to url."
    )
    token_file: TokenFile | None = Field(None, description="The file with a bearer token to send to url.")
    timeout_seconds: float = Field(10.0, gt=0, le=120)
    undo: bool = Field(
        True,
        description="If true, the action is undone once the incident is over and the hook's 'check' verb reports "
        "healthy.",
    )

    @model_validator(mode="after")
    def _check_command_or_url(self) -> Self:
        if bool(self.command) == bool(self.url):
            raise ValueError("a hook has either a command or a url")
        if (self.socket or self.token_file) and not self.url:
            raise ValueError("socket and token_file belong to a url")
        return self


class MitigationConfig(Frozen):
    """The mitigation hooks and their limits. In ``dry_run`` mode decisions are reported but no hook is called."""

    mode: Literal["off", "dry_run", "act"] = "dry_run"
    hooks: tuple[Hook, ...] = Field((), max_length=32)
    after_seconds: float = Field(
        3.0,
        ge=0,
        description="How long an incident must have lasted before a hook is called, so that incidents that end by "
        "themselves are left alone.",
    )
    most_per_hour: int = Field(
        3, ge=1, le=100, description="The maximum number of actions per hour, for all hooks together."
    )
    zones_out_at_most: int = Field(
        1, ge=1, description="The maximum number of zones that mitigation may take out of service at once."
    )
    undo_after_seconds: float = Field(
        30.0, ge=0, description="How long to wait after an incident ends before its action may be undone."
    )

    @model_validator(mode="after")
    def _check_unique_names(self) -> Self:
        if len({hook.name for hook in self.hooks}) != len(self.hooks):
            raise ValueError("two hooks have the same name")
        return self
