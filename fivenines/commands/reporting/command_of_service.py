"""Print the ``report --log`` command that counts the logs as a configured service does (shell)."""

import shlex

import typer

from fivenines.config import Config
from fivenines.log_report.service_options import COUNTING_FLAGS, Options, options_of


def print_commands_of_services(context: typer.Context, settings: Config, name: str | None) -> None:
    """Suggest the command again, with the options that count requests as a configured service does.

    ``report --log`` ignores the services' settings, such as ``bad`` or ``excluded``. So a command is printed for each
    configured log that has such settings, if its service has customers. Nothing is printed if the user has typed an
    option that says how to count. ``name`` is that of ``--name``, and limits this to one service.
    """
    typed = _typed_options(context)
    if any(flag in typed for flag in COUNTING_FLAGS):
        return
    services = {line.service for customer in settings.cfa.customers for line in customer.covered}
    for log in settings.collector.logs:
        own = options_of(log)
        counts_otherwise = any(flag in own for flag in COUNTING_FLAGS)
        if counts_otherwise and log.service in services and name in (None, log.service):
            objective = settings.cfa.inventory.services[log.service].objective
            of_service: Options = {"--name": [log.service], "--objective": [f"{100 * objective:.12g}%"], **own}
            added = {flag: values for flag, values in of_service.items() if flag not in typed}
            advice = f"The service {log.service} counts its {log.counted_by}' log by other settings. To use them, run:"
            typer.echo(f"\n{advice}\n  {_command(typed | added)}", err=True)


def _typed_options(context: typer.Context) -> Options:
    options: Options = {}
    for parameter in context.command.params:
        value = context.params.get(parameter.name or "")
        if not value:
            continue
        # A shell turns ``--log access.log*`` into one option and several arguments, which are declared first.
        flag = "--log" if parameter.param_type_name == "argument" else parameter.opts[0]
        values = value if isinstance(value, list | tuple) else [value]
        options[flag] = [*map(str, values), *options.get(flag, ())]
    return options


def _command(options: Options) -> str:
    words = ["fivenines", "report"]
    for flag, values in options.items():
        for value in values:
            words += [flag, value]
    return shlex.join(words)
