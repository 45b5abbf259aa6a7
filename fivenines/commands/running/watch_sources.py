"""The options ``--counters`` and ``--clients`` of ``fivenines watch``: find their settings, try and show them (shell)."""

import asyncio
import json
import re
import shlex
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NoReturn

import typer

from canary.kinds.kind import Kind
from collector.config.logs import LoggedRequests
from collector.config.selector import parse_selector
from fivenines.commands.checking.check_counters import CounterCheckResult, check_counters
from fivenines.commands.checking.check_logs import check_log, further_settings
from fivenines.commands.shared.options import FINDING, fail
from fivenines.commands.shared.progress import spinner
from fivenines.config import Config, ConfigError, parse
from fivenines.config.additions import add_to_config
from fivenines.guessing.candidates import Candidate
from fivenines.guessing.finding import ChoiceNeededError, FoundSource, NotFoundError, find_source
from fivenines.guessing.log_names import is_log, log_source
from fivenines.guessing.program import requests_in
from fivenines.guessing.unknown_programs import UNKNOWN
from fivenines.log_report.refusal.explaining import as_options
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.traffic import TrafficSource

CANDIDATES_MAX = 20
_NOT_WRITTEN = "Nothing is written. Fix that, or add --anyway to write the settings as they are."
_SIDES: dict[str, TrafficSource] = {"counters": "servers", "clients": "clients"}


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceOptions:
    """The options of ``watch`` that concern its sources of request counts.

    ``addresses`` maps "counters" and "clients" to the values of those options. ``checks`` are those of the URLs in the
    same command. ``command`` is the command line without ``--counters``, ``--clients`` and ``--total``, from which
    commands are built to suggest to the user.
    """

    addresses: dict[str, list[str]]
    total: str | None
    part: str | None
    part_pattern: str | None
    log_format: str | None
    skip: str | None
    checks: list[Kind]
    ca_file: Path | None
    anyway: bool
    command: list[str]


def source_settings(service: str, options: SourceOptions, config: Config) -> dict[str, Any]:
    """Show what each source counts, and return the settings that the service lacks. Exit if one cannot be counted."""
    try:
        _check_options(options)
        return _new_settings(service, options, config)
    except ValueError as error:
        fail(f"fivenines watch: {without_secrets(str(error), anywhere=True)}")


def _check_options(options: SourceOptions) -> None:
    has_log = any(is_log(typed) for several in options.addresses.values() for typed in several)
    if options.log_format and not has_log:
        raise ValueError("--log-format applies only to an access log")
    if options.skip and not has_log:
        raise ValueError("--skip applies only to an access log")
    if options.total and not has_log:
        parse_selector(options.total)
    if options.total and len(options.addresses) > 1:
        raise ValueError("--total is about one source; add --counters and --clients one after the other")
    if options.part_pattern and not options.part:
        raise ValueError("--part-pattern needs the label that it applies to, such as --part host")


def _new_settings(service: str, options: SourceOptions, config: Config) -> dict[str, Any]:
    """Try each source, and return the settings of the new ones under their keys, "counters" or "clients"."""
    found = {key: _find(key, options) for key in options.addresses}
    _require_the_part(options.part, list(found.values()))
    new = {}
    for key, source in found.items():
        settings = _as_literal_text(source.settings | _part_settings(source, options))
        trial_config = _parse(service, key, settings)
        existing = getattr(config.services.get(service), key, None)
        # No option of ``watch`` sets these, so a source that differs only in them counts as the same.
        ignored_keys = {"past"}
        if trial_config.collector.logs:
            ignored_keys |= {"excluded", "parts_max"}
            settings |= further_settings(trial_config.collector.logs[0])
            log = _parse(service, key, settings).collector.logs[0]  # parsed again, to include the further settings
            _try_log(source, log, config, options)
        else:
            _try_counters(source, trial_config, anyway=options.anyway)
        requested = getattr(trial_config.services[service], key)
        if existing is None:
            new[key] = settings
        elif existing.model_dump(exclude=ignored_keys) == requested.model_dump(exclude=ignored_keys):
            typer.echo(f"{service} has these {key} already.")
        else:
            # Replacing them would change what the service's past and present figures mean.
            lines = add_to_config("", {}, [], {service: {key: settings}})
            fail(f"Nothing is written: {service} has other {key} already. To replace them, write:\n\n{lines}")
    return new


def _find(key: str, options: SourceOptions) -> FoundSource:
    typed = options.addresses[key]
    if any(map(is_log, typed)):
        return log_source(typed, options.total, options.log_format, options.skip)
    try:
        with spinner("reading the metrics"):
            return asyncio.run(find_source(ListOf.WORDS.entries(typed), _SIDES[key], options.total, options.ca_file))
    except NotFoundError as error:
        fail(f"Nothing is written: {without_secrets(str(error), anywhere=True)}", FINDING)
    except ChoiceNeededError as choice:
        _offer(choice.candidates, key, options)


