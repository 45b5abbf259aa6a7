"""Parse ``slas``, the contracts that customers have (pure)."""

from typing import Annotated, Any, Self

from pydantic import BeforeValidator, Field, ValidationError, ValidationInfo, field_validator, model_validator

from fivenines.config.sla_counting import CountingSettings, counting_problems, readable_by
from fivenines.config.sla_credits import Credits, credit_problems, parse_max_credit, parse_tiers, parse_uptime
from fivenines_core.model.contracts import CreditTier, Sending, Sla, SlaUnit
from fivenines_core.model.settings import Holds
from fivenines_core.model.time_zones import TimeZone

_Target = Annotated[float, BeforeValidator(parse_uptime, json_schema_input_type=str | float)]


class SlaSettings(CountingSettings):
    """A service level agreement (docs/reference/customers.md)."""

    target: _Target = Field(description="The uptime that the contract promises, such as 99.9 %.")
    credits: Credits = Field(
        {}, description="Maps an uptime to the credit that is owed below it, such as {99.9 %: 10 %, 99 %: 25 %}."
    )
    max_credit: Annotated[str, readable_by(parse_max_credit)] | None = Field(
        None, description="The most that is owed for a line, such as 25 % or 15 days."
    )
    time_zone: Annotated[TimeZone | None, Holds.PUBLIC] = Field(
        None, description="The time zone of the hours and the periods. Defaults to that of the reports."
    )
    every: SlaUnit = Field("month", description="The period over which the uptime is measured.")
    combined: bool = Field(
        False, description="Whether all of a customer's services have one uptime, one verdict and one credit together."
    )
    send: Sending = Field("manually", description="Whether a finished period's reports wait for an operator.")

    @field_validator("credits")
    @classmethod
    def _check_tiers(cls, written: dict[str, str] | str, info: ValidationInfo) -> dict[str, str] | str:
        parse_tiers(written, info.data.get("target", 1.0))
        return written

    @model_validator(mode="after")
    def _refuse_contradictions(self) -> Self:
        tiers = parse_tiers(self.credits, self.target)
        problems = [*counting_problems(self.counting()), *credit_problems(self.target, tiers, self._most_credit())]
        if self.combined and self.interval == "period" and self.counting().uptime_from != ("checks",):
            remedy = "set interval to 1m, 5m or 1h, or watch the shared log as one service"
            problems.append(("combined", f"with interval: period, no service is the worst at any moment; {remedy}"))
        if problems:
            # Unlike a ValueError, this leads to the line of each key.
            raise ValidationError.from_exception_data(
                "SLA",
                [
                    {"type": "value_error", "loc": (key,), "input": key, "ctx": {"error": text}}
                    for key, text in problems
                ],
            )
        return self

    def _most_credit(self) -> CreditTier | None:
        return parse_max_credit(self.max_credit) if self.max_credit else None

    def sla(self, name: str) -> Sla:
        """Return the contract."""
        most = self._most_credit()
        return Sla(
            name=name,
            target=self.target,
            credits=parse_tiers(self.credits, self.target),
            max_credit=(most.days or most.percent) if most else None,
            every=self.every,
            send=self.send,
            counting=self.counting(),
            time_zone=self.time_zone,
            combined=self.combined,
        )


def _require_keys(value: Any) -> Any:
    if isinstance(value, str | float | list):
        raise ValueError("write each SLA as a name with its settings, such as standard: {target: 99.9 %}")  # noqa: TRY004
    return value


Slas = Annotated[dict[str, Annotated[SlaSettings, BeforeValidator(_require_keys)]], BeforeValidator(_require_keys)]
