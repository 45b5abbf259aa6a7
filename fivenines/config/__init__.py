"""Load and validate ``fivenines.yaml``, the one configuration file of all components.

Every setting has a working default, so the file is optional. Loading reads files; the models do no other I/O. An error
names the file, the line, the key and the valid values. The section ``cfa`` configures the alarm engine, and
``cluster`` the bundled demo store.

:func:`parse` merges the included files, expands the shorthand and validates the models. It then adds what users do not
write, above all the *inventory*: the list of all services with their checks and locations. Last, it looks for errors
and warnings that involve several sections.

A *saved configuration* is the ``resolved.json`` that ``fivenines up`` writes. It is loaded in the same way, but its
shorthand is already expanded, and it has the derived values.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Self

import msgspec
from pydantic import ConfigDict, Field, PrivateAttr, ValidationError
from pydantic.json_schema import SkipJsonSchema

from canary.config import CanaryConfig
from canary.kinds.registry import KINDS, CanarySection
from cfa.config import CfaConfig
from cfa.config.slow import check_latency_limit
from cfa.config.supplier import Supplier
from cluster.config import ClusterConfig
from collector.config import CollectorConfig, VerdictRule
from collector.config.gateway import GatewayConfig
from collector.gateway.declared import declared_names
from collector.gateway.folder import GatewayFolder
from dashboards.config import ConsoleConfig, GrafanaConfig
from fivenines.config.backup import Backup
from fivenines.config.capacity import capacity_problem
from fivenines.config.check_locations import check_locations, endpoint_locations
from fivenines.config.counters import shared_host_problems, shared_name_problems
from fivenines.config.customer_checks import customer_problems, customer_warnings
from fivenines.config.customer_mail import CustomerMail
from fivenines.config.customers import Customers, ShortSupplier, build_customers, names_of
from fivenines.config.discover import Discover, DiscoveredService, KubernetesEntry
from fivenines.config.discovery_teams import discovery_teams
from fivenines.config.doubts import doubts
from fivenines.config.editor_schema import with_shorthand, with_variables
from fivenines.config.groups import group_problems, group_warnings, with_members_of_groups
from fivenines.config.includes import EXTENSION_PREFIX
from fivenines.config.inventory import alert_problems, build_inventory, probed_paths, uptime_problems
from fivenines.config.location_doubts import unknown_locations, unreachable_quorums, withheld_check
from fivenines.config.misfits import misfit_settings, objectives_of_parts, unrouted_services
from fivenines.config.origin import EVERYTHING, Origin, Purpose
from fivenines.config.own_names import own_names
from fivenines.config.public_services import public_problems, public_warnings, with_public_groups
from fivenines.config.renames import RENAMES_FILE, current_names, was_problems
from fivenines.config.report import report_problems, report_warnings
from fivenines.config.sample_traffic import TrafficConfig
from fivenines.config.services import Service
from fivenines.config.shares import EntryCache, Shares
from fivenines.config.shorthand import Watched, expand_shorthand, team_problems, values_for_services
from fivenines.config.sla_sources import sample_warnings, source_problems
from fivenines.config.slas import Slas
from fivenines.config.source import MergedFiles
from fivenines.config.status_pages import StatusPages, page_problems, page_warnings, with_reason_against_groups
from fivenines.config.status_url import StatusUrl, status_url_warnings
from fivenines.config.unfilled import Unfilled, find_unfilled
from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR
from fivenines_core.io.encodings import FileError
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.io.text_file import read_text_file
from fivenines_core.io.validation_errors import explain_errors, format_error_list, locate
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.io.yaml_values import with_units
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.kept_slots import kept_share
from fivenines_core.model.listening import listener_url
from fivenines_core.model.masking import Secret, register_secrets
from fivenines_core.model.resources import owner_of
from fivenines_core.model.settings import Folder, Holds, NeededBy, Reload
from fivenines_core.model.status_page import StatusPage
lazy from cfa.config.openslo import annotation_warnings, parse_objectives

# Pydantic builds a model's schema on first use. If the schema of each kind of check is built first, the three models
# that hold checks share it, which saves 1 MB.
for _kind in KINDS.values():
    _kind.model_rebuild()
Service.model_rebuild()  # likewise, or its schema is built for both ``Watched`` and ``Config``


class Config(Watched):
    """The complete configuration. ``services`` and ``notify`` are shorthand for settings in the other sections."""

    model_config = ConfigDict(json_schema_extra={"patternProperties": {f"^{EXTENSION_PREFIX}": {}}})

    include: Annotated[str | tuple[str, ...], Holds.PUBLIC] = Field(
        (),
        exclude=True,  # the files are merged before validation
        description="More configuration files to read, such as services.d/*.yaml, relative to this file.",
    )
    state_dir: Annotated[Folder, Reload.REFUSED] = Field(
        DEFAULT_STATE_DIR,
        description="The directory in which `fivenines up` keeps data, logs, certificates and secrets.",
    )
    allowed_hosts: Annotated[tuple[str, ...], ListOf.WORDS, Holds.PUBLIC] = Field(
        (),
        description="Further host names under which components may be read without a token, such as mon.example.org "
        "or *.example.org. IP addresses, the machine's own name and the names in the components' URLs need no entry.",
    )
    backup: Annotated[Backup | None, NeededBy.BACKUP] = Field(
        None, description="The folder or bucket to which `fivenines up` or the collector writes backups, and how often."
    )
    discover: Annotated[Discover | None, NeededBy.PROBES] = Field(
        None, description="The Kubernetes clusters whose hosts `fivenines up` watches besides the services."
    )
    status_pages: StatusPages = Field(
        {}, description="A status page for each customer, by name. Each is served at /status/for/NAME."
    )
    status_url: Annotated[StatusUrl | None, NeededBy.STATUS_PAGES] = Field(
        None,
        description="The address at which customers reach the status pages, such as https://status.example.org. "
        "With a mail server, it lets them subscribe.",
    )
    status_page_url: Annotated[StatusUrl | None, NeededBy.STATUS_PAGES] = Field(
        None,
        description="The main status page's own address, if a proxy publishes it without /status, such as "
        "https://status.example.org. With a mail server, it lets customers subscribe.",
    )
    slas: Annotated[Slas, Holds.PUBLIC] = Field(
        {}, description="The contracts that customers have, by name, each with its target and credits."
    )
    customers: Annotated[Customers, Holds.PUBLIC] = Field(
        {}, description="The customers by name, or a CSV file with a row for each, relative to this file."
    )
    supplier: Annotated[ShortSupplier, NeededBy.STATUS_PAGES] = Field(
        Supplier(),
        description="Your company on customers' reports: its name, or its name, logo_file, contact and note.",
    )
    customer_mail: Annotated[CustomerMail, NeededBy.NOTIFICATIONS] = Field(
        CustomerMail(), description="The server, the sender and the rate of mail to customers and subscribers."
    )
    cluster: Annotated[ClusterConfig, Reload.REFUSED, NeededBy.CLUSTER] = ClusterConfig()
    canary: Annotated[CanarySection, NeededBy.CANARY] = CanarySection()
    collector: Annotated[CollectorConfig, NeededBy.COLLECTOR] = CollectorConfig()
    gateway: Annotated[GatewayConfig, NeededBy.GATEWAY] = GatewayConfig()
    cfa: Annotated[CfaConfig, NeededBy.ENGINE] = CfaConfig()
    console: Annotated[ConsoleConfig, NeededBy.CONSOLE] = ConsoleConfig()
    grafana: Annotated[GrafanaConfig, NeededBy.GRAFANA] = GrafanaConfig()
    traffic: Annotated[TrafficConfig, NeededBy.TRAFFIC] = TrafficConfig()
    joined_locations: SkipJsonSchema[tuple[str, ...]] = ()
    """The locations that `fivenines locations add` has registered. Users do not write it."""
    unfilled: SkipJsonSchema[Unfilled] = Unfilled()
    """The settings with a ``${VARIABLE}`` or ``~``, as written, so that a joined canary can fill them in itself.

    It is derived when the file is loaded, and written only in ``resolved.json``.
    """

    _origin: Origin = PrivateAttr(Origin())
    _share_entries: EntryCache = PrivateAttr(default_factory=EntryCache)
    _values_for_services: dict[str, Any] = PrivateAttr(default_factory=dict)
    """With ``discover``, the file's values that are needed to expand further services."""

    @property
    def origin(self) -> Origin:
        """The files and variables that this configuration was read from, and the warnings about them."""
        return self._origin

    @property
    def is_demo(self) -> bool:
        """True if it names nothing of the user's own to watch, so that ``up`` runs the demo."""
        return not self.services and self.discover is None

    @property
    def discovery_entries(self) -> tuple[KubernetesEntry, ...]:
        """The entries of ``discover``."""
        return self.discover.kubernetes if self.discover else ()

    def with_discovered(self, discovered: Mapping[str, DiscoveredService]) -> Self:
        """Return a copy with these services added, as if the file had them. No file is read again."""
        services = self._values_for_services.get("services", {}) | {
            name: service.settings for name, service in discovered.items()
        }
        values = expand_shorthand(self._values_for_services | {"services": services})
        expanded = Config.model_validate_json(json.dumps(values, default=str))
        alerts = dict(expanded.cfa.alerts.services)
        for name, service in discovered.items():
            alerts[name] = alerts[name].model_copy(update={"discovered_from": service.origins})
        objectives = {"tables": expanded.cfa.objectives.tables | self.cfa.objectives.tables}
        cfa = {key: getattr(expanded.cfa, key) for key in ("services", "routes", "escalations")}
        cfa["alerts"] = expanded.cfa.alerts.model_copy(update={"services": alerts})
        cfa["objectives"] = self.cfa.objectives.model_copy(update=objectives)
        sections = {
            "services": expanded.services,
            "canary": self.canary.model_copy(update={"checks": expanded.canary.checks}),
            "cfa": with_members_of_groups(self.cfa.model_copy(update=cfa)),
        }
        joined = self.model_copy(update=sections)
        joined._share_entries = EntryCache()  # the file's own would keep every host that was ever discovered
        return joined.with_inventory()

    def with_inventory(self) -> Self:
        """Return a copy in which each section has the inventory, or whatever else it needs from other sections.

        Call it again after changing a section.
        """
        inventory = self._build_inventory()
        customer_pages = tuple(settings.page(name, inventory.renames) for name, settings in self.status_pages.items())
        console = with_public_groups(self.console, inventory).model_copy(update={"customer_pages": customer_pages})
        cfa = self._completed_cfa(inventory, console.status_pages)
        sections = {
            "canary": self._completed_canary(inventory),
            "cfa": cfa,
            "console": self._completed_console(console, cfa),
            "collector": self._completed_collector(cfa),
        }
        return self.model_copy(update=sections)

    def _build_inventory(self) -> Inventory:
        tenants = names_of(self.customers)
        inventory = build_inventory(self.canary, self.collector, self.cfa, self.joined_locations, tenants)
        inventory = replace(
            inventory,
            is_private=self.console.private,
            sample_until=self.collector.sample_until,
            has_discovery=self.discover is not None,
            discovery_teams=discovery_teams(self.discover, self),
        )
        if self.discover and not inventory.services:  # nothing has been discovered, so nothing is probed
            inventory = replace(inventory, expects_results=False)
        shares = self.shares(inventory)
        # Without services the inventory lists no locations, but the zones may still probe DynamoDB endpoints.
        locations = inventory.locations or (self.canary.zones if inventory.endpoints else ())
        return replace(inventory, digests={name: shares.digest(name) for name in locations})

    def _completed_canary(self, inventory: Inventory) -> CanaryConfig:
        names = own_names(*self.allowed_hosts, self.canary.admin_host, *self.canary.peers.values())
        return self.canary.model_copy(update={"inventory": inventory, "own_names": names})

    def _completed_cfa(self, inventory: Inventory, status_pages: tuple[StatusPage, ...]) -> CfaConfig:
        main_page, *customer_pages = status_pages
        main_page = replace(main_page, url=self.status_page_url)
        derived = {
            "inventory": inventory,
            "customers": build_customers(self.customers, self.slas, inventory.renames),
            "supplier": self.supplier,
            # Only the console shows logos, so a new one need not restart the alarm engine.
            "status_pages": tuple(replace(page, logo_file=None) for page in (main_page, *customer_pages)),
            "status_url": self.status_url,
            # The console's name counts too: the engines of a pair have no other setting with their own machine's name.
            "own_names": own_names(*self.allowed_hosts, self.cfa.host, self.console.cfa, self.cfa.console_url),
            **self.customer_mail.engine_settings(self.cfa.mail_server),
        }
        return self.cfa.model_copy(update=derived)

    def _completed_console(self, console: ConsoleConfig, completed_cfa: CfaConfig) -> ConsoleConfig:
        derived = {
            # The status pages' URLs are left out. Those pages work under any name, and customers must see no others.
            "own_names": own_names(*self.allowed_hosts, console.host, self.cfa.console_url, *console.regions.values()),
            "proxy_url": self._console_proxy_url(),
            "supplier_logo_file": self.supplier.logo_file,
            "has_customers": bool(completed_cfa.customers),
            "has_subscriptions": completed_cfa.has_subscriptions,
            "subscribing_needs_url": completed_cfa.has_subscriptions and not (self.status_url or self.status_page_url),
        }
        return console.model_copy(update=derived)

    def _completed_collector(self, completed_cfa: CfaConfig) -> CollectorConfig:
        services = completed_cfa.inventory.services
        cfa = self.cfa
        urls = (*self.canary.collectors, cfa.collector, *cfa.more_ledgers, *cfa.feeds, cfa.counters_feed)
        derived = {
            "own_names": own_names(*self.allowed_hosts, self.collector.host, self.gateway.collector, *urls),
            "verdicts": {
                name: VerdictRule(objective=services[name].objective, time_zone=self.cfa.report_zone)
                for name in self.collector.services_with_a_past
            },
            "kept_share": kept_share([settings.sla(name) for name, settings in self.slas.items()]),
            "published_parts": completed_cfa.published_parts,
            "probed_paths": probed_paths(self.canary, completed_cfa.inventory),
        }
        return self.collector.model_copy(update=derived)

    def _console_proxy_url(self) -> str | None:
        """Return ``cfa.console_url``, from whose pages the console accepts requests, or None if it is a default.

        A default must not be trusted, because on a visitor's machine a loopback address is some other site.
        """
        defaults = (CfaConfig.model_fields["console_url"].default, listener_url(self.console.host, self.console.port))
        return None if self.cfa.console_url in defaults else self.cfa.console_url

    def shares(self, inventory: Inventory) -> Shares:
        """Return the object that works out which checks and settings each location gets (its "share")."""
        return Shares(self.canary, inventory, self.unfilled, self.state_dir, self._share_entries)

    def with_joined_locations(self, names: Iterable[str]) -> Self:
        """Return a copy with these joined locations in place of the present ones, and with its inventory rebuilt."""
        config = self.model_copy(update={"joined_locations": tuple(sorted(set(names)))}).with_inventory()
        config._origin = replace(self._origin, location_warnings=_location_warnings(config))
        return config

    @property
    def gateway_folder(self) -> GatewayFolder:
        """The folder with the registry of joined locations."""
        return GatewayFolder(self.gateway.folder(self.state_dir))

    def with_state_dir(self, state_dir: Path | None) -> Self:
        """Return a copy for the option ``--state-dir``, with the locations and renames that are recorded there."""
        if state_dir is None:
            return self
        config = with_renames(self.model_copy(update={"state_dir": state_dir}))
        names = _registered_locations(config) or ()
        is_same = names == self.joined_locations and config.collector.renamed == self.collector.renamed
        return config if is_same else config.with_joined_locations(names)

    @property
    def own_zones(self) -> tuple[str, ...]:
        """The zones whose canaries run on this machine, and so need the files and variables of their checks."""
        return (self._origin.zone,) if self._origin.zone else self.canary.zones


