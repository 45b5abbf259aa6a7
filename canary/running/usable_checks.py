"""Set aside the checks that this machine cannot run, so that one missing file stops no other check (shell)."""

from typing import NamedTuple, cast

from canary.client.tls import tls_context
from canary.config import CanaryConfig
from canary.config.tables import tables
from canary.kinds.kind import Kind, NotPermitted
from canary.running.dynamodb_wiring import load_access_key
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.canary_report import UnusableCheck

RETRY_SECONDS = 30.0
"""How often a canary looks again for what a check lacks."""


class UsableChecks(NamedTuple):
    """The settings with only the checks that can run, and the reasons why the others cannot."""

    config: CanaryConfig
    unusable: tuple[UnusableCheck, ...]


def usable_checks(config: CanaryConfig) -> UsableChecks:
    """Leave out the checks and DynamoDB endpoints that lack a file, a script or a driver. It blocks while loading them."""
    # A check without a permission does run. Each of its probes then reports that it has no result.
    problems = {check.name: setup_problem(cast("Kind", check), permissions=False) for check in config.checks}
    problems |= _endpoint_problems(config)
    checks = tuple(check for check in config.checks if not problems[check.name])
    endpoints = tuple(endpoint for endpoint in config.endpoints if endpoint.name not in problems)
    unusable = tuple(
        UnusableCheck(check=name, reason="cannot_prepare", detail=problem)
        for name, problem in problems.items()
        if problem
    )
    return UsableChecks(config.model_copy(update={"checks": checks, "endpoints": endpoints}), unusable)


def setup_problem(check: Kind, *, permissions: bool = True) -> str:
    """Return the file, library or permission that the check lacks here, with the remedy; empty if it can run."""
    try:
        check.prepare()
    except (OSError, ValueError) as error:
        if permissions or not isinstance(error, NotPermitted):
            return without_secrets(str(error))
    return ""


def _endpoint_problems(config: CanaryConfig) -> dict[str, str]:
    """Return the cause for each DynamoDB endpoint whose access key or ``ca_file`` cannot be loaded here, by its name."""
    problems = {}
    for table in tables(config):
        try:
            load_access_key(table)
            tls_context(str(config.ca_file) if config.ca_file else None)
        except (OSError, ValueError) as error:
            for endpoint in table.endpoints:
                problems[endpoint.name] = without_secrets(str(error))
    return problems
