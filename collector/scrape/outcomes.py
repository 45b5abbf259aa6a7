"""Decide from a sample's labels whether its requests are good, failed or left out (pure)."""

from collections.abc import Callable, Mapping

from collector.config.scrape import CountedRequests
from collector.config.selector import Alternatives, match_all, match_any, matchers_in, parse_alternatives
from collector.ingest.status_labels import is_status_label, without_status_conditions
from collector.scrape.error_counter import ERRORS_LABEL
from collector.scrape.statuses import refusal_in, status_of
from fivenines_core.wire.categories import Outcome


class OutcomeRules:
    """The settings ``bad``, ``errors`` and ``excluded`` of one source.

    ``bad`` and ``excluded`` are lists of alternatives, each of which matches if all its conditions do. ``errors`` names
    a second counter of failures, whose samples have ``ERRORS_LABEL``.
    """

    def __init__(self, settings: CountedRequests) -> None:
        self._part = settings.part
        self._bad = parse_alternatives(settings.bad)
        self._excluded = parse_alternatives(settings.excluded)
        self._excluded_with_any_status = without_status_conditions(self._excluded)
        self._optional = {each.label for each in matchers_in(settings.bad) if each.operator == "=" and not each.value}
        """The labels that may be absent: ``code=""`` in ``bad`` says that a request without a status has failed."""
        self.tested_labels = list(dict.fromkeys(each.label for each in matchers_in(settings.bad, settings.excluded)))

    def outcome_of(self, labels: Mapping[str, str]) -> Outcome:
        """Return how requests with these labels count. ``excluded`` comes first, and gives ``CUSTOMER_FAULT``."""
        if labels.get(ERRORS_LABEL):
            # An error has no status, so a condition such as code!~"2..|5.." is not about it.
            applicable = tuple(each for each in self._excluded if all(labels.get(matcher.label) for matcher in each))
            return Outcome.CUSTOMER_FAULT if match_any(applicable, labels) else Outcome.SERVER_FAULT
        if match_any(self._excluded, labels):
            return Outcome.CUSTOMER_FAULT
        return Outcome.SERVER_FAULT if match_any(self._bad, labels) else Outcome.SUCCESS

    def failure_status(self, labels: Mapping[str, str]) -> str | None:
        """Return the status of failed requests, from the labels by which they failed."""
        for matchers in self._bad:
            if match_all(matchers, labels):
                # The part's label, such as a route, is no status, and its raw value may hold a secret token.
                tested = [matcher.label for matcher in matchers if matcher.label != self._part]
                return status_of({label: labels.get(label, "") for label in tested})
        return None

    def refusal_status(self, labels: Mapping[str, str]) -> str | None:
        """Return the 4xx of requests that have not failed, unless they are left out anyway, as health checks are."""
        if labels.get(ERRORS_LABEL) or match_any(self._excluded_with_any_status, labels):
            return None
        return refusal_in(labels)

    def missing_labels(self, has_label: Callable[[str], bool]) -> list[str]:
        """Return the labels that a counter lacks, and without which its parts or failures cannot be recognised."""
        missing = _missing_for_any(self._bad, has_label) | _missing_for_any(self._excluded, has_label)
        if self._part and not has_label(self._part):
            missing.add(self._part)
        for labels in self.labels_of_success:
            # One of these is enough: a server without gRPC has only the status of HTTP.
            if not any(map(has_label, labels)):
                missing |= labels
        return sorted(missing - self._optional)

    @property
    def labels_of_success(self) -> list[set[str]]:
        """The sets of labels of which a request needs at least one to count as good.

        For example, ``code!~"2.."`` in ``bad`` fails every request that has no ``code``.
        """
        needed = []
        for matchers in self._bad:
            # If an alternative's conditions on the status all match without any label, it fails such requests. One that
            # tests no status is judged by all its conditions.
            deciding = [matcher for matcher in matchers if is_status_label(matcher.label)] or matchers
            if all(matcher.matches({}) for matcher in deciding):
                needed.append({matcher.label for matcher in deciding})
        return [labels for labels in needed if labels.isdisjoint(self._optional)]


def _missing_for_any(alternatives: Alternatives, has_label: Callable[[str], bool]) -> set[str]:
    """Return the labels for lack of which no alternative can match.

    Those in negative matchers are not among them: with ``error!=""``, only failures may have the label.
    """
    missing = [
        {matcher.label for matcher in matchers if not matcher.is_negative and not has_label(matcher.label)}
        for matchers in alternatives
    ]
    return set[str]().union(*missing) if all(missing) else set()
