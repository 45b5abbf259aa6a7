"""The manual's links resolve, its example configurations load, and the pages that code names exist."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from fivenines.config import Config, parse
from fivenines.config.origin import Purpose

ROOT = Path(__file__).resolve().parents[2]
PAGES = [ROOT / "README.md", ROOT / "CHANGELOG.md", *sorted((ROOT / "docs").rglob("*.md"))]
PAGES_OUTSIDE_THE_MANUAL = [
    ROOT / "CONTRIBUTING.md",
    ROOT / "benchmarks/README.md",
    ROOT / "tests/README.md",
    *sorted(ROOT.glob("tests/*/README.md")),
    *sorted(ROOT.glob("release-notes/*.md")),
]
PACKAGES = ["canary", "cfa", "cluster", "collector", "dashboards", "fivenines", "fivenines_core"]
CODE = [*PACKAGES, "deploy", "tests", "benchmarks"]
FENCE = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
LINK = re.compile(r"\]\((?!https?:|mailto:)([^)#\s]*)(?:#([^)\s]+))?\)")
SLO = """
apiVersion: openslo/v1
kind: SLO
metadata: {name: one, labels: {fivenines/table: TABLE}}
spec: {indicator: {spec: {ratioMetric: {}}}, objectives: [{target: 0.999}]}
"""


def name_of(page: Path) -> str:
    return str(page.relative_to(ROOT))


def anchors(page: Path) -> set[str]:
    """The anchors of a page's headings, as GitHub makes them."""
    found: set[str] = set()
    for heading in re.findall(r"^#+ (.+)$", FENCE.sub("", page.read_text(encoding="utf-8")), re.MULTILINE):
        text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading).strip().lower()
        slug = re.sub(r"[^\w\- ]", "", text).replace(" ", "-")
        number = 0
        while (anchor := slug if number == 0 else f"{slug}-{number}") in found:
            number += 1
        found.add(anchor)
    return found


@pytest.mark.parametrize("page", PAGES + PAGES_OUTSIDE_THE_MANUAL, ids=name_of)
def test_every_link_leads_to_a_file_and_a_heading(page: Path) -> None:
    """Relative links only; nothing is asked over the network."""
    broken = []
    for target, anchor in LINK.findall(FENCE.sub("", page.read_text(encoding="utf-8"))):
        there = page.parent / target if target else page
        if not there.exists() or (anchor and anchor not in anchors(there)):
            broken.append(f"{target}#{anchor}")
    assert broken == []


def test_the_index_lists_every_page() -> None:
    """Decision records have an index of their own."""
    indexes = [ROOT / "docs" / "README.md", ROOT / "docs" / "internals" / "decisions" / "README.md"]
    listed = {index.parent / target for index in indexes for target, _ in LINK.findall(index.read_text("utf-8"))}
    assert set((ROOT / "docs").rglob("*.md")) - listed == {indexes[0]}


def examples() -> Iterator[tuple[str, str]]:
    """Every YAML block of the pages that is a part of ``fivenines.yaml``: it begins with one of its sections."""
    for page in PAGES:
        for number, block in enumerate(re.findall(r"^```yaml\n(.*?)^```", page.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)):  # fmt: skip
            is_for_helm = block.startswith("# values.yaml")  # the chart's own tests render those
            if not is_for_helm and set(yaml.safe_load(block)) <= set(Config.model_fields):
                yield f"{name_of(page)} {number}", block


EXAMPLES = dict(examples())


@pytest.mark.parametrize("where", EXAMPLES)
def test_every_example_of_the_configuration_loads(where: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As it stands, in a folder that has the OpenSLO and CSV files that an example names."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "slo").mkdir()
    for table in ("orders", "defaults"):
        (tmp_path / "slo" / f"{table}.yaml").write_text(SLO.replace("TABLE", table), encoding="utf-8")
    page = (ROOT / where.rpartition(" ")[0]).read_text(encoding="utf-8")
    if table := re.search(r"(?s)```csv\n(.*?)```", page):
        (tmp_path / "customers.csv").write_text(table[1], encoding="utf-8")
    parse(EXAMPLES[where], "fivenines.yaml", Purpose(needs=()))  # without its variables


def test_there_are_examples() -> None:
    assert len(EXAMPLES) > 20


def test_the_annotated_configuration_names_every_setting() -> None:
    """fivenines.yaml is the reference: a setting that is not there is documented nowhere."""

    def missing(documented: Any, known: Any, where: str) -> list[str]:
        if not isinstance(known, dict):
            return []
        here = [f"{where}{key}" for key in known if key not in documented]
        return here + [
            one for key in known if key in documented for one in missing(documented[key], known[key], f"{where}{key}.")
        ]

    documented = yaml.safe_load((ROOT / "fivenines.yaml").read_text(encoding="utf-8"))
    customer_mail = ("own_customer_mail_server", "customer_mail_sender", "customer_mail_rate")
    derived = {
        "joined_locations": True,
        "unfilled": True,
        "canary": {"own_names"},
        "collector": {
            "own_names",
            "renamed",
            "published_parts",
            "probed_paths",
            "kept_share",
            "verdicts",
            "sample_until",
        },
        "cfa": {"own_names", "status_pages", "status_url", "customers", "supplier", *customer_mail},
        "console": {
            "own_names",
            "renamed",
            "customer_pages",
            "proxy_url",
            "has_subscriptions",
            "subscribing_needs_url",
            "public_groups",
            "has_customers",
            "supplier_logo_file",
        },
    }
    assert missing(documented, Config().model_dump(mode="json", exclude=derived), "") == []


def test_every_metric_is_documented() -> None:
    """Whatever the code gives to the Prometheus library by name is on a page."""
    pages = "".join(page.read_text(encoding="utf-8") for page in PAGES)
    code = "".join(path.read_text(encoding="utf-8") for package in PACKAGES for path in (ROOT / package).rglob("*.py"))
    names = re.findall(
        r"(?:Counter|Gauge|Histogram|Summary|MetricFamily|gauge|counter|quantiles)\(\s*\"([a-z]+_[a-z_]+)\"", code
    )
    assert len(names) > 80
    assert {name for name in names if name not in pages} == set()


@pytest.mark.slow
def test_code_names_only_pages_that_exist() -> None:
    """Comments, messages and deployment files that send a reader to ``docs/``."""
    missing = set()
    for path in (path for package in CODE for path in (ROOT / package).rglob("*") if path.suffix in (".py", ".yaml", ".service", ".md")):  # fmt: skip
        if "node_modules" in path.parts or path.is_dir():
            continue
        for page in re.findall(r"docs/[\w/.-]+\.md", path.read_text(encoding="utf-8")):
            if not (ROOT / page).exists():
                missing.add(f"{name_of(path)}: {page}")
    assert missing == set()


@pytest.mark.parametrize("page", PAGES + PAGES_OUTSIDE_THE_MANUAL, ids=name_of)
def test_every_file_that_a_page_names_exists(page: Path) -> None:
    """Files and folders of the source, as a reader would open them."""
    folders = "|".join(CODE)
    named = re.findall(rf"`((?:{folders})/[\w/.-]*\w/?)`", page.read_text(encoding="utf-8"))
    made = {"deploy/secrets", "deploy/up/fivenines.env", "benchmarks/results/"}  # by commands on these pages
    assert {name for name in named if not (ROOT / name).exists()} <= made
