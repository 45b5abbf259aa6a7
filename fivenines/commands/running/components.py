"""The commands ``fivenines cluster|canary|collector|gateway|cfa|console run`` (shell).

Each runs one component in its own process, as in a production deployment.
"""

from pathlib import Path
from typing import Annotated

import typer

from cfa.delivery.destinations.by_apprise import MissingPackage
from fivenines.commands.shared.options import (
    ConfigOption,
    ListenOption,
    fail,
    load_config_or_exit,
    parse_listen_option,
    print_warnings,
    warn_of_unusable_checks,
)
from fivenines.config.origin import Purpose
from fivenines.embedded.config_files import malformed_settings
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import read_resolved
from fivenines.embedded.runtime import configure_logging
from fivenines.embedded.saved_variables import saved_variables
from fivenines.embedded.sign_in import missing_tokens
from fivenines.embedded.single import discovery_problems, serve
from fivenines_core.io.optional_output import make_output_optional
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.model.listening import ListenAddress

cluster = typer.Typer(
    help="Run or restore the bundled DynamoDB-compatible store.\n\nExample: fivenines cluster run --zone az1",
    no_args_is_help=True,
)
canary = typer.Typer(
    help="Run the canaries, which probe your services.\n\nExample: fivenines canary run --zone az1",
    no_args_is_help=True,
)
collector = typer.Typer(
    help="Run the collector, which stores the results.\n\nExample: fivenines collector run", no_args_is_help=True
)
gateway = typer.Typer(
    help="Run the gateway, which joined canaries dial.\n\nExample: fivenines gateway run", no_args_is_help=True
)
console = typer.Typer(help="Run the web console.\n\nExample: fivenines console run", no_args_is_help=True)
cfa = typer.Typer(
    help="Run the alarm engine, which opens incidents and pages.\n\nExample: fivenines cfa run", no_args_is_help=True
)

ZoneOption = Annotated[str, typer.Option("--zone", help="The zone to run.")]
RegionOption = Annotated[
    str | None, typer.Option("--region", help="The region to run (one of cluster.regions). Default: cluster.region.")
]


@cluster.callback()
@canary.callback()
@collector.callback()
@gateway.callback()
@cfa.callback()
@console.callback()
def _group() -> None:
    """Group the commands of one component."""


@cluster.command("run")
def run_cluster(zone: ZoneOption, config: ConfigOption = None, region: RegionOption = None) -> None:
    """Run one zone of the bundled store.

    A zone consists of routers, storage nodes and MemDS, the routing metadata service. With --zone dns, run the store's
    name server instead.

    Example: fivenines cluster run --zone az1 --config fivenines.yaml
    """
    reloader = _make_reloader(config, "cluster")
    if region is not None and region not in (regions := reloader.config.cluster.region_names):
        fail(f"No region '{region}'. Configured: {', '.join(regions)}.")
    if zone == "dns":
        return _serve("dns", reloader, None, region)
    _check_zone(zone, reloader.config.cluster.zones)
    return _serve("zone", reloader, zone, region)


@canary.command("run")
def run_canary(zone: ZoneOption, config: ConfigOption = None) -> None:
    """Run the canaries of one zone. They probe your services and send the results to the collector.

    Example: fivenines canary run --zone az1 --config fivenines.yaml
    """
    reloader = _make_reloader(config, "canary", zone)
    _check_zone(zone, reloader.config.canary.zones)
    if not reloader.config.canary.endpoints and not reloader.config.canary.checks:
        fail("fivenines canary run: canary.endpoints and canary.checks are empty; name what to probe in fivenines.yaml")
    warn_of_unusable_checks(reloader.config)
    _serve("canary", reloader, zone)


@collector.command("run")
def run_collector(config: ConfigOption = None) -> None:
    """Run the collector. It stores the results and passes them on to the alarm engine.

    Example: fivenines collector run --config fivenines.yaml
    """
    _serve("collector", _make_reloader(config, "collector"), None)


@gateway.command("run")
def run_gateway(config: ConfigOption = None, listen: ListenOption = None) -> None:
    """Run the gateway. It gives joined canaries their checks, and passes their results on to the collector.

    Without --listen or gateway.listen, it listens on port 8443 of all addresses.

    Example: fivenines gateway run --config fivenines.yaml
    """
    address = parse_listen_option(listen)
    _serve("gateway", _make_reloader(config, "gateway"), None, listen=address)


@cfa.command("run")
def run_cfa(config: ConfigOption = None) -> None:
    """Run the alarm engine. It evaluates the collector's results, opens incidents and sends pages.

    Example: fivenines cfa run --config fivenines.yaml
    """
    _serve("cfa", _make_reloader(config, "cfa"), None)


@console.command("run")
def run_console(config: ConfigOption = None) -> None:
    """Run the web console. It shows status and incidents in a browser.

    Example: fivenines console run --config fivenines.yaml
    """
    _serve("console", _make_reloader(config, "console"), None)


def _make_reloader(path: Path | None, section: str, zone: str | None = None) -> Reloader:
    """Load the configuration, with the variables that ``section`` needs, and return a reloader for it.

    A file given with ``--config`` is used as written. Without that option, the addresses and secrets that an earlier
    ``fivenines up`` filled in are used too.
    """
    make_output_optional()
    purpose = Purpose((section,), None if path else saved_variables, zone)
    config = load_config_or_exit(path, purpose=purpose)
    print_warnings([*config.origin.warnings, *malformed_settings(config)])
    if path is None:
        return Reloader(read_resolved(config), None, read_resolved, purpose=purpose)
    return Reloader(config, path, purpose=purpose)


def _serve(
    kind: str, reloader: Reloader, zone: str | None, region: str | None = None, listen: ListenAddress | None = None
) -> None:
    if problems := [*missing_tokens(reloader.config, (kind,)), *discovery_problems(reloader.config)]:
        fail("\n".join(problems))
    configure_logging()
    try:
        serve(kind, reloader, zone, region, listen)
    except ExceptionGroup as group:
        if not isinstance(error := first_cause(group), OSError | ValueError | MissingPackage):
            raise
        fail(f"fivenines: {error}")


def _check_zone(zone: str, zones: tuple[str, ...]) -> None:
    if zone not in zones:
        fail(f"No zone '{zone}'. Configured: {', '.join(zones)}.")
