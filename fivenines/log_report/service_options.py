"""Translate the settings of a service's log into the options with which ``report --log`` counts alike (pure)."""

from collections.abc import Sequence
from itertools import product

from collector.config.logs import LoggedRequests
from collector.config.scrape import Matching
from collector.config.selector import format_matchers, parse_alternatives

type Options = dict[str, Sequence[str]]
"""The values of each flag."""

COUNTING_FLAGS = ("--part", "--part-pattern", "--excluded", "--bad", "--good", "--fails-after")
_OPPOSITES = {"=": "!=", "!=": "=", "=~": "!~", "!~": "=~"}


def options_of(log: LoggedRequests) -> Options:
    """Return the options for the settings that are set."""
    line_format = log.format
    if isinstance(line_format, dict):
        pairs = ", ".join(f"{field}: {key}" for field, key in line_format.items())
        line_format = f"{{{pairs}}}"
    options: Options = {
        "--part": _values(log.part),
        "--part-pattern": _values(log.part_pattern),
        "--excluded": [*_values(log.excluded), *_all_but(log.total)],
        "--bad": _values(log.bad),
        "--good": _values(log.good),
        "--fails-after": [f"{log.fails_after_seconds:.12g}s"] if log.fails_after_seconds else [],
        "--log-format": _values(line_format),
        "--skip": _values(log.skip),
    }
    return {flag: values for flag, values in options.items() if values}


def _values(setting: str | tuple[str, ...] | None) -> Sequence[str]:
    return (setting,) if isinstance(setting, str) else setting or ()


def _all_but(total: Matching | None) -> list[str]:
    """Return the conditions for the lines of other services, because the command has no option for ``total``.

    ``total`` selects a line that meets all matchers of any one alternative. So a line belongs to another service if it
    fails at least one matcher of every alternative. For the alternatives "A and B" and "C", the conditions are
    "not A and not C" and "not B and not C".
    """
    if not total:
        return []
    opposites = [
        [matcher._replace(operator=_OPPOSITES[matcher.operator]) for matcher in alternative]
        for alternative in parse_alternatives(total)
    ]
    return list(map(format_matchers, product(*opposites)))
