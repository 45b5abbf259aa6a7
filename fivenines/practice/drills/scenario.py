"""The schema and YAML parser of drill scenarios (pure).

A scenario lists the faults to inject and the incidents and pages that must follow. ``verdict.py`` compares a run with
the scenario.

The file and the model spell ``faults`` differently. In the file, an entry is flat:
``{at: 5s, for: 30s, kind: crash, zone: az1}``. In the model, it is a :class:`ScheduledFault` with the fault nested in
it. An entry with the key ``random`` leaves the list, and becomes ``power_offs``. :func:`parse` converts the entries
before it validates them, and translates the location of each error back, so that it points at what the user wrote.
"""

from typing import Annotated, Literal, Self

from pydantic import BeforeValidator, Field, ValidationError, model_validator

from cfa.deployments.gate.decision import Decision
from cluster.faults.fault import Fault, RolePlace
from fivenines.practice.drills.figures import Duration, ExpectedFigure, Figure
from fivenines.practice.drills.power_off import RandomPowerOffs
from fivenines.practice.drills.region_loss import ExpectedRegionLoss
from fivenines_core.io.encodings import FileError
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.io.validation_errors import explain_errors
from fivenines_core.io.yaml_node import Node
from fivenines_core.io.yaml_tree import parse_document
from fivenines_core.io.yaml_values import values_of
from fivenines_core.model.settings import Frozen

MAX_SCENARIO_BYTES = 256 * 1024


def flatten_path_scope(scope: object) -> object:
    """Convert the scope of a network path from fault notation to incident notation; return other scopes unchanged.

    ``{from: {zone: az1, role: router}, to: az2-node-1}`` becomes ``{from: az1, node: az2-node-1}``.
    """
    if not isinstance(scope, dict) or set(scope) != {"from", "to"}:
        return scope
    routers = RolePlace.model_validate(scope["from"])
    if routers.zone is None or routers.role != "router":
        raise ValueError(
            "a path is from the routers of a zone to a storage node: {from: {zone: az1, role: router}, to: az2-node-1}"
        )
    return {"from": routers.zone, "node": scope["to"]}


Scope = Annotated[dict[str, str], BeforeValidator(flatten_path_scope)]


class ScheduledFault(Frozen):
    """A fault that begins ``at`` a time after the start and lasts ``for`` a duration, or until the end if unset."""

    at: Duration = 0.0
    lasts: Duration | None = None
    fault: Fault


class Scoped(Frozen):
    """A filter that matches incidents having all the given values. Fields that are left out match anything."""

    scope: Scope | None = None
    severity: Literal["page", "ticket", "watch"] | None = None
    category: str | None = Field(None, description="availability or durability")
    finding: str | None = Field(None, description="the combined diagnosis: gray_failure, never_arrived, outage …")


class ExpectedIncident(Frozen):
    """An incident that the drill must cause. Fields that are left out are not checked.

    ``side`` is where the failures are seen: by clients, by the servers, or by both. ``within`` is the time limit for
    the page, or for a ticket to open, counted from the first fault.
    """

    scope: Scope
    scope_or: tuple[Scope, ...] = Field((), description="other acceptable scopes, such as one router of one zone")
    operations: tuple[Literal["read", "write"], ...] | None = None
    side: Literal["client", "server", "both"] | None = None
    severity: Literal["page", "ticket"] = "page"
    category: str | None = None
    finding: str | None = None
    within: Duration = 30.0

    @property
    def scopes(self) -> tuple[dict[str, str], ...]:
        """All acceptable scopes."""
        return (self.scope, *self.scope_or)


class Mitigated(Frozen):
    """An automatic mitigation hook that must run, and the time within which probes must stop failing."""

    hook: str
    within: Duration = 60.0


