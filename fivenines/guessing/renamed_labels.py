"""Adapt a program's row to the names that its labels have in a Prometheus (pure).

If Prometheus gives a target a label that the program has too, the program's own becomes ``exported_NAME``.
"""

from dataclasses import replace

from collector.config.selector import format_matchers, parse_matchers
from collector.scrape.statuses import EXPORTED
from fivenines.guessing.program import Failures, Program, Samples


def with_renamed_labels(program: Program, samples: Samples) -> Program:
    """Return the row with the names that the program's own labels have in these samples."""
    renamed = {label.removeprefix(EXPORTED) for labels, _ in samples for label in labels if label.startswith(EXPORTED)}
    if _is_endpoint_a_port(samples):
        renamed.add("endpoint")

    def name_of(label: str) -> str:
        return EXPORTED + label if label in renamed else label

    def rewritten(condition: str) -> str:
        matchers = parse_matchers(condition)
        if renamed.isdisjoint(matcher.label for matcher in matchers):
            return condition
        return format_matchers(tuple(matcher._replace(label=name_of(matcher.label)) for matcher in matchers))

    status_label, bad, excluded = program.failures
    return replace(
        program,
        failures=Failures(name_of(status_label), tuple(map(rewritten, bad)), tuple(map(rewritten, excluded))),
        only=rewritten(program.only),
        innermost=rewritten(program.innermost),
        service_labels=tuple(map(name_of, program.service_labels)),
        route_labels=tuple(map(name_of, program.route_labels)),
    )


def _is_endpoint_a_port(samples: Samples) -> bool:
    """Return whether ``endpoint`` is the port's name, which the Prometheus operator gives to all series of a job.

    No ``exported_endpoint`` shows this while the program's own label is empty or absent.
    """
    endpoints = {labels.get("endpoint", "") for labels, _ in samples if "job" in labels}
    return len(endpoints) == 1 and not any("/" in endpoint for endpoint in endpoints)
