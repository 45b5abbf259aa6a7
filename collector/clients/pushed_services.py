"""Apply a service's settings to the HTTP metrics that its servers or its clients push (pure)."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from collector.clients.counting import PointDimensions
from collector.clients.http_clients import status_in
from collector.clients.otlp import DataPoint, OtlpMetric
from collector.config.customers import CustomersConfig
from collector.config.selector import match_any, parse_alternatives
from collector.ingest.named_parts import NamedParts
from collector.ingest.probed_routes import may_be_a_probe
from collector.ingest.refusals import refusal_of
from collector.ingest.status_labels import without_status_conditions
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.part import Part
from fivenines_core.wire.traffic import OTHER


class PushedServices:
    """The settings and the parts of each source that pushes."""

    def __init__(
        self, config: CustomersConfig, published_parts: Collection[str], probed_paths: Mapping[str, Collection[str]]
    ) -> None:
        self._probed_paths = probed_paths
        self._sources = {
            (source.service, source.counted_by): (source, NamedParts(source.service, source, published_parts))
            for source in config.pushed_sources
        }

    def sort(self, dimensions: PointDimensions, metric: OtlpMetric, point: DataPoint) -> PointDimensions:
        """Return the dimensions of a service's point, completed by the service's settings.

        They get the point's part, and its *refusal*, which is a 4xx status such as ``HTTP 404``. Requests that match
        the setting ``excluded`` get the outcome ``CUSTOMER_FAULT``, which is neither good nor bad.
        """
        service = owner_of(dimensions.resource)
        settings, parts = self._sources[service, "servers" if dimensions.source is Source.SERVER else "clients"]
        labels = {name: str(value) for name, value in {**metric.resource, **point.attributes}.items()}
        # In the older conventions, Python's instrumentations have the route under this name.
        labels.setdefault("http.route", labels.get("http.target", "").partition("?")[0])
        part = parts.name_in(labels)
        excluded = parse_alternatives(settings.excluded)
        is_excluded = match_any(excluded, labels)
        refusal = refusal_of(status_in(point.attributes) or 0)
        # Requests that are excluded whatever their status, such as health checks, are not counted as refused either.
        if refusal and match_any(without_status_conditions(excluded), labels):
            refusal = None
        paths = self._probed_paths.get(service) if dimensions.source is Source.SERVER else None
        return replace(
            dimensions,
            resource=str(Part(service, part if parts.admit(part) else OTHER)),
            part_attribute=settings.part,
            outcome=Outcome.CUSTOMER_FAULT if is_excluded else dimensions.outcome,
            refusal=refusal,
            may_be_a_probe=may_be_a_probe(labels, paths) if paths else None,
        )
