"""The command ``fivenines test``: run the checks once, for a deployment pipeline (shell)."""

import asyncio
from collections import Counter
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import Annotated

import typer

from canary.config import EndpointConfig
from canary.kinds.kind import Kind
from canary.kinds.registry import CanarySection
from fivenines.commands.checking.check_results import FAILS, OK, SETUP, WARNING, CheckResult
from fivenines.commands.checking.check_table import check_tables
from fivenines.commands.checking.junit import SKIPPED, Case, junit_xml
from fivenines.commands.checking.preflight import PreflightResults
from fivenines.commands.checking.probe_once import run_configured_checks
from fivenines.commands.shared.flag_kinds import Duration, duration_option, names_argument
from fivenines.commands.shared.options import ConfigOption, load_config_or_exit, print_warnings
from fivenines.commands.shared.output import FINDING, USAGE, JsonOption, align_columns, fail, print_json
from fivenines.commands.shared.progress import spinner
from fivenines.config import Config
from fivenines.config.check_locations import check_locations, endpoint_locations
from fivenines.config.origin import NO_COMPONENT, Purpose
from fivenines.embedded.reserved_names import hidden_modules
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.similar_names import similar_names

RETRY_SECONDS = 2.0
WRITING_RETRY_SECONDS = 20.0
"""A check that may change data is repeated less often."""
PROGRESS_SECONDS = 10.0
_UNFINISHED = Case("fivenines", "fivenines test", SETUP, "The command did not finish. Its output says why.")


def run_tests(
    services: Annotated[list[str] | None, names_argument("SERVICE", "Default: all.")] = None,
    config: ConfigOption = None,
    wait: Annotated[Duration | None, duration_option("--wait", "Repeat failing checks for up to this long.")] = None,
    junit: Annotated[Path | None, typer.Option("--junit", metavar="FILE", help="Also write JUnit XML.")] = None,
    as_json: JsonOption = False,
) -> None:
    """Run the checks once, without recording or notifying.

    Exit status 0 if all pass, 1 if one fails, and 2 for a wrong setup, an unknown service or nothing to test.

    Example: fivenines test shop --wait 2m --junit checks.xml
    """
    _write_junit(junit, [_UNFINISHED])  # an earlier run's report must not pass for this one's
    wait_seconds = 0.0 if wait is None else wait.seconds()
    loaded, chosen, skipped = _load(config, services or ())
    print_warnings([*loaded.origin.file_warnings, *hidden_modules(chosen.checks)])
    results = asyncio.run(run_until_passing(loaded, chosen, wait_seconds))
    cases = [*_cases(results, chosen), *skipped]
    count = Counter(case.label for case in cases)
    status = 0
    if count[SETUP]:
        status = USAGE
    elif count[FAILS]:
        status = FINDING
    if as_json:
        tested = {key: value for key, value in results.as_json().items() if key in ("checks", "endpoints")}
        left_out = [{"name": case.name, "detail": case.message} for case in skipped]
        print_json({"ok": status == 0, **tested, "skipped": left_out})
    else:
        rows = [*results.rows(), *((SKIPPED, case.name, "", case.message) for case in skipped)]
        typer.echo("\n".join(align_columns(rows)))
        typer.echo(f"{count[OK] + count[WARNING]} passed, {count[FAILS]} failed, {count[SETUP] + len(skipped)} not run")
    _write_junit(junit, cases)
    raise typer.Exit(status)


def _service_of(target: Kind | EndpointConfig) -> str:
    return target.service or target.name


def _targets(canary: CanarySection) -> list[Kind | EndpointConfig]:
    return [*canary.checks, *canary.endpoints]


