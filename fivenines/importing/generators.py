"""Name the programs that generate checks outside the files, and suggest the ``discover`` entry in their place (pure).

They are recognised in the text, because a manifest may be a template that is not valid YAML.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass

from fivenines.config.discover import HOST_NAME
from fivenines.importing.documents import children, mappings, parse_source
from fivenines.importing.model import Entry, Findings
from fivenines.importing.texts import VARIABLE

_COMMENT = re.compile(r"(?m)^[ \t]*#.*")
_ROUTES = re.compile(r"(?i)ingress|route")


@dataclass(frozen=True, slots=True)
class _Generator:
    """A program that makes checks or alerts. ``sign`` matches the text that shows it to be in use."""

    tool: str
    name: str
    sign: str
    omission: str
    reads_cluster: bool = True


_GENERATORS = (
    _Generator(
        "gatus",
        "gatus-sidecar",
        r"gatus-sidecar",
        "it makes checks of the cluster's routes and Services, which no file lists",
    ),
    _Generator(
        "gatus",
        "gatus-sidecar's annotations",
        r"gatus\.home-operations\.com/(endpoint|enabled)",
        "their conditions, alerts and DNS guards are not imported, and discover does not read them",
    ),
    _Generator(
        "gatus",
        "k8s-sidecar",
        r"gatus\.io/enabled|(?s:\A(?=.*gatus).*?)k8s-sidecar",
        "it collects checks from the cluster's ConfigMaps; only those that are written out in these files are imported",
    ),
    _Generator(
        "kuma",
        "AutoKuma's resources",
        r"\bKumaEntity\b",
        "they become monitors only in a running Kuma; import its kuma.db for those that exist now",
    ),
    _Generator(
        "kuma",
        "AutoKuma",
        r"(?i)autokuma|\bkuma\.[\w-]+\.[\w-]+\.(name|url)\b",
        "it makes monitors from labels and files; Kuma's kuma.db has those that exist now, and later ones must be "
        "added to fivenines.yaml",
        reads_cluster=False,
    ),
    _Generator(
        "grafana",
        "Grafana's alert rules",
        r"(?s:\A(?=.*relativeTimeRange).*?)\b(probe_success|gatus_results_)",
        "they alert on these checks; add their receivers to notify, and remove notify: none from what they cover",
        reads_cluster=False,
    ),
)


def name_generators(texts: Mapping[str, str], findings: Findings) -> None:
    """Add a left-out entry for each generator that one of the files shows. ``texts`` has each file's content."""
    without_comments = {file: _COMMENT.sub("", text) for file, text in texts.items()}
    for generator in _GENERATORS:
        places = list(_places(generator.sign, without_comments))
        if not places:
            continue
        origin = places[0] if len(places) == 1 else f"{places[0]} (one of {len(places)} files)"
        findings.entries.append(Entry(generator.tool, generator.name, origin, omission=generator.omission))
        if generator.reads_cluster:
            findings.discover.append({})


def _places(sign: str, texts: Mapping[str, str]) -> Iterator[str]:
    """Yield ``file:line`` for the first match in each file."""
    for file, text in texts.items():
        if match := re.search(sign, text):
            line = text.count("\n", 0, match.end()) + 1
            yield f"{file}:{line}"


def find_domains(texts: Mapping[str, str]) -> list[str]:
    """Return the domains of the hosts that the Ingresses, routes and Helm values among the files serve."""
    domains: set[str] = set()
    for file, text in texts.items():
        if _ROUTES.search(text):
            with suppress(ValueError):  # a template that is not valid YAML
                domains.update(map(_domain_of, _hosts(text, file)))
    # A variable stands for a part of the name, such as example.org.
    valid = {domain for domain in domains if HOST_NAME.fullmatch(VARIABLE.sub("x", domain))}
    return sorted(domain for domain in valid if not any(domain.endswith(f".{other}") for other in valid))


def _hosts(text: str, file: str) -> Iterator[str]:
    for node in mappings(parse_source(text, file), problems=[]):
        for entry in (*children(node, "hostnames"), *children(node, "hosts"), *children(node, "rules")):
            host = entry.get("host") if isinstance(entry.value, dict) else entry
            if host is not None and isinstance(host.value, str) and "." in host.value:
                yield host.value


def _domain_of(host: str) -> str:
    """Return example.org for shop.example.org, and for example.org too. The first label may be a template."""
    parent = re.sub(r"\{\{.*?\}\}", "x", host).partition(".")[2]
    return parent if "." in parent or VARIABLE.search(parent) else host