class ConfigError(Exception):
    """An invalid configuration. The message has one line per problem: ``file:line: key: how to fix it``."""


def default_file() -> Path | None:
    """Return the configuration file in the current directory, or None if there is none."""
    return next((path for path in DEFAULT_FILES if path.exists() or path.is_symlink()), None)


def load(path: Path | None, purpose: Purpose = EVERYTHING) -> Config:
    """Load ``path``; without a path, load the file in the current directory, or else use the defaults."""
    path = path or default_file()
    return parse(read_config_text(path), str(path), purpose) if path else Config()


def read_config_text(path: Path) -> str:
    """Read a configuration file; raise :class:`ConfigError` if that fails."""
    try:
        return read_text_file(path)
    except ValueError as error:
        raise ConfigError(str(error)) from error


def parse(text: str, name: str, purpose: Purpose = EVERYTHING) -> Config:
    """Parse and validate ``text`` as the content of the file ``name``; raise :class:`ConfigError` if it is invalid."""
    try:
        source = MergedFiles(text, name, purpose, shape_of(Config))
    except FileError as error:
        raise ConfigError(str(error)) from error
    if source.problems:
        raise ConfigError(format_error_list(source.problems))
    config = _validate(source)
    register_secrets(Secret(each.url) for each in config.cfa.destinations if each.traits.has_secret_url)
    config = _with_derived_values(config, source, purpose)
    if errors := [*_service_errors(config), *_alert_errors(config), *_latency_errors(config)]:
        raise ConfigError(explain_errors(errors, source.tree, shape_of(Config)))
    config._origin = source.origin(_file_warnings(config, source.tree))
    if config.discover:
        config._values_for_services = values_for_services(source.values())
    # These are kept apart, because they change whenever a location joins or leaves.
    config._origin = replace(config.origin, location_warnings=_location_warnings(config))
    return config


