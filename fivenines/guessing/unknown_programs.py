"""Tell from its status label how a counter of an unknown program marks failures (pure)."""

import re

from collector.ingest.status_labels import is_status_label
from fivenines.guessing.program import Failures, Program, Samples, grpc_codes, http_codes
from fivenines_core.wire.traffic import ROUTE_LABELS

UNKNOWN = "an unknown program"
_SUCCESS = re.compile("ok|success(ful)?|succeeded", re.IGNORECASE)


def program_of(counter: str, samples: Samples) -> Program | None:
    """Return a row for a counter, or None if no label of it says how requests ended."""
    labels = sorted({label for labels, _ in samples for label in labels if is_status_label(label)})
    values = {label: {labels[label] for labels, _ in samples if labels.get(label)} for label in labels}
    for recognise in (_http_failures, _grpc_failures, _failures_in_words):
        for label in labels:
            if failures := recognise(label, values[label]):
                return Program(
                    name=UNKNOWN,
                    counters=(counter,),
                    failures=failures,
                    side=None,
                    route_labels=ROUTE_LABELS,
                    cannot_see="perhaps a caller that gives up; let one do so, and run `fivenines config check --ask`",
                )
    return None


def _http_failures(label: str, values: set[str]) -> Failures | None:
    statuses = {value for value in values if re.fullmatch("[1-5]([0-9][0-9]|xx|XX)", value)}
    if not statuses:
        return None
    # Any other value, such as 0 or "timeout", stands for a request without a response.
    return http_codes(label)._replace(bad=(f'{label}!~"[1-3].."',))


def _grpc_failures(label: str, values: set[str]) -> Failures | None:
    return grpc_codes(label) if "OK" in values and ("grpc" in label or label == "code") else None


def _failures_in_words(label: str, values: set[str]) -> Failures | None:
    successes = sorted(filter(_SUCCESS.fullmatch, values))
    return Failures(label, (f'{label}!~"{"|".join(successes)}"',)) if successes else None
