"""Game days: a scenario is a file with its expected verdict (pure). What was seen is judged in ``verdict``."""

from typing import Annotated, Literal, Self

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, ValidationError, model_validator

from cfa.deployments.gate.decision import Decision
from cluster.faults.fault import NOT_BUILT_YET, Fault, RolePlace
from fivenines.drills.figures import Duration, ExpectedFigure, Figure
from fivenines.drills.power_off import RandomPowerOffs
from fivenines.drills.region_loss import ExpectedRegionLoss
from fivenines_core.io.encodings import FileError
from fivenines_core.io.validation_errors import explained
from fivenines_core.io.yaml_tree import Node, document
from fivenines_core.io.yaml_values import shape_of, values_of

MAX_SCENARIO_BYTES = 256 * 1024


def flat(scope: object) -> object:
    """A two-ended scope as incidents write it: ``{from: {zone: az1, role: router}, to: az2-node-1}`` is ``{from: az1, node: az2-node-1}``."""
    if not isinstance(scope, dict) or set(scope) != {"from", "to"}:
        return scope
    routers = RolePlace.model_validate(scope["from"])
    if routers.zone is None or routers.role != "router":
        raise ValueError(
            "a path is from the routers of a zone to a storage node: {from: {zone: az1, role: router}, to: az2-node-1}"
        )
    return {"from": routers.zone, "node": scope["to"]}


Scope = Annotated[dict[str, str], BeforeValidator(flat)]


class Frozen(BaseModel):
    """Scenarios are read once and never changed."""

    model_config = ConfigDict(frozen=True, extra="forbid")


class ScheduledFault(Frozen):
    """A fault with its time: ``at`` from the start of the scenario, ``for`` how long (none: until the end)."""

    at: Duration = 0.0
    lasts: Duration | None = None
    fault: Fault


class Scoped(Frozen):
    """Which incidents are meant: those that are all that is said here. What is left out may be anything."""

    scope: Scope | None = None
    severity: Literal["page", "ticket", "watch"] | None = None
    category: str | None = Field(None, description="availability or durability")
    finding: str | None = Field(None, description="what the views say together: gray_failure, never_arrived, outage …")


class ExpectedIncident(Frozen):
    """What the page must say. What is left out is not judged."""

    scope: Scope
    scope_or: tuple[Scope, ...] = Field((), description="scopes that are as right: one router of one zone")
    operations: tuple[Literal["read", "write"], ...] | None = None
    side: Literal["client", "server", "both", "client-only", "server-only"] | None = None
    severity: Literal["page", "ticket"] = "page"
    category: str | None = None
    finding: str | None = None
    within: Duration = 30.0

    @property
    def expected_side(self) -> str | None:
        """The side in the words of an incident."""
        return self.side.removesuffix("-only") if self.side else None

    @property
    def scopes(self) -> tuple[dict[str, str], ...]:
        """Every scope that is right."""
        return (self.scope, *self.scope_or)


class Mitigated(Frozen):
    """What was done about the incident by itself, and how soon canaries saw no failure any more after that."""

    hook: str
    within: Duration = 60.0


class Expectation(Frozen):
    """The verdict that the scenario wants. ``incident: any``: whoever is paged is told, and not judged."""

    incident: ExpectedIncident | Literal["none", "any"] = "none"
    incidents: tuple[ExpectedIncident, ...] = Field((), description="several, instead of 'incident'", max_length=8)
    must_not_fire: tuple[Scoped, ...] = Field((), description="no incident that is all that one of these says")
    pages_at_most: int | None = Field(None, ge=0)
    tickets_at_most: int | None = Field(None, ge=0, description="incidents that never became a page")
    clears_within: Duration | None = None
    clears_after: Duration | None = Field(
        None, description="an expected incident that closes sooner was told to be over while its fault was in force"
    )
    blind_within: Duration | None = Field(
        None, description="the alarm engine says so soon that it sees nothing any more"
    )
    mitigated: Mitigated | None = Field(None, description="skipped where the configuration does not act by itself")
    gate: dict[str, Decision] = Field({}, description="version → the gate's answer, which ends that version's fault")
    failed_probes_at_most: int | None = Field(None, ge=0, description="attempts of canaries that count as bad")
    figures: tuple[ExpectedFigure, ...] = ()
    region_loss: ExpectedRegionLoss | None = Field(None, description="skipped where only one region runs")
    recused: tuple[str, ...] = ()
    durable: bool = Field(False, description="nothing acknowledged is lost, nothing is read that nobody wrote")
    whole: bool = Field(False, description="in the end every replication group has its replicas and a leader")
    whole_within: Duration = Field(120.0, description="so long after the last power-off")

    @model_validator(mode="after")
    def _one_or_several(self) -> Self:
        if self.incidents and self.incident != "none":
            raise ValueError("'incident' is one, 'incidents' are several: give one of the two")
        return self

    @property
    def expected(self) -> tuple[ExpectedIncident, ...]:
        """The incidents that must be there."""
        return (self.incident,) if isinstance(self.incident, ExpectedIncident) else self.incidents

    @property
    def expected_incident(self) -> ExpectedIncident | None:
        """The first incident that must be there, if one must."""
        return next(iter(self.expected), None)