def _with_derived_values(config: Config, source: MergedFiles, purpose: Purpose) -> Config:
    """Add what users do not write. The inventory comes last, because it is built from all the rest."""
    if "unfilled" not in config.model_fields_set:  # a saved configuration has it already
        config = config.model_copy(update={"unfilled": find_unfilled(source.written, config.canary)})
    if purpose.reads_locations and (names := _registered_locations(config)) is not None:
        config = config.model_copy(update={"joined_locations": names})
    config = config.model_copy(update={"cfa": with_members_of_groups(config.cfa)})
    return with_renames(config).with_inventory()


def remembered_renames(state_dir: Path) -> dict[str, str]:
    """Return the former names that ``up`` has recorded, each with the current one; none if they cannot be read."""
    try:
        return msgspec.json.decode((state_dir / RENAMES_FILE).read_bytes(), type=dict[str, str])
    except OSError, msgspec.DecodeError:
        return {}


def with_renames[AnyConfig: Config](config: AnyConfig) -> AnyConfig:
    """Return the configuration with the former names of services filled in for the collector and the console.

    A saved configuration is returned unchanged: it has no ``services``, and the former names are in it already.
    """
    renamed = current_names(remembered_renames(config.state_dir), config.services) if config.services else None
    if renamed is None or renamed == config.collector.renamed:
        return config
    update = {"renamed": renamed}
    sections = {
        "collector": config.collector.model_copy(update=update),
        "console": config.console.model_copy(update=update),
    }
    return config.model_copy(update=sections)


