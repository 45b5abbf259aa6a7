"""Settings of the alarm engine: pydantic models for the ``cfa`` section of ``fivenines.yaml``."""

from functools import cached_property
from pathlib import Path
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, SkipValidation, ValidationInfo, field_validator, model_validator
from pydantic.json_schema import SkipJsonSchema

from cfa.config.alerts import Alerts
from cfa.config.burn_rates import Rule, parse
from cfa.config.destinations import Destination, Escalation, Heartbeat, Pair, Route, SmtpConfig, check_names
from cfa.config.fire_drill import FireDrill
from cfa.config.jobs import JobSettings
from cfa.config.mail_rate import MailRate
from cfa.config.mitigation import MitigationConfig
from cfa.config.report import ReportConfig
from cfa.config.slow import SlowObjective
from cfa.config.supplier import Supplier
from fivenines_core.io.text_file import read_text_file
from fivenines_core.model.contracts import Customer
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.listening import without_wildcard
from fivenines_core.model.resources import owner_of
from fivenines_core.model.setting_rules import refuse_written_inventory, require_both_or_neither
from fivenines_core.model.settings import (
    CaFile,
    CertificateFile,
    File,
    Folder,
    Form,
    Frozen,
    Holds,
    Host,
    KeyFile,
    NeededBy,
    Public,
    Reload,
    TokenFile,
    Url,
)
from fivenines_core.model.status_page import StatusPage, parts_on
from fivenines_core.model.time_zones import TimeZone
from fivenines_core.wire.part import parse_name, parts_among
lazy from cfa.config.openslo import parse_objectives

__all__ = ["CfaConfig", "CollectorTlsConfig", "Destination", "DurabilityConfig", "Frozen", "Objectives"]


BUILTIN_BURN_RATES = Path(__file__).with_name("burn_rates.yaml")


class Objectives(Frozen):
    """Availability objectives as ratios. A table may have its own, and also a latency objective."""

    default: float = Field(
        0.9999,
        gt=0,
        lt=1,
        description="The availability objective of every table or service without its own. Use 0.9999 (99.99 %) "
        "for regional tables and 0.99999 for global ones.",
    )
    tables: dict[str, Annotated[float, Field(gt=0, le=1)]] = Field(
        {}, description="Maps a table to its own availability objective."
    )
    slow: dict[str, SlowObjective] = Field(
        {},
        description="Maps a table or service to its latency objective. Each latency objective has its own error "
        "budget.",
    )
    openslo: tuple[Annotated[Path, File.DATA], ...] = Field(
        (),
        description="OpenSLO v1 files to read further objectives from. Objectives set in this section take "
        "precedence over those in the files.",
    )

    @model_validator(mode="before")
    @classmethod
    def _read_openslo(cls, data: Any, info: ValidationInfo) -> Any:
        """Add the files' objectives. The context of the validation, if any, has the names of the services."""
        files = data.get("openslo") if isinstance(data, dict) else None
        if not files or not isinstance(files, list | tuple):
            return data
        texts = [(str(name), read_text_file(Path(str(name)))) for name in files]
        imported = parse_objectives(texts, services=info.context or ())
        # What is written in this section takes precedence over the files.
        merged: dict[str, object] = {} if imported.default is None else {"default": imported.default}
        merged |= data
        for key, from_files in (("tables", imported.resources), ("slow", imported.slow)):
            written = data.get(key) or {}
            if isinstance(written, dict):  # anything else is left for the field's validation to reject
                merged[key] = {**from_files, **written}
        return merged


def load_burn_rate_rules(name: str) -> tuple[Rule, ...]:
    """Load the rules named by ``none``, ``builtin`` or a file path. Raises ``ValueError`` if they are invalid."""
    if name == "none":
        return ()
    path = BUILTIN_BURN_RATES if name == "builtin" else Path(name)
    return parse(read_text_file(path), str(path))


class DurabilityConfig(Frozen):
    """Alert thresholds for a stalled log archive, which puts stored data at risk before any customer notices."""

    unarchived_seconds: float = Field(
        60.0,
        gt=0,
        description="A ticket is opened when an entry of a storage node's write-ahead log has waited this long to "
        "be archived. Use 600 in production.",
    )
    wal_budget_ratio: float = Field(
        0.5,
        gt=0,
        le=1,
        description="A page is sent when a storage node has used this fraction of the space allowed for its "
        "write-ahead log. At 0.95 the node rejects writes.",
    )


