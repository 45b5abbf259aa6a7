"""The marks that say which kind of input a setting takes (pure).

All settings of one kind accept the same forms, and ``fivenines.config.kind_doubts`` gives them the same warnings.
"""

from enum import auto
from functools import partial
from typing import Annotated, Any, Literal, get_args, get_origin

from pydantic import AfterValidator, BeforeValidator

from fivenines_core.model.name_lists import split_names, split_recipients, split_words
from fivenines_core.model.settings import MARKS_KEY, Mark, Public


class ListOf(Mark):
    """The entries of a tuple that may also be written as one text."""

    WORDS = auto()
    """Entries without blanks or commas, such as services, teams, addresses or fixed choices."""
    NAMES = auto()
    """Names that others choose, such as groups or tenants. In a written list, each entry stays whole."""
    RECIPIENTS = auto()

    def entries(self, value: Any) -> Any:
        """Return the entries of a text or a list. Anything else is left for the model to refuse."""
        if isinstance(value, str):
            entries = _SPLITTERS[self](value)
            if not entries:  # an empty variable must not turn a list of conditions into "all"
                raise ValueError("it is empty; name at least one")
            return entries
        if not isinstance(value, list | tuple) or self is ListOf.NAMES:
            return value
        entries = []
        for entry in value:
            entries += self.entries(entry) if isinstance(entry, str) and entry.strip() else [entry]
        return entries

    def _read(self, choices: dict[str, str], value: Any) -> Any:
        """Return the entries. ``choices`` maps any fixed choices from lower case to the spelling that they are given."""
        entries = self.entries(value)
        if choices and isinstance(entries, list):
            return [choices.get(str(entry).lower(), entry) for entry in entries]
        return entries

    def __get_pydantic_core_schema__(self, source: Any, handler: Any) -> Any:
        """Make pydantic split the value before it validates it. ``source`` is the setting's type, ``tuple[X, ...]``."""
        entry_type = get_args(source)[0]
        choices = get_args(entry_type) if get_origin(entry_type) is Literal else ()
        read = partial(self._read, {choice.lower(): choice for choice in choices})
        return BeforeValidator(read).__get_pydantic_core_schema__(source, handler)

    def __get_pydantic_json_schema__(self, core_schema: Any, handler: Any) -> Any:
        """Allow a text in place of the list. The text gets the marks of the list, and those of its entries."""
        as_list = super().__get_pydantic_json_schema__(core_schema, handler)
        as_text: dict[str, Any] = {"type": "string"}
        if MARKS_KEY in as_list:
            as_text[MARKS_KEY] = (*as_list[MARKS_KEY], *as_list.get("items", {}).get(MARKS_KEY, ()))
        return {"anyOf": [as_text, as_list]}


_SPLITTERS = {ListOf.WORDS: split_words, ListOf.NAMES: split_names, ListOf.RECIPIENTS: split_recipients}


class Duration(Mark):
    """The usual size of a duration. A bare number means seconds, unless the key names another unit."""

    TIMEOUT = auto()
    SECONDS = auto()
    MINUTES = auto()
    """Minutes or more."""
    RETENTION = auto()
    """How long records are kept: days or more."""


class Calendar(Mark):
    """A text about days and times."""

    HOURS = auto()
    SCHEDULE = auto()
    TIME_OF_DAY = auto()
    TIME_ZONE = auto()


class FilePlace(Mark):
    """A text that says where files go, and is a folder unless it looks like something else."""

    BACKUPS = auto()
    REPORTS = auto()


LIST_MARKS: frozenset[Mark] = frozenset({*ListOf, FilePlace.REPORTS})
"""The marks of the settings in which one text may list several entries. Reports can go to several places."""

Words = Annotated[tuple[Public, ...], ListOf.WORDS]
Names = Annotated[tuple[Public, ...], ListOf.NAMES]
Recipients = Annotated[tuple[Public, ...], ListOf.RECIPIENTS]

MAY_BE_EMPTY = BeforeValidator(lambda value: [] if value == "" else value)
"""For the lists that accept an empty text, such as ``${OPERATORS:-}``."""


def validate_one_line(text: str) -> str:
    """Return ``text``; raise ``ValueError`` if it has a line break or another control character."""
    if not text.isprintable():
        raise ValueError("line breaks and control characters do not belong here")
    return text


Line = Annotated[str, AfterValidator(validate_one_line)]