def _registered_locations(config: Config) -> tuple[str, ...] | None:
    """Return the joined locations, or None if there is no registry that this user may read."""
    try:
        return config.gateway_folder.read_registry().names
    except FileNotFoundError, NotADirectoryError, PermissionError:
        return None
    except OSError as error:
        raise ConfigError(str(error)) from error


def _file_warnings(config: Config, tree: Node) -> list[str]:
    warnings = list(doubts(tree, shape_of(Config), config.cfa))
    warnings += misfit_settings(tree, config.cfa)
    if config.services:
        warnings += unrouted_services(tree, config.cfa)
    warnings += _publishing_warnings(config, tree)
    warnings += _openslo_warnings(config)
    return warnings


def _openslo_warnings(config: Config) -> list[str]:
    if not (files := config.cfa.objectives.openslo):
        return []
    texts = [(str(file), read_config_text(file)) for file in files]
    services = config.cfa.services
    warnings = [warning for file, text in texts for warning in annotation_warnings(text, file, services)]
    if config.cfa.inventory.services:
        warnings += parse_objectives(texts, services).service_warnings
    return warnings


def _publishing_warnings(config: Config, tree: Node) -> Iterator[str]:
    """Yield the warnings about what customers see: pages, reports and targets."""
    warnings = (
        *public_warnings(config.console, config.cfa),
        *page_warnings(config.status_pages, config.cfa.inventory),
        *status_url_warnings(config.cfa, tree),
        *report_warnings(config.cfa, config.report),
        *customer_warnings(config.cfa, config.slas),
        *sample_warnings(config.cfa, config.collector),
        *objectives_of_parts(config.cfa),
        *group_warnings(config.cfa),
    )
    for place, message in warnings:
        path, node, _ = locate(place, tree)
        yield node.message(path, message)