class Expectation(Frozen):
    """The expected outcome of a scenario. With ``incident: any``, pages are reported but not checked.

    ``recused`` lists the canary hosts that the alarm engine must report as untrusted. ``figures`` sets bounds on the
    metrics that the scenario samples.
    """

    incident: ExpectedIncident | Literal["none", "any"] = "none"
    incidents: tuple[ExpectedIncident, ...] = Field(
        (), description="several expected incidents, instead of 'incident'", max_length=8
    )
    must_not_fire: tuple[Scoped, ...] = Field((), description="no incident may match any of these filters")
    pages_at_most: int | None = Field(None, ge=0)
    tickets_at_most: int | None = Field(None, ge=0, description="limit on incidents that never became a page")
    clears_within: Duration | None = None
    clears_after: Duration | None = Field(
        None, description="an expected incident must not close sooner, because its fault is still active"
    )
    blind_within: Duration | None = Field(
        None, description="the alarm engine must report within this time that it has no data"
    )
    mitigated: Mitigated | None = Field(None, description="skipped unless automatic mitigation is enabled")
    gate: dict[str, Decision] = Field(
        {}, description="version → the gate's expected decision, which ends that version's fault"
    )
    failed_probes_at_most: int | None = Field(None, ge=0, description="limit on the number of failed probes")
    figures: tuple[ExpectedFigure, ...] = ()
    region_loss: ExpectedRegionLoss | None = Field(None, description="skipped if only one region is running")
    recused: tuple[str, ...] = ()
    durable: bool = Field(False, description="no acknowledged write is lost, and every value read was written")
    whole: bool = Field(False, description="in the end every replication group has its replicas and a leader")
    whole_within: Duration = Field(120.0, description="time limit for 'whole' after the last power-off")

    @model_validator(mode="after")
    def _check_incident_or_incidents(self) -> Self:
        if self.incidents and self.incident != "none":
            raise ValueError("'incident' is one, 'incidents' are several: give one of the two")
        return self

    @property
    def expected(self) -> tuple[ExpectedIncident, ...]:
        """The incidents that must open."""
        return (self.incident,) if isinstance(self.incident, ExpectedIncident) else self.incidents

    @property
    def expected_incident(self) -> ExpectedIncident | None:
        """The first incident that must open, if there is one."""
        return next(iter(self.expected), None)


class DrillTraffic(Frozen):
    """The traffic that a power-off drill sends and records. ``rate`` is the total of operations per second."""

    table: str = Field("canary", description="a table with partitions on every storage node")
    keys: int = Field(200, ge=1, le=10_000)
    rate: float = Field(60.0, gt=0, le=2000)


class DrillTable(Frozen):
    """A table that exists only during the drill. ``units``: provisioned or maximum reads and writes per second."""

    name: str
    mode: Literal["provisioned", "on_demand"]
    units: int = Field(ge=1)


class Scenario(Frozen):
    """One drill: the faults to inject, optional tables, traffic and sampled metrics, and the expected outcome."""

    name: str = Field(pattern=r"^[a-z0-9][a-z0-9-]{0,63}$")
    about: str = ""
    lasts: Duration | None = Field(
        None, description="minimum duration; a scenario without faults needs it to know when to end"
    )
    tables: tuple[DrillTable, ...] = ()
    faults: tuple[ScheduledFault, ...] = ()
    power_offs: RandomPowerOffs | None = Field(None, description="the entry of 'faults' that has 'random'")
    traffic: DrillTraffic | None = None
    figures: tuple[Figure, ...] = ()
    expect: Expectation = Expectation()

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        if (self.power_offs is None) != (self.traffic is None):
            raise ValueError(
                "random power-offs and traffic go together: the traffic shows whether a power-off loses data"
            )
        if self.power_offs is not None and (self.faults or self.lasts is None):
            raise ValueError("a scenario with random power-offs says how long it lasts, and has no other faults")
        if (self.expect.durable or self.expect.whole) and self.traffic is None:
            raise ValueError("'durable' and 'whole' need random power-offs and traffic")
        if self.figures and self.power_offs is not None:
            raise ValueError("'figures' need faults at fixed times, not random power-offs")
        deployed_versions = {scheduled.fault.version for scheduled in self.faults if scheduled.lasts}
        if missing := self.expect.gate.keys() - deployed_versions:
            raise ValueError(f"expect.gate: add a fault {{kind: version, version: {min(missing)}, for: 45s, …}}")
        for expected in self.expect.figures:
            if expected.name not in {figure.name for figure in self.figures}:
                raise ValueError(f"expect.figures: there is no figure '{expected.name}'; add it to 'figures'")
        return self

    @model_validator(mode="after")
    def _check_region_loss(self) -> Self:
        has_one_regional_fault = len(self.faults) == 1 and self.faults[0].fault.is_regional and self.faults[0].lasts
        if self.expect.region_loss and (not has_one_regional_fault or self.figures):
            raise ValueError(
                "'region_loss' needs one fault such as {for: 30s, kind: power_off, region: second}, and no figures"
            )
        return self

    @property
    def faults_over_seconds(self) -> float:
        """The time at which the last fault with a known duration is removed, in seconds from the start."""
        return max((fault.at + (fault.lasts or 0.0) for fault in self.faults), default=0.0)


class _Time(Frozen):
    """The scheduling keys that an entry of ``faults`` may have."""

    at: Duration
    lasts: Duration = Field(alias="for")
    random: RandomPowerOffs


class _Faults(Frozen):
    """The shape of ``faults`` in the file, where a fault's own keys and its scheduling keys share one mapping."""

    faults: tuple[Fault | _Time, ...]


class ScenarioError(ValueError):
    """An invalid scenario file; the message has one line per problem."""


