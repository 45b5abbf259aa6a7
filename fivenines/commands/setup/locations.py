"""The commands ``fivenines locations add`` and ``locations remove`` (shell).

They run on the centre, the installation that canaries in other locations join. They edit the registry, the file in
which the centre's gateway looks up the location of a token.
"""

import contextlib
import secrets
import shlex
import time
from pathlib import Path
from typing import Annotated

import typer

from collector.gateway.certificate import Certificate
from collector.gateway.declared import declared_names
from collector.gateway.folder import write_private
from collector.gateway.registry import Registry, name_problem
from fivenines.clients.running import find_running
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.options import (
    ConfigOption,
    JsonOption,
    fail,
    load_instance_config,
    print_json,
    print_warnings,
    public_url,
)
from fivenines.commands.shared.output import exit_on
from fivenines.config import Config, ConfigError, default_file, load
from fivenines.config.services import OWN_LOCATION
from fivenines.embedded.resolved import FOR_COMMANDS
from fivenines_core.model.join_token import JoinToken

SECRET_BYTES = 24

NameArgument = Annotated[str, typer.Argument(metavar="NAME", help="The location's name, such as az1 or frankfurt.")]


def add(
    name: NameArgument,
    replace: Annotated[
        bool, typer.Option("--replace", help="If the location exists, revoke its token and issue a new one.")
    ] = False,
    token_only: Annotated[bool, typer.Option("--token-only", help="Print only the token.")] = False,
    token_file: Annotated[
        Path | None,
        typer.Option("--token-file", help="Write the token to this file. Nothing changes if it holds the valid one."),
    ] = None,
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    as_json: JsonOption = False,
) -> None:
    """Add a location, and print the command with which its canaries join.

    The token is shown only once. A running centre applies the change at once.

    Example: fivenines locations add az1
    """
    if token_only and as_json:
        fail("Use either --token-only or --json.")
    loaded = _load_centre(config, state_dir)
    try:
        token = _register(loaded, name, token_file, replace=replace)
    except OSError as error:
        left_behind = f"\n{token_file} may hold a token that is not valid; run this again." if token_file else ""
        fail(f"fivenines locations add: {error}{left_behind}")
    folder, settings = loaded.gateway_folder, loaded.gateway
    # The gateway may have been started with --listen, which overrides gateway.listen, so its last address is preferred.
    # The setting wins only while the gateway is stopped.
    last_address = folder.last_address() if folder.is_listening() or not settings.listen else None
    address = last_address or settings.address
    url = public_url(settings, address)
    if as_json:
        print_json({"name": name, "url": url, "token": token.text})
    elif token_only:
        typer.echo(token.text)
    else:
        option = f"--token-file {shlex.quote(str(token_file))}" if token_file else f"--token {token.text}"
        typer.echo(f"Run this in an empty folder on each machine of {name}:\n", err=True)
        typer.echo(f"fivenines join {shlex.quote(url)} {option}")
        typer.echo("" if token_file else "\nThe token is secret, and is not shown again.", err=True)
        if settings.url is None and address.is_wildcard:
            typer.echo("If the canary knows this machine by another name or address, use that (gateway.url).", err=True)
        if not folder.is_listening() and token_file is None:  # scripts write token files before the centre starts
            typer.echo(f"Nothing listens for canaries yet. Start the centre: fivenines up --listen {address}", err=True)


