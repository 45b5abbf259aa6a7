"""Set aside the checks that this machine cannot run, so that one missing file stops no other check (shell)."""

import contextlib
from typing import NamedTuple, cast

from canary.config import CanaryConfig
from canary.kinds.kind import Kind, NotPermitted
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.canary_report import UnusableCheck

RETRY_SECONDS = 30.0
"""How often a canary looks again for what a check lacks."""


class UsableChecks(NamedTuple):
    """The settings with only the checks that can run, and the reasons why the others cannot."""

    config: CanaryConfig
    unusable: tuple[UnusableCheck, ...]


def usable_checks(config: CanaryConfig) -> UsableChecks:
    """Prepare each check, and leave out those that lack a file, a script or a driver. It blocks on files and imports."""
    usable = []
    unusable = []
    for check in config.checks:
        try:
            # A check without a permission does run. Each of its probes then reports that it has no result.
            with contextlib.suppress(NotPermitted):
                cast("Kind", check).prepare()
        except (OSError, ValueError) as error:
            detail = without_secrets(str(error))
            unusable.append(UnusableCheck(check=check.name, reason="cannot_prepare", detail=detail))
        else:
            usable.append(check)
    return UsableChecks(config.model_copy(update={"checks": tuple(usable)}), tuple(unusable))
