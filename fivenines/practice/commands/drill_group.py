"""The group ``fivenines drill``. The command table adds its commands, so that ``drill page`` imports no demo (shell)."""

import typer

app = typer.Typer(
    help="Rehearse outages and check that they page.\n\nA drill injects faults into the bundled demo store and compares the alerts with the expected ones.\n\nExample: fivenines drill run zone-power-off",
    no_args_is_help=True,
)