def _register(config: Config, name: str, token_file: Path | None, *, replace: bool) -> JoinToken:
    """Return the location's token: the one in ``token_file`` if that is valid, or else a new one."""
    # Until the file has services or zones, ``canary.zones`` has the demo's zones. The centre's own location will be
    # ``OWN_LOCATION`` instead.
    has_real_zones = not config.is_demo or "zones" in config.canary.model_fields_set
    zones = config.canary.zones if has_real_zones else (OWN_LOCATION,)
    if name in zones:
        fail(f"{name} is a location in canary.zones, whose canary reads the file itself. Choose another name.")
    if problem := name_problem(name, (*zones, *config.joined_locations)):
        fail(problem)
    declared = _declaring_file(config, name)
    if declared is not None and (token_file is None or token_file.resolve() != declared.resolve()):
        remedy = f"fivenines locations add {name} --replace --token-file {shlex.quote(str(declared))}"
        fail(f"The location {name} is declared by {declared}. For a new token, empty that file and run: {remedy}")
    token = JoinToken(secrets.token_urlsafe(SECRET_BYTES), Certificate(config.gateway, config.gateway_folder).pin)

    def change(registry: Registry) -> Registry:
        """Run under the registry's lock. ``token`` keeps its new secret, unless ``token_file`` has a valid one."""
        nonlocal token
        saved = _read_token(token_file) if token_file else None
        owner = registry.location_of(saved.secret) if saved else None
        if saved and owner == name:
            # The secret stays valid. The token's other half, which pins the gateway's certificate, is brought up to
            # date.
            token = token._replace(secret=saved.secret)
        elif owner is not None:
            fail(f"{token_file} holds the token of the location {owner}. Name another file.")
        elif name in registry.names and not replace:
            fail(
                f"The location {name} exists. More hosts can join it with its token. "
                f"To revoke that token and get a new one: fivenines locations add {name} --replace"
            )
        else:
            registry = registry.with_secret(name, token.secret, time.time())
        if token_file is not None and token != saved:  # before the registry, so that a failure revokes nothing
            _write_token(token_file, token)
        return registry

    config.gateway_folder.update_registry(change)
    return token


def _declaring_file(config: Config, name: str) -> Path | None:
    """Return the location's file in ``gateway.tokens_dir``, if it has one.

    The gateway keeps the registry in line with that folder, so it would undo a change to the registry alone.
    """
    folder = config.gateway.tokens_dir
    return folder / name if folder is not None and name in declared_names(folder) else None


def _read_token(file: Path) -> JoinToken | None:
    """Return the token in ``file``, or None if that is missing or empty. Exit rather than overwrite something else."""
    with contextlib.suppress(FileNotFoundError):
        if file.exists() and not file.is_file():
            fail(f"{file} is not a regular file. To print the token, use --token-only.")
        if text := file.read_text(encoding="utf-8-sig", errors="replace").strip():
            try:
                return JoinToken.parse(text)
            except ValueError:
                fail(f"{file} holds something other than a token. Delete it, or name another file.")
    return None


def _write_token(file: Path, token: JoinToken) -> None:
    try:
        write_private(file, f"{token.text}\n".encode())
    except OSError as error:
        fail(f"Cannot write {file}: {error.strerror}.")


def remove(
    name: NameArgument, config: ConfigOption = None, state_dir: StateDirOption = None, as_json: JsonOption = False
) -> None:
    """Remove a location and revoke its token. Its canaries stop; its past results stay.

    Example: fivenines locations remove az1
    """
    loaded = _load_centre(config, state_dir)
    if declared := _declaring_file(loaded, name):
        fail(f"The location {name} is declared by {declared}. To remove the location, delete that file.")
    with exit_on(OSError, prefix="fivenines locations remove"):
        names = loaded.gateway_folder.read_registry().names if loaded.gateway_folder.registry_file.exists() else ()
        if name not in names:
            where = " It is in canary.zones; remove it there." if name in loaded.cfa.inventory.locations else ""
            fail(f"{name!r} is not a joined location.{where} Joined: {', '.join(names) or 'none'}.")
        registry = loaded.gateway_folder.update_registry(lambda registry: registry.without(name, time.time()))
    # Print the warnings that the removal causes. They name lines of the user's file, so that is loaded here: ``loaded``
    # may be the copy that ``up`` saved.
    with contextlib.suppress(ConfigError):
        before = load(config, FOR_COMMANDS).with_state_dir(state_dir).with_joined_locations(names)
        warnings = before.with_joined_locations(registry.names).origin.warnings
        print_warnings(warning for warning in warnings if warning not in before.origin.warnings)
    if as_json:
        print_json({"name": name, "removed": True})
    else:
        typer.echo(f"Removed {name} and revoked its token.")
        if loaded.gateway.peer:
            typer.echo(f"{loaded.gateway.peer} refuses it too, as soon as the two gateways can reach each other.")


def _load_centre(path: Path | None, state_dir: Path | None) -> Config:
    """Load the configuration, and exit if nothing says that this folder is the centre's."""
    if not (path or state_dir or default_file() or find_running(None)):
        fail("There is no fivenines.yaml here. Run this in the centre's folder, or pass --config.")
    return load_instance_config(path, state_dir)