def parse(text: str, name: str) -> Scenario:
    """Parse a YAML scenario, or raise :class:`ScenarioError`. ``name`` is the file name for error messages."""
    if len(text) > MAX_SCENARIO_BYTES:
        raise ScenarioError(f"{name}:1: larger than {MAX_SCENARIO_BYTES} bytes")
    try:
        tree = parse_document(text, name)
    except FileError as error:
        raise ScenarioError(str(error)) from error
    # The file spells its faults differently from the model, so the shape must allow the keys of both forms.
    shape = shape_of(Scenario | _Faults)
    values = values_of(tree, shape)
    fault_indexes, random_index = _fault_indexes(values.get("faults"))
    try:
        return Scenario.model_validate({**values, **_split_faults(values.get("faults"), tree)})
    except ValidationError as error:
        problems = [
            {**problem, "loc": _to_file_location(problem["loc"], fault_indexes, random_index)}
            for problem in error.errors()
            if not _is_other_union_branch(problem["loc"], problem["type"], problem["input"])
        ]
        raise ScenarioError(explain_errors(problems, tree, shape)) from error


def _fault_indexes(faults: object) -> tuple[list[int], int]:
    """Return the indexes in the file's list of the scheduled faults, and the index of the random fault."""
    entries = faults if isinstance(faults, list) else []
    random = [index for index, fault in enumerate(entries) if isinstance(fault, dict) and "random" in fault]
    return [index for index in range(len(entries)) if index not in random], next(iter(random), 0)


def _to_file_location(
    location: tuple[str | int, ...], fault_indexes: list[int], random_index: int
) -> tuple[str | int, ...]:
    """Translate the location of a validation error in the models to its location in the file."""
    match location:
        case ("power_offs", *keys):
            return ("faults", random_index, "random", *keys)
        case ("faults", int(index), *keys) if index < len(fault_indexes):
            # In the file, ``lasts`` is called ``for``, and a fault's own keys are not nested under ``fault``.
            written = ["for" if key == "lasts" else key for key in keys if key != "fault"]
            return ("faults", fault_indexes[index], *written)
    return tuple(part for part in location if part not in _UNION_BRANCHES)


def _is_other_union_branch(location: tuple[str | int, ...], kind: str, value: object) -> bool:
    """Return whether an error of type ``kind`` is about the form of ``expect.incident`` that the user did not mean.

    That setting is a mapping, or the word ``none`` or ``any``. For a mistake in it, pydantic reports an error for each
    form. Only the errors about the form that the user wrote are useful.
    """
    branch = next((part for part in location if part in _UNION_BRANCHES), None)
    if branch is None:
        return False
    if branch == "ExpectedIncident":
        return kind == "model_type"  # pydantic's error for an input that is no mapping
    return isinstance(value, dict)


_UNION_BRANCHES = frozenset({"ExpectedIncident", "literal['none','any']"})
"""Names that pydantic adds to an error location for the branches of a union. They do not occur in the file."""


def _split_faults(faults: object, tree: Node) -> dict[str, object]:
    """Split the file's faults into scheduled ones and the random one. A non-list is left for the model to reject."""
    if not isinstance(faults, list):
        return {"faults": () if faults is None else faults}
    random_indexes = [index for index, fault in enumerate(faults) if isinstance(fault, dict) and "random" in fault]
    scheduled: dict[str, object] = {
        "faults": [_nest_fault(fault) for index, fault in enumerate(faults) if index not in random_indexes]
    }
    if not random_indexes:
        return scheduled
    first = faults[random_indexes[0]]
    if len(random_indexes) > 1 or first.get("kind") != "power_off" or set(first) != {"kind", "random"}:
        entry = tree.mapping()["faults"].items()[random_indexes[-1]]
        raise ScenarioError(
            f"{tree.file}:{entry.line}: faults: "
            "at most one is random, and it is written {kind: power_off, random: {…}}"
        )
    return scheduled | {"power_offs": first["random"]}


def _nest_fault(fault: object) -> object:
    """Convert a flat ``{at, for, kind, …}`` entry to the nested form of :class:`ScheduledFault`."""
    if not isinstance(fault, dict):
        return fault
    rest = {key: value for key, value in fault.items() if key not in ("at", "for")}
    return {"at": fault.get("at", 0.0), "lasts": fault.get("for"), "fault": rest}


def for_region(scenario: Scenario, region: str) -> Scenario:
    """Return the scenario with ``region: local`` in its expected scopes replaced by this region's name."""

    def renamed(value: object) -> object:
        if isinstance(value, dict):
            return {key: region if (key, item) == ("region", "local") else renamed(item) for key, item in value.items()}
        return tuple(map(renamed, value)) if isinstance(value, tuple) else value

    expect = scenario.expect
    scoped = expect.model_dump(include={"incident", "incidents", "must_not_fire"})
    values = dict(expect) | {key: renamed(value) for key, value in scoped.items()}
    return scenario.model_copy(update={"expect": Expectation.model_validate(values)})
