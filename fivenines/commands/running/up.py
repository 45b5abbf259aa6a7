"""The command ``fivenines up``: monitor the configured services from this machine, or else run the demo (shell)."""

import os
from functools import partial
from typing import Annotated

import typer

from cfa.config.destinations import Destination, destinations_by_name
from fivenines.commands.checking.check_jobs import welcome_lines
from fivenines.commands.running.foreground import make_reloader, run_in_foreground
from fivenines.commands.shared.command_table import definition_at
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.options import (
    ConfigOption,
    ListenOption,
    QuietOption,
    fail,
    parse_listen_option,
    public_url,
)
from fivenines.config import Config
from fivenines.embedded.component_specs import gateway_settings
from fivenines.embedded.dynamodb_wiring import RUN_DEMO
from fivenines.embedded.in_process import log_file, run_monitoring
from fivenines.embedded.preflight import StartupConflict
from fivenines.embedded.runtime import run
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.model.formatting import join_names
from fivenines_core.model.listening import ListenAddress, listener_url
from fivenines_core.model.masking import without_secrets

MAX_NAMED_SERVICES = 5


def up(
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    listen: ListenOption = None,
    quiet: QuietOption = False,
    auto_reload: Annotated[
        bool, typer.Option("--auto-reload", help="Apply each change of the configuration file and its includes.")
    ] = False,
) -> None:
    """Start monitoring the services in fivenines.yaml.

    If no services are configured, start the bundled demo store and monitor that, unless this folder has monitored
    services before. Ctrl-C stops everything.

    With --listen, canaries in other locations can join: see fivenines locations.

    With --auto-reload, a changed file is applied once it has stopped changing. A rejected one opens a ticket, and the
    old settings stay in effect.

    Example: fivenines up

    Example: fivenines up --listen 8443

    Example: fivenines up --auto-reload
    """
    address = parse_listen_option(listen)
    reloader = make_reloader(config, state_dir, auto_reload=auto_reload)
    loaded = reloader.config
    if loaded.is_demo:
        if address or loaded.gateway.listen:
            fail("fivenines up: other locations need something to probe; add services to fivenines.yaml first.")
        if auto_reload:
            fail("fivenines up: --auto-reload does not apply to the demo; add services to fivenines.yaml first.")
        # This imports the demo's entry point by its name, and calls it.
        definition_at(RUN_DEMO)(reloader, "up", quiet=quiet)
        return
    greet = partial(_print_welcome, listen=address, auto_reload=auto_reload)
    try:
        run(run_in_foreground(run_monitoring(reloader, address), greet, reloader, quiet=quiet))
    except StartupConflict as error:
        fail(f"fivenines up: {error}")
    except ExceptionGroup as group:
        fail(f"fivenines up: {first_cause(group)}\nThe log is {log_file(loaded.state_dir)}")
    except KeyboardInterrupt:
        raise typer.Exit from None


def _print_welcome(config: Config, listen: ListenAddress | None = None, *, auto_reload: bool = False) -> None:
    names = list(config.services)
    more = f" and {len(names) - MAX_NAMED_SERVICES:,} more" if len(names) > MAX_NAMED_SERVICES else ""
    typer.echo(f"\n  Watching  {' · '.join(names[:MAX_NAMED_SERVICES]) or 'nothing yet'}{more}")
    if domains := dict.fromkeys(domain for entry in config.discovery_entries for domain in entry.domains):
        typer.echo(f"  Discover  the hosts in {join_names(domains)}, from Kubernetes")
    typer.echo(f"  Console   {listener_url(config.console.host, config.console.port)}")
    for line in (*_location_lines(config, listen), *welcome_lines(config)):
        typer.echo(line)
    typer.echo(
        f"  Pages to  {' · '.join(_describe_destination(destination, config) for destination in destinations_by_name(config.cfa.destinations).values())}"
    )
    typer.echo("  Look      fivenines status · fivenines incidents")
    typer.echo(f"  Change    edit the file{'' if auto_reload else ', then: fivenines config reload'}")
    typer.echo(f"  Logs      {log_file(config.state_dir)}")
    how_to_stop = "Ctrl-C" if os.isatty(0) else "stop its container or service; on a terminal, Ctrl-C"
    typer.echo(f"  Stop      {how_to_stop}\n")


def _location_lines(config: Config, listen: ListenAddress | None) -> list[str]:
    settings, inventory = gateway_settings(config, listen), config.cfa.inventory
    if settings.listen:
        return [
            f"  Locations {' · '.join(inventory.locations)}   (add one: fivenines locations add NAME)",
            f"  Canaries  join at {public_url(settings, settings.address)}",
        ]
    if inventory.joined:
        address = config.gateway_folder.last_address() or settings.address
        return [
            f"  WARNING   {join_names(inventory.joined)} cannot report, because nothing listens for other locations.",
            f"            Start with --listen {address}, or set gateway.listen and reload.",
        ]
    return []


def _describe_destination(destination: Destination, config: Config) -> str:
    """Describe where a destination delivers pages, without revealing secrets."""
    if destination.smtp is not None:
        return ", ".join(destination.smtp.recipients)
    if destination.kind == "log":
        return destination.url or str(config.cfa.data_dir / "pages.log")
    url = "" if destination.traits.has_secret_url else without_secrets(destination.url)
    return config.cfa.inventory.destination_title(destination.name or "") or url or destination.kind
