"""Apply Prometheus' relabelling rules to the labels of a target (pure)."""

import re
from collections.abc import Iterable

from fivenines.importing.documents import Section
from fivenines.importing.patterns import from_go, grouped

Labels = dict[str, str]
_REFERENCE = re.compile(r"\$\$|\$\{(?P<braced>\w+)\}|\$(?P<bare>\w+)")


def relabel(labels: Labels, rules: Iterable[Section]) -> Labels | None:
    """Return the labels after ``rules``, or None if they drop the target. Raises ``ValueError`` for an unknown rule.

    The keys may be spelled as in prometheus.yml or as in a Kubernetes resource.
    """
    labels = dict(labels)
    for rule in rules:
        sources = rule.texts("source_labels") or rule.texts("sourceLabels")
        target = rule.text("target_label") or rule.text("targetLabel")
        value = rule.text("separator", ";").join(labels.get(source, "") for source in sources)
        pattern = re.compile(grouped(from_go(rule.text("regex", "(.*)"))), re.DOTALL)
        replacement, found = rule.text("replacement", "$1"), pattern.fullmatch(value)
        match action := rule.text("action", "replace").lower():
            case "replace":
                if found:
                    labels[_expand(target, found)] = _expand(replacement, found)
            case "keep":
                if not found:
                    return None
            case "drop":
                if found:
                    return None
            case "keepequal":
                if value != labels.get(target, ""):
                    return None
            case "dropequal":
                if value == labels.get(target, ""):
                    return None
            case "lowercase" | "uppercase":
                labels[target] = value.lower() if action == "lowercase" else value.upper()
            case "labelmap":
                matches = ((pattern.fullmatch(name), text) for name, text in labels.items())
                labels |= {_expand(replacement, match): text for match, text in matches if match}
            case "labeldrop" | "labelkeep":
                keep = action == "labelkeep"
                labels = {name: text for name, text in labels.items() if bool(pattern.fullmatch(name)) == keep}
            case _:
                raise ValueError(f"its job relabels with the action {action}, which the import cannot follow")
    return {name: value for name, value in labels.items() if value}


def _expand(template: str, match: re.Match[str]) -> str:
    """Replace ``$1`` and ``${name}`` by the groups of ``match``, and ``$$`` by ``$``.

    An unknown group becomes empty, but an upper-case ``${NAME}`` stays, because it is taken for an environment
    variable.
    """
    groups = {"0": match[0], **{str(index): text for index, text in enumerate(match.groups(), 1)}, **match.groupdict()}

    def group(reference: re.Match[str]) -> str:
        name = reference["braced"] or reference["bare"]
        if name is None:
            return "$"
        is_variable = reference["braced"] and name.isupper() and name not in groups
        return reference[0] if is_variable else groups.get(name) or ""

    return _REFERENCE.sub(group, template)
