"""Run a joined canary: apply each assignment of the centre, and keep a copy for the next start (shell)."""

import asyncio
import contextlib
import math
from collections.abc import Callable, Mapping
from pathlib import Path
from time import monotonic

from prometheus_client import CollectorRegistry

from canary.joining.announcements import describe_change, describe_clock
from canary.joining.centre import Centre
from canary.joining.folder import JoinedFolder, JoinError, LastContact, Membership, Status
from canary.joining.health_port import HealthPort
from canary.joining.host import JoinedHost
from canary.joining.permissions import Permissions
from canary.joining.settings import AppliedAssignment, apply_assignment
from canary.reporting.metrics import Metrics
from canary.schedule.plan import Host
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire.assignment import Assignment

FIRST_CONTACT_SECONDS = 3.0
"""How long a start waits for the centre's time and assignment before it relies on the saved ones."""
RETRY_SECONDS = 30.0
"""How often an assignment is prepared again while a check lacks something that may have been installed since."""
WRONG_CLOCK_SECONDS = 5.0


def permissions_of(membership: Membership, folder: JoinedFolder) -> Permissions:
    """Return what the centre may make this canary do. Raises ``ValueError`` for a malformed option."""
    token_files = [Path(membership.token_file)] if membership.token_file else []
    return Permissions(
        commands=membership.commands,
        python_modules=membership.python_modules,
        any_command=membership.any_command,
        secrets=membership.secrets,
        private_paths=(folder.path, *token_files),
    )


class JoinedCanary:
    """The canary of a folder, which the caller has locked. ``say`` prints a line for its operator."""

    def __init__(
        self, folder: JoinedFolder, membership: Membership, environ: Mapping[str, str], say: Callable[[str], None]
    ) -> None:
        self._folder, self._membership, self._environ, self._say = folder, membership, environ, say
        self._permissions = permissions_of(membership, folder)
        self._saved = folder.last_contact()
        self._centre = Centre(membership, self._saved, environ, say)
        self._metrics = Metrics(CollectorRegistry())
        self._probing: JoinedHost | None = None
        self._digest: str | None = None
        """The digest of the last assignment that was tried, whether or not it could be applied."""
        self._retry_at = math.inf
        """The monotonic time at which to try that assignment again. It is infinite if that could not help."""
        self._status = Status()
        self._last_save_worked = True

    async def run(self) -> None:
        """Run until cancelled. Raises :class:`JoinError`, perhaps in a group, once the centre refuses the token."""
        centre = self._centre
        with contextlib.suppress(OSError):
            self._folder.save_status(self._status)
        async with self._serving_health(), asyncio.TaskGroup() as group:
            group.create_task(centre.run())
            await self._wait_for_change(FIRST_CONTACT_SECONDS)
            while centre.refusal is None:
                assignment = centre.offers.chosen
                if assignment is not None and (assignment.digest != self._digest or monotonic() >= self._retry_at):
                    await self._apply(assignment, group)
                if self._probing is not None:
                    self._probing.use_new_gateways()
                self._save()
                await self._wait_for_change(1.0)
            message = f"{centre.refusal}\nThis canary has stopped probing. Join again with a new token."
            with contextlib.suppress(OSError):
                self._folder.save_last_contact(LastContact())  # or it would probe again when the centre is away
                self._folder.save_status(Status(location=self._status.location, problem=str(centre.refusal)))
            raise JoinError(message)

    async def _wait_for_change(self, seconds: float) -> None:
        await wait_at_most(seconds, self._centre.changed.wait())
        self._centre.changed.clear()

    def _serving_health(self) -> contextlib.AbstractAsyncContextManager[None]:
        port = HealthPort(self._metrics_page, lambda: self._probing is not None)
        return port.listening(*address) if (address := self._membership.health_address) else contextlib.nullcontext()

    def _metrics_page(self, is_own_name: bool) -> bytes:
        # The names of checks are left out if the centre's console is private, or if another site's page may be asking.
        is_private = self._probing is not None and self._probing.applied.config.inventory.is_private
        return self._metrics.page(with_names=is_own_name and not is_private)

    async def _apply(self, assignment: Assignment, group: asyncio.TaskGroup) -> None:
        """Start or change the probes. An assignment that is tried again with the same result changes nothing."""
        is_first_try = assignment.digest != self._digest
        self._digest = assignment.digest
        self._retry_at = monotonic() + RETRY_SECONDS
        old = self._probing.applied if self._probing else None
        try:
            applied = await asyncio.to_thread(apply_assignment, assignment, self._environ, self._permissions)
            is_same_assignment = old is not None and old.config.inventory.digests == applied.config.inventory.digests
            if old and is_same_assignment and old.unusable == applied.unusable:
                return
            if self._probing is not None:
                self._probing.apply(applied)
        except (OSError, ValueError) as error:
            if is_first_try:
                self._say(f"cannot apply the centre's new settings, so the checks stay as they are: {error}")
            return
        if self._probing is None:
            await self._start(applied, assignment.location, group)
        # A missing file or program may appear later. Other reasons need a new assignment or a restart.
        if not any(each.reason in ("secret_missing", "cannot_prepare") for each in applied.unusable):
            self._retry_at = math.inf
        for line in await asyncio.to_thread(describe_change, old, applied):
            self._say(line)

    async def _start(self, applied: AppliedAssignment, location: str, group: asyncio.TaskGroup) -> None:
        host = Host(self._folder.host_name(location), location, 0, is_joined=True)
        self._probing = JoinedHost(applied, host, self._centre, self._folder.spool, self._metrics)
        group.create_task(self._probing.run())
        await asyncio.sleep(0)  # let the host's task begin
        self._say(f"location {location} of {self._membership.url}, as host {host.name}")

    def _save(self) -> None:
        """Save the status and the last contact if they have changed. A full disk does not stop the probes."""
        contact, status = self._centre.last_contact(), self._current_status()
        offset, previous = status.clock_offset_seconds or 0.0, self._status.clock_offset_seconds or 0.0
        # Announce a wrong clock only when its offset has jumped, and not at every call.
        if abs(offset) > WRONG_CLOCK_SECONDS and abs(offset - previous) > WRONG_CLOCK_SECONDS:
            self._say(describe_clock(offset))
        is_new_status, self._status = status != self._status, status
        try:
            if contact.differs_from(self._saved):
                self._folder.save_last_contact(contact)
                self._saved = contact
            if is_new_status or not self._last_save_worked:
                self._folder.save_status(status)
        except OSError as error:
            if self._last_save_worked:
                self._say(f"cannot write to {self._folder.path}: {error.strerror}")
            self._last_save_worked = False
        else:
            self._last_save_worked = True

    def _current_status(self) -> Status:
        probing, problem, offset = self._probing, self._centre.problem, self._centre.clock.offset_seconds()
        if probing is None:
            return Status(connected=problem is None, problem=problem)
        config = probing.applied.config
        return Status(
            location=probing.host.zone,
            host=probing.host.name,
            connected=problem is None,
            problem=problem,
            checks=len(config.checks) + len(config.endpoints),
            unusable=probing.applied.unusable,
            queued_batches=probing.queued_batches,
            clock_offset_seconds=None if offset is None else round(offset, 1),
        )