class DrillTraffic(Frozen):
    """Customers of the drill's own, who remember all that they were told. ``rate``: operations a second, in all."""

    table: str = Field("canary", description="one with partitions on every storage node")
    keys: int = Field(200, ge=1, le=10_000)
    rate: float = Field(60.0, gt=0, le=2000)


class DrillTable(Frozen):
    """A table that exists only during the drill. ``units``: reads and writes a second, provisioned or at most."""

    name: str
    mode: Literal["provisioned", "on_demand"]
    units: int = Field(ge=1)


class Scenario(Frozen):
    """One game day."""

    name: str = Field(pattern=r"^[a-z0-9][a-z0-9-]{0,63}$")
    about: str = ""
    lasts: Duration | None = Field(
        None, description="at least this long; a calm day has nothing else to say when it is over"
    )
    tables: tuple[DrillTable, ...] = ()
    faults: tuple[ScheduledFault, ...] = ()
    power_offs: RandomPowerOffs | None = Field(None, description="the entry of 'faults' that has 'random'")
    traffic: DrillTraffic | None = None
    figures: tuple[Figure, ...] = ()
    expect: Expectation = Expectation()

    @model_validator(mode="after")
    def _can_be_judged(self) -> Self:
        if (self.power_offs is None) != (self.traffic is None):
            raise ValueError("random power-offs and traffic go together: one breaks, the other one proves")
        if self.power_offs is not None and (self.faults or self.lasts is None):
            raise ValueError("a scenario with random power-offs says how long it lasts, and has no other faults")
        if (self.expect.durable or self.expect.whole) and self.traffic is None:
            raise ValueError("'durable' and 'whole' can be judged where there are random power-offs and traffic")
        if self.figures and self.power_offs is not None:
            raise ValueError("'figures' need faults at fixed times, not random power-offs")
        if missing := self.expect.gate.keys() - {one.fault.version for one in self.faults if one.lasts}:
            raise ValueError(f"expect.gate: add a fault {{kind: version, version: {min(missing)}, for: 45s, …}}")
        for expected in self.expect.figures:
            if expected.name not in {figure.name for figure in self.figures}:
                raise ValueError(f"expect.figures: there is no figure '{expected.name}'; add it to 'figures'")
        return self

    @model_validator(mode="after")
    def _a_lost_region_is_the_only_fault(self) -> Self:
        is_alone = len(self.faults) == 1 and self.faults[0].fault.is_regional and self.faults[0].lasts
        if self.expect.region_loss and (not is_alone or self.figures):
            raise ValueError(
                "'region_loss' needs one fault such as {for: 30s, kind: power_off, region: second}, and no figures"
            )
        return self

    @property
    def faults_over_seconds(self) -> float:
        """When the last fault with a known length is removed, from the start."""
        return max((fault.at + (fault.lasts or 0.0) for fault in self.faults), default=0.0)


class _Time(Frozen):
    at: Duration
    lasts: Duration = Field(alias="for")
    random: RandomPowerOffs


class _Faults(Frozen):
    """``faults`` as the file has them: a fault's keys stand beside those of its time."""

    faults: tuple[Fault | _Time, ...]


class ScenarioError(ValueError):
    """A scenario file that cannot be run; one line a problem."""


