"""Write the store's metrics in Prometheus's text format (shell).

Every router and node is scraped every two seconds. The library's ``generate_latest`` sorts and escapes each sample's
labels every time, which is a tenth of an idle zone's work. Here it does that once for each series.
"""

from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

from prometheus_client import CollectorRegistry, Metric, generate_latest
from prometheus_client.utils import floatToGoString

MAX_CACHED = 50_000


class _OneFamily(NamedTuple):
    family: Metric

    def collect(self) -> Iterable[Metric]:
        return [self.family]


def metrics_text(registry: CollectorRegistry) -> bytes:
    """Return the page of a registry whose samples have no timestamps."""
    lines = []
    for family in registry.collect():
        # The text format needs a separate family for times of creation. The commands turn those off.
        if family.samples and family.samples[-1].name == f"{family.name}_created":
            lines.append(generate_latest(_OneFamily(family)).decode())
            continue
        lines.append(_help_and_type(family.name, family.documentation, family.type))
        for sample in family.samples:
            series = _name_and_labels(sample.name, tuple(sample.labels.items()))
            lines.append(f"{series} {floatToGoString(sample.value)}\n")  # type: ignore[no-untyped-call]
    return "".join(lines).encode()


@lru_cache(MAX_CACHED)
def _help_and_type(name: str, documentation: str, kind: str) -> str:
    return generate_latest(_OneFamily(Metric(name, documentation, kind))).decode()


@lru_cache(MAX_CACHED)
def _name_and_labels(name: str, labels: tuple[tuple[str, str], ...]) -> str:
    family = Metric(name, "", "gauge")
    family.add_sample(name, dict(labels), 0)
    _help, _type, line = generate_latest(_OneFamily(family)).decode().split("\n", 2)
    return line.rpartition(" ")[0]
