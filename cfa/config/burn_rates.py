"""Parse a YAML file of multi-window burn-rate rules, which can alert in addition to the default detector (pure).

A burn rate is how many times faster than allowed the error budget is being spent. ``burn_rates.yaml`` holds the
built-in rules.
"""

from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import BeforeValidator, Field, ValidationError, model_validator

from fivenines_core.io.quantities import parse_duration
from fivenines_core.io.schema_shape import shape_of
from fivenines_core.io.validation_errors import explain_errors
from fivenines_core.io.yaml_tree import parse_document
from fivenines_core.io.yaml_values import values_of
from fivenines_core.model.settings import Frozen

LONGEST_SECONDS = 30 * 86_400

type AccountName = Literal["availability", "latency"]
type ByWindow = Mapping[int, float | None]
"""An account's burn rates, by the seconds of their window. None is unknown."""
type BurnRates = Mapping[tuple[str, AccountName], ByWindow]
"""The burn rates of all accounts that exist, by service and account."""

Window = Annotated[int, BeforeValidator(parse_duration)]


class Rule(Frozen):
    """A rule that alerts with ``severity`` when both the long and the short window reach ``burn_rate``."""

    severity: Literal["page", "ticket"]
    burn_rate: float = Field(gt=0)
    long_seconds: Window = Field(alias="long")
    short_seconds: Window = Field(alias="short")

    @model_validator(mode="after")
    def _check_windows(self) -> Rule:
        if not self.short_seconds < self.long_seconds <= LONGEST_SECONDS:
            raise ValueError("short must be less than long, and that at most 30d")
        if self.short_seconds % 10 or self.short_seconds < 60:
            raise ValueError("short must be at least 1m, in whole tens of seconds")
        return self


class Rules(Frozen):
    """The contents of a burn-rate rules file."""

    rules: tuple[Rule, ...] = Field(min_length=1, max_length=32)


def parse(text: str, file: str = "rules") -> tuple[Rule, ...]:
    """Parse the text of a rules file. Raises ``ValueError`` with a description of the problem."""
    tree, shape = parse_document(text, file), shape_of(Rules)
    try:
        return Rules.model_validate(values_of(tree, shape)).rules
    except ValidationError as error:
        raise ValueError(explain_errors(error.errors(), tree, shape)) from None
