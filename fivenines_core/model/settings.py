"""The marks with which a setting's type says what the setting is, and the types that many settings share (pure).

A mark is written as ``Annotated[str, Holds.SECRET]``. It covers everything below the setting, unless a nearer mark of
the same class replaces it. :func:`walk` finds the marks of a validated model, and ``SchemaShape`` those of a file that
has only been parsed. Backup, masking, ``config check`` and reload find the settings that concern them by these marks.
So does the code that sends settings to joined canaries.
"""

from collections.abc import Iterator, Mapping
from enum import Enum, auto
from functools import cache
from pathlib import Path
from typing import Annotated, Any, NamedTuple, get_args

from pydantic import BaseModel, ConfigDict
from pydantic.json_schema import GenerateJsonSchema

MARKS_KEY = "x-marks"
COMMANDS = "commands"
"""The name in :class:`NeededBy` for ``status`` and the other commands that neither probe nor notify."""


class Frozen(BaseModel):
    """The base of settings. They are read once and never changed, and an unknown key is an error."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class MarkedSchema(GenerateJsonSchema):
    """Generates a JSON Schema that has the marks under :data:`MARKS_KEY`. The schema for editors has none."""


class Mark(Enum):
    """The base of all marks."""

    def __get_pydantic_json_schema__(self, core_schema: Any, handler: Any) -> Any:
        """Add this mark to the schema of the type that it annotates, if pydantic is generating a :class:`MarkedSchema`."""
        schema = handler(core_schema)
        if not isinstance(handler.generate_json_schema, MarkedSchema):
            return schema
        return schema | {MARKS_KEY: (*schema.get(MARKS_KEY, ()), self)}


class Holds(Mark):
    """The content of a text. Without this mark, a variable's value is masked if it looks like a secret."""

    PUBLIC = auto()
    """Something that people need to see, which is never masked."""
    SECRET = auto()
    SECRET_URL = auto()
    """A URL that is secret in all its parts, or the name of its file."""
    PARAMETERS = auto()
    """Headers or query parameters, whose names the user chooses."""
    FIELDS = auto()
    """A document, a form or an environment, whose keys the user chooses."""
    BODY = auto()
    """Text that a check sends to the probed service."""
    COMMAND = auto()
    EXPECTATION = auto()
    """Text that is compared with the response, and never sent."""


class Unset(Mark):
    """The meaning of a variable that is not set. Without this mark, it is an error."""

    STAYS = auto()
    """The ``${NAME}`` stays in the text as it is written, because it may be meant for the probed service."""


class File(Mark):
    """The content of the file that a setting names."""

    TOKEN = auto()
    """A secret of one line."""
    SECRET = auto()
    URL = auto()
    CA = auto()
    CERTIFICATE = auto()
    KEY = auto()
    LOGO = auto()
    DATA = auto()
    """A file that is read together with the configuration."""
    LOCATION_TOKENS = auto()
    """The path is a folder, in which each file holds the token of a location."""
    MENTIONED = auto()
    """The setting is a text, such as a command, in which some words may be the names of files."""
    NONE = auto()
    """The path is a folder, a socket or a log, and so no part of the configuration."""


class Form(Mark):
    """The form that ``config check`` requires of a text."""

    URL = auto()
    URL_OR_PATH = auto()
    HOST = auto()
    PATTERN = auto()


class NeededBy(Mark):
    """The components on whose machines a setting's variables must be set. Without this mark, all need them."""

    ALL = ()
    INVENTORY = ("canary", "cfa", "gateway", COMMANDS)
    """Everything that knows the services and the schedule of their checks."""
    PROBES = ("canary",)
    NOTIFICATIONS = ("cfa",)
    SCRAPES = ("collector",)
    GRAFANA = ("grafana",)
    BACKUP = ("backup",)
    CANARY = ("canary", "gateway", COMMANDS)
    ENGINE = ("cfa", "gateway", COMMANDS)
    COLLECTOR = ("collector", "gateway", COMMANDS)
    GATEWAY = ("gateway", COMMANDS)
    CONSOLE = ("console", "gateway", COMMANDS)
    STATUS_PAGES = ("cfa", "console", COMMANDS)
    CLUSTER = ("cluster", "gateway", COMMANDS)
    TRAFFIC = ("traffic", "gateway", COMMANDS)


