"""Recognise each tool's configuration by its content, and read it (pure)."""

from collections.abc import Mapping, Sequence

from fivenines.importing.blackbox import import_blackbox
from fivenines.importing.documents import SOURCE_KEYS, Files, children, has_key, mappings, parse_source
from fivenines.importing.gatus import import_gatus
from fivenines.importing.model import Findings
from fivenines.importing.upptime import import_upptime
from fivenines_core.io.yaml_node import Node


def read_sources(named: Sequence[str], found: Sequence[str], files: Files, environ: Mapping[str, str]) -> Findings:
    """Read the files that the user ``named``, those ``found`` in folders, and the Prometheus files they refer to.

    A file in a folder is skipped if nothing in it looks like one of the tools' settings.
    """
    findings = Findings()
    nodes: list[Node] = []
    queue = list(dict.fromkeys((*named, *found)))
    for file in queue:
        try:
            text = files.read(file)
            if not (is_source := SOURCE_KEYS.search(text)) and file not in named:
                continue
            in_file = list(mappings(parse_source(text, file), findings.problems))
        except ValueError as error:
            findings.problems.append(str(error))
            continue
        if not is_source:
            findings.notes.append(f"{file} does not look like a file of Gatus, blackbox_exporter or Upptime")
        nodes += in_file
        for pattern in _references(in_file):
            queue += [other for other in files.find(pattern, file) if other not in queue]
    import_gatus(nodes, files, environ, findings)
    import_blackbox(nodes, files, environ, findings)
    import_upptime(nodes, environ, findings)
    return findings


def _references(nodes: Sequence[Node]) -> list[str]:
    """Return the patterns of the rule files and job files that a prometheus.yml loads."""
    keys = ("rule_files", "scrape_config_files")
    patterns = (child.value for node in nodes if has_key(node, *keys) for key in keys for child in children(node, key))
    return [pattern for pattern in patterns if isinstance(pattern, str)]