def _offer(candidates: list[Candidate], key: str, options: SourceOptions) -> NoReturn:
    """List the candidates, each with the command that chooses it."""
    if all(each.program.name == UNKNOWN for each in candidates):
        typer.echo("This is no known program, but these counters have a status label:")
    else:
        typer.echo("Several counters may hold the requests of this service:")
    addresses = [word for address in options.addresses[key] for word in (f"--{key}", address)]
    for candidate in candidates[:CANDIDATES_MAX]:
        title = candidate.counter if candidate.program.name == UNKNOWN else candidate.program.name
        requests = requests_in(candidate.samples)
        typer.echo(f"\n{title}: {requests:,} requests, by {candidate.program.failures.label}")
        typer.echo(f"  {shlex.join([*options.command, *addresses, '--total', candidate.selector])}")
    if len(candidates) > CANDIDATES_MAX:
        typer.echo(f"\n{len(candidates) - CANDIDATES_MAX:,} less busy ones are not listed; name yours in the same way.")
    advice = "Run the command that fits."
    if len({each.counter for each in candidates}) < len(candidates):
        advice += ' To count several together, write a pattern, such as =~"web|websecure".'
    for other in options.addresses.keys() - {key}:
        advice += f" Then add --{other} with a second command."
    fail(f"\nNothing is written. {advice}", FINDING)


def _has_label(source: FoundSource, label: str) -> bool:
    """Return whether the source may have the label. The labels of a log or of pushed metrics are not known here."""
    return source.labels is None or label in source.labels


def _require_the_part(part: str | None, sources: list[FoundSource]) -> None:
    if part and not any(_has_label(source, part) for source in sources):
        first = sources[0]
        labels = ", ".join(sorted(first.labels or ()))
        fail(
            f"Nothing is written: {first.counter} has no label {part}; it has {labels}.\n"
            f"For {first.program}, the tenant is {first.tenant}.",
            FINDING,
        )


def _part_settings(source: FoundSource, options: SourceOptions) -> dict[str, str]:
    """Return the settings for parts. Of two sources, often only one knows the tenant."""
    if not options.part or not _has_label(source, options.part):
        return {}
    part = options.part.replace("-", "_") if "log" in source.settings else options.part  # X-Tenant is read as X_Tenant
    if options.part_pattern:
        return {"part": part, "part_pattern": options.part_pattern}
    return {"part": part}


def _as_literal_text(settings: dict[str, Any]) -> dict[str, Any]:
    """Keep a label's value from being read as a reference to an environment variable."""
    return {key: value.replace("${", "$${") if isinstance(value, str) else value for key, value in settings.items()}


def _parse(service: str, key: str, settings: dict[str, Any]) -> Config:
    """Return a configuration with this source alone. Errors lose their line and key, since the user wrote no file."""
    try:
        return parse(json.dumps({"services": {service: {key: settings}}}), "")
    except ConfigError as error:
        raise ValueError(re.sub(r"(?m)^\S+ services\S+ ", "", str(error))) from None


def _try_log(source: FoundSource, log: LoggedRequests, config: Config, options: SourceOptions) -> None:
    """Judge a log's newest lines as the collector will, and show the result."""
    if log.files:
        with spinner("reading the log"):
            result = check_log(log, config, options.checks, as_options)
        message = "\n".join([result.message, *result.for_terminal])
        if result.problem and not options.anyway:
            fail(f"fivenines watch: {message}\n{_NOT_WRITTEN}", FINDING)
        typer.echo(f"Warning: {message}" if result.problem else f"Found {message}")
        if result.breakdown:
            typer.echo("\n".join(f"  {line}" for line in result.breakdown.lines()))
        for line in result.route_lines:
            typer.echo(f"  {line}")
        for doubt in result.doubts:
            typer.echo(f"Warning: {doubt}")
    else:
        typer.echo("`fivenines config check --ask` shows where to push the lines, and what has arrived.")
    typer.echo(f"Cannot see: {source.cannot_see}.")


def _try_counters(source: FoundSource, trial_config: Config, *, anyway: bool) -> None:
    """Read a source as the collector will, and show the result."""
    with spinner("trying the settings"):
        results = asyncio.run(check_counters(trial_config.collector))
    if results:
        typer.echo("\n".join(_describe(source, results)))
    else:
        typer.echo(f"{source.program}: {source.counter}")
        typer.echo("  `fivenines config check --ask` shows where to push the metrics, and what has arrived.")
    typer.echo(f"Cannot see: {source.cannot_see}.")
    if results and all(result.problem for result in results) and not anyway:
        fail(_NOT_WRITTEN, FINDING)


def _describe(source: FoundSource, results: list[CounterCheckResult]) -> list[str]:
    read = [result for result in results if not result.problem]
    summary = (
        read[0].message if len(read) == len(results) == 1 else f"{len(read)} of {len(results)} servers can be read"
    )
    statuses = StatusCounts.summed([result.breakdown for result in read if result.breakdown])
    doubts = dict.fromkeys(doubt for result in read for doubt in result.doubts)
    return [
        f"Found {source.program}: {source.counter}, {summary}",
        *(f"  {line}" for line in statuses.lines()),
        *(f"Warning: {result.server}: {result.message}" for result in results if result.problem),
        *(f"Warning: {doubt}" for doubt in doubts),
    ]