class Reload(Mark):
    """The effect of a reload on a changed setting."""

    REFUSED = auto()
    """The change is refused: stored data depends on the setting, or restarting its component would be an outage."""
    RESTARTS_CANARY = auto()
    """The canary restarts, because this sets up its hosts, links or servers. Its other settings change in place."""


class SentWith(Mark):
    """Marks a setting of ``canary`` that is sent to joined canaries. Without this mark, each keeps its own value.

    The setting is sent along with targets of any kind (``ANY``), or only with DynamoDB endpoints (``DYNAMODB``).
    """

    ANY = "general"
    DYNAMODB = "dynamodb"


class Inherited(Mark):
    """The condition under which a check takes a setting from its service or from ``defaults``."""

    IF_EMPTY = auto()
    IF_NOT_WRITTEN = auto()
    """Only if the check lacks the key. Unlike with ``IF_EMPTY``, an explicit false or null is kept."""


Public = Annotated[str, Holds.PUBLIC]
Host = Annotated[str, Holds.PUBLIC, Form.HOST]
Url = Annotated[str, Form.URL]
TokenFile = Annotated[Path, File.TOKEN]
SecretFile = Annotated[Path, File.SECRET]
CaFile = Annotated[Path, File.CA]
CertificateFile = Annotated[Path, File.CERTIFICATE]
KeyFile = Annotated[Path, File.KEY]
Folder = Annotated[Path, File.NONE]


class Setting(NamedTuple):
    """A text or a path in the field ``name`` of ``model``. ``key`` is its whole dotted key."""

    key: str
    model: BaseModel
    name: str
    value: str | Path

    @property
    def marks(self) -> frozenset[Mark]:
        """The marks of its field."""
        return marks_of(type(self.model))[self.name]

    @property
    def file(self) -> Path | None:
        """The path, if the setting names a file or a folder of tokens that the user supplies; otherwise None."""
        return self.value if isinstance(self.value, Path) and File.NONE not in self.marks else None


def walk(model: BaseModel, prefix: str = "") -> Iterator[Setting]:
    """Yield each text and path that is set in ``model``, at any depth."""
    for name in type(model).model_fields:
        if name in model.model_fields_set:
            yield from _walk_value(f"{prefix}.{name}".removeprefix("."), model, name, getattr(model, name))


def _walk_value(key: str, model: BaseModel, name: str, value: object) -> Iterator[Setting]:
    if isinstance(value, BaseModel):
        yield from walk(value, key)
    elif isinstance(value, str | Path):
        yield Setting(key, model, name, value)
    elif isinstance(value, dict | tuple):
        for index, entry in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _walk_value(f"{key}.{index}", model, name, entry)


@cache
def marks_of(model: type[BaseModel]) -> Mapping[str, frozenset[Mark]]:
    """Return the marks in the type of each field."""
    return {
        name: frozenset(part for part in (*field.metadata, *_parts(field.annotation)) if isinstance(part, Mark))
        for name, field in model.model_fields.items()
    }


def fields_with(model: type[BaseModel], mark: Mark) -> tuple[str, ...]:
    """Return the names of the fields that have this mark."""
    return tuple(name for name, marks in marks_of(model).items() if mark in marks)


def keys_with(model: type[BaseModel], mark: Mark) -> Iterator[str]:
    """Yield the dotted keys that have this mark, in ``model`` and in the models within it."""
    yield from fields_with(model, mark)
    for name, field in model.model_fields.items():
        for part in _parts(field.annotation):
            if isinstance(part, type) and issubclass(part, BaseModel):
                yield from (f"{name}.{key}" for key in keys_with(part, mark))


def _parts(annotation: object) -> Iterator[object]:
    """Yield a type and all that is nested in it. For ``Public | None``, that includes ``str`` and ``Holds.PUBLIC``."""
    yield annotation
    for argument in get_args(annotation):
        yield from _parts(argument)
