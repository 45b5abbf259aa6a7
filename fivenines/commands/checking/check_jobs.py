"""Check the tokens of jobs and say how to ping, for ``fivenines config check --ask`` and ``up`` (shell).

No ping is sent, because it would count as a run of the job.
"""

import shlex
from pathlib import Path
from typing import NamedTuple

from cfa.api.ping_tokens import token_problems
from fivenines.config import Config
from fivenines_core.model.listening import listener_url

MAX_LISTED = 5


class JobCheckResult(NamedTuple):
    """One job: its ``schedule``, the ``command`` that pings without showing the token, and any token ``error``."""

    name: str
    schedule: str
    command: str
    error: str | None


def check_jobs(config: Config) -> list[JobCheckResult]:
    """Return a result for each job."""
    errors = token_problems(config.cfa.jobs)
    return [
        JobCheckResult(
            name,
            job.schedule(config.cfa.time_zone).description,
            f"curl -fsS --retry 5 --retry-connrefused {'-X POST ' if job.methods else ''}"
            f"{console_url(config).rstrip('/')}/ping/{_token_placeholder(job.token_file)}",
            errors.get(name),
        )
        for name, job in config.cfa.jobs.items()
    ]


def console_url(config: Config) -> str:
    """Return the console's address as ``up`` resolves it: ``cfa.console_url``, or else the console's host and port."""
    is_default = config.cfa.console_url == type(config.cfa)().console_url
    return listener_url(config.console.host, config.console.port) if is_default else config.cfa.console_url


def _token_placeholder(file: Path | None) -> str:
    return "TOKEN" if file is None else f"$(cat {shlex.quote(str(file))})"


def welcome_lines(config: Config) -> list[str]:
    """Return the lines with which ``up`` says how its first few jobs ping, and which cannot."""
    jobs = sorted(check_jobs(config), key=lambda job: job.error is None)  # those with an error come first
    lines = []
    for job in jobs[:MAX_LISTED]:
        lines.append(f"{job.name}: cannot ping: {job.error}" if job.error else f"{job.name}: {job.command}")
    if len(jobs) > MAX_LISTED:
        lines.append(f"and {len(jobs) - MAX_LISTED} more jobs")
    return [f"  {'Ping' if number == 0 else '':<10}{line}" for number, line in enumerate(lines)]
