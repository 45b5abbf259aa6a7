"""Turn an assignment into the settings of a joined canary (shell)."""

from collections.abc import Mapping
from dataclasses import dataclass

from canary.config import CanaryConfig
from canary.joining.permissions import Permissions
from canary.kinds.registry import CanarySection
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.assignment import Assignment
from fivenines_core.wire.fleet import UnusableCheck


@dataclass(frozen=True, slots=True)
class AppliedAssignment:
    """The checks that can run here, and those that cannot.

    ``config`` has the location as its only zone, one host, and the digest in ``inventory.digests``. Its collectors,
    spool and admin port are the defaults, for the caller to replace. It may have no checks at all.
    """

    config: CanaryConfig
    unusable: tuple[UnusableCheck, ...] = ()


def apply_assignment(assignment: Assignment, environ: Mapping[str, str], permissions: Permissions) -> AppliedAssignment:
    """Validate and prepare each check alone. It blocks on files and imports."""
    inventory = Inventory(locations=(assignment.location,), digests={assignment.location: assignment.digest})
    own = {"zones": (assignment.location,), "hosts_per_zone": 1, "inventory": inventory}
    checks = [check for check in assignment.settings["checks"] if check["kind"] not in ("command", "python")]
    return AppliedAssignment(CanarySection.model_validate(own | {"checks": checks}))