def _location_warnings(config: Config) -> tuple[str, ...]:
    tree, inventory = config.origin.tree, config.cfa.inventory
    # The gateway registers the declared locations only when it starts.
    joined = sorted({*inventory.joined, *declared_names(config.gateway.tokens_dir)})
    locations = (*config.canary.zones, *joined)
    named_by_checks = {name for check in config.canary.checks for name in check.locations or ()}
    on_other_machines = named_by_checks.union(locations).difference(config.canary.zones)
    # A check is withheld from other machines if its credential is written in the file, which is never sent to them.
    withheld = config.shares(inventory).withheld(on_other_machines)
    check_paths = check_locations(tree)  # where each check is written in the file
    written_at = dict(zip((check.name for check in config.canary.checks), check_paths, strict=False))
    return (
        *unknown_locations(tree, [*check_paths, *endpoint_locations(tree)], locations),
        *unreachable_quorums(tree, config.cfa, locations),
        *(withheld_check(tree, written_at[name], keys) for name, keys in withheld.items() if name in written_at),
    )


def _validate(source: MergedFiles) -> Config:
    shape = shape_of(Config)
    while True:
        try:
            values = expand_shorthand(source.values())
            return Config.model_validate_json(json.dumps(values, default=str), context=_service_names(values))
        except ValidationError as error:
            checks = check_locations(source.tree)
            errors = [problem | {"loc": _as_written(problem["loc"], checks)} for problem in error.errors()]
            # An unset variable that this process does not need was replaced by a dummy value. If that value may have
            # caused the error, the loop tries again with one of another form.
            if not source.try_other_stand_ins(problem["loc"] for problem in errors):
                lines = explain_errors(list(map(with_reason_against_groups, errors)), source.tree, shape).splitlines()
                raise ConfigError("\n".join(source.problems or lines)) from None  # pydantic's message shows every value


