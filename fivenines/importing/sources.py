"""Recognise each tool's configuration by its content, and read it (pure)."""

import re
from collections.abc import Mapping, Sequence

from fivenines.importing.blackbox import import_blackbox
from fivenines.importing.documents import SOURCE_KEYS, Files, children, has_key, mappings, parse_source
from fivenines.importing.gatus import import_gatus
from fivenines.importing.generators import find_domains, name_generators
from fivenines.importing.kuma import import_kuma
from fivenines.importing.model import Findings
from fivenines.importing.slo_files import SLO_KEYS, find_slos
from fivenines.importing.texts import scalars
from fivenines.importing.upptime import import_upptime
from fivenines.importing.url_list import read_url_list
from fivenines_core.io.yaml_node import Node
lazy from fivenines.importing.slos import import_slos

_BODY_SEARCHES = ("expect_body", "expect_body_pattern", "lacks", "lacks_pattern")
_OTHER_FORMATS = {
    r"\s*<[!?]?[\w-]+[\s>]": "HTML or XML",
    r"\{\\rtf": "rich text",
    r'\s*(\{|\[\s*[{"\]])': "JSON",
    r"(?s).*^(CREATE TABLE|INSERT INTO) ": "an SQL dump",
    r"#!": "a script",
}
_MENTIONS_CHECKS = re.compile(
    r"(?im)gatus|black-?box|kuma|prober|/probe\b|\bprobe_"
    r"|\[(STATUS|CONNECTED|BODY|DNS_RCODE)\]|^(sites|endpoints|external-endpoints|alerting):"
)


def read_sources(
    named: Sequence[str], found: Sequence[str], files: Files, environ: Mapping[str, str], prometheus: str | None = None
) -> Findings:
    """Read the files that the user ``named``, those ``found`` in folders, and the Prometheus files they refer to.

    A file in a folder is skipped if nothing in it looks like one of the tools' settings. ``prometheus`` is the URL of
    the server that has the counters of any SLOs.
    """
    findings = Findings()
    nodes: list[Node] = []
    texts: dict[str, str] = {}
    queue = list(dict.fromkeys((*named, *found)))
    unrelated: list[str] = []
    # The queue grows during the loop, as files refer to others.
    for file in queue:
        problems = findings.problems
        try:
            text = files.read(file)
            texts[file] = text
            # A cluster's repository has many Helm templates of other programs, and they are not valid YAML.
            if file not in named and not _MENTIONS_CHECKS.search(f"{file}\n{text}") and not SLO_KEYS.search(text):
                problems = unrelated
            in_file = []
            if text.lstrip().startswith("{") and '"monitorList"' in text:
                import_kuma(text, file, findings)
            elif SOURCE_KEYS.search(text) or SLO_KEYS.search(text):
                in_file = list(mappings(parse_source(text, file), problems))
            elif file in named:
                in_file = _read_other(text, file, findings)
        except ValueError as error:
            problems.append(str(error))
            continue
        nodes += in_file
        for pattern in _references(in_file):
            queue += [other for other in files.find(pattern, file) if other not in queue]
    if unrelated:
        findings.notes.append(
            f"YAML that cannot be read and mentions no checks is skipped ({len(unrelated)} in all), "
            f"such as {unrelated[0].partition(': ')[0]}"
        )
    import_gatus(nodes, files, environ, findings)
    import_blackbox(nodes, files, environ, findings)
    import_upptime(nodes, environ, findings)
    if slos := find_slos(nodes, findings):
        import_slos(slos, prometheus, findings)
    for entry in findings.entries:
        if any(key in _BODY_SEARCHES for key, _ in scalars(entry.checks)):
            entry.notes.append("only the first 1 MiB of the body is searched, so a longer page may fail")
    name_generators(texts, findings)
    if findings.discover:
        findings.domains = find_domains(texts)
    return findings


def _read_other(text: str, file: str, findings: Findings) -> list[Node]:
    """Read a file that the user named, but that belongs to no known tool.

    A list of URLs is added to ``findings``. For YAML or JSON, the mappings are returned, because other files may need
    them. Anything else raises ``ValueError``.
    """
    kind = next((name for form, name in _OTHER_FORMATS.items() if re.match(form, text, re.MULTILINE)), "")
    if not kind and not file.endswith((".yaml", ".yml")):
        if entries := read_url_list(text, file):
            findings.entries += entries
            return []
        kind = "YAML" if re.search(r"(?m)^[\w-]+:\s*\n[ -]", text) else "text without a list of URLs"
    if not text.strip():
        kind = "empty"
    elif not kind:
        kind = "YAML"  # as the file's extension says
    if kind not in ("JSON", "YAML"):
        raise ValueError(f"{file} is {kind}; save the URLs as a plain list or a CSV file")
    findings.notes.append(f"{file} is {kind}, but does not look like a file of a tool that the import knows")
    return list(mappings(parse_source(text, file), findings.problems))


def _references(nodes: Sequence[Node]) -> list[str]:
    """Return the patterns of the rule files and job files that a prometheus.yml loads."""
    keys = ("rule_files", "scrape_config_files")
    patterns = (child.value for node in nodes if has_key(node, *keys) for key in keys for child in children(node, key))
    return [pattern for pattern in patterns if isinstance(pattern, str)]