def _load(path: Path | None, named: Collection[str]) -> tuple[Config, CanarySection, list[Case]]:
    """Return the configuration, the checks and endpoints to test, and a case for each that is skipped.

    ``named`` has the services on the command line; none means all. Only the variables of those services must be set.
    """
    # The file is loaded twice. The first load shows where each service is written, so that the second can do without
    # the variables of the services that are not tested.
    outline = load_config_or_exit(path, purpose=NO_COMPONENT)
    tree = outline.origin.tree
    owners = [_service_of(target) for target in _targets(outline.canary)]
    known = dict.fromkeys((*outline.cfa.inventory.services, *owners))
    if not known:
        fail("fivenines test: there are no services to test; add some to fivenines.yaml, or name a file with --config")
    for name in named:
        if name not in known:
            choices = ", ".join(similar_names(name, known) or known)
            fail(f"fivenines test: there is no service {name!r}; choose from: {shorten(choices, 200)}")
    wanted = dict.fromkeys(named) or known
    # Each place is a path of keys in the file. ``owners`` is in the same order: first the checks, then the endpoints.
    places = zip(owners, (*check_locations(tree), *endpoint_locations(tree)), strict=False)
    unused = {place for name, place in places if name not in wanted}
    unused |= {("services", name) for name in known if name not in wanted}
    config = load_config_or_exit(path, purpose=Purpose(("canary",), unused=unused))
    checks = tuple(check for check in config.canary.checks if _service_of(check) in wanted)
    endpoints = tuple(endpoint for endpoint in config.canary.endpoints if _service_of(endpoint) in wanted)
    everywhere = config.canary.model_copy(update={"checks": checks, "endpoints": endpoints}) if named else config.canary
    # Keep only what runs from this machine's locations.
    here = everywhere.share_of(*config.own_zones)
    skipped = [Case(name, name, SKIPPED, "has no check; give it a url") for name in wanted if name not in owners]
    for target in _targets(everywhere):
        if not any(map(target.runs_at, config.own_zones)):
            reason = f"runs elsewhere; add {config.own_zones[0]} to its `from`"
            skipped.append(Case(_service_of(target), target.name, SKIPPED, reason))
    tested = set(map(_service_of, _targets(here)))
    if not tested or not tested.issuperset(named):
        reasons = (f"\n  {case.name} {case.message}" for case in skipped if case.service not in tested)
        fail(f"fivenines test: a service has nothing to test here:{''.join(reasons)}")
    return config, here, skipped


async def run_until_passing(config: Config, chosen: CanarySection, wait_seconds: float) -> PreflightResults:
    """Return the latest results once each check has passed, one cannot run, or ``wait_seconds`` are over.

    Each round repeats the checks that have not passed yet, and looks up all DynamoDB tables. Checks that may write data
    take part in a round only every ``WRITING_RETRY_SECONDS``, and in the last one.
    """
    now = asyncio.get_running_loop().time
    deadline = now() + wait_seconds
    next_write_at = next_progress_at = now()
    latest: dict[str, list[CheckResult]] = {}
    failing = list(chosen.checks)
    while True:
        is_last = now() >= deadline
        is_writing_round = is_last or now() >= next_write_at
        due = [check for check in failing if is_writing_round or not check.may_write]
        with spinner("running the checks"):
            probed, tables = await asyncio.gather(run_configured_checks(config, due), check_tables(chosen))
        if is_writing_round:
            next_write_at = now() + WRITING_RETRY_SECONDS
        latest |= {check.name: [] for check in due}  # a check has one result for each of its addresses
        for result in probed:
            latest[result.check.name].append(result)
        failing = [check for check in failing if any(result.label == FAILS for result in latest[check.name])]
        awaited = [*(check.name for check in failing), *(table.endpoint for table in tables if table.error)]
        left = deadline - now()
        # After the deadline, stop only after a round that included the checks that write, so that each gets a last try.
        if not awaited or (is_writing_round and left <= 0) or any(result.label == SETUP for result in probed):
            return PreflightResults([result for results in latest.values() for result in results], tables)
        if now() >= next_progress_at and left > 0:
            typer.echo(f"Waiting up to {left:.0f} s for {shorten(', '.join(awaited), 200)}", err=True)
            next_progress_at = now() + PROGRESS_SECONDS
        await asyncio.sleep(min(RETRY_SECONDS, left))


def _cases(results: PreflightResults, chosen: CanarySection) -> Iterator[Case]:
    for result in results.checks:
        name = f"{result.check.name} at {result.address}" if result.address else result.check.name
        yield Case(_service_of(result.check), name, result.label, result.problem, result.total_ms / 1000)
    services = {endpoint.name: _service_of(endpoint) for endpoint in chosen.endpoints}
    for table in results.tables:
        yield Case(services[table.endpoint], table.endpoint, FAILS if table.error else OK, table.error or "")


def _write_junit(path: Path | None, cases: list[Case]) -> None:
    if path is None:
        return
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(junit_xml(cases))
    except OSError as error:
        fail(f"fivenines test: {path} cannot be written ({error.strerror}): name another file with --junit")