def _service_names(values: dict[str, Any]) -> list[str]:
    """Return the services that an OpenSLO file may name. A saved configuration has them only under ``cfa``."""
    match values:
        case {"cfa": {"services": dict(services)}} | {"services": dict(services)}:
            return list(services)
    return []


def _as_written(location: KeyPath, checks: list[KeyPath]) -> KeyPath:
    """Translate an error's path of keys in the expanded settings to the path in the user's file.

    The shorthand turns a check under ``services.shop`` into an entry of ``canary.checks``, where pydantic reports its
    errors. ``checks`` has the path at which each entry of ``canary.checks`` is written.
    """
    match location:
        case ("canary", "checks", int(index), *keys) if index < len(checks):
            return (*checks[index], *keys)
    return location


def _service_errors(config: Config) -> Iterator[dict[str, Any]]:
    """Yield the problems that concern several services: their teams, reports, pages, renames, hosts and number."""
    # A report for an unknown team has no services, so the reports are checked only once the teams are right.
    problems = list(team_problems(config, config.discovery_entries)) or report_problems(config.cfa, config.report)
    yield from (_error(*problem) for problem in problems)
    yield from (_error(*problem) for problem in public_problems(config.console, config.cfa))
    yield from (_error(*problem) for problem in page_problems(config.status_pages, config.cfa.inventory))
    for place, message in customer_problems(config.customers, config.slas, config.status_pages, config.cfa.inventory):
        yield _error(place, message)
    yield from (_error(*problem) for problem in source_problems(config.cfa))
    yield from (_error(*problem) for problem in group_problems(config.cfa))
    for service, message in was_problems(config.services):
        yield _error(("services", service, "was"), message)
    for service, message in shared_host_problems(config.collector.customers):
        yield _error(("services", service, "clients", "hosts"), message)
    for service, message in shared_name_problems(config.collector.customers):
        yield _error(("services", service, "counters", "service_name"), message)
    if problem := capacity_problem(config.canary, config.cfa.inventory):
        yield _error(("services",) if config.services else ("canary", "checks"), problem)


