"""The timed steps of a check that has several, and their form in an observation's attributes (pure)."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal, cast

import msgspec

MAX_LABEL_BYTES = 600
"""For all labels together, which leaves room among the attributes for the failed step's response."""

StepState = Literal["ok", "failed", "skipped"]
_LINE = re.compile(r"(ok|failed|skipped) (\d{1,9}(?:\.\d)?) (.+)")


@dataclass(frozen=True, slots=True)
class TimedStep:
    """One step of an attempt. ``label`` is its name or its request, without secrets."""

    label: str
    state: StepState
    ms: float = 0.0


def encode_steps(steps: Sequence[TimedStep]) -> str:
    """Return one line for each step, such as ``ok 12.5 GET /login``. Long labels are shortened to fit."""
    labels = [step.label for step in steps]
    while len(msgspec.json.encode(labels)) > MAX_LABEL_BYTES and (longest := max(map(len, labels))) > 2:
        limit = longest * 4 // 5
        labels = [label if len(label) <= limit else f"{label[: limit - 1]}…" for label in labels]
    return "\n".join(f"{step.state} {step.ms:.1f} {label}" for step, label in zip(steps, labels, strict=True))


def decode_steps(text: str) -> tuple[TimedStep, ...]:
    """Return the steps that :func:`encode_steps` wrote, ignoring lines in any other form."""
    lines = filter(None, map(_LINE.fullmatch, text.split("\n")))
    return tuple(TimedStep(line[3], cast("StepState", line[1]), float(line[2])) for line in lines)
