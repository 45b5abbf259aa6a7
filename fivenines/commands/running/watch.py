"""The command ``fivenines watch``: test URLs, counters and logs, add them to the file and start monitoring (shell)."""

import asyncio
import os.path
from pathlib import Path
from typing import Annotated

import typer

from fivenines.commands.checking.check_results import CheckResult, format_steps
from fivenines.commands.reporting.log_options import LogFormatOption, SkipOption
from fivenines.commands.running.up import up
from fivenines.commands.running.watch_checks import new_checks, service_settings
from fivenines.commands.running.watch_file import write_additions
from fivenines.commands.running.watch_notify import parse_notify
from fivenines.commands.running.watch_summary import summary_line
from fivenines.commands.running.watch_targets import TriedUrl, try_urls
from fivenines.commands.setup.importing_files import SecretFiles
from fivenines.commands.shared.flag_kinds import Duration, Recipients, duration_option, recipients_option
from fivenines.commands.shared.options import FINDING, fail, load_config_or_exit
from fivenines.commands.shared.progress import spinner
from fivenines.commands.shared.typed_command import typed_command
from fivenines.config import Config, default_file
from fivenines.config.ratios import parse_objective
from fivenines.guessing.past import PAST_DAYS
from fivenines_core.io.default_paths import DEFAULT_FILES
from fivenines_core.io.optional_output import make_output_optional
from fivenines_core.io.quantities import parse_seconds
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.versions import header_text, version_text
lazy from fivenines.commands.running.watch_sources import SourceOptions, source_settings

NotifyOption = Annotated[
    list[Recipients] | None,
    recipients_option(
        "--notify",
        "Where to send alerts: webhook:URL, slack:FILE (a file containing the webhook's URL), mailto:ADDRESS, "
        "alertmanager:URL, an Apprise URL such as ntfy://TOPIC, or apprise:FILE. Repeatable.",
    ),
]
PageAfterOption = Annotated[
    Duration | None,
    duration_option(
        "--page-after",
        "How long the service must be down before it pages, such as 2m. Default: follows from the objective.",
        unit="s",
    ),
]
ObjectiveOption = Annotated[
    str | None,
    typer.Option("--objective", metavar="PERCENT", help="The availability target, such as 99.9. Default: 99.99."),
]
CaFileOption = Annotated[
    Path | None,
    typer.Option("--ca-file", help="The CA file that verifies the URLs' certificates. Default: the system's CAs."),
]
VersionHeaderOption = Annotated[
    str | None,
    typer.Option(
        "--version-header", help="The response header that holds the service's version, for 'fivenines gate'."
    ),
]
CountersOption = Annotated[
    list[str] | None,
    typer.Option(
        "--counters",
        metavar="SOURCE",
        help="Where the service's servers count their requests: a metrics page or an access log (repeatable; a glob "
        "in quotes), a Prometheus, 'pushed' if a shipper sends the log, or "
        "otlp:SERVICE_NAME if they push with OpenTelemetry. "
        f"The last {PAST_DAYS} days are read too, from rotated logs or a Prometheus.",
    ),
]
ClientsOption = Annotated[
    list[str] | None,
    typer.Option(
        "--clients",
        metavar="SOURCE",
        help="The same for its load balancer or its callers, or otlp:HOST with the host that they call.",
    ),
]
TotalOption = Annotated[
    str | None,
    typer.Option(
        "--total",
        metavar="SELECTOR",
        help="""The counter to use, if several fit. For a log, the service's lines, such as 'host="shop.example"'.""",
    ),
]
PartOption = Annotated[
    str | None,
    typer.Option(
        "--part", metavar="LABEL", help="The counter's label or the log's field that holds the tenant or route."
    ),
]
PartPatternOption = Annotated[
    str | None,
    typer.Option(
        "--part-pattern", metavar="REGEX", help="A pattern whose first group cuts the tenant out of that label."
    ),
]