def _alert_errors(config: Config) -> Iterator[dict[str, Any]]:
    """Yield the problems of the alert settings in the form of pydantic's errors, located where the user wrote them."""
    has_store = any(not endpoint.service for endpoint in config.canary.endpoints)
    inventory = config.cfa.inventory
    problems = alert_problems(config.cfa.alerts, inventory.services, has_store=has_store)
    for service, key, message in (*problems, *uptime_problems(inventory)):
        is_shorthand = bool(getattr(config.services.get(service), key, None))
        location = ("services", service) if is_shorthand else ("cfa", "alerts", "services", service)
        yield _error((*location, key), message)


def _latency_errors(config: Config) -> Iterator[dict[str, Any]]:
    """Yield an error for each latency limit at which no bucket ends.

    One bucket ends at a service's own ``slow``, so that may be any limit. Those of its parts and of DynamoDB may not.
    """
    collector = config.collector
    timed = [counters for counters in collector.service_counters if counters.duration]
    # For each service, the ``slow`` by which each of its sources sorts durations into buckets.
    sorted_by: dict[str, list[float | None]] = {}
    for counters in timed:
        sorted_by.setdefault(counters.service, []).append(counters.slow_ms)
    for log in collector.logs:
        sorted_by.setdefault(log.service, []).append(log.slow_ms)
    for pushed in collector.customers.pushed_sources:
        sorted_by.setdefault(pushed.service, []).append(collector.customers.slow_ms.get(pushed.service))
    # Each probe is compared with the limit itself, and counters without durations are compared with nothing.
    unbound = {name for name, service in config.cfa.inventory.services.items() if service.checks}
    unbound |= {counters.service for counters in collector.service_counters}
    # A resource is a DynamoDB table, a service, or a part such as api/acme, whose owner is the service api.
    for resource, objective in config.cfa.objectives.slow.items():
        if resource in unbound and resource not in sorted_by:
            continue
        try:
            for slow_ms in sorted_by.get(owner_of(resource), [None]):
                check_latency_limit(objective.limit_ms, slow_ms)
        except ValueError as error:
            service = config.services.get(owner_of(resource))
            is_shorthand = service and service.slow and service.slow.limit == objective.limit_ms
            location = (
                ("services", owner_of(resource), "slow") if is_shorthand else ("cfa", "objectives", "slow", resource)
            )
            yield _error(location, str(error))


def _error(location: KeyPath, message: str) -> dict[str, Any]:
    return {"type": "value_error", "loc": location, "msg": message, "ctx": {"error": message}, "input": location[-1]}


def json_schema() -> dict[str, Any]:
    """Return the JSON Schema of ``fivenines.yaml``, generated from the models."""
    schema = with_variables(with_units(with_shorthand(Config.model_json_schema())))
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", "title": "fivenines.yaml", **schema}