class CollectorTlsConfig(Frozen):
    """TLS settings for collectors at https addresses: how they are verified, and the engine's client certificate."""

    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the collectors' certificates. Defaults to the system's CAs."
    )
    certificate_file: CertificateFile | None = Field(
        None, description="The alarm engine's client certificate, if the collectors require one."
    )
    key_file: KeyFile | None = Field(None, description="The private key of the client certificate.")

    @model_validator(mode="after")
    def _check_key_pair(self) -> Self:
        require_both_or_neither(self, "certificate_file", "key_file")
        return self


class CfaConfig(Frozen):
    """Settings of the alarm engine: its collectors, objectives, tolerated rate of false pages, and destinations."""

    region: Annotated[Public, Reload.REFUSED] = "local"
    time_zone: Annotated[TimeZone, Holds.PUBLIC] = Field(
        "UTC", description="The time zone in which times are shown. It is filled in from the top-level `time_zone`."
    )
    endpoint_via: dict[str, str] = Field(
        {},
        description="For a canary endpoint that probes the host of a different endpoint, maps the first "
        "endpoint's name to the second's. Attempts on the first endpoint then count towards both "
        "endpoints.",
    )
    host: Host = "127.0.0.1"
    port: int = Field(8082, ge=1, le=65535)
    collector: Url = "http://127.0.0.1:8081"
    collector_token_file: TokenFile | None = None
    collector_tls: CollectorTlsConfig = CollectorTlsConfig()
    more_ledgers: Annotated[tuple[Url, ...], ListOf.WORDS] = Field(
        (),
        description="The URLs of further collectors whose stored counts (ledgers) are added up in reports. All "
        "collectors are read with the token in collector_token_file.",
    )
    feeds: Annotated[tuple[Url, ...], ListOf.WORDS] = Field(
        (),
        description="The URLs of the collectors whose live results (feeds) the alarm engine evaluates. Defaults "
        "to collector and more_ledgers.",
    )
    data_dir: Annotated[Folder, Reload.REFUSED] = Path(".fivenines/cfa")
    objectives: Objectives = Objectives()
    alerts: Alerts = Field(
        Alerts(),
        description="When each service pages, and its title, runbook and owner. They are filled in from the "
        "top-level `defaults` and `services` sections.",
    )
    sla: Literal["dynamodb"] | None = Field(
        None,
        description="A service level agreement whose terms and service credits the report also applies. By "
        "default, the report shows measured availability only.",
    )
    false_pages_per_year: float = Field(
        1.0,
        gt=0,
        description="The number of false pages per year that you tolerate, in total for everything monitored. A "
        "lower number means that more evidence is needed before a page.",
    )
    counters_feed: Url | None = Field(
        None,
        description="The URL of the collector whose per-table request counters the alarm engine evaluates (see "
        "docs/dynamodb/tables.md). By default, these counters are not evaluated.",
    )
    table_groups: Annotated[str | None, Form.PATTERN] = Field(
        None,
        description="A regular expression that sorts tables into groups, whose counts are also added up. It is "
        "searched for in each table's name, and the first capture group is the name of the table's "
        "group.",
    )
    shared_bursts: bool = Field(
        False,
        description="Set this if the monitored database, even when healthy, has short bursts of failures that all "
        "canary hosts see at once. Failures on different hosts are then not treated as independent "
        "evidence.",
    )
    burn_rate_rules: Annotated[str, File.MENTIONED] = Field(
        "none",
        description="Multi-window burn-rate rules that alert in addition to the default detector. Write none, "
        "builtin, or the path of a file like cfa/config/burn_rates.yaml.",
    )
    durability: DurabilityConfig = DurabilityConfig()
    destinations: Annotated[tuple[Destination, ...], NeededBy.NOTIFICATIONS] = ()
    dedup_prefix: str = Field(
        "",
        pattern="^[!-~]{0,64}$",
        description="A prefix for PagerDuty's dedup_key and a webhook's Idempotency-Key. Give each region its own "
        "prefix if several regions notify the same receiver.",
    )
    routes: tuple[Route, ...] = Field(
        (),
        description="The rules that decide which incidents go to which destinations. By default, every "
        "destination gets all incidents of the severities that it accepts.",
    )
    escalations: tuple[Escalation, ...] = Field(
        (), description="Further destinations to notify when nobody acknowledges a page."
    )
    fire_drill: FireDrill | None = Field(
        None, description="The schedule of test pages. By default, test pages are sent only on request."
    )
    report: ReportConfig | None = Field(
        None, description="The settings of the weekly report. They are filled in from the top-level `report` section."
    )
    reports: tuple[ReportConfig, ...] = Field(
        (), description="Several reports. They are filled in from the top-level `report` section if that is a list."
    )
    heartbeat: Annotated[Heartbeat | None, NeededBy.NOTIFICATIONS] = None
    pair: Pair | None = Field(
        None,
        description="The settings for running two alarm engines as an active/standby pair. By default, the engine "
        "runs alone.",
    )
    mitigation: MitigationConfig = MitigationConfig()
    read_token_file: TokenFile | None = Field(
        None, description="The file with the token needed to read from the alarm engine. If unset, everyone may read."
    )
    operator_token_file: TokenFile | None = Field(
        None,
        description="The file with the token needed to acknowledge, resolve and silence incidents. If unset, only "
        "programs on this machine may do so.",
    )
    console_url: Url = Field(
        "http://127.0.0.1:8080", description="The base URL of the console, used for the links in pages."
    )
    matrix_cells: int = Field(
        0,
        ge=0,
        description="How many combinations of zone, endpoint, operation and connection type must have responded "
        "to probes before /ready reports ready. With 0, any response is enough.",
    )
    services: dict[str, float] = Field(
        {},
        description="Maps each service to its probe interval in seconds. It is filled in from the top-level "
        "`services` section.",
    )
    jobs: dict[str, JobSettings] = Field(
        {},
        description="Maps a service to the schedule and token of its job. It is filled in from each service's "
        "`heartbeat`.",
    )
    own_names: SkipJsonSchema[tuple[str, ...]] = ()
    """The configured names under which it may be read without a token. They are derived from URLs and ``allowed_hosts``."""
    inventory: Annotated[SkipJsonSchema[SkipValidation[Inventory]], BeforeValidator(refuse_written_inventory)] = Field(
        default_factory=Inventory, exclude=True
    )
    """The monitored services. It is derived from the whole configuration when that is loaded, and never written."""
    status_pages: SkipJsonSchema[tuple[StatusPage, ...]] = (StatusPage(),)
    status_url: SkipJsonSchema[str | None] = None
    """All status pages, the main one first, and their public address. Both are derived from the top-level settings."""
    customers: SkipJsonSchema[tuple[Customer, ...]] = ()
    supplier: SkipJsonSchema[Supplier] = Supplier()
    """Both are derived from the top-level settings."""
    own_customer_mail_server: SkipJsonSchema[SmtpConfig | None] = None
    customer_mail_sender: SkipJsonSchema[str | None] = None
    customer_mail_rate: SkipJsonSchema[MailRate | None] = None
    """All three are derived from the top-level ``customer_mail``."""
    removed: dict[str, float] = Field(
        {},
        description="Maps service=NAME or endpoint=NAME to the time at which that service or endpoint was removed "
        "from the configuration. fivenines fills this in automatically.",
    )
    seldom_asked_seconds: dict[str, float] = Field(
        {},
        description="Maps a rarely probed operation to the time between its probes. The operation's results are "
        "not reported as missing during that time.",
    )

    @field_validator("console_url")
    @classmethod
    def _replace_wildcard(cls, url: str) -> str:
        return without_wildcard(url)

    @field_validator("fire_drill", "report")
    @classmethod
    def _inherit_time_zone(cls, schedule: Frozen | None, info: ValidationInfo) -> Frozen | None:
        if schedule is None or "time_zone" in schedule.model_fields_set:
            return schedule
        return schedule.model_copy(update={"time_zone": info.data.get("time_zone", "UTC")})

    @field_validator("reports")
    @classmethod
    def _inherit_time_zones(cls, reports: tuple[Frozen, ...], info: ValidationInfo) -> tuple[Frozen | None, ...]:
        return tuple(cls._inherit_time_zone(report, info) for report in reports)

    @model_validator(mode="after")
    def _check_destination_names(self) -> Self:
        check_names(self.destinations, self.routes, self.escalations)
        return self

    @field_validator("burn_rate_rules")
    @classmethod
    def _check_burn_rate_rules(cls, name: str) -> str:
        load_burn_rate_rules(name)
        return name

    @property
    def false_pages_each(self) -> float:
        """The false pages per year allowed to each detector: the total, divided equally among those in use.

        The detectors for canary probes and for request counters always run. Those for checks, services' traffic,
        ``counters_feed`` and slow responses run if they are configured.
        """
        has_checks = any(service.checks for service in self.inventory.services.values())
        # ``part_labels`` has an entry for each configured source of traffic, even for one without parts.
        has_traffic = any(service.part_labels for service in self.inventory.services.values())
        optional = (has_checks, has_traffic, self.counters_feed is not None, bool(self.objectives.slow))
        return self.false_pages_per_year / (2 + sum(optional))

    @cached_property
    def slow_services(self) -> dict[str, SlowObjective]:
        """The latency objectives of services and their parts, without those of DynamoDB's tables."""
        is_service = self.inventory.has_traffic_alert
        return {name: slow for name, slow in self.objectives.slow.items() if is_service(owner_of(name))}

    @cached_property
    def burn_rates(self) -> tuple[Rule, ...]:
        """The burn-rate rules that are evaluated in addition to the detector; none by default."""
        return load_burn_rate_rules(self.burn_rate_rules)

    @property
    def listed_services(self) -> tuple[str, ...]:
        """The services that are listed even before their first result or ping."""
        return tuple(dict.fromkeys((*self.services, *self.jobs)))

    @property
    def has_customer_pages(self) -> bool:
        """True if there are status pages besides the main one."""
        return len(self.status_pages) > 1 or bool(self.customers)

    @property
    def published_parts(self) -> tuple[str, ...]:
        """The parts that pages, reports and customers name. They are sorted, so that a new order restarts no collector."""
        reported = parts_among(parse_name(name) for report in self.all_reports for name in report.only)
        of_customers = parts_among(name for customer in self.customers for name in customer.covered)
        parts = {*parts_on(self.status_pages), *reported, *of_customers}
        return tuple(sorted(map(str, parts)))

    @property
    def mail_server(self) -> SmtpConfig | None:
        """The server of the first mail destination, or else the first that a report names."""
        servers = [destination.smtp for destination in self.destinations]
        servers += [receiver.smtp for report in self.all_reports for receiver in report.to]
        return next(filter(None, servers), None)

    @property
    def customer_mail_server(self) -> SmtpConfig | None:
        """The server through which customers get their mail. Its ``recipients`` do not apply."""
        server = self.own_customer_mail_server or self.mail_server
        if server and self.customer_mail_sender:
            return server.model_copy(update={"sender": self.customer_mail_sender})
        return server

    @property
    def has_own_customer_mail_server(self) -> bool:
        """True if ``customer_mail`` names a server."""
        return self.own_customer_mail_server is not None

    @property
    def has_subscriptions(self) -> bool:
        """True if there is a mail server for subscribers, and a status page with a public address."""
        return self.customer_mail_server is not None and any(map(self.public_url, self.status_pages))

    def takes_subscribers(self, page: StatusPage) -> bool:
        """Return whether visitors can subscribe to a page by mail."""
        return page.is_open and self.public_url(page) is not None and self.customer_mail_server is not None

    def public_url(self, page: StatusPage) -> str | None:
        """Return the address at which a proxy publishes a page, or None if no setting says so."""
        main_page = self.status_pages[0]
        if page.url:
            return f"{page.url}/"  # a proxy's rule for a folder may not match without the slash
        if self.status_url:
            return page.url_at(self.status_url)
        if main_page.url:  # the proxy's rule for the main page also passes on the paths below it
            return main_page.url + page.path.removeprefix(main_page.path)
        return None

    def status_page_url(self, page: StatusPage) -> str:
        """Return a page's address for customers, which is on the console unless it has a public one."""
        return self.public_url(page) or page.url_at(self.console_url)

    @property
    def all_reports(self) -> tuple[ReportConfig, ...]:
        """Every scheduled report."""
        return (*self.reports, self.report) if self.report else self.reports

    @property
    def default_report(self) -> ReportConfig:
        """The settings for a report on demand, if the caller chooses none of the scheduled ones.

        They are copied from a scheduled report that shows everything, without its schedule, title and receivers.
        """
        complete = [report for report in self.all_reports if report.shows_everything]
        if not complete:
            return ReportConfig(time_zone=self.time_zone)
        template = next((report for report in complete if report.is_plain_weekly), complete[0])
        return template.model_copy(update={"every": "monday", "title": "", "to": ()})

    @property
    def report_zone(self) -> str:
        """The time zone of the weeks and days in trends, and in the default report."""
        return self.default_report.time_zone

    @property
    def reports_dir(self) -> Path:
        """The folder that holds the finished reports, one subfolder each."""
        return self.data_dir / "reports"

    @property
    def feed_urls(self) -> tuple[str, ...]:
        """The URLs of the collectors whose feeds are evaluated."""
        return tuple(dict.fromkeys(self.feeds or self.ledger_urls))

    @property
    def ledger_urls(self) -> tuple[str, ...]:
        """The URLs of the collectors whose ledgers are summed in reports."""
        if self.feeds and not self.more_ledgers:  # if only ``feeds`` lists collectors, their ledgers are summed
            return tuple(dict.fromkeys(self.feeds))
        return tuple(dict.fromkeys((self.collector, *self.more_ledgers)))
