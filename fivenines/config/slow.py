"""Parse a service's latency objective, ``slow: 500 ms`` or ``slow: {limit: 500 ms, objective: 99 %}`` (pure)."""

import re
from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from fivenines.config.ratios import parse_objective
from fivenines_core.io.quantities import parse_duration
from fivenines_core.model.settings import Frozen, Holds


def _parse_limit_ms(value: Any) -> float:
    """Parse a latency limit to milliseconds; raise ``ValueError`` if it is invalid."""
    if re.fullmatch(r"[\d.]+", text := str(value).strip()):
        raise ValueError(f"{text} has no unit; write it like 500 ms or 0.5 s")
    if (limit := round(parse_duration(text) * 1000, 6)) < 1:
        raise ValueError("write at least 1 ms")
    return limit


class _Slow(Frozen):
    """A latency objective: a response that takes longer than the limit counts as slow."""

    limit: Annotated[float, BeforeValidator(_parse_limit_ms, json_schema_input_type=str), Holds.PUBLIC] = Field(
        description="The latency limit, such as 800 ms."
    )
    objective: Annotated[float, BeforeValidator(parse_objective, json_schema_input_type=str | float), Holds.PUBLIC] = (
        Field(0.99, description="The fraction of successful responses that must arrive within the limit.")
    )

    @property
    def settings(self) -> dict[str, float]:
        """The objective as an entry of ``cfa.objectives.slow``."""
        return {"limit_ms": self.limit, "objective": self.objective}


def _expand_bare_limit(value: Any) -> Any:
    return value if isinstance(value, dict) else {"limit": value}


Slow = Annotated[_Slow, BeforeValidator(_expand_bare_limit, json_schema_input_type=str | _Slow)]