def parse(text: str, name: str) -> Scenario:
    """The scenario in ``text`` (YAML); ``name`` is what errors call the file. Raises :class:`ScenarioError`."""
    if len(text) > MAX_SCENARIO_BYTES:
        raise ScenarioError(f"{name}:1: larger than {MAX_SCENARIO_BYTES} bytes")
    try:
        tree = document(text, name)
    except FileError as error:
        raise ScenarioError(str(error)) from error
    shape = shape_of(Scenario | _Faults)
    values = values_of(tree, shape)
    places, random = _places(values.get("faults"))
    try:
        return Scenario.model_validate({**values, **_sorted(values.get("faults"), tree)})
    except ValidationError as error:
        problems = [
            {**one, "loc": _location(one["loc"], places, random)}
            for one in error.errors()
            if not _of_another_branch(one["loc"], one["type"], one["input"])
        ]
        raise ScenarioError(explained(problems, tree, shape)) from error


def _places(faults: object) -> tuple[list[int], int]:
    """Where in the file's list each scheduled fault stands, and the random one, which the models keep apart."""
    entries = faults if isinstance(faults, list) else []
    random = [index for index, fault in enumerate(entries) if isinstance(fault, dict) and "random" in fault]
    return [index for index in range(len(entries)) if index not in random], next(iter(random), 0)


def _location(location: tuple[str | int, ...], places: list[int], random: int) -> tuple[str | int, ...]:
    """A place in the models as a place in the file."""
    if location[:1] == ("power_offs",):
        return ("faults", random, "random", *location[1:])
    if len(location) > 1 and location[0] == "faults" and isinstance(location[1], int) and location[1] < len(places):
        rest = ["for" if part == "lasts" else part for part in location[2:] if part != "fault"]
        return ("faults", places[location[1]], *rest)
    return tuple(part for part in location if part not in _UNION_BRANCHES)


def _of_another_branch(location: tuple[str | int, ...], kind: str, given: object) -> bool:
    """Whether an error speaks of the choice of a union that was not meant: a word where a mapping stands, or the reverse."""
    branch = next((part for part in location if part in _UNION_BRANCHES), None)
    if branch is None:
        return False
    return kind == "model_type" if branch == "ExpectedIncident" else isinstance(given, dict)


_UNION_BRANCHES = frozenset({"ExpectedIncident", "literal['none','any']"})
"""Words that pydantic puts into a location for the choices of a union, and that are in no file."""


def _sorted(faults: object, tree: Node) -> dict[str, object]:
    """The file's faults: each within its schedule, random ones apart; what is no list is left to the model to refuse."""
    if not isinstance(faults, list):
        return {"faults": () if faults is None else faults}
    drawn = [index for index, fault in enumerate(faults) if isinstance(fault, dict) and "random" in fault]
    scheduled: dict[str, object] = {"faults": [_schedule(f) for index, f in enumerate(faults) if index not in drawn]}
    if not drawn:
        return scheduled
    first = faults[drawn[0]]
    if len(drawn) > 1 or first.get("kind") != "power_off" or set(first) != {"kind", "random"}:
        raise ScenarioError(
            f"{tree.file}:{tree.mapping()['faults'].items()[drawn[-1]].line}: faults: "
            "at most one is random, and it is written {kind: power_off, random: {…}}"
        )
    return scheduled | {"power_offs": first["random"]}


def _schedule(fault: object) -> object:
    """``{at, for, kind, …}`` as a schedule around a fault."""
    if not isinstance(fault, dict):
        return fault
    rest = {key: value for key, value in fault.items() if key not in ("at", "for")}
    return {"at": fault.get("at", 0.0), "lasts": fault.get("for"), "fault": rest}


def for_region(scenario: Scenario, region: str) -> Scenario:
    """The scenario with this name wherever it expects ``region: local``."""

    def renamed(value: object) -> object:
        if isinstance(value, dict):
            return {key: region if (key, one) == ("region", "local") else renamed(one) for key, one in value.items()}
        return tuple(map(renamed, value)) if isinstance(value, tuple) else value

    expect = scenario.expect
    scoped = expect.model_dump(include={"incident", "incidents", "must_not_fire"})
    values = dict(expect) | {key: renamed(one) for key, one in scoped.items()}
    return scenario.model_copy(update={"expect": Expectation.model_validate(values)})


def not_built(scenario: Scenario) -> list[str]:
    """Kinds of fault that the scenario needs and the store cannot do yet."""
    return sorted(
        {scheduled.fault.kind.value for scheduled in scenario.faults if scheduled.fault.kind in NOT_BUILT_YET}
    )
