"""Tally a counter's requests by its labels, and by the server, zone and version that wrote it (pure)."""

from collections import Counter
from collections.abc import Collection, Mapping

import numpy as np

from collector.config.scrape import ServiceCounters
from collector.leads.tallying import Items, Tallying, Values
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.lead_fields import USUAL_FIELDS, Fields, LeadFields
from collector.scrape.lead_schedule import LeadSchedule
from collector.scrape.reader import Growth, ScrapeResult
from collector.scrape.statuses import EXPORTED
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.leads import ABSENT, FieldTally
from fivenines_core.wire.traffic import OTHER

FIELDS_MAX = 10
WATCHED_LABELS_MAX = 100


class CounterTallies:
    """The tallies of one source, for all its servers."""

    def __init__(self, counters: ServiceCounters, replica_labels: Collection[str]) -> None:
        self._config = counters
        self._fields = LeadFields(counters, replica_labels)
        self._schedule = LeadSchedule()
        self._tallying = Tallying()
        self._first_values: dict[str, str] = {}
        """The first value that each field has had."""
        self._varied: list[str] = []
        """The fields that have had another value since."""

    def of(self, result: ScrapeResult, now: float) -> tuple[FieldTally, ...]:
        """Return the tally of a scrape, if one is due. The time is monotonic."""
        for parts in result.by_part:
            self._schedule.note(parts, now)
        if result.growth is None or not any(self._schedule.is_due(parts, now) for parts in result.by_part):
            return ()
        items = self._items(result.growth())
        return (self._tallying.tally(items, now),) if len(items.good) else ()

    def _items(self, growth: Growth) -> Items:
        """Sum the requests in a row for each part and each combination of the chosen fields' values."""
        # The origin of a series is the fields from its labels, and those of its writer. Many series share one.
        origins = [(self._fields.of(each.sample), each.writer) for each in growth.series]
        incomparable = self._incomparable(growth)
        fields_by_origin = {
            (labels, writer): _combined(labels, writer, incomparable) for labels, writer in dict.fromkeys(origins)
        }
        names = self._chosen(fields_by_origin.values())
        values_by_origin = {
            origin: tuple(fields.get(name, ABSENT) for name in names) for origin, fields in fields_by_origin.items()
        }
        # A row is a part, and the values of the chosen fields in the order of ``names``.
        good = Counter[tuple[str, tuple[str, ...]]]()
        failed = Counter[tuple[str, tuple[str, ...]]]()
        for series, origin in zip(growth.series, origins, strict=True):
            part = OTHER if growth.is_undivided else series.meaning.part
            if series.meaning.outcome is Outcome.SUCCESS:
                good[part, values_by_origin[origin]] += series.requests
            elif series.meaning.outcome is Outcome.SERVER_FAULT:
                failed[part, values_by_origin[origin]] += series.requests
        if not self._config.bad:  # the errors are among the requests of total
            good -= failed
        rows = list({**good, **failed})
        return Items(
            good=np.array([good.get(row, 0) for row in rows], np.int64),
            failed=np.array([failed.get(row, 0) for row in rows], np.int64),
            part=Values.of([part for part, _ in rows]),
            fields={name: Values.of([values[index] for _, values in rows]) for index, name in enumerate(names)},
        )

    def _incomparable(self, growth: Growth) -> set[str]:
        """Return the fields in which a series of ``errors`` differs from every series of ``total``.

        Such a field, for example a label that only ``errors`` has, would set all failures apart and be a false lead.
        """
        if not self._config.errors:
            return set()
        errors = [dict(self._fields.of(each.sample)) for each in growth.series if ERRORS_LABEL in each.sample]
        if not errors:
            return set()
        totals = list(map(dict, set(map(self._fields.of, growth.samples_of_total))))
        names = set[str]().union(*errors, *totals)
        return {name for name in names if {each.get(name) for each in errors} - {each.get(name) for each in totals}}

    def _chosen(self, all_fields: Collection[Mapping[str, str]]) -> list[str]:
        """Return the usual fields, then those that have had two values. Prometheus adds many that never differ."""
        for fields in all_fields:
            for name, value in fields.items():
                if len(self._first_values) < WATCHED_LABELS_MAX:
                    self._first_values.setdefault(name, value)
                if self._first_values.get(name, value) != value and name not in self._varied:
                    self._varied.append(name)
        present = set[str]().union(*all_fields)
        return [name for name in dict.fromkeys((*USUAL_FIELDS, *self._varied)) if name in present][:FIELDS_MAX]


def _combined(labels: Fields, writer: Fields, left_out: Collection[str]) -> dict[str, str]:
    """Return the fields of a series and its writer. A label whose name is taken is renamed, as Prometheus does."""
    fields = {name: without_secrets(value) for name, value in writer if value}
    for name, value in labels:
        if name not in left_out:
            fields[EXPORTED + name if name in fields else name] = value
    return fields
