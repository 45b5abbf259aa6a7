"""Parse ``slas``, the contracts that customers have (pure)."""

from itertools import pairwise
from typing import Annotated, Any

from pydantic import BeforeValidator, Field, ValidationInfo, field_validator

from cfa.config.destinations import Frozen
from fivenines.config.ratios import parse_objective
from fivenines_core.io.quantities import parse_ratio
from fivenines_core.model.contracts import CreditTier, Sending, Sla, SlaUnit


def _parse_uptime(value: object) -> float:
    try:
        return parse_objective(value)
    except ValueError:
        raise ValueError(f"write an uptime below 100 % and of at least 50 %, such as 99.9 %, not {value}") from None


def _parse_credit(text: str) -> float:
    """Return a credit in per cent."""
    try:
        percent = parse_ratio(text.strip().removesuffix("%"))
    except ValueError:
        raise ValueError(f"'{text}' is not a credit; write a percentage of the fee, such as 10 %") from None
    if "%" not in text and 0 < percent <= 1:
        raise ValueError(f"the credit {text} is ambiguous; write {percent:g} % or {percent * 100:g} %")
    if percent > 100:
        raise ValueError(f"a credit is at most 100 %, not {text}")
    return percent


def _parse_tiers(written: dict[str, str]) -> tuple[CreditTier, ...]:
    tiers = [CreditTier(_parse_uptime(uptime), _parse_credit(credit)) for uptime, credit in written.items()]
    return tuple(sorted(tiers, key=lambda tier: tier.below, reverse=True))


def _credits_as_text(value: Any) -> dict[str, str]:
    if not isinstance(value, dict) or None in value.values():
        raise ValueError("write each uptime with its credit, and decimals with a point: {99.9 %: 10 %, 99 %: 25 %}")
    return {uptime: str(credit) for uptime, credit in value.items()}


def _percentage(ratio: float) -> str:
    return f"{ratio * 100:.10g} %"


_Target = Annotated[float, BeforeValidator(_parse_uptime, json_schema_input_type=str | float)]
_Credits = Annotated[dict[str, str], BeforeValidator(_credits_as_text, json_schema_input_type=dict[str, str | float])]


class SlaSettings(Frozen):
    """A service level agreement (docs/reference/customers.md)."""

    target: _Target = Field(description="The uptime that the contract promises, such as 99.9 %.")
    credits: _Credits = Field(
        {}, description="Maps an uptime to the credit that is owed below it, such as {99.9 %: 10 %, 99 %: 25 %}."
    )
    every: SlaUnit = Field("month", description="The period over which the uptime is measured.")
    send: Sending = Field("manually", description="Whether a finished period's reports wait for an operator.")

    @field_validator("credits")
    @classmethod
    def _check_tiers(cls, written: dict[str, str], info: ValidationInfo) -> dict[str, str]:
        tiers = _parse_tiers(written)
        target = info.data.get("target")
        if tiers and target and tiers[0].below > target:
            raise ValueError(
                f"the tier {_percentage(tiers[0].below)} would give a credit although the target is met; "
                f"write at most {_percentage(target)}"
            )
        for higher, lower in pairwise(tiers):
            if lower.below == higher.below:
                raise ValueError(f"the tier {_percentage(lower.below)} is written twice; keep one of the two")
            if lower.percent < higher.percent:
                raise ValueError(
                    f"the credit below {_percentage(lower.below)} is smaller than that below "
                    f"{_percentage(higher.below)}; credits are not added up, so write each tier's whole credit"
                )
        return written

    def sla(self, name: str) -> Sla:
        """Return the contract."""
        return Sla(name=name, target=self.target, credits=_parse_tiers(self.credits), every=self.every, send=self.send)


def _require_keys(value: Any) -> Any:
    if isinstance(value, str | float | list):
        raise ValueError("write each SLA as a name with its settings, such as standard: {target: 99.9 %}")  # noqa: TRY004
    return value


Slas = Annotated[dict[str, Annotated[SlaSettings, BeforeValidator(_require_keys)]], BeforeValidator(_require_keys)]
