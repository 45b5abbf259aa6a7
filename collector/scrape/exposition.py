"""Parse the request counters of the bundled store (the demo database) from a Prometheus text page (pure).

Only the few metrics that the collector stores are parsed, line by line. A full parser would cost ten times as much, and
fifteen servers are scraped every two seconds.
"""

import re
from dataclasses import dataclass, field
from functools import cached_property
from math import isfinite

from fivenines_core.wire.series import DURABILITY_GAUGES
from fivenines_core.wire.versions import version_text

ROUTER_FAMILY = "store_requests_total"
NODE_FAMILY = "store_replica_requests_total"
START_TIME_METRIC = "process_start_time_seconds"
SAMPLES_MAX = 20_000
"""The maximum number of samples on one page. More indicates a label with unbounded values."""

_BUILD = "store_build_info{"
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_.]*)="((?:[^"\\]|\\.)*)"')
_ESCAPES = {"\\\\": "\\", '\\"': '"', "\\n": "\n"}
_ESCAPE = re.compile(r'\\[\\"n]')


class NotMetricsError(ValueError):
    """The response is not a valid metrics page. The message gives the reason."""


@dataclass(frozen=True, eq=False)
class ScrapedPage:
    """The parsed result of one scrape. It never changes, and is equal only to itself, so it can be the key of a cache.

    ``counters`` maps each sample's name and labels, as written, to its value. ``identity_lines`` holds the start-time
    and build-info lines, which change with a restart. ``gauges`` holds the :data:`DURABILITY_GAUGES`, by name.
    """

    identity_lines: tuple[str, ...] = ()
    counters: dict[str, float] = field(default_factory=dict)
    gauges: dict[str, float] = field(default_factory=dict)
    dipped: dict[str, float] = field(default_factory=dict)
    """In a baseline, the latest values of the counters that have just fallen slightly below it."""

    @cached_property
    def total(self) -> float:
        """The sum of its finite counters."""
        total = sum(self.counters.values())
        return total if isfinite(total) else sum(filter(isfinite, self.counters.values()))

    @property
    def starts(self) -> tuple[str, ...]:
        """The page's process start-time lines, if any. If they are unchanged, there was certainly no restart."""
        return tuple(line for line in self.identity_lines if line.startswith(START_TIME_METRIC))

    @property
    def version(self) -> str | None:
        """The software version in the page's build info, or None."""
        build = next((line for line in self.identity_lines if line.startswith(_BUILD)), None)
        return None if build is None else version_text(labels_of(build).get("version", "")) or None


def read(text: str, family: str) -> ScrapedPage:
    """Parse the counters of ``family`` and the durability gauges. Raises :class:`NotMetricsError`."""
    prefix = family + "{"
    identity_lines: list[str] = []
    counters: dict[str, float] = {}
    gauges: dict[str, float] = {}
    for line in text.split("\n"):
        if line.startswith(prefix):
            end = line.rfind("}")
            counters[line[: end + 1]] = _parse_value(line[end + 1 :])
        elif line.startswith((_BUILD, START_TIME_METRIC)):
            identity_lines.append(line)
        elif line.startswith(DURABILITY_GAUGES):
            # The name ends at a brace or a blank. Of a gauge's several samples, the highest value is kept.
            name, _, value = line.replace("{", " {", 1).partition(" ")
            if name in DURABILITY_GAUGES:
                gauges[name] = max(gauges.get(name, 0.0), _parse_value(value[value.rfind("}") + 1 :]))
    if len(counters) > SAMPLES_MAX:
        raise NotMetricsError(f"{len(counters)} samples of {family}, at most {SAMPLES_MAX}")
    return ScrapedPage(tuple(sorted(identity_lines)), counters, gauges)


def _parse_value(text: str) -> float:
    try:
        return float(text.split(maxsplit=1)[0])
    except (ValueError, IndexError) as error:
        raise NotMetricsError(f"not a sample's value: {text[:40]!r}") from error


def labels_of(sample: str) -> dict[str, str]:
    """Parse the labels of ``name{label="value",…}``."""
    inside = sample[sample.index("{") :]
    labels = dict(_LABEL.findall(inside))
    if "\\" not in inside:
        return labels
    return {name: _ESCAPE.sub(lambda match: _ESCAPES[match.group()], value) for name, value in labels.items()}