def watch(
    context: typer.Context,
    urls: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="URL",
            help="URLs that show whether the service works: https://, tcp://, icmp://, postgres:// and so on.",
        ),
    ] = None,
    name: Annotated[str | None, typer.Option("--name", help="The service's name. Default: the host name.")] = None,
    counters: CountersOption = None,
    clients: ClientsOption = None,
    total: TotalOption = None,
    part: PartOption = None,
    part_pattern: PartPatternOption = None,
    log_format: LogFormatOption = None,
    skip: SkipOption = None,
    notify: NotifyOption = None,
    page_after: PageAfterOption = None,
    objective: ObjectiveOption = None,
    version_header: VersionHeaderOption = None,
    ca_file: CaFileOption = None,
    mail_server: Annotated[
        str | None, typer.Option("--mail-server", help="The SMTP server for mailto, as HOST[:PORT].")
    ] = None,
    config: Annotated[
        Path | None, typer.Option("--config", "-c", help="The file to write. Default: fivenines.yaml.")
    ] = None,
    anyway: Annotated[bool, typer.Option("--anyway", help="Add the URLs even if they fail now.")] = False,
    start: Annotated[bool, typer.Option("--start/--no-start", help="Start monitoring, or only write the file.")] = True,
) -> None:
    """Add URLs, counters or logs to fivenines.yaml and monitor them.

    Each URL is probed once first, and the result is shown. If a URL fails, nothing is written and the exit status is
    1. A redirect is followed. A URL may hold ${NAME}, in single quotes. Ctrl-C stops the monitoring.

    With --counters or --clients, the program at that address or the format of that log is recognised, and the settings
    that count its requests are written. The service may exist already, and needs no URL.

    Example: fivenines watch https://shop.example/health --name shop --notify webhook:https://hooks.example/pages

    Example: fivenines watch --name api --clients http://lb:8082/metrics --part tenant

    Example: fivenines watch --name api --clients /var/log/nginx/access.log --part host

    Example: fivenines watch --name api --clients pushed --part path --part-pattern '/t/([^/]+)'
    """
    addresses = {key: typed for key, typed in (("counters", counters), ("clients", clients)) if typed}
    _check_usage(urls or [], addresses, source_options=(total, part, part_pattern, log_format, skip))
    if start:
        make_output_optional()
    config = config or default_file() or DEFAULT_FILES[0]
    loaded = load_config_or_exit(config) if config.exists() else Config()
    secrets = SecretFiles(config.parent / "secrets")

    try:
        notify_entries = [parse_notify(value, mail_server, secrets) for value in notify or ()]
        service_options = _parse_service_options(page_after, objective)
        with spinner("waiting for the first responses"):
            targets = asyncio.run(try_urls(urls or [], name, loaded, ca_file and ca_file.expanduser()))
    except ValueError as error:
        fail(f"fivenines watch: {without_secrets(str(error), anywhere=True)}")
    for target in targets:
        _print_target(target, version_header)
    if not anyway and not all(target.result.passed for target in targets):
        fail("Nothing is written. Fix the URL, or add --anyway to monitor it as it is.", FINDING)

    checks, services = new_checks(targets, loaded, version_header, ca_file)
    settings = service_settings(services, checks, service_options, loaded)
    if addresses:
        service = name or _only_service(services)
        source_options = SourceOptions(
            addresses=addresses,
            total=total,
            part=part,
            part_pattern=part_pattern,
            log_format=log_format,
            skip=skip,
            checks=[target.result.check for target in targets],
            ca_file=ca_file and ca_file.expanduser(),
            anyway=anyway,
            command=typed_command(context, without=("counters", "clients", "total")),
        )
        # A service without a URL in this command has no entry yet, and gets --page-after and --objective here.
        settings[service] = settings.get(service, service_options) | source_settings(service, source_options, loaded)
        services.append(service)

    written = write_additions(config, loaded, targets, checks, notify_entries, settings, secrets)
    for service in dict.fromkeys(services):
        typer.echo(summary_line(written.cfa.inventory.services[service]))
    if start:
        up(config)


def _check_usage(urls: list[str], addresses: dict[str, list[str]], source_options: tuple[str | None, ...]) -> None:
    """Exit unless the arguments fit together. ``addresses`` has the values of --counters and --clients."""
    if not urls and not addresses:
        fail("fivenines watch: name a URL, or a metrics page or a log with --counters or --clients")
    if not addresses and any(source_options):
        fail("fivenines watch: --total, --part, --part-pattern, --log-format and --skip need --counters or --clients")
    if addresses and (file := next(filter(os.path.isfile, urls), None)):  # the shell has expanded access.log*
        fail(f"fivenines watch: {file} is a file, not a URL; put a glob pattern in quotes")


def _only_service(services: list[str]) -> str:
    if len(set(services)) != 1:
        fail("fivenines watch: say whose requests these are, with --name")
    return services[0]


def _parse_service_options(page_after: Duration | None, objective: str | None) -> dict[str, str]:
    """Return the options as settings of a service, with their units; raise ``ValueError`` if one is invalid."""
    settings = {}
    if objective is not None:
        settings["objective"] = f"{parse_objective(objective) * 100:.12g} %"
    if page_after is not None:
        seconds = page_after.seconds()
        typed = page_after.text.strip()
        parse_seconds(typed)  # raises if the duration exceeds the setting's upper limit
        settings["page_after"] = f"{seconds:.12g}s" if typed[-1].isdigit() else typed
    return settings


def _print_target(target: TriedUrl, version_header: str | None) -> None:
    result = target.result
    if target.redirect and not result.passed:
        typer.echo("\n".join([*format_steps(target.redirect), "With follow: true:"]))
    typer.echo("\n".join(format_steps(result)))
    if target.redirect and result.passed:
        typer.echo("  It redirects, so its check gets follow: true. Make sure that it does not end at a login page.")
    if version_header and result.trace.status:
        typer.echo(_describe_version(result, version_header))


def _describe_version(result: CheckResult, header: str) -> str:
    headers = result.trace.headers
    if version := version_text(header_text(headers.get(header.strip(": ").lower(), ""))):
        return f"  version {version}"
    return f"  no version: the response has no header {header}, only {', '.join(sorted(headers))}"
