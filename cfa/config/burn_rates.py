"""The file of multi-window burn-rate rules, for those who want them beside the detector (pure)."""

from typing import Annotated, Literal

from pydantic import BeforeValidator, Field, ValidationError, model_validator

from cfa.config.destinations import Frozen
from fivenines_core.io.quantities import seconds_of
from fivenines_core.io.validation_errors import explained
from fivenines_core.io.yaml_tree import document
from fivenines_core.io.yaml_values import shape_of, values_of

LONGEST_SECONDS = 30 * 86_400

Window = Annotated[int, BeforeValidator(seconds_of)]


class Rule(Frozen):
    """One row: the severity of ``burn_rate`` or more over both windows."""

    severity: Literal["page", "ticket"]
    burn_rate: float = Field(gt=0)
    long_seconds: Window = Field(alias="long")
    short_seconds: Window = Field(alias="short")

    @model_validator(mode="after")
    def _windows_fit(self) -> "Rule":
        if not self.short_seconds < self.long_seconds <= LONGEST_SECONDS:
            raise ValueError("short must be less than long, and that at most 30d")
        if self.short_seconds % 10 or self.short_seconds < 60:
            raise ValueError("short must be at least 1m, in whole tens of seconds")
        return self


class Rules(Frozen):
    """The file."""

    rules: tuple[Rule, ...] = Field(min_length=1, max_length=32)


def parse(text: str, file: str = "rules") -> tuple[Rule, ...]:
    """The rules of a file; raises ``ValueError`` that names what is wrong."""
    tree, shape = document(text, file), shape_of(Rules)
    try:
        return Rules.model_validate(values_of(tree, shape)).rules
    except ValidationError as error:
        raise ValueError(explained(error.errors(), tree, shape)) from None
