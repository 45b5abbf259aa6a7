"""The command ``fivenines demo``: run the bundled store and its monitoring on this machine (shell)."""

import asyncio
import time

import typer

from cluster.config.loopback import load_topology
from fivenines.commands.running.foreground import make_reloader, print_progress, run_in_foreground
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.options import ConfigOption, QuietOption, fail
from fivenines.config import Config
from fivenines.embedded.preflight import StartupConflict
from fivenines.embedded.reloading import Reloader
from fivenines.practice.demo.buttons import GRAFANA_COMMAND
from fivenines.practice.demo.sample_settings import plan_sample
from fivenines.practice.demo.stack import Stack, StackFailed, check_demo_folder
from fivenines.practice.demo.stack_reload import reloadable_stack
from fivenines.practice.demo.wiring import resolve
from fivenines_core.model.exception_groups import first_cause

SERVICES_CONFIGURED_MESSAGE = (
    "fivenines.yaml names services of your own, and their figures are kept here. "
    "Drills and faults are for the bundled store: start `fivenines demo` in an empty folder, and run them there."
)


def demo(config: ConfigOption = None, state_dir: StateDirOption = None, quiet: QuietOption = False) -> None:
    """Run a demo database and monitor it, to try out drills.

    Starts the bundled DynamoDB-compatible store on this machine, with canaries, collector, alarm engine and console.
    Ctrl-C stops everything.

    Example: fivenines demo
    """
    reloader = make_reloader(config, state_dir)
    loaded = reloader.config
    if loaded.services:
        fail(f"fivenines demo: {SERVICES_CONFIGURED_MESSAGE}")
    run_demo(reloader, "demo", quiet=quiet)


def run_demo(reloader: Reloader, command: str, *, quiet: bool) -> None:
    """Run the bundled store and its monitoring until Ctrl-C. Errors name the ``command`` that was typed."""
    try:
        check_demo_folder(reloader.config)  # before anything is written, also for several regions
        plan_sample(resolve_demo(reloader.config), time.time())
        asyncio.run(
            run_in_foreground(reloadable_stack(reloader, print_progress), _print_welcome, reloader, quiet=quiet)
        )
    except (StartupConflict, StackFailed) as error:
        fail(f"fivenines {command}: {error}")
    except ExceptionGroup as group:
        fail(f"fivenines {command}: {first_cause(group)}")
    except KeyboardInterrupt:
        raise typer.Exit from None


def resolve_demo(config: Config) -> Config:
    """Return the settings that the demo would run with."""
    return resolve(config, load_topology(config.cluster), config.state_dir)


def _print_welcome(stack: Stack) -> None:
    consoles = [f"{name} {url}" for name, url in stack.config.console.regions.items()]
    drill = "region-power-off" if len(consoles) > 1 else "zone-power-off"
    typer.echo(f"\n  Console   {' · '.join(consoles) or stack.state()['console']}")
    typer.echo("  Next      press 'A zone loses power' in the console, or:")
    typer.echo(f"            fivenines drill run {drill}     (in another terminal: .venv/bin/fivenines …)")
    typer.echo("  Look      fivenines status · fivenines incidents · fivenines endpoints")
    typer.echo(f"  Grafana   {GRAFANA_COMMAND}")
    typer.echo(f"  Logs      {stack.config.state_dir / 'logs'}")
    typer.echo("  Stop      Ctrl-C\n")
