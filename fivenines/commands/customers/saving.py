"""The command ``fivenines customers report``: save a customer's draft, or a report as it was sent (shell)."""

import re
from pathlib import Path
from typing import Annotated

import typer

from fivenines.commands.customers.options import FinishedMonthOption, format_of, period_or_last_month, save
from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.connecting import COMPUTING_TIMEOUT_SECONDS, find_instance, reading_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.options_operators import CfaOption
from fivenines.commands.shared.progress import spinner

VersionOption = Annotated[
    int | None, typer.Option("--version", min=1, help="A report as it was sent: 1 is the first, 2 its correction.")
]
OutOption = Annotated[
    Path | None,
    typer.Option("--out", help="A .html, .pdf or .json file, or the proof as .xlsx or .csv. Default: NAME-MONTH.html."),
]


def report(
    name: Annotated[str, typer.Argument(help="The customer's name, as in the list.")],
    month: FinishedMonthOption = "",
    version: VersionOption = None,
    out: OutOption = None,
    config: ConfigOption = None,
    cfa: CfaOption = None,
) -> None:
    """Save a customer's report without sending it.

    You get the report that was last sent, or the draft if none was sent or the figures have changed since.

    Example: fivenines customers report acme

    Example: fivenines customers report acme --month 2026-11 --version 1 --out acme.pdf
    """
    instance = find_instance(config)
    period = period_or_last_month(month, instance.time_zone)
    out = out or _default_file(name, period, version)
    file_format = format_of(out, ("html", "pdf", "json", "xlsx", "csv"))
    client = reading_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    with exit_on_error("customers report"), spinner("Computing the report"):
        content = client.customer_report(name, period, file_format, version)
    save(out, content)


def _default_file(name: str, period: str, version: int | None) -> Path:
    stem = f"{name}-{period}-v{version}" if version else f"{name}-{period}"
    return Path(re.sub(r"[^\w-]+", "-", stem) + ".html")
