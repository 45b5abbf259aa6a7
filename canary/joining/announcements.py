"""The lines that a joined canary prints when its checks or its clock change (shell)."""

from collections.abc import Sequence

from canary.joining.settings import AppliedAssignment
from fivenines_core.model.formatting import list_first
from fivenines_core.wire.canary_report import UnusableCheck

NAMES_MAX = 5
UNUSABLE_MAX = 20


def count_checks(count: int) -> str:
    """Return a text such as ``1 check``."""
    return f"{count} check{'' if count == 1 else 's'}"


def describe_change(old: AppliedAssignment | None, new: AppliedAssignment) -> list[str]:
    """Return a line for the checks that now run, and one for each that newly cannot."""
    before, after = _settings_by_name(old) if old else {}, _settings_by_name(new)
    changes = {
        "added": [name for name in after if name not in before],
        "changed": [name for name in after if name in before and before[name] != after[name]],
        "removed": [name for name in before if name not in after],
    }
    described = "; ".join(f"{verb} {list_first(names, NAMES_MAX)}" for verb, names in changes.items() if names)
    running = f"running {count_checks(len(after))}"
    unusable = [each for each in new.unusable if old is None or each not in old.unusable]
    return [running if old is None else f"{described or 'new settings'}; {running}", *describe_unusable(unusable)]


def describe_unusable(unusable: Sequence[UnusableCheck]) -> list[str]:
    """Return a line for each check that cannot run, up to a limit."""
    lines = [f"cannot run {each.check}: {each.detail or each.reason}" for each in unusable[:UNUSABLE_MAX]]
    rest = [each.check for each in unusable[UNUSABLE_MAX:]]
    return [*lines, f"cannot run {list_first(rest, NAMES_MAX)}"] if rest else lines


def describe_clock(offset_seconds: float) -> str:
    """Describe a clock that is ``offset_seconds`` ahead of the centre's, or behind it if that is negative."""
    direction = "ahead of" if offset_seconds > 0 else "behind"
    return (
        f"this machine's clock is {abs(offset_seconds):.0f} s {direction} the centre's. Results carry the centre's "
        "time; turn on time synchronization (NTP) on both"
    )


def _settings_by_name(applied: AppliedAssignment) -> dict[str, object]:
    """Return the settings of each check and endpoint. Where else it runs makes no difference to this canary."""
    config = applied.config
    return {
        each.name: each.model_dump(exclude={"locations"}) for kind in (config.checks, config.endpoints) for each in kind
    }
