"""Define the command group ``fivenines drill``, without its subcommands (shell).

They are added from the command line's table of commands, so that ``fivenines drill page`` does not import the demo.
"""

import typer

app = typer.Typer(
    help="Rehearse outages and check that they page.\n\nA drill injects faults into the bundled demo store and compares the alerts with the expected ones.\n\nExample: fivenines drill run zone-power-off",
    no_args_is_help=True,
)
