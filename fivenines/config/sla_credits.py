"""Parse the ``credits`` of a contract: ``10 %``, ``3 days`` or ``100x`` (pure)."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Annotated, Any

from pydantic import BeforeValidator

from fivenines.config.ratios import parse_objective
from fivenines_core.io.quantities import parse_ratio
from fivenines_core.model.contracts import CreditTier, are_in_days
from fivenines_core.model.formatting import objective_percent


def parse_uptime(value: object) -> float:
    """Return a target or a tier as a ratio. Unlike an objective, it may be 100 %."""
    with suppress(ValueError):
        if parse_ratio(value) == 1 or parse_ratio(str(value).strip().removesuffix("%")) == 100:
            return 1.0
        return parse_objective(value)
    raise ValueError(f"write an uptime below 100 % and of at least 50 %, such as 99.9 %, not {value}")


def parse_credit(text: str, below: float = 1.0) -> CreditTier:
    """Return the tier that gives the credit ``text`` for an uptime under the ratio ``below``."""
    if match := re.fullmatch(r"(?i)(?P<amount>\d+(?:[.,]\d\d?)?)\s*(?:(?P<days>d|days?)|x|×|times)", text.strip()):
        amount = parse_ratio(match["amount"])
        return CreditTier(below, days=amount) if match["days"] else CreditTier(below, multiple=amount)
    try:
        percent = parse_ratio(text.strip().removesuffix("%"))
    except ValueError:
        remedy = "write a percentage of the fee, such as 10 %, or else 3 days or 100x"
        raise ValueError(f"'{text}' is not a credit; {remedy}") from None
    if "%" not in text and 0 < percent <= 1:
        raise ValueError(f"the credit {text} is ambiguous; write {percent:g} % or {percent * 100:g} %")
    if percent > 100:
        raise ValueError(f"a credit is at most 100 %, not {text}")
    return CreditTier(below, percent)


def parse_max_credit(text: str) -> CreditTier:
    """Return the most that is owed, in days or per cent."""
    with suppress(ValueError):
        most = parse_credit(text)
        if most.days or most.percent:
            return most
    raise ValueError(f"'{text}' is no limit for a credit; write over 0 % and up to 100 % of the fee, or days: 15 days")


def credit_problems(target: float, tiers: Sequence[CreditTier], most: CreditTier | None) -> Iterator[tuple[str, str]]:
    """Yield the key and the message of each setting that does not fit the credits."""
    if target == 1 and not any(tier.multiple for tier in tiers):
        remedy = "write an uptime below 100 %, or credits that are a multiple of the downtime, such as credits: 100x"
        yield "target", f"any failure would miss this target; {remedy}"
    if most is None:
        return
    pays_in_days = are_in_days(tiers)
    if not tiers:
        yield "max_credit", "this SLA has no credits to limit; add credits, or remove max_credit"
    elif pays_in_days and not most.days:
        yield "max_credit", "the credits are days of service; write days here too, such as 15 days"
    elif most.days and not pays_in_days:
        yield "max_credit", "the credits are a share of the fee; write a percentage here, such as 25 %"


def parse_tiers(written: dict[str, str] | str, target: float) -> tuple[CreditTier, ...]:
    """Return the tiers from the highest uptime to the lowest. A credit without an uptime is owed below the target."""
    if isinstance(written, str):
        return (parse_credit(written, target),)
    tiers = [parse_credit(credit, parse_uptime(uptime)) for uptime, credit in written.items()]
    tiers.sort(key=lambda tier: tier.below, reverse=True)
    _check_tiers(tiers, target)
    return tuple(tiers)


def _check_tiers(tiers: list[CreditTier], target: float) -> None:
    if tiers and tiers[0].below > target:
        raise ValueError(
            f"the tier {objective_percent(tiers[0].below)} would give a credit although the target is met; "
            f"write at most {objective_percent(target)}"
        )
    if are_in_days(tiers) and any(tier.percent or tier.multiple for tier in tiers):
        raise ValueError("some tiers give days and others a share of the fee; write all of them in one unit")
    for higher, lower in pairwise(tiers):
        if lower.below == higher.below:
            raise ValueError(f"the tier {objective_percent(lower.below)} is written twice; keep one of the two")
        # A credit may be a multiple of the downtime, so both are compared at one downtime: where the lower tier begins.
        downtime_share = 1 - lower.below
        if lower.credit(downtime_share) < higher.credit(downtime_share):
            raise ValueError(
                f"the credit below {objective_percent(lower.below)} is smaller than that below "
                f"{objective_percent(higher.below)}; credits are not added up, so write each tier's whole credit"
            )


def _as_text(value: Any) -> dict[str, str] | str:
    with suppress(ValueError):
        if isinstance(value, str) and parse_credit(value).multiple:
            return value
    if not isinstance(value, dict) or None in value.values():
        raise ValueError(
            "write each uptime with its credit, and decimals with a point: {99.9 %: 10 %, 99 %: 25 %}; "
            "only a multiple of the downtime, such as 100x, may stand alone"
        )
    return {uptime: str(credit) for uptime, credit in value.items()}


Credits = Annotated[
    dict[str, str] | str, BeforeValidator(_as_text, json_schema_input_type=dict[str, str | float] | str)
]
