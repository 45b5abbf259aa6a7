"""Turn an assignment into the settings of a joined canary (shell).

Each check is validated, permitted and prepared alone, in that order, so that one bad check never stops the others.

Besides checks and DynamoDB endpoints, an assignment has two *groups* of settings from the ``canary`` section. Every
check and endpoint depends on the group ``general``, and only the endpoints depend on ``dynamodb``.
"""

import os
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

import msgspec
from pydantic import BaseModel

from canary.client.tls import tls_context
from canary.config import CanaryConfig, EndpointConfig, PathHop
from canary.config.secret_files import renewed_secret
from canary.config.share import SETTING_GROUPS, Share
from canary.config.tables import tables
from canary.joining.entries import EntryReader, Unusable, too_old
from canary.joining.permissions import Permissions
from canary.kinds.kind import Kind
from canary.kinds.registry import CanarySection
from canary.running.dynamodb_wiring import load_access_key
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.model.settings import walk
from fivenines_core.wire.assignment import Assignment
from fivenines_core.wire.canary_report import UnusableCheck

UNREADABLE = "unreadable"
"""The digest of an assignment that this version cannot decode. It matches no other, so the centre opens a ticket."""


@dataclass(frozen=True, slots=True)
class AppliedAssignment:
    """The checks that can run here, and those that cannot.

    ``config`` has the location as its only zone, one host, and the digest in ``inventory.digests``. Its collectors,
    spool and admin port are the defaults, for the caller to replace. It may have no checks at all.
    """

    config: CanaryConfig
    unusable: tuple[UnusableCheck, ...] = ()


def apply_assignment(assignment: Assignment, environ: Mapping[str, str], permissions: Permissions) -> AppliedAssignment:
    """Return what this canary is to run. It blocks on files and imports. A bad check is listed as unusable."""
    builder, digest = _Builder(environ, permissions), assignment.digest
    try:
        share = msgspec.convert(assignment.settings, Share)
    except msgspec.ValidationError:
        share, digest = Share(), UNREADABLE
        builder.unusable.append(
            UnusableCheck(check="*", reason="canary_too_old", detail=str(too_old("its assignment")))
        )
    builder.read_group("general", share, dependents=[*share.checks, *share.endpoints])
    builder.read_group("dynamodb", share, dependents=[*share.endpoints])
    checks = tuple(builder.usable(share.checks, builder.check))
    endpoints = tuple(builder.usable(share.endpoints, builder.endpoint))
    # An address with a known zone is listed as a router of its own, so that its results are attributed to that zone.
    hops = (
        PathHop(address=address, router=address, zone=zone) for address, zone in (share.zones | builder.zones).items()
    )
    services = {
        name: MonitoredService(name=name, **msgspec.structs.asdict(timing)) for name, timing in share.services.items()
    }
    location = assignment.location
    own: dict[str, Any] = {
        "zones": (location,),
        "hosts_per_zone": 1,
        "checks": checks,
        "endpoints": endpoints,
        "path_hops": (*builder.settings.get("path_hops", ()), *hops),
        "inventory": Inventory(
            services, locations=(location,), joined=(location,), digests={location: digest}, is_private=share.is_private
        ),
    }
    return AppliedAssignment(CanarySection.model_construct(**builder.settings | own), tuple(builder.unusable))


class _Builder:
    """Collects the ``settings`` and address ``zones`` of one assignment, and the checks that are ``unusable``."""

    def __init__(self, environ: Mapping[str, str], permissions: Permissions) -> None:
        self._environ = environ
        self._permissions = permissions
        self._decided: set[str] = set()
        """The names of the checks and endpoints that are already known to be usable or unusable."""
        self.settings: dict[str, Any] = {}
        self.zones: dict[str, str] = {}
        self.unusable: list[UnusableCheck] = []

    def read_group(self, name: str, share: Share, dependents: list[str]) -> None:
        """Add a group's settings. If that fails, the checks that depend on it are unusable."""
        reader = EntryReader(share.groups.get(name, {}), self._environ, self._permissions)
        try:
            settings = reader.group(SETTING_GROUPS[name])
            self._prepare(CanaryConfig.model_construct(**settings), partial(_load_dynamodb_files, settings))
        except Exception as error:  # noqa: BLE001 -- reported for each check
            self._mark_unusable(dependents, *reader.explain(error))
        else:
            self.settings |= settings

    def usable[Target](self, entries: dict[str, Any], build: Callable[[EntryReader, str], Target]) -> Iterator[Target]:
        """Yield the checks or endpoints that can run."""
        for name, encoded in entries.items():
            if name in self._decided:
                continue
            reader = EntryReader(encoded, self._environ, self._permissions)
            try:
                target = build(reader, name)
            except (Exception, SystemExit) as error:  # noqa: BLE001 -- an entry point may raise anything on import
                self._mark_unusable([name], *reader.explain(error))
            else:
                self._decided.add(name)
                self.zones |= reader.zones
                yield target

    def check(self, reader: EntryReader, name: str) -> Kind:
        """Return a check that is allowed and prepared."""
        check = self._permissions.allowed(reader.check(name))
        self._prepare(check, check.prepare)
        return check

    def endpoint(self, reader: EntryReader, name: str) -> EndpointConfig:
        """Return an endpoint whose access key can be loaded."""
        endpoint = reader.endpoint(name)
        (table,) = tables(CanaryConfig().model_copy(update=self.settings | {"endpoints": (endpoint,)}))
        if table.key.use_sdk_lookup or not table.key.is_explicit:  # it would sign with this machine's own AWS key
            self._permissions.require_variable("AWS_SECRET_ACCESS_KEY")
        self._prepare(endpoint, partial(load_access_key, table))
        return endpoint

    def _prepare(self, settings: BaseModel, load: Callable[[], object]) -> None:
        """Verify that the files in the settings may be read, and then call ``load``.

        If that fails while one of the files is missing, unreadable or empty, the failure is put down to that file.
        """
        files = [setting.file for setting in walk(settings) if setting.file]
        for file in files:
            self._permissions.require_readable(file)
        try:
            load()
        except (OSError, ValueError) as error:
            if any(not os.access(file, os.R_OK) or not file.stat().st_size for file in files):
                raise Unusable("secret_missing", str(error)) from error
            raise

    def _mark_unusable(self, names: list[str], reason: str, detail: str) -> None:
        self.unusable += [
            UnusableCheck(check=name, reason=reason, detail=detail) for name in names if name not in self._decided
        ]
        self._decided.update(names)


def _load_dynamodb_files(settings: dict[str, Any]) -> None:
    """Load the files that the canary process opens when it starts."""
    renewed_secret(settings.get("secret_access_key_file"), "secret_access_key_file")
    if ca_file := settings.get("ca_file"):
        tls_context(str(ca_file))
